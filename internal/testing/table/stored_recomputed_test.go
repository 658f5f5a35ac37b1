package table

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
	"github.com/deltaskip/deltaskip/predicate"
)

// A recomputedRow is a row of testdata/stored/b6fefe7d/recomputed.
type recomputedRow struct {
	ID   int64
	City *string
}

func TestStoredRepairOfStatistics(t *testing.T) {
	ctx := t.Context()
	store := storedTable(t, "b6fefe7d/recomputed")
	checkIDs := func(where string, want ...int64) {
		t.Helper()
		var got []int64
		reader := openQuiet(t, store, deltaskip.Options{})
		for row, err := range deltaskip.ScanRows[recomputedRow](ctx, reader, deltaskip.Where(where)) {
			got = append(got, must(row, err).ID)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("where %s: got %v, want %v", where, got, want)
		}
	}
	// Only the repaired statistics have bounds for the city.
	checkSkipping := func() {
		t.Helper()
		snapshot := must(deltalog.Open(store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{}))
		defer snapshot.Close()
		var firstRowIDs []int64
		for file, err := range conflict.ListFiles(ctx, snapshot, predicate.Env{}, conflict.Read{SQL: "city > 'P'"}) {
			firstRowIDs = append(firstRowIDs, *must(file, err).BaseRowID)
		}
		if !slices.Equal(firstRowIDs, []int64{3}) {
			t.Errorf("the listed files begin with the row ids %v, want only 3", firstRowIDs)
		}
	}
	checkIDs("true", 1, 3, 4, 5)
	checkIDs("city IS NULL", 3)
	checkIDs("city = 'Oslo'") // the bounds include this deleted row
	checkSkipping()

	must(maintenance.Checkpoint(ctx, deltalog.Open(store, deltalog.Options{}), maintenance.CheckpointOptions{}))
	checkIDs("true", 1, 3, 4, 5)
	checkSkipping()

	table := openQuiet(t, store, deltaskip.Options{})
	must(table.Delete(ctx, "city = 'Bergen' OR city >= 'Turku'")) // takes one file whole, and one row of the other
	must(deltaskip.AppendRows(ctx, table, []recomputedRow{{ID: 6}}))
	checkIDs("true", 3, 6)
}
