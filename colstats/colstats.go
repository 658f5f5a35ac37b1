package colstats

import (
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// A Demand names a column, and which facts a program needs about it. A Layout is the ordered list of a program's
// demands. Batch.Facts(i) has the facts for demand i.
type Demand struct {
	Column *schema.Column
	Bounds bool // minimum and maximum; they require the counts as well
	Nulls  bool // null count
}

// A Layout defines which leaves are decoded for a batch.
type Layout struct {
	Table   *schema.Table
	Demands []Demand
}

// Facts are what is proven about one column in each file of a batch. They don't show where the knowledge comes from:
// the statistics of an add, a partition value, the footer of a parquet row group, or a row itself, as a file of one
// row. Bitmaps are LSB first and have (n+63)/64 words. Bits past n are zero. A nil bitmap has no bit set.
//
// Invariants for file i. Live rows are those that no deletion vector marks as deleted.
//
//  1. If Bounded is set, every non-NULL value v of a live row has Lower[i] <= v <= Upper[i] in Spark's order. If MayNaN
//     is set as well, v may also be NaN.
//  2. If NoNull is set, no live row is NULL.
//  3. If AllNull is set, every live row is NULL. If NoNull is set as well, there are no live rows.
//  4. If no bit is set, nothing is known. Any doubt clears the bit.
type Facts struct {
	Column *schema.Column
	// Lower and Upper have the Arrow type of [ArrowType](Column.Type). They include every adjustment of a bound (for
	// milliseconds, seconds of zone offsets, and floats printed as text). So if Bounded is set and both are equal,
	// every non-NULL value equals them. Both are nil, and so is Bounded, if the layout demands no bounds or if the
	// column's type has no usable bounds. Where Bounded is clear, the values are garbage, and may be null. The arrays
	// may be slices, which have an offset.
	//
	// If only one of the two statistics exists, the other bound is the outermost value of the type: "" or [MaxString]
	// for strings, an infinity for floats. But the minimum of a decimal proves nothing without its maximum.
	//
	// A float bound is NaN only if both bounds are. Then every non-NULL value is NaN, and MayNaN is set. If the maximum
	// is NaN but the minimum isn't, Upper is +Inf and MayNaN is set. So a kernel that respects MayNaN also gets the
	// right bits from IEEE comparisons.
	Lower, Upper arrow.Array
	// LowerHeads and UpperHeads are the [Heads] of string and binary bounds, nil for other types.
	LowerHeads, UpperHeads []int64
	Bounded                []uint64
	NoNull                 []uint64
	AllNull                []uint64
	// MayNaN means that NaN may occur outside the bounds of a float column. It is meaningless without bounds.
	MayNaN []uint64
	// ExactZero means that a zero bound of a float column is the value itself, including its sign (rows, partition
	// values).
	ExactZero bool
}

// MaxString is the upper bound of a string column whose maximum is unknown. It is a byte that never occurs in UTF-8,
// and so it is greater than every string.
const MaxString = "\xff"

// Heads returns the first eight bytes of each string in a String or Binary array, as numbers that sort like the
// strings. The string with the smaller head is less. Equal heads prove nothing. Strings shorter than eight bytes are
// padded with zeros.
func Heads(a arrow.Array) []int64 {
	heads := make([]int64, a.Len())
	new(Keys).ofTexts(heads, a)
	return heads
}

// Head returns the head of one string: see [Heads].
func Head(s string) int64 {
	var first [8]byte
	copy(first[:], s)
	return int64(binary.BigEndian.Uint64(first[:]) ^ 1<<63)
}

// addHeads sets the heads. The bounds must be set already.
func (f *Facts) addHeads() {
	if !f.hasTexts() {
		return
	}
	f.LowerHeads = Heads(f.Lower)
	f.UpperHeads = f.LowerHeads
	if f.Upper != f.Lower {
		f.UpperHeads = Heads(f.Upper)
	}
}

// ArrowType returns the Arrow type of the bounds for a column of type t. It returns false for types without ordered
// bounds.
func ArrowType(t schema.Type) (arrow.DataType, bool) {
	switch t.Kind {
	case schema.Boolean:
		return arrow.FixedWidthTypes.Boolean, true
	case schema.Byte:
		return arrow.PrimitiveTypes.Int8, true
	case schema.Short:
		return arrow.PrimitiveTypes.Int16, true
	case schema.Integer:
		return arrow.PrimitiveTypes.Int32, true
	case schema.Long:
		return arrow.PrimitiveTypes.Int64, true
	case schema.Float:
		return arrow.PrimitiveTypes.Float32, true
	case schema.Double:
		return arrow.PrimitiveTypes.Float64, true
	case schema.Decimal:
		return &arrow.Decimal128Type{Precision: int32(t.Precision), Scale: int32(t.Scale)}, true
	case schema.String:
		return arrow.BinaryTypes.String, true
	case schema.Binary: // for partition columns; statistics of binary columns aren't usable
		return arrow.BinaryTypes.Binary, true
	case schema.Date:
		return arrow.FixedWidthTypes.Date32, true
	case schema.Timestamp:
		return arrow.FixedWidthTypes.Timestamp_us, true
	case schema.TimestampNTZ:
		return &arrow.TimestampType{Unit: arrow.Microsecond}, true
	}
	return nil, false
}
