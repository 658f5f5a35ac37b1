package table

import (
	"cmp"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip"
)

// A shipment is a row of testdata/stored/3a1e967e/spaced.
type shipment struct {
	ID    int64   `delta:"Order ID"`
	Mode  string  `delta:"Ship Mode"`
	Price float64 `delta:"Price (EUR)"`
}

func TestNamesWithSpacesOfAnEarlierRelease(t *testing.T) {
	ctx := t.Context()
	table := openQuiet(t, storedTable(t, "3a1e967e/spaced"), deltaskip.Options{})
	check := func(where string, want ...shipment) {
		t.Helper()
		var got []shipment
		for row, err := range deltaskip.ScanRows[shipment](ctx, table, deltaskip.Where(where)) {
			got = append(got, must(row, err))
		}
		slices.SortFunc(got, func(a, b shipment) int { return cmp.Compare(a.ID, b.ID) })
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", where, got, want)
		}
	}
	first := shipment{1, "By Air", 1.5}
	second := shipment{2, "By Sea", 20.5}
	check("true", first, second, shipment{3, "By Sea", 3.5})
	check("`Price (EUR)` > 4", second)
	check("`Ship Mode` = 'By Air'", first)

	first.Mode = "By Sea"
	must(deltaskip.UpsertRows(ctx, table, []shipment{first}, "Order ID"))
	must(table.Delete(ctx, "`Order ID` = 3"))
	must(table.Compact(ctx, deltaskip.CompactOptions{}))
	check("true", first, second)
}
