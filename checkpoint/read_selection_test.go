package checkpoint

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

func TestSplitPlacesKeepTheirRows(t *testing.T) {
	const from, rows = 1000, 150
	r := rand.New(rand.NewPCG(1, 2))
	some := bitset.New(rows)
	for i := range rows {
		bitset.SetIf(some, i, r.IntN(3) == 0)
	}
	for adds, all := range map[int]places{rows: {from: from}, bitset.Count(some): {from: from, marked: some}} {
		want := all.rows(nil, firstNumbers(adds))
		for row := int64(from + 1); row < from+2*rows; row++ {
			before, after, n := all.split(row)
			n = min(n, adds)
			if earlier, _ := slices.BinarySearch(want, row); n != earlier {
				t.Fatalf("%d adds are before row %d, want %d", n, row, earlier)
			}
			got := after.rows(before.rows(nil, firstNumbers(n)), firstNumbers(adds-n))
			if !slices.Equal(got, want) {
				t.Fatalf("at row %d: got %v, want %v", row, got, want)
			}
		}
	}
}
