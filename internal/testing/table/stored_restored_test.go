package table

import (
	"fmt"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip"
)

// A levelRow is a row of testdata/stored/57dbb6eb/restored.
type levelRow struct {
	ID    int64
	Level *float64
	Note  *string
}

func (r levelRow) String() string {
	level, note := "NULL", "NULL"
	if r.Level != nil {
		level = fmt.Sprint(*r.Level)
	}
	if r.Note != nil {
		note = *r.Note
	}
	return fmt.Sprintf("%d %s %s", r.ID, level, note)
}

func TestStoredRestoreAfterACheckpoint(t *testing.T) {
	ctx := t.Context()
	store := storedTable(t, "57dbb6eb/restored")
	checkRows := func(where string, want ...string) {
		t.Helper()
		var got []string
		reader := openQuiet(t, store, deltaskip.Options{})
		for row, err := range deltaskip.ScanRows[levelRow](ctx, reader, deltaskip.Where(where)) {
			got = append(got, must(row, err).String())
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("where %s: got %q, want %q", where, got, want)
		}
	}
	checkRows("true", "1 0.5 low", "2 1.5 NULL", "3 NaN broken", "4 2.5 high", "5 NULL off", "7 4.5 high")
	checkRows("level > 4", "3 NaN broken", "7 4.5 high") // NaN is above all numbers
	checkRows("level IS NULL", "5 NULL off")
	checkRows("note IS NULL", "2 1.5 NULL") // the column has no statistics

	table := openQuiet(t, store, deltaskip.Options{})
	must(table.Delete(ctx, "level > 2")) // takes one file whole, and one row of another
	must(deltaskip.AppendRows(ctx, table, []levelRow{{ID: 8}}))
	checkRows("true", "1 0.5 low", "2 1.5 NULL", "5 NULL off", "8 NULL NULL")

	must(table.Delete(ctx, "id <= 2")) // removes the restored file a second time
	checkRows("true", "5 NULL off", "8 NULL NULL")
}
