package table

import (
	"slices"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/maintenance"
)

func TestCleanedLogOfAnEarlierRelease(t *testing.T) {
	ctx := t.Context()
	store := storedTable(t, "46e5ddb4/cleaned")
	check := func(where string, want ...int64) {
		t.Helper()
		table := openQuiet(t, store, deltaskip.Options{})
		var got []int64
		for row, err := range deltaskip.ScanRows[struct{ ID int64 }](ctx, table, deltaskip.Where(where)) {
			got = append(got, must(row, err).ID)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", where, got, want)
		}
	}
	check("true", 1, 3, 4, 5, 6)
	check("price BETWEEN 2 AND 3.25", 3)
	check("day > DATE '2026-01-04' OR note = 'n1'", 1, 5, 6)

	log := deltalog.Open(store, deltalog.Options{})
	expired := maintenance.FilesOptions{Now: time.Now().AddDate(10, 0, 0)}
	if unused := must(maintenance.FindUnused(ctx, log, expired)); len(unused.Files) != 0 {
		t.Errorf("a vacuum would delete %v", unused.Files)
	}
	must(openQuiet(t, store, deltaskip.Options{}).Delete(ctx, "id = 4"))
	if written := must(maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{})); written.Corrected {
		t.Error("the stored checkpoint counts as wrong")
	}
	check("true", 1, 3, 5, 6)
	check("price < 5", 1, 3)
}
