package change_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestSharedVersionsEqualCallsInOrder lets calls on few keys arrive at two processes, faster than they can be
// committed. Run on a map, by version and then by arrival, they must give the same counts and rows. Invariant 6.
func TestSharedVersionsEqualCallsInOrder(t *testing.T) {
	seeds := allcases.Share[uint64](6, 48)
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			store := strictStore{&storetest.Mem{}}
			var calls []*modelCall
			var spare []string
			synctest.Test(t, func(t *testing.T) { calls, spare = playShared(t, store, seed, 0) })
			checkShared(t, store, calls, spare)
		})
	}
}

// TestSharedVersionsOfLargeFiles does the same with files in which new rows take the places of old ones.
// Invariants 6 and 9.
func TestSharedVersionsOfLargeFiles(t *testing.T) {
	seeds := []uint64{11}
	if allcases.Wanted() {
		seeds = append(seeds, 1, 5, 17, 19, 23, 29)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			store := strictStore{&storetest.Mem{}}
			var calls []*modelCall
			var spare []string
			synctest.Test(t, func(t *testing.T) { calls, spare = playShared(t, store, seed, 4) })
			checkShared(t, store, calls, spare)
			if !slices.ContainsFunc(calls, func(c *modelCall) bool {
				return c.result.RowsUpdated > 0 && c.result.FilesAdded == c.result.FilesRewritten
			}) {
				t.Error("no version has all its new rows in rewritten files")
			}
		})
	}
}

// playShared makes the calls, on a table that begins with some large files. The bits of the seed choose the table's
// features. spare has the files of deletion vectors that compactions wrote. They leave unused ones to a vacuum.
func playShared(t *testing.T, store logstore.Store, seed uint64, largeFiles int64) (_ []*modelCall, spare []string) {
	d := ways[[]string{"vectors", "rewriting"}[seed%2]]
	feeds, plain := seed&2 != 0, seed&4 != 0
	if feeds {
		d = with(d, "delta.enableChangeDataFeed", "true")
	}
	if !plain && largeFiles == 0 {
		d = with(d, "delta.enableRowTracking", "true")
	}
	d = with(d, "delta.autoOptimize.autoCompact", fmt.Sprint(largeFiles == 0))
	first, keys := create(t, store, d), 25+100*int(seed%3)
	var earlier []*modelCall
	for file := range largeFiles {
		c := &modelCall{kind: "append", rows: []row{{-1 - file, 0, 1}}}
		for id := file; id < int64(keys)*9/10; id += largeFiles {
			c.rows = append(c.rows, row{1 + id, 1, 1})
		}
		c.result.Version = appendLarge(t, first, c.rows...)
		earlier = append(earlier, c)
	}
	o := deltaskip.Options{OnError: func(err error) { t.Error(err) }}
	if seed&8 != 0 {
		o.MaxCacheBytes = -1
	}
	var mu sync.Mutex // guards spare
	slowly := func(c storetest.Call) storetest.Fault {
		time.Sleep(10 * time.Millisecond)
		if c.Op != storetest.PutIfAbsent || !strings.Contains(c.Name, "deletion_vector_") {
			return nil
		}
		return func(ctx context.Context, do func() error) error {
			if phase, _ := pprof.Label(ctx, "deltaskip.phase"); phase == labels.Compact {
				mu.Lock()
				spare = append(spare, c.Name)
				mu.Unlock()
			}
			return do()
		}
	}
	var tables []*deltaskip.Table
	for range 2 {
		table, err := deltaskip.Open(t.Context(), storetest.Faulty(store, slowly), o)
		if err != nil {
			t.Fatal(err)
		}
		tables = append(tables, table)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	calls := make([]*modelCall, 150-20*largeFiles)
	var callers sync.WaitGroup
	for i := range calls {
		c := &modelCall{kind: []string{"upsert", "upsert", "upsert", "delete", "append"}[random.IntN(5)], arrival: i}
		if c.o.Keys = []string{"id"}; c.kind == "upsert" && !plain {
			c.o.OrderBy, c.o.KeepNewer, c.o.KeepUnchanged = "k", random.IntN(3) == 0, random.IntN(3) == 0
		}
		c.o.ReplaceAllMatches = seed%5 >= 3 // only these seeds append rows, which repeat keys
		c.o.InsertOnly = c.kind == "upsert" && random.IntN(6) == 0
		if seed%5 < 3 && c.kind == "append" { // it is open which of several rows with one key a row inherits from
			c.kind, c.o.Partial, c.o.KeepUnchanged = "upsert", true, random.IntN(2) == 0
			c.lacksX = true
		}
		for _, id := range random.Perm(keys)[:1+random.IntN(3)] {
			c.rows = append(c.rows, row{1 + int64(id), random.Int64N(3), 1 + random.Int64N(2)})
		}
		table := tables[random.IntN(8)/7]
		callers.Go(func() {
			if c.run(t, table); c.err != nil {
				t.Errorf("%+v", c)
			}
		})
		calls[i] = c
		time.Sleep(time.Duration(1 + random.Int64N(int64(20*time.Millisecond)*(1+largeFiles))))
	}
	callers.Wait()
	for _, table := range tables {
		table.Close()
	}
	return append(calls, earlier...), spare
}

// checkShared compares the answers, the change data and the table with the model.
func checkShared(t *testing.T, store logstore.Store, calls []*modelCall, spare []string) {
	rows, shared := checkCalls(t, store, model{}, calls)
	if got, want := allRows(t, store, create(t, store, definition.Options{})),
		rows.list(); !slices.Equal(got, want) || shared < 3 {
		t.Errorf("the table has %v, want %v; at most %d other calls shared a version", got, want, shared)
	}
	checkFiles(t, store, spare...)
}

// checkCalls runs calls on the model, by version and then by arrival, and compares their counts and change data. It
// returns the rows at the end, and the largest number of other calls that shared a version. The calls were under way
// together, so a refusal is right if the model gives it at any moment.
func checkCalls(t *testing.T, store logstore.Store, rows model, calls []*modelCall) (_ model, shared int) {
	t.Helper()
	all := calls
	refused := slices.DeleteFunc(slices.Clone(calls), func(c *modelCall) bool { return c.err == nil })
	calls = slices.DeleteFunc(slices.Clone(calls), func(c *modelCall) bool { return c.err != nil })
	explain := func() {
		refused = slices.DeleteFunc(refused, func(c *modelCall) bool {
			_, _, refusals := c.apply(rows)
			return c.failedWith(refusals)
		})
	}
	// A call that committed nothing saw its version complete.
	place := func(c *modelCall) int64 { return 2*c.result.Version + 1 - min(c.result.Committed.Version, 1) }
	slices.SortFunc(calls, func(a, b *modelCall) int {
		return cmp.Or(cmp.Compare(place(a), place(b)), a.arrival-b.arrival)
	})
	checkVersion := checkChanges
	if slices.ContainsFunc(calls, func(c *modelCall) bool { return c.kind == "append" }) {
		checkVersion = checkNetChanges // if several files have a key, it is open which of the rows is updated
	}
	explain()
	for len(calls) > 0 {
		first := calls[0]
		before := rows.committed()
		rows = before
		for ; len(calls) > 0 && place(calls[0]) == place(first); calls = calls[1:] {
			rows = calls[0].check(t, rows)
			shared = max(shared, calls[0].result.Shared)
			explain()
		}
		if first.result.Committed.Version > 0 {
			checkVersion(t, store, first.result.Version, before, rows)
		}
	}
	for _, c := range refused {
		t.Fatalf("%v\nThe model has no reason for this error. The other calls: %v", c, all)
	}
	return rows, shared
}

// checkChanges compares the change data of a version with the model's. A version needs no files of change data unless
// it updates rows, because readers can take whole files as inserted or deleted.
func checkChanges(t *testing.T, store logstore.Store, version int64, before, after model) {
	t.Helper()
	got, want := changesOf(t, store, version), after.changesSince(before)
	s, err := create(t, store, definition.Options{}).Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	needsFiles := slices.ContainsFunc(want, isUpdate) && s.Metadata.Enabled("delta.enableChangeDataFeed")
	if (needsFiles || len(got) > 0) && !slices.Equal(got, want) {
		t.Fatalf("version %d has the changes %q, want %q", version, got, want)
	}
}

// checkNetChanges is like checkChanges, but accepts any pairs of old and new rows as updates.
func checkNetChanges(t *testing.T, store logstore.Store, version int64, before, after model) {
	t.Helper()
	if changes := changesOf(t, store, version); len(changes) > 0 {
		checkChangeData(t, changes, before.list(), after.list())
	}
}

func isUpdate(line string) bool { return strings.HasPrefix(line, "update") }

// checkChangeData checks that change data leads from some rows to others, and that its updates come in pairs.
func checkChangeData(t *testing.T, changes []string, before, after []row) {
	t.Helper()
	list, pairs := slices.Clone(before), map[int64]int{}
	for _, line := range changes {
		var changeType string
		var r row
		if _, err := fmt.Sscan(line, &changeType, &r.id, &r.k, &r.x); err != nil {
			t.Fatal(err)
		}
		pairs[r.id] += map[string]int{"update_preimage": -1, "update_postimage": 1}[changeType]
		if changeType == "insert" || changeType == "update_postimage" {
			list = append(list, r)
		} else if i := slices.Index(list, r); i >= 0 && slices.Contains(before, r) {
			list = slices.Delete(list, i, i+1)
		} else {
			t.Fatalf("%s: the table had no such row", line)
		}
	}
	maps.DeleteFunc(pairs, func(_ int64, n int) bool { return n == 0 })
	if !slices.Equal(sorted(list), sorted(after)) || len(pairs) > 0 {
		t.Fatalf("%q don't lead from %v to %v", changes, sorted(before), sorted(after))
	}
}

func sorted(list []row) []row {
	slices.SortFunc(list, func(a, b row) int { return int(cmp.Or(a.id-b.id, a.k-b.k, a.x-b.x)) })
	return list
}

// allRows returns the rows of the newest version, sorted. It fails if two have the same row id.
func allRows(t *testing.T, store logstore.Store, table *deltaskip.Table) (list []row) {
	t.Helper()
	if err := table.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	ids := map[int64]bool{}
	readFiles(t, store, table, func(_ string, batch *datafile.Rows) {
		list = append(list, rowsOf(batch.RecordBatch)...)
		for i := 0; batch.IDs != nil && i < batch.IDs.Len(); i++ {
			if ids[batch.IDs.Value(i)] {
				t.Errorf("two rows have the id %d", batch.IDs.Value(i))
			}
			ids[batch.IDs.Value(i)] = true
		}
	})
	return sorted(list)
}
