package costs

import (
	"fmt"
	"iter"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
)

// A departure is a way to leave a loop.
type departure struct {
	after  int // files
	panics bool
	silent bool // the store has stopped responding
}

func TestLeavingStopsTheScan(t *testing.T) {
	m := &model{seed: 3, files: 60_000, laterFiles: 3, columns: 1, texts: true, typedDays: true, sortedValues: true}
	// Only the first files match, so a scan that goes on finds no further file at which to stop.
	const matches = 3000 // beyond the first batch, when the scan has begun to work ahead
	first := query{{to: matches}}
	departures := []departure{
		{after: 1},
		{after: 1, silent: true},
		{after: 1, panics: true, silent: true},
		{after: matches - 100},
		{after: matches - 100, panics: true},
		{after: matches - 100, silent: true},
	}
	for _, indexed := range pageIndexes() {
		tb := writePagedTable(t, m, indexed)
		for _, early := range []bool{false, true} {
			for _, d := range departures {
				simulate(t, fmt.Sprintf("indexed=%t,early=%t,%+v", indexed, early, d), func(t *testing.T) {
					s, far := tb.openRemote(t, early, smallAhead)
					if took := d.leave(t, far, listedPaths(t.Context(), s, first)); took > 2*roundTrip {
						t.Errorf("leaving took %v, at %v for a round trip", took, roundTrip)
					}
				})
			}
		}
	}
}

// leave returns the time from the decision to leave until the end of the loop.
func (d departure) leave(t *testing.T, far *remote, paths iter.Seq2[string, error]) (took time.Duration) {
	var left time.Time
	var thrown any
	defer func() {
		took = time.Since(left)
		if got := recover(); got != thrown {
			t.Errorf("recovered %v, want %v", got, thrown)
		}
	}()
	taken := 0
	for _, err := range paths {
		check(err)
		taken++
		if taken < d.after {
			continue
		}
		if d.silent {
			far.fallSilent()
			time.Sleep(2 * roundTrip) // the requests in flight get stuck
		}
		left = time.Now()
		if d.panics {
			thrown = "the caller's panic"
			panic(thrown)
		}
		break
	}
	if taken < d.after {
		t.Fatalf("got %d files, want at least %d", taken, d.after)
	}
	return took
}

// fallSilent holds back all further responses for an hour.
func (s *remote) fallSilent() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busyUntil = time.Now().Add(time.Hour)
}

// Without a page index, the scans of a snapshot share the page positions that they find. These may be incomplete.
func TestScansShareFoundPages(t *testing.T) {
	m := &model{seed: 4, files: 30_000, columns: 1, structs: true, typedDays: true, sortedValues: true}
	tb := newPagedTable(t, m, false)
	tb.writePadded(t, 0, tb.rows())
	// No commit removes a file, or else each scan would read its paths early.
	tb.put(t, deltalog.CommitName(1), []byte(emptyCommit))
	last := query{{from: int64(m.files) - 500, to: int64(m.files)}}
	scans := []pathScan{listedPaths, earlyPaths, pathsOnDemand}
	for i := range max(tableCount(), uint64(len(scans))) {
		r := m.random(fmt.Sprint("scans ", *firstSeed+i))
		other := scans[int(i)%len(scans)]
		early := oneOf(r, false, true)
		ahead := oneOf[int64](r, 0, smallAhead, smallAhead)
		d := departure{after: oneOf(r, 1, m.files/3)}
		delay := time.Duration(r.IntN(4)) * roundTrip
		second := oneOf(r, scans...)
		simulate(t, fmt.Sprint("after leaving,seed=", *firstSeed+i), func(t *testing.T) {
			s, far := tb.openRemote(t, early, ahead)
			d.leave(t, far, other(t.Context(), s, everyDay))
			m.expectSurvivors(t, pathsOnDemand, s, last)
			m.expectSurvivors(t, pathsOnDemand, s, aFewDays)
		})
		simulate(t, fmt.Sprint("at once,seed=", *firstSeed+i), func(t *testing.T) {
			s, _ := tb.openRemote(t, early, ahead)
			var wg sync.WaitGroup
			wg.Go(func() { m.expectSurvivors(t, other, s, aFewDays) })
			time.Sleep(delay)
			m.expectSurvivors(t, second, s, last)
			wg.Wait()
		})
	}
}

// simulate runs a subtest in simulated time.
func simulate(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}
