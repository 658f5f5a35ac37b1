package table

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip"
)

func TestStoredUpsertThatErased(t *testing.T) {
	ctx := t.Context()
	store := storedTable(t, "c947b89a/erased")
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
	checkRows("true", "2 NaN broken", "3 3.5 NULL", "4 4.5 NULL", "5 5.5 new")
	checkRows("level > 5", "2 NaN broken", "5 5.5 new") // a file with a NaN has no maximum
	checkRows("`on` IS NULL", "2 NaN broken", "3 3.5 NULL", "4 4.5 NULL")

	table := openQuiet(t, store, deltaskip.Options{})
	must(table.Delete(ctx, "level > 5.5"))
	must(deltaskip.UpsertRows(ctx, table, []levelRow{{ID: 3, Note: new("again")}}, "id")) // the row loses no value of on
	checkRows("true", "3 NULL again", "4 4.5 NULL", "5 5.5 new")
}
