package datacolumn

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// Same reports whether [SameValue] holds for all rows of two arrays of one length.
func Same(a, b arrow.Array) bool {
	if id := a.DataType().ID(); !arrow.IsFloating(id) && !arrow.IsNested(id) { // Arrow takes -0.0 for 0.0
		return array.Equal(a, b)
	}
	for row := range a.Len() {
		if !SameValue(a, row, b, row) {
			return false
		}
	}
	return true
}

// SameValue reports whether two arrays of one stored type have the same value at i and j. NaN is the same as NaN, and
// -0.0 isn't the same as 0.0, because a reader can tell them apart.
func SameValue(a arrow.Array, i int, b arrow.Array, j int) bool {
	if a.IsNull(i) || b.IsNull(j) {
		return a.IsNull(i) == b.IsNull(j)
	}
	sameFloat := func(x, y float64) bool { return math.Float64bits(x) == math.Float64bits(y) || x != x && y != y }
	switch a := a.(type) {
	case *array.Int64:
		return a.Value(i) == b.(*array.Int64).Value(j)
	case *array.String:
		return a.Value(i) == b.(*array.String).Value(j)
	case *array.Float32:
		return sameFloat(float64(a.Value(i)), float64(b.(*array.Float32).Value(j)))
	case *array.Float64:
		return sameFloat(a.Value(i), b.(*array.Float64).Value(j))
	case *array.Struct:
		for f := range a.NumField() {
			if !SameValue(a.Field(f), i, b.(*array.Struct).Field(f), j) {
				return false
			}
		}
		return true
	case array.ListLike: // also maps, whose entries have an order
		b := b.(array.ListLike)
		from, to := a.ValueOffsets(i)
		otherFrom, otherTo := b.ValueOffsets(j)
		same := to-from == otherTo-otherFrom
		for k := int64(0); same && k < to-from; k++ {
			same = SameValue(a.ListValues(), int(from+k), b.ListValues(), int(otherFrom+k))
		}
		return same
	}
	return array.SliceEqual(a, int64(i), int64(i+1), b, int64(j), int64(j+1))
}
