package change_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var byID = []string{"id"}

func TestPartialUpsertKeepsOtherColumns(t *testing.T) {
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			store := &storetest.Mem{}
			table := create(t, store,
				with(way, "delta.enableChangeDataFeed", "true", "delta.enableRowTracking", "true"))
			appendRows(t, table, row{1, 1, 1}, row{2, 2, 2})
			appendRows(t, table, row{3, 3, 3})
			before := trackingOf(t, store, table)
			o := change.UpsertOptions{Keys: byID, Partial: true, KeepUnchanged: true}
			o.Files.Allocator = arrowtest.Allocator(t)
			result, err := table.UpsertWith(t.Context(), o,
				parse(t, `[{"id":3,"x":30},{"id":4,"x":40},{"id":2,"x":20},{"id":1,"x":1}]`, "id", bigint, "x", bigint))
			if err != nil || result.RowsInserted != 3 || result.RowsUpdated != 2 {
				t.Fatalf("%+v, %v", result, err)
			}
			checkRows(t, table, "1 1 1", "2 2 20", "3 3 30", "4 (null) 40")
			want := []string{
				"insert 4 0 40", "update_postimage 2 2 20", "update_postimage 3 3 30", "update_preimage 2 2 2",
				"update_preimage 3 3 3",
			}
			if got := changesOf(t, store, 3); !slices.Equal(got, want) {
				t.Errorf("%q, want %q", got, want)
			}
			if after := trackingOf(t, store, table); after[2].id != before[2].id || after[3].id != before[3].id {
				t.Errorf("row ids were %v, and are %v", before, after)
			}
		})
	}
}

func TestRulesApplyToTheFinishedRow(t *testing.T) {
	store := &storetest.Mem{}
	d := with(ways["vectors"], "delta.constraints.ordered", "k <= x")
	table, stale := create(t, store, d), create(t, store, d)
	appendRows(t, table, row{1, 5, 5}, row{2, 9, 9})
	o := change.UpsertOptions{Keys: byID, Partial: true}
	o.Files.Allocator = arrowtest.Allocator(t)
	setX := func(rows string) error {
		_, err := stale.UpsertWith(t.Context(), o, parse(t, rows, "id", bigint, "x", bigint))
		return err
	}
	if err := setX(`[{"id":1,"x":6}]`); err != nil { // Invariant 7: as a new row, it would be refused
		t.Error(err)
	}
	if bad, ok := errors.AsType[*deltaskip.RowError](setX(`[{"id":1,"x":7},{"id":2,"x":7}]`)); !ok || bad.Row != 1 {
		t.Errorf("%v", bad)
	}
	wantRows(t, store, table, row{1, 5, 6}, row{2, 9, 9})
	checkFiles(t, store)
}

func TestUnchangedValuesFollowTheOrderOfChanges(t *testing.T) {
	list := arrow.ListOf(varchar)
	table := tableOf(t, parse(t, `[{"id":1,"at":5,"l":["a"]},{"id":2,"at":5,"l":["b"]},{"id":3,"at":5,"l":["c"]},
		{"id":4,"at":5,"l":["d"]},{"id":5,"at":5,"l":["e"]}]`, "id", bigint, "at", bigint, "l", list), ways["vectors"])
	o := change.UpsertOptions{Keys: byID, OrderBy: "at", KeepNewer: true, Deleted: "gone", Unchanged: "same"}
	o.Files.Allocator = arrowtest.Allocator(t)
	changes := func(rows string) arrow.RecordBatch {
		return parse(t, rows, "id", bigint, "at", bigint, "l", list,
			"gone", arrow.FixedWidthTypes.Boolean, "same", list)
	}
	result, err := table.UpsertWith(t.Context(), o, changes(`[
		{"id":1,"at":6,"same":["L"]},
		{"id":2,"at":8,"same":["l"]}, {"id":2,"at":7,"l":["new"]}, {"id":2,"at":6,"same":["l"]},
		{"id":3,"at":4,"l":["late"]}, {"id":3,"at":6,"same":["l"]},
		{"id":4,"at":6,"gone":true}, {"id":4,"at":7,"same":["l"]},
		{"id":5,"at":6,"same":["l"]}, {"id":5,"at":7,"gone":true},
		{"id":6,"at":1,"l":["first"],"same":[]}, {"id":6,"at":2,"same":["l"]}]`))
	if err != nil || result.RowsDeleted != 5 || result.RowsInserted != 5 || result.RowsUpdated != 3 {
		t.Fatalf("%+v, %v", result, err)
	}
	checkRows(t, table, `1 6 ["a"]`, `2 8 ["new"]`, `3 6 ["c"]`, `4 7 (null)`, `6 2 ["first"]`)
	_, err = table.UpsertWith(t.Context(), o, changes(`[{"id":1},{"id":2,"same":["m"]}]`))
	if bad, ok := errors.AsType[*deltaskip.RowError](err); !ok || bad.Row != 1 || !strings.Contains(bad.Reason, `"m"`) {
		t.Errorf("%v", err)
	}
}

func TestUpsertKeepsIdentitiesAndComputesGeneratedColumns(t *testing.T) {
	const identity = `"delta.identity.start":1,"delta.identity.step":1,"delta.identity.allowExplicitInsert":true`
	table := foreignTable(t, deltaskip.Options{}, true, field("id", `"long"`, ""), field("n", `"long"`, identity),
		field("x", `"long"`, ""), field("y", `"long"`, ""),
		field("z", `"long"`, `"delta.generationExpression":"x + y"`))
	upsert := func(partial bool, rows string, names ...string) error {
		var columns []any
		for _, name := range names {
			columns = append(columns, name, bigint)
		}
		o := change.UpsertOptions{Keys: byID, Partial: partial}
		o.Files.Allocator = arrowtest.Allocator(t)
		_, err := table.UpsertWith(t.Context(), o, parse(t, rows, columns...))
		return err
	}
	if err := errors.Join(
		upsert(false, `[{"id":1,"n":10},{"id":2,"n":20},{"id":3,"n":30}]`, "id", "n"),
		upsert(false, `[{"id":1,"x":1,"y":1}]`, "id", "x", "y"),
		upsert(false, `[{"id":2,"x":2},{"id":3,"n":31}]`, "id", "n", "x"),
		upsert(true, `[{"id":2,"y":5}]`, "id", "y"),
		upsert(false, `[{"id":3},{"id":4}]`, "id"),
	); err != nil {
		t.Fatal(err)
	}
	err := upsert(true, `[{"id":1,"z":2},{"id":2,"z":0}]`, "id", "z")
	bad, ok := errors.AsType[*deltaskip.RowError](err)
	if !ok || bad.Row != 1 || !strings.Contains(bad.Reason, "generated") {
		t.Errorf("a wrong generated value: %v", err)
	}
	checkRows(t, table, "1 10 1 1 2", "2 20 2 5 7", "3 31 (null) (null) (null)", "4 1 (null) (null) (null)")
}

func TestPartialUpsertGivesDefaultsOnlyToNewRows(t *testing.T) {
	id := field("id", `"long"`, "")
	table := foreignTable(t, deltaskip.Options{}, true, id, field("x", `"long"`, `"CURRENT_DEFAULT":"42"`))
	o, keys := change.UpsertOptions{Keys: byID, Partial: true}, parse(t, `[{"id":1},{"id":2}]`, "id", bigint)
	_, appended := table.Append(t.Context(), parse(t, `[{"id":1}]`, "id", bigint, "x", bigint))
	if _, err := table.UpsertWith(t.Context(), o, keys); err != nil || appended != nil {
		t.Fatal(appended, err)
	}
	checkRows(t, table, "1 (null)", "2 42")

	table = foreignTable(t, deltaskip.Options{}, true, id, field("x", `"interval"`, ""))
	if _, err := table.UpsertWith(t.Context(), o, keys); err == nil || !strings.Contains(err.Error(), "Arrow lacks") {
		t.Errorf("values that can't be read would be lost: %v", err)
	}
}

func TestInsertOnlySuitsAnAppendOnlyTable(t *testing.T) {
	store := &storetest.Mem{}
	table := create(t, store, with(ways["vectors"], "delta.appendOnly", "true"))
	appendRows(t, table, row{1, 1, 1})
	for _, inserted := range []int64{1, 0} {
		result, err := table.UpsertWith(t.Context(), change.UpsertOptions{Keys: byID, InsertOnly: true},
			batchOf(row{1, 9, 9}, row{2, 2, 2}))
		if err != nil || result.RowsInserted != inserted || result.RowsDeleted != 0 || result.Version != 2 {
			t.Errorf("%+v, %v", result, err)
		}
	}
	wantRows(t, store, table, row{1, 1, 1}, row{2, 2, 2})
}

// Invariant 6.
func TestUpsertsAddColumnsInOrderOfArrival(t *testing.T) {
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			store := &storetest.Mem{}
			table := create(t, store,
				with(way, "delta.enableChangeDataFeed", "true", "delta.columnMapping.mode", "name"))
			appendRows(t, table, row{1, 1, 1}, row{2, 2, 2})
			errs, results := make([]error, 6), make([]change.Result, 6)
			synctest.Test(t, func(t *testing.T) {
				slow := create(t, storetest.Faulty(store, func(storetest.Call) storetest.Fault {
					time.Sleep(time.Second)
					return nil
				}), way)
				var callers sync.WaitGroup
				for i, c := range []struct {
					add          bool
					rows, column string
				}{
					{true, `[{"id":1,"x":5}]`, "x"}, {false, `[{"id":1,"y":6}]`, "y"}, {true, `[{"id":1,"y":7}]`, "y"},
					{true, `[{"id":1,"z":8},{"id":1}]`, "z"}, {false, `[{"id":3,"y":9}]`, "y"},
					{true, `[{"id":3,"x":9}]`, "x"},
				} {
					o := change.UpsertOptions{Keys: byID, Partial: true, AddColumns: c.add, Deleted: "gone"}
					batch := parse(t, c.rows, "id", bigint, c.column, bigint, "gone", arrow.FixedWidthTypes.Boolean)
					callers.Go(func() { results[i], errs[i] = slow.UpsertWith(t.Context(), o, batch) })
					time.Sleep(time.Millisecond)
				}
				callers.Wait()
			})
			for i, err := range errs {
				if (err != nil) != (i == 1 || i == 3) {
					t.Errorf("call %d: %v", i, err)
				}
			}
			if results[5].Shared != 1 {
				t.Errorf("calls that add no column don't share a version: %+v", results[5])
			}
			if err := table.Refresh(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkRows(t, table, "1 1 5 7", "2 2 2 (null)", "3 (null) 9 9")
			checkFiles(t, store)
		})
	}
}
