package datacolumn

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

func TestMarksFollowTheirValues(t *testing.T) {
	mem := arrowtest.Allocator(t)
	own := func(a arrow.Array, err error) arrow.Array {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(a.Release)
		return a
	}
	numbers, _, err := array.FromJSON(mem, arrow.PrimitiveTypes.Int64, strings.NewReader("[0, null, 2, null, 4]"))
	field := own(MarkMissing(own(numbers, err), RowSet{1<<2 | 1<<3}), nil)
	structs := own(array.NewStructArray([]arrow.Array{field}, []string{"n"}))
	slice := own(array.NewSlice(structs, 1, 4), nil)
	plain := own(Plain(slice, mem))
	parts := []arrow.Array{plain, own(WithoutMarks(plain), nil), structs}
	for name, c := range map[string]struct {
		structs arrow.Array
		missing []int
		nulls   int
	}{
		"marked":        {structs, []int{2, 3}, 3},
		"sliced":        {slice, []int{1, 2}, 3},
		"copied":        {own(Copy(slice, mem)), []int{1, 2}, 3},
		"taken":         {own(Take(structs, []int{3, -1, 1, 0, 2}, mem)), []int{0, 4}, 4},
		"concatenated":  {own(Concatenate(parts, mem)), []int{1, 2, 8, 9}, 9},
		"without marks": {own(WithoutMarks(structs), nil), nil, 3},
	} {
		got := c.structs.(*array.Struct).Field(0)
		missing := slices.Collect(bitset.Each(Missing(got)))
		if !slices.Equal(missing, c.missing) || got.NullN() != c.nulls || Missing(c.structs) != nil {
			t.Errorf("%s: %v lacks %v", name, got, missing)
		}
	}
}
