package colstats

import (
	"iter"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// IsSet returns bit i of a bitmap such as those of [Facts]. Bits past the end of the bitmap are not set.
func IsSet(b []uint64, i int) bool { return bitset.Has(b, i) }

// EachSet yields the positions of the bits that are set in a bitmap, in ascending order.
func EachSet(b []uint64) iter.Seq[int] { return bitset.Each(b) }

// bit returns 1 for true. It compiles to code without a branch.
func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// valuesOf returns the values that belong to word w of a bitmap.
func valuesOf[T any](values []T, w int) []T { return values[64*w : min(64*w+64, len(values))] }

// validRows marks the rows in which an array of n rows isn't null. A nil array has none.
func validRows(a arrow.Array, n int) []uint64 { return validity(a).words(n) }

// words returns the first n bits as a new bitmap.
func (v valid) words(n int) []uint64 {
	if v.bitmap == nil {
		return bitset.Range(0, n)
	}
	return bitset.FromBytes(v.bitmap, v.offset, n)
}

// valid reads an array's validity bitmap, starting at the array's offset, one word at a time. The bitmap is nil if no
// element is null.
type valid struct {
	bitmap []byte
	offset int
}

func validity(a arrow.Array) valid {
	if a == nil || a.DataType().ID() == arrow.NULL { // that type has no bitmap
		return valid{bitmap: []byte{}}
	}
	if hasNullEntries(a) {
		bitmap := make([]byte, (a.Len()+7)/8)
		for row := range a.Len() {
			bitutil.SetBitTo(bitmap, row, hasValue(a, row))
		}
		return valid{bitmap: bitmap}
	}
	if a.NullN() == 0 {
		return valid{}
	}
	return valid{a.NullBitmapBytes(), a.Data().Offset()}
}

// hasNullEntries reports whether an array has a dictionary with nulls, which its own validity bitmap doesn't show.
func hasNullEntries(a arrow.Array) bool {
	d, ok := a.(*array.Dictionary)
	return ok && (d.Dictionary().NullN() > 0 || hasNullEntries(d.Dictionary()))
}

// showsNulls reports whether validity finds all nulls in arrays of a type. Some types have no validity bitmap.
func showsNulls(t arrow.DataType) bool {
	switch t := t.(type) {
	case *arrow.DictionaryType:
		return showsNulls(t.ValueType)
	case *arrow.NullType, *arrow.RunEndEncodedType, arrow.UnionType:
		return false
	}
	return true
}

// word returns the bits of 64 rows. Bits past the end of the array are meaningless.
func (v valid) word(w int) uint64 {
	if v.bitmap == nil {
		return ^uint64(0)
	}
	return bitset.Load(v.bitmap, v.offset+64*w)
}
