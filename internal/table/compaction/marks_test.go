package compaction_test

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Another writer marks rows and drops files during the merge, and once more just before the commit. Invariants 1 and 2.
func TestMergedGroupsSkipTheVersionsThatTheyHaveMissed(t *testing.T) {
	const files = 40
	const pause = 20 // round trips that the other writer takes
	play := func(t *testing.T, tracked bool) {
		store := &storetest.Mem{}
		other := appendMany(t, store, definition.Options{Properties: map[string]string{
			"delta.enableDeletionVectors": "true", "delta.enableRowTracking": strconv.FormatBool(tracked),
		}}, files)
		remove := func(format string, args ...any) {
			if _, err := other.Delete(t.Context(), fmt.Sprintf(format, args...)); err != nil {
				t.Error(err)
			}
		}
		for i := range files - 5 {
			remove("id = %d", 1000+i)
		}
		var want []string
		during := sync.OnceFunc(func() {
			for i := 10; i < files; i++ {
				remove("id = %d", 2000-i)
			}
			remove("id < 20")
			time.Sleep(pause * storetest.Trip)
		})
		last := sync.OnceFunc(func() {
			remove("id IN (1999, 1038) OR id < 30")
			want, _ = contents(t, store, tracked)
		})
		racing := storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.PutIfAbsent && filename.MayBeCommit(c.Name) {
				last()
			}
			return nil
		})
		distant := storetest.Distant(racing)
		var counters conflict.Counters
		var o deltaskip.Options
		o.Commit.Observer = &counters
		table, err := deltaskip.Open(t.Context(), distant, o)
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()

		trips, _ := distant.Trips(func() {
			progress := func(deltaskip.CompactProgress) { during() }
			_, err = table.Compact(t.Context(), deltaskip.CompactOptions{Progress: progress})
		})
		got, left := contents(t, store, tracked)
		sameRows(t, got, want)
		if checked := counters.Winners.Load(); err != nil || len(left) != 1 || checked != 1 || trips-pause >= files {
			t.Errorf("%d files are left after %d winners and %d round trips: %v", len(left), checked, trips, err)
		}
	}
	for _, tracked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) { play(t, tracked) })
	}
}
