package costs

import (
	"bytes"
	"fmt"
	"math"
	"path"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/file"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file writes tables with the library's own writer.

// otherRow stands for a row that is neither an add nor a tombstone.
const otherRow = math.MinInt

func isTombstone(row int) bool { return row < 0 && row != otherRow }

// newOwnModel returns a model that the library's writer can store. Its forms of statistics take turns.
func newOwnModel(seed uint64) (*model, checkpoint.StatsForm) {
	forms := []checkpoint.StatsForm{checkpoint.StatsAsJSON, checkpoint.StatsAsStruct, checkpoint.StatsAsBoth}
	form := forms[seed%uint64(len(forms))]
	m := newModel(seed)
	m.texts = form != checkpoint.StatsAsStruct
	m.structs = form != checkpoint.StatsAsJSON
	m.typedDays = m.structs
	m.onlyTextEvery = 0
	m.folders = 0
	m.columns = oneOf(m.random("own"), 4, 9, 18)
	m.files = scaled(360_000 / (m.columns + otherFields))
	return m, form
}

// writeOwnTable writes sidecars for odd seeds, and a classic checkpoint for even ones.
func writeOwnTable(t *testing.T, seed uint64) *table {
	m, form := newOwnModel(seed)
	store := must(logstore.CreateLocal(t.TempDir()))
	t.Cleanup(func() { store.Close() })
	r := m.random("format")
	tb := &table{model: m, store: store}
	tb.format = format{
		parts:      1,
		groups:     oneOf(r, 2, 3, 7),
		sidecars:   seed%2 == 1,
		tombstones: oneOf(r, 100, m.files/2),
		indexed:    true,
	}
	tb.put(t, deltalog.CommitName(0), tb.definition())
	rows := tb.rows()
	adds := slices.DeleteFunc(slices.Clone(rows), isTombstone)
	removes := slices.DeleteFunc(rows, func(row int) bool { return !isTombstone(row) })
	tb.writeOwnCheckpoint(t, form, adds, removes)
	tb.readOwnGroups(t, slices.Concat(removes, adds))
	if m.laterFiles > 0 {
		tb.writeLaterCommits(t)
	}
	return tb
}

func (tb *table) writeOwnCheckpoint(t *testing.T, form checkpoint.StatsForm, adds, removes []int) {
	ctx := t.Context()
	empty := must(deltalog.Open(tb.store, deltalog.Options{}).Snapshot(ctx, deltalog.SnapshotOptions{}))
	defer empty.Close()
	state := must(empty.State(ctx))
	state.Adds = func(yield func(*action.Add, error) bool) {
		for _, file := range adds {
			if !yield(tb.add(file), nil) {
				return
			}
		}
	}
	state.Removes = func(yield func(*action.Remove, error) bool) {
		for _, row := range removes {
			if !yield(&action.Remove{Path: tb.removedPath(row), DeletionTimestamp: new(int64(1))}, nil) {
				return
			}
		}
	}
	written := 0
	ascendingID := func() string {
		written++
		return fmt.Sprintf("%08d-1111-4111-8111-111111111111", written)
	}
	must(checkpoint.Write(ctx, tb.store, state, checkpoint.WriteOptions{
		V2:           tb.format.sidecars,
		Stats:        form,
		RowGroupRows: tb.files/tb.format.groups + 1,
		NewID:        ascendingID,
	}))
}

// readOwnGroups finds the pages of the checkpoint. The writer keeps the order of rows, and mixes no kinds of actions.
func (tb *table) readOwnGroups(t *testing.T, rows []int) {
	for _, name := range tb.parquetFiles(t) {
		data, _, err := tb.store.Get(t.Context(), name, math.MaxInt32)
		check(err)
		footer := must(file.NewParquetReader(bytes.NewReader(data))).MetaData()
		var held []int
		for number := range footer.NumRowGroups() {
			g := footer.RowGroup(number)
			isFull := func(leaf string) bool {
				column := must(g.ColumnChunk(footer.Schema.ColumnIndexByName(leaf)))
				return must(column.Statistics()).NullCount() == 0
			}
			n := int(g.NumRows())
			if isFull("add.size") || isFull("remove.deletionTimestamp") {
				held = append(held, rows[:n]...)
				rows = rows[n:]
			} else {
				held = append(held, slices.Repeat([]int{otherRow}, n)...)
			}
		}
		tb.groups = append(tb.groups, readGroups(name, data, held)...)
	}
}

func (tb *table) parquetFiles(t *testing.T) (names []string) {
	skipNone := func(string) bool { return false }
	for e, err := range tb.store.(logstore.Walker).Walk(t.Context(), skipNone) {
		check(err)
		if path.Ext(e.Name) == ".parquet" {
			names = append(names, e.Name)
		}
	}
	slices.Sort(names)
	return names
}
