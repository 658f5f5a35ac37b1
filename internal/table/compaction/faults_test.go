package compaction_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestFailedCompactionsLoseNothing compacts while reads, writes and commits fail. The table keeps its rows, whatever
// became of the requests, and no file is left behind unless it may be in the table. Invariant 3.
func TestFailedCompactionsLoseNothing(t *testing.T) {
	errNetwork := errors.New("the network failed")
	errLost := fmt.Errorf("%w: %w", errNetwork, logstore.ErrOutcomeUnknown)
	failed, unknown := 0, 0
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			mem := &storetest.Mem{}
			table := appendMany(t, mem, definition.Options{PartitionBy: []string{"p"}}, 4)
			table.Close()
			want, _ := contents(t, mem, false)
			before := parquetFiles(t, mem)
			var mu sync.Mutex
			broken, committing := false, false
			r := rand.New(rand.NewPCG(seed, 0))
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				mu.Lock()
				defer mu.Unlock()
				commits := c.Op == storetest.PutIfAbsent && !strings.HasSuffix(c.Name, ".parquet")
				committing = committing || broken && commits
				reading := seed%2 == 1 && r.IntN(12) == 0
				if !broken || c.Op == storetest.Delete || !reading && (!committing || r.IntN(4) == 0) {
					return nil
				}
				return []storetest.Fault{storetest.Fail(errNetwork), storetest.LoseAnswer(errLost)}[r.IntN(2)]
			})
			o := deltaskip.Options{NoChecksums: true, NoMaintenance: true}
			o.Commit.Budget = time.Second
			faulty, err := deltaskip.Open(t.Context(), store, o)
			if err != nil {
				t.Fatal(err)
			}
			defer faulty.Close()
			mu.Lock()
			broken = true
			mu.Unlock()
			_, err = faulty.Compact(t.Context(), deltaskip.CompactOptions{})
			got, _ := contents(t, mem, false)
			sameRows(t, got, want)
			switch {
			case errors.Is(err, conflict.ErrOutcomeUnknown):
				unknown++
			case err != nil:
				failed++
				if after := parquetFiles(t, mem); after != before {
					t.Errorf("seed %d: %d files before, and %d after %v", seed, before, after, err)
				}
			}
		})
	}
	if t.Logf("%d failed, and %d with an unknown outcome", failed, unknown); failed == 0 || unknown == 0 {
		t.Error("some kind of failure is missing")
	}
}

// parquetFiles counts the data files of a store.
func parquetFiles(t *testing.T, store *storetest.Mem) (n int) {
	t.Helper()
	for e, err := range store.Walk(t.Context(), func(dir string) bool { return strings.HasPrefix(dir, "_delta_log") }) {
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(e.Name, ".parquet") {
			n++
		}
	}
	return n
}

// Another engine's VACUUM deletes the merged file. So many versions follow that the compaction doesn't read them.
func TestACompactionNoticesAVacuumInTheVersionsThatItSkips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const files = 4
		mem := &storetest.Mem{}
		other := appendMany(t, mem, definition.Options{}, files)
		want, _ := contents(t, mem, false)
		vacuum := func(name string) {
			const commit = `{"commitInfo":{"operation":"VACUUM END"}}` + "\n"
			err := mem.Delete(t.Context(), name)
			err = errors.Join(err, mem.PutIfAbsent(t.Context(), deltalog.CommitName(files+1), []byte(commit)))
			for range 40 {
				_, failed := other.Append(t.Context(), rowsOf(t, `[{"id": 7, "p": "b"}]`, idField, partField))
				err = errors.Join(err, failed)
				want = append(want, "7 b")
			}
			if err != nil {
				t.Error(err)
			}
		}
		var merged atomic.Pointer[string]
		store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
			writes := c.Op == storetest.Put || c.Op == storetest.PutIfAbsent
			if writes && strings.HasSuffix(c.Name, ".parquet") {
				merged.Store(&c.Name)
			}
			if c.Op != storetest.List {
				return nil
			}
			if name := merged.Swap(nil); name != nil {
				vacuum(*name)
			}
			return nil
		})
		table, err := deltaskip.Open(t.Context(), store, deltaskip.Options{NoMaintenance: true})
		if err != nil {
			t.Fatal(err)
		}
		defer table.Close()

		slowly := func(deltaskip.CompactProgress) { time.Sleep(time.Second) }
		_, err = table.Compact(t.Context(), deltaskip.CompactOptions{Progress: slowly})
		if !errors.Is(err, deltaskip.ErrFilesGone) {
			t.Errorf("got %v, want ErrFilesGone", err)
		}
		got, _ := contents(t, mem, false)
		sameRows(t, got, want)
	})
}
