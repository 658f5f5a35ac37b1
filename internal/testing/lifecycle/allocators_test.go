package lifecycle

import (
	"iter"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/logstore/storetest"
	"github.com/deltaskip/deltaskip/maintenance"
)

// This file tests tables with an allocator that isn't Go's: it returns used memory, and needs all of it back.

type (
	key    struct{ ID int64 }
	narrow struct {
		ID   int64
		Site *string // the partition column
	}
	wide struct {
		ID     int64
		Site   *string
		Amount *int32
		Tags   []string
		Place  *struct{ Name string }
	}
)

func TestAllocatorInOptions(t *testing.T) {
	checkLife(t, arrowtest.Allocator(t))
}

func TestDefaultAllocator(t *testing.T) {
	original := memory.DefaultAllocator
	defer func() { memory.DefaultAllocator = original }()
	memory.DefaultAllocator = arrowtest.Allocator(t)
	checkLife(t, nil)
}

// checkLife changes a table in many ways, none of which gives a value to any column but the id.
func checkLife(t *testing.T, mem memory.Allocator) {
	ctx := t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := deltaskip.Options{NoMaintenance: true}
	o.Commit.Memory = mem
	d := deltaskip.Definition{PartitionBy: []string{"site"}, Properties: map[string]string{
		"delta.enableChangeDataFeed": "true",
		"delta.enableRowTracking":    "true",
	}}
	store := &storetest.Mem{}
	table, err := deltaskip.CreateFor[narrow](ctx, store, d, o)
	must(nil, err)
	defer table.Close()

	files := deltaskip.FileOptions{Allocator: mem}
	appending := deltaskip.AppendOptions{Files: files}
	changing := deltaskip.ChangeOptions{Files: files}
	upserting := deltaskip.UpsertOptions{Keys: []string{"ID"}, Options: changing}
	must(deltaskip.AppendRowsWith(ctx, table, appending, []key{{1}, {2}, {3}, {4}}))
	must(deltaskip.AddColumnsFor[wide](ctx, table))
	must(deltaskip.AppendRowsWith(ctx, table, appending, []key{{5}}))
	checkOnlyIDs(t, table.Scan(ctx, deltaskip.Query{Allocator: mem}), 5)

	must(deltaskip.UpsertRowsWith(ctx, table, upserting, []key{{1}, {6}}))
	upserting.Partial = true
	must(deltaskip.UpsertRowsWith(ctx, table, upserting, []key{{2}, {7}}))
	must(table.UpdateWith(ctx, "ID = 3", deltaskip.Set(key{8}), changing))
	must(table.UpdateExprWith(ctx, "ID = 8", deltaskip.Assign("Amount = Amount + 1, Site = upper(Site)"), changing))
	must(table.DeleteWith(ctx, "ID = 5 OR Amount IS NOT NULL OR Site IS NOT NULL", changing))
	must(table.TransactWith(ctx, changing, func(tx *deltaskip.Tx) error {
		err := deltaskip.AppendRowsIn(ctx, tx, []key{{9}})
		checkOnlyIDs(t, tx.Scan(ctx, deltaskip.Query{Allocator: mem}), 7)
		return err
	}))
	checkOnlyIDs(t, table.Changes(ctx, deltaskip.ChangeQuery{From: 2}), 13)
	must(table.AddConstraint(ctx, "no_amount", "Amount IS NULL"))
	must(deltaskip.AppendRowsWith(ctx, table, appending, []key{{10}}))
	must(table.Compact(ctx, deltaskip.CompactOptions{Files: files}))
	must(table.DropConstraint(ctx, "no_amount"))
	must(table.ChangeType(ctx, "Amount", arrow.PrimitiveTypes.Int64, deltaskip.TypeOptions{Rewrite: true}))

	log := deltalog.Open(store, deltalog.Options{})
	must(maintenance.Checkpoint(ctx, log, maintenance.CheckpointOptions{}))
	reopened, err := deltaskip.Open(ctx, store, o)
	must(nil, err)
	defer reopened.Close()
	checkOnlyIDs(t, reopened.Scan(ctx, deltaskip.Query{Where: "Amount IS NULL", Allocator: mem}), 8)
}

// checkOnlyIDs checks the number of rows, and that the other columns of the table are NULL.
func checkOnlyIDs(t *testing.T, batches iter.Seq2[arrow.RecordBatch, error], want int64) {
	t.Helper()
	var rows int64
	for batch, err := range batches {
		if err != nil {
			t.Error(err)
			return
		}
		rows += batch.NumRows()
		for i, a := range batch.Columns() {
			name := batch.ColumnName(i)
			if name == "id" || strings.HasPrefix(name, "_") {
				continue
			}
			for row := range a.Len() {
				if a.IsValid(row) { // NullN may be right although the bitmap isn't
					t.Errorf("row %d has a value in %s", row, name)
				}
			}
		}
	}
	if rows != want {
		t.Errorf("got %d rows, want %d", rows, want)
	}
}
