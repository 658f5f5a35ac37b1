package costs

import (
	"cmp"
	"context"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
)

const (
	pauses     = 4 // of a slow consumer, spread evenly over the survivors
	shortPause = 200 * time.Millisecond
	longPause  = 3 * time.Second // the reader drops its early responses meanwhile
	mostAdds   = 2000            // keeps the routes that return whole adds quick
)

// settings are the conditions of a selection that don't belong to the table.
type settings struct {
	line
	workers    int
	threads    int   // if set, the scan chooses its own workers; 0 means one for each worker
	aheadBytes int64 // mostly far below the default, so that small tables count as large
	pause      time.Duration
}

func newSettings(r *rand.Rand, route route) settings {
	if route.full != nil {
		return *route.full
	}
	s := settings{
		trip:       oneOf(r, 10*time.Millisecond, 30*time.Millisecond),
		perByte:    oneOf(r, 0, 0, time.Nanosecond, 8*time.Nanosecond),
		early:      r.IntN(2) == 0,
		workers:    oneOf(r, 1, 1, 2, 2, 4, 8),
		aheadBytes: oneOf[int64](r, 0, 0, 1<<20, 2<<20, 4<<20),
	}
	switch {
	case route.local: // the heap is sampled only while time passes
		s.pause = shortPause
	case !route.collects:
		s.pause = oneOf(r, 0, 0, shortPause, longPause)
	}
	return s
}

// A selection is one call of a route. It is also the consumer of the survivors.
type selection struct {
	*table
	settings
	t        *testing.T
	ctx      context.Context
	route    route
	log      *deltalog.Log
	snapshot *deltalog.Snapshot
	query    query

	want    []int // the survivors
	taken   int
	paused  time.Duration
	scratch []byte
}

// try selects by a route, and checks the answers and the laws. It may select twice from one snapshot.
func try(t *testing.T, tb *table, route route) {
	r := tb.random(route.name)
	s := selection{table: tb, settings: newSettings(r, route), t: t, ctx: t.Context(), route: route}
	t.Logf("%+v", s.settings)
	// A program holds a batch for each core, so the result would depend on the machine.
	cores := runtime.GOMAXPROCS(cmp.Or(s.threads, s.workers))
	defer runtime.GOMAXPROCS(cores)
	far := &remote{Store: tb.store, line: s.line, responses: map[string][]span{}}
	store := tb.store
	if !route.local {
		store = far
	}
	options := deltalog.Options{Checkpoint: checkpoint.Options{AheadBytes: s.aheadBytes}}
	if s.threads == 0 {
		options.Workers = s.workers
	}
	s.log = deltalog.Open(store, options)
	s.snapshot = must(s.log.Snapshot(s.ctx, deltalog.SnapshotOptions{}))
	defer s.snapshot.Close()
	most := tb.files
	if route.collects {
		most = mostAdds
	}
	plans := &planner{table: tb, located: map[*chunk]int{}}
	first := s
	isRandom := route.full == nil && route.chunks == nil
	switch {
	case isRandom:
		first.query = tb.newQuery(r, most)
	case route.query != nil:
		first.query = route.query
	case route.full != nil:
		first.query = tb.allValues()
	}
	first.run(far, plans)
	if !isRandom || route.local || route.indexes || tb.format.indexed && r.IntN(3) > 0 {
		return
	}
	second := s
	second.query = tb.newQuery(r, mostAdds)
	second.run(far, plans)
}

func (s *selection) run(far *remote, plans *planner) {
	s.want = s.survivors(s.query)
	if s.route.tombstones {
		s.want = s.tombstones()
	}
	s.t.Logf("%d survivors of %d terms: %.100s", len(s.want), len(s.query), s.query.sql())
	passes := plans.plan(s.route, s.query)
	start := time.Now()
	if s.route.collects {
		s.route.run(s)
	} else {
		held := peakHeap(s.ctx, s.trip, func() { s.route.run(s) })
		s.checkMemory(passes, held)
	}
	if s.taken < len(s.want) {
		s.t.Fatalf("got %d files, want %d", s.taken, len(s.want))
	}
	if !s.route.local {
		responses := far.takeResponses()
		s.checkBytes(passes, responses)
		s.checkRequests(passes, responses)
		s.checkTrips(passes, responses, time.Since(start))
	}
}

// next returns the survivor that the route must deliver now. A slow consumer may pause first.
func (s *selection) next() (file int) {
	if s.taken == len(s.want) {
		s.t.Fatalf("got more than %d files", len(s.want))
	}
	if s.taken%(len(s.want)/pauses+1) == 0 {
		time.Sleep(s.pause)
		s.paused += s.pause
	}
	s.taken++
	return s.want[s.taken-1]
}

func (s *selection) succeed(err error) {
	if err != nil {
		s.t.Helper()
		s.t.Fatal(err)
	}
}

// within checks a cost against its bound.
func (s *selection) within(law string, cost, bound float64, details string) bool {
	s.t.Helper()
	if cost > bound {
		s.t.Errorf("law of %s is broken: %.1f, at most %.1f %s", law, cost, bound, details)
		return false
	}
	s.t.Logf("law of %s holds: %.1f, at most %.1f %s", law, cost, bound, details)
	return true
}
