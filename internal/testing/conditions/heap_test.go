package conditions

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/testing/heap"
)

// The manual promises this in docs/operating.md, "Memory".
func TestLiveHeapIsWithinTheLimitPlusThePausedLoops(t *testing.T) {
	const (
		limit     = 64 * mib
		loopBytes = 8 * mib
	)
	for name, c := range map[string]struct {
		table           *layout
		paused, running int
	}{
		"running on small files": {table: smallFiles, running: 64},
		"running on large files": {table: largeFiles, running: 64},
		"paused on small files":  {table: smallFiles, paused: 32},
		"paused on large files":  {table: largeFiles, paused: 32},
		"both":                   {table: largeFiles, paused: 4, running: 16},
	} {
		synctest.Test(t, func(t *testing.T) {
			link := &link{memory: limit}
			store := link.connect(c.table.shared(t))
			before := heap.Live()
			table := link.open(t, store)
			loop := func(i int) batches {
				if i%2 == 0 {
					return table.Scan(t.Context(), deltaskip.Query{})
				}
				return table.Changes(t.Context(), deltaskip.ChangeQuery{})
			}
			for i := range c.paused {
				stall(t, loop(i))
			}
			var running sync.WaitGroup
			t.Cleanup(running.Wait)
			for i := range c.running {
				running.Go(func() {
					if err := pullInTurn(c.table.rows(), loop(i)); err != nil && t.Context().Err() == nil {
						t.Error(err)
					}
				})
			}
			var peak int64
			for range 6 {
				time.Sleep(190 * time.Millisecond)
				synctest.Wait()
				peak = max(peak, heap.Live()-before)
			}
			t.Logf("%s: %d MiB", name, peak/mib)
			if most := int64(limit + c.paused*loopBytes); peak > most {
				t.Errorf("%s: want at most %d MiB", name, most/mib)
			}
		})
	}
}
