package table

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
)

var steadyMinutes = flag.Int("minutes", 0, "simulated minutes of TestSteadyUpserts at full size; 0 runs a small one")

// A steadyLoad is a service that upserts single rows with random keys, on a store 50 ms away, in simulated time.
type steadyLoad struct {
	rows, perSecond int
	periods         int
	period          time.Duration

	bucket  bucket.Bucket
	table   *deltaskip.Table
	written int64 // bytes until the last period

	mu    sync.Mutex
	waits []time.Duration // of this period
}

// health is the state of a table after a period.
type health struct {
	files         int
	heap, written int64 // bytes; written counts this period only
	p50, p99, max time.Duration
}

func (h health) String() string {
	return fmt.Sprintf("%d files, heap %d MB, %d MB written, p50 %v, p99 %v, longest %v", h.files, h.heap>>20,
		h.written>>20, h.p50.Round(time.Millisecond), h.p99.Round(time.Millisecond), h.max.Round(time.Millisecond))
}

func (s *steadyLoad) open(t *testing.T) {
	ctx := t.Context()
	d := definition.Options{Properties: map[string]string{
		"delta.enableDeletionVectors": "true", "delta.autoOptimize.autoCompact": "true",
		"delta.checkpointInterval": "100",
	}}
	first := must(deltaskip.Create(ctx, s.bucket.Store(bucket.Line{}), idAndValue, d,
		deltaskip.Options{NoMaintenance: true}))
	defer first.Close()
	for keys := range slices.Chunk(rand.New(rand.NewPCG(1, 1)).Perm(s.rows), s.rows/20) {
		b := array.NewRecordBuilder(memory.DefaultAllocator, idAndValue)
		for _, key := range keys {
			b.Field(0).(*array.Int64Builder).Append(int64(key))
			b.Field(1).(*array.Int64Builder).Append(-1)
		}
		must(first.Append(ctx, b.NewRecordBatch()))
	}
	s.table = must(deltaskip.Open(ctx, s.bucket.Store(bucket.Line{Trip: roundTrip}),
		deltaskip.Options{OnError: func(err error) { t.Error(err) }}))
}

// run starts calls at a fixed rate, however long earlier ones take. It returns the health after each period.
func (s *steadyLoad) run(t *testing.T) (periods []health) {
	const tick = 10 * time.Millisecond
	var calls sync.WaitGroup
	defer calls.Wait()
	random := rand.New(rand.NewPCG(2, 2))
	for p := range s.periods {
		for range s.period / tick {
			for range s.perSecond / int(time.Second/tick) {
				row := rowsFrom(random.Int64N(int64(s.rows)), 1, random.Int64N(1000))
				calls.Go(func() {
					began := time.Now()
					if _, err := s.table.Upsert(t.Context(), row, "id"); err != nil {
						t.Error(err)
					}
					s.mu.Lock()
					defer s.mu.Unlock()
					s.waits = append(s.waits, time.Since(began))
				})
			}
			time.Sleep(tick)
		}
		periods = append(periods, s.measure(t))
		t.Logf("%v: %v", time.Duration(p+1)*s.period, periods[p])
	}
	return periods
}

func (s *steadyLoad) measure(t *testing.T) (h health) {
	s.mu.Lock()
	waits := s.waits
	s.waits = nil
	s.mu.Unlock()
	slices.Sort(waits)
	h.p50, h.p99, h.max = waits[len(waits)/2], waits[len(waits)*99/100], waits[len(waits)-1]

	_, files, err := s.table.BeginWhere(t.Context(), conflict.Read{SQL: "true"})
	if err != nil {
		t.Fatal(err)
	}
	h.files = len(files)
	s.dropHistory(files)
	synctest.Wait()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	written, held := s.bucket.Bytes()
	h.heap, h.written, s.written = int64(m.HeapAlloc)-held, written-s.written, written
	return h
}

// dropHistory deletes the files that only old versions need, because the bucket is in memory. Tombstones stay.
func (s *steadyLoad) dropHistory(files []deltaskip.File) {
	used := map[string]bool{}
	for _, f := range files {
		used[f.Path] = true
		if f.DeletionVector != nil {
			name, _, _ := deletionvector.Path(f.DeletionVector)
			used[name] = true
		}
	}
	s.bucket.Drop(func(e logstore.Entry) bool {
		return time.Since(e.ModTime) > 2*time.Minute && !used[e.Name]
	})
}

// worst returns the highest figures of some periods.
func worst(periods []health) (w health) {
	for _, h := range periods {
		w = health{
			max(w.files, h.files), max(w.heap, h.heap), max(w.written, h.written),
			max(w.p50, h.p50), max(w.p99, h.p99), max(w.max, h.max),
		}
	}
	return w
}

// With automatic compaction, a table is as healthy after an hour of upserts as in its first minutes. Deletion vectors
// grow until a quarter of a file's rows are replaced, so the first ten periods are one whole cycle.
//
//	go test ./internal/testing/table -run TestSteadyUpserts -v -minutes 60
func TestSteadyUpserts(t *testing.T) {
	if *steadyMinutes == 0 {
		allcases.SkipUnlessWanted(t)
	}
	const cycle = 10
	synctest.Test(t, func(t *testing.T) {
		s := &steadyLoad{rows: 20_000, perSecond: 100, periods: 2 * cycle, period: 6 * time.Second}
		if *steadyMinutes > 0 {
			s = &steadyLoad{rows: 2_000_000, perSecond: 1000, periods: *steadyMinutes, period: time.Minute}
		}
		s.open(t)
		defer s.table.Close()
		periods := s.run(t)
		first := worst(periods[:min(cycle, len(periods))])
		for some := range slices.Chunk(periods, cycle) {
			later := worst(some)
			t.Log("the worst of a cycle:", later)
			// Three tiers have up to 16 files each, and more arrive during a compaction. The small run is too short to
			// fill the table's caches.
			if later.files > 64 || later.p50 > first.p50*5/4 || later.p99 > 1200*time.Millisecond ||
				*steadyMinutes > 0 && (later.heap > first.heap*5/4 || later.written > first.written*3/2) {
				t.Errorf("the first cycle had %v", first)
			}
		}
	})
}
