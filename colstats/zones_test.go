package colstats

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

// ascendingBatch returns n files. All columns have the file's number as their bounds.
func ascendingBatch(t *testing.T, layout *Layout, n int) *Batch {
	numbers := make([]int64, n)
	for i := range numbers {
		numbers[i] = int64(i)
	}
	bounds := fixedArray(memory.DefaultAllocator, arrow.PrimitiveTypes.Int64, numbers)
	raw := rawOfBounds(bounds, bounds)
	raw.Demands = slices.Repeat(raw.Demands, len(layout.Demands))
	b := batchOfRaw(t, layout, raw)
	t.Cleanup(b.Release)
	return b
}

func TestZonesFollowTheirBatches(t *testing.T) {
	layout := newLayout(t, "a binary, b boolean, c interval day, x long")
	z, err := NewZoneMap([]*Batch{ascendingBatch(t, layout, ZoneLen), ascendingBatch(t, layout, ZoneLen+1)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Release()
	for column, want := range [][]string{
		{"no NULL", "no NULL", "no NULL"},
		{"no NULL", "no NULL", "no NULL"},
		{"no NULL", "no NULL", "no NULL"},
		{"[0, 4095], no NULL", "[0, 4095], no NULL", "[4096, 4096], no NULL"},
	} {
		zones := z.Maps()[0]
		var got []string
		for zone := range zones.Len() {
			got = append(got, describe(zones.Facts(column), zone))
		}
		if !slices.Equal(got, want) {
			t.Errorf("column %d: %q, want %q", column, got, want)
		}
	}
}

func TestZoneMapNeedsOneLayout(t *testing.T) {
	batches := []*Batch{ascendingBatch(t, newLayout(t, "x long"), 1), ascendingBatch(t, newLayout(t, "y long"), 1)}
	if _, err := NewZoneMap(batches, nil); err == nil {
		t.Error("no error")
	}
}

func TestNewZonesMakesAZoneMap(t *testing.T) {
	mem := arrowtest.Allocator(t)
	values := fixedArray(mem, arrow.PrimitiveTypes.Int64, []int64{7, -3, 9})
	defer values.Release()
	b, err := BatchFromValues(newLayout(t, "x long"), values.Len(), []arrow.Array{values})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Release()
	z, err := NewZoneMap([]*Batch{b}, mem)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Release()
	hull := z.Maps()[0].Facts(0)
	if lower, upper := hull.Lower.ValueStr(0), hull.Upper.ValueStr(0); lower != "-3" || upper != "9" {
		t.Errorf("the zone is [%s, %s], want [-3, 9]", lower, upper)
	}
}
