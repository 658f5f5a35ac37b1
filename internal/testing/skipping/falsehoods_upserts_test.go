package skipping

import (
	"errors"
	"testing"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An upsert checks no row for a column that is empty. The log's claim that it is empty doesn't count, and neither do
// the other batches of the file. Invariant 11 of package change.
func TestUpsertKeepsTheOnlyValueOfAColumnThatSeemsEmpty(t *testing.T) {
	type narrow struct{ ID int64 }
	type wide struct {
		ID                  int64
		Before, Note, After *string
	}
	const last = 70_000 // beyond the first batch
	stored := make([]wide, last+1)
	given := make([]narrow, last+1)
	for i := range stored {
		stored[i].ID = int64(i)
		given[i].ID = int64(i)
	}
	stored[last].Note = new("note")
	store := new(storetest.Mem)
	table, err := deltaskip.CreateFor[wide](t.Context(), store, deltaskip.Definition{}, deltaskip.Options{})
	check(t, err)
	_, err = deltaskip.AppendRows(t.Context(), table, stored)
	check(t, err)
	falsify(t, table, store, edits{"nullCount": len(stored), "minValues": nil, "maxValues": nil}, "Note")
	table = open(t, store, deltaskip.Options{})

	_, err = deltaskip.UpsertRows(t.Context(), table, given, "id")
	if bad, ok := errors.AsType[*deltaskip.RowError](err); !ok || bad.Row != last || bad.Column != "note" {
		t.Errorf("got %v, want an error about the note of the last row", err)
	}
	result, err := deltaskip.UpsertRows(t.Context(), table, given[:last], "id")
	if err != nil || result.RowsUpdated != last {
		t.Errorf("without that row: %+v, %v", result, err)
	}
}
