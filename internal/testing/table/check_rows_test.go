package table

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestCheckRowsFindsEachBadRow(t *testing.T) {
	id := arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64, Nullable: true}
	n := arrow.Field{Name: "n", Type: arrow.PrimitiveTypes.Int64, Nullable: true}
	s := arrow.NewSchema([]arrow.Field{{Name: "id", Type: id.Type}, n}, nil)
	table, err := deltaskip.Create(t.Context(), &storetest.Mem{}, s, deltaskip.Definition{}, deltaskip.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()
	if _, err := table.AddConstraint(t.Context(), "positive", "n > 0"); err != nil {
		t.Fatal(err)
	}
	found, err := table.CheckRows(rowsOf(t,
		`[{"id": 0, "n": 0}, {"id": 1, "n": 1}, {"n": 2}, {"id": 3, "n": 3}, {"id": 4, "n": -4}]`, id, n))
	var rows []int64
	for _, e := range found {
		rows = append(rows, e.Row)
	}
	if err != nil || !slices.Equal(rows, []int64{0, 2, 4}) {
		t.Errorf("%v, %v, want the rows 0, 2 and 4", found, err)
	}
	other := arrow.Field{Name: "other", Type: id.Type}
	if found, err := table.CheckRows(rowsOf(t, `[{"id": 1, "other": 1}]`, id, other)); err == nil {
		t.Errorf("a column that the table lacks gives %v", found)
	}
}
