package lanes

import (
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// store appends the lanes from first up to end to a builder that has room for them. It stops at a doubtful lane, and
// returns where it has stopped. If the builder has another type, all lanes are doubtful.
func store(dst array.Builder, s *bounds, first, end int) (stop int) {
	end = min(end, bits.TrailingZeros64(s.doubt&^bitset.Low(first)))
	if first >= end {
		return first
	}
	v := s.lo
	var add func(i int)
	var takes form
	switch b := dst.(type) {
	case *array.BooleanBuilder:
		takes, add = bitForm, func(i int) { b.UnsafeAppend(v.bits>>i&1 != 0) }
	case *array.Int8Builder:
		takes, add = intForm, func(i int) { b.UnsafeAppend(int8(v.ints[i])) }
	case *array.Int16Builder:
		takes, add = intForm, func(i int) { b.UnsafeAppend(int16(v.ints[i])) }
	case *array.Int32Builder:
		takes, add = intForm, func(i int) { b.UnsafeAppend(int32(v.ints[i])) }
	case *array.Int64Builder:
		takes, add = intForm, func(i int) { b.UnsafeAppend(v.ints[i]) }
	case *array.Date32Builder:
		takes, add = intForm, func(i int) { b.UnsafeAppend(arrow.Date32(v.ints[i])) }
	case *array.TimestampBuilder:
		takes, add = intForm, func(i int) { b.UnsafeAppend(arrow.Timestamp(v.ints[i])) }
	case *array.Float32Builder:
		takes, add = floatForm, func(i int) { b.UnsafeAppend(float32(v.floats[i])) }
	case *array.Float64Builder:
		takes, add = floatForm, func(i int) { b.UnsafeAppend(v.floats[i]) }
	case *array.Decimal128Builder:
		takes, add = decimalForm, func(i int) { b.UnsafeAppend(v.decimal(i)) }
	case *array.StringBuilder:
		takes, add = textForm, func(i int) { b.Append(v.texts[i]) }
	case *array.BinaryBuilder:
		takes, add = textForm, func(i int) { b.AppendString(v.texts[i]) }
	}
	if takes != v.form {
		return first
	}
	for i := first; i < end; i++ {
		if s.empty>>i&1 != 0 {
			dst.AppendNull()
		} else {
			add(i)
		}
	}
	return end
}
