package datafile

import (
	"bytes"
	"encoding/binary"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/schema"
)

// bounds collects the minimum and maximum of a column, in Spark's order.
type bounds interface {
	// add takes the values of an array into account, of the rows in the bitmap. A nil bitmap has all rows.
	add(a arrow.Array, rows bitmap)
	// appendLower and appendUpper append a bound as JSON. They return false if there is none.
	appendLower(dst []byte) ([]byte, bool)
	appendUpper(dst []byte) ([]byte, bool)
}

// newBounds returns nil for types that have no bounds in statistics. prefix is the number of characters that a bound of
// a string keeps.
func newBounds(t schema.Type, prefix int) bounds {
	switch t.Kind {
	case schema.Byte:
		return &numbers[int8]{
			values: func(a arrow.Array) []int8 { return a.(*array.Int8).Int8Values() }, text: integerText[int8],
		}
	case schema.Short:
		return &numbers[int16]{
			values: func(a arrow.Array) []int16 { return a.(*array.Int16).Int16Values() }, text: integerText[int16],
		}
	case schema.Integer:
		return &numbers[int32]{
			values: func(a arrow.Array) []int32 { return a.(*array.Int32).Int32Values() }, text: integerText[int32],
		}
	case schema.Long:
		return &numbers[int64]{
			values: func(a arrow.Array) []int64 { return a.(*array.Int64).Int64Values() }, text: integerText[int64],
		}
	case schema.Date:
		return &numbers[arrow.Date32]{
			values: func(a arrow.Array) []arrow.Date32 { return a.(*array.Date32).Date32Values() }, text: dateText,
		}
	case schema.Timestamp, schema.TimestampNTZ:
		return &numbers[arrow.Timestamp]{
			values: func(a arrow.Array) []arrow.Timestamp { return a.(*array.Timestamp).TimestampValues() },
			text:   timestampText(t.Kind),
		}
	case schema.Float:
		return &floats[float32]{values: func(a arrow.Array) []float32 { return a.(*array.Float32).Float32Values() }}
	case schema.Double:
		return &floats[float64]{values: func(a arrow.Array) []float64 { return a.(*array.Float64).Float64Values() }}
	case schema.Decimal:
		return &decimals{scale: int(t.Scale)}
	case schema.String:
		if t.Collation == "" { // the order of bytes is not that of a collation
			return &texts{prefix: prefix}
		}
	}
	return nil
}

// A bitmap marks rows, LSB first. Its length is a multiple of eight bytes, and bits past the last row are zero.
type bitmap []byte

// runs calls f for the rows that are set, as ranges that don't overlap, in ascending order.
func (b bitmap) runs(n int, f func(from, to int)) {
	if b == nil {
		f(0, n)
		return
	}
	start := -1 // of a range that is still open
	for at := 0; at < n; at += 64 {
		word := binary.LittleEndian.Uint64(b[at/8:])
		if word == ^uint64(0) {
			if start < 0 {
				start = at
			}
			continue
		}
		if start >= 0 { // the open range ends in this word
			first := bits.TrailingZeros64(^word)
			f(start, at+first)
			start = -1
			word &^= 1<<first - 1
		}
		for word != 0 {
			from := bits.TrailingZeros64(word)
			length := bits.TrailingZeros64(^(word >> from))
			if from+length == 64 {
				start = at + from
				break
			}
			f(at+from, at+from+length)
			word &^= (1<<length - 1) << from
		}
	}
	if start >= 0 {
		f(start, n)
	}
}

// An integer is the type of the values of integers, dates and timestamps.
type integer interface {
	~int8 | ~int16 | ~int32 | ~int64
}

// numbers are the bounds of integers, dates and timestamps.
type numbers[T integer] struct {
	values func(arrow.Array) []T
	text   func(dst []byte, v T, upper bool) []byte
	lo, hi T
	found  bool
}

func (b *numbers[T]) add(a arrow.Array, rows bitmap) {
	values := b.values(a)
	rows.runs(len(values), func(from, to int) {
		if from == to {
			return
		}
		if !b.found {
			b.lo = values[from]
			b.hi = values[from]
			b.found = true
		}
		// Two pairs of bounds, because each comparison has to wait for the previous one of its pair.
		lo := b.lo
		hi := b.hi
		lo2 := b.lo
		hi2 := b.hi
		run := values[from:to]
		for ; len(run) >= 2; run = run[2:] {
			lo, hi = min(lo, run[0]), max(hi, run[0])
			lo2, hi2 = min(lo2, run[1]), max(hi2, run[1])
		}
		if len(run) > 0 {
			lo, hi = min(lo, run[0]), max(hi, run[0])
		}
		b.lo, b.hi = min(lo, lo2), max(hi, hi2)
	})
}

// The ends of a range, for numbers.text.
const lowerEnd, upperEnd = false, true

func (b *numbers[T]) appendLower(dst []byte) ([]byte, bool) { return b.append(dst, b.lo, lowerEnd) }
func (b *numbers[T]) appendUpper(dst []byte) ([]byte, bool) { return b.append(dst, b.hi, upperEnd) }

func (b *numbers[T]) append(dst []byte, v T, upper bool) ([]byte, bool) {
	if !b.found {
		return dst, false
	}
	return b.text(dst, v, upper), true
}

// floats are the bounds of floats. A maximum of zero is never negative, because some readers take -0.0 for less than
// 0.0, and would skip the file when they look for zeros. Spark's maxima can be -0.0.
//
// A column with a NaN has no bounds, because no pair is right for all readers. Spark needs NaN as the maximum. The
// PyArrow reader of delta-rs takes each bound for a fact about every row, and no comparison with NaN holds there.
type floats[T float32 | float64] struct {
	values     func(arrow.Array) []T
	lo, hi     T // of the numbers; not NaN
	found, nan bool
}

func (b *floats[T]) add(a arrow.Array, rows bitmap) {
	values := b.values(a)
	rows.runs(len(values), func(from, to int) {
		lo := b.lo
		hi := b.hi
		found := b.found
		nan := b.nan
		for _, v := range values[from:to] {
			switch {
			case v != v:
				nan = true
			case !found:
				lo = v
				hi = v
				found = true
			default:
				lo, hi = min(lo, v), max(hi, v) // -0.0 is the lesser zero, in whichever order they come
			}
		}
		b.lo = lo
		b.hi = hi
		b.found = found
		b.nan = nan
	})
}

func (b *floats[T]) appendLower(dst []byte) ([]byte, bool) {
	if !b.found || b.nan {
		return dst, false
	}
	return appendFloat(dst, float64(b.lo)), true
}

func (b *floats[T]) appendUpper(dst []byte) ([]byte, bool) {
	if !b.found || b.nan {
		return dst, false
	}
	return appendFloat(dst, float64(b.hi)+0), true // -0.0 + 0 is 0.0
}

// given are bounds that another writer has logged, as JSON. Each is nil if there is none.
type given struct{ lower, upper []byte }

func (given) add(arrow.Array, bitmap) {}

func (b given) appendLower(dst []byte) ([]byte, bool) { return append(dst, b.lower...), b.lower != nil }
func (b given) appendUpper(dst []byte) ([]byte, bool) { return append(dst, b.upper...), b.upper != nil }

// decimals are the bounds of decimals, as unscaled numbers.
type decimals struct {
	scale  int
	lo, hi decimal128.Num
	found  bool
}

func (b *decimals) add(a arrow.Array, rows bitmap) {
	values := a.(*array.Decimal128).Values()
	rows.runs(len(values), func(from, to int) {
		for _, v := range values[from:to] {
			switch {
			case !b.found:
				b.lo = v
				b.hi = v
				b.found = true
			case v.Less(b.lo):
				b.lo = v
			case b.hi.Less(v):
				b.hi = v
			}
		}
	})
}

func (b *decimals) appendLower(dst []byte) ([]byte, bool) { return b.append(dst, b.lo) }
func (b *decimals) appendUpper(dst []byte) ([]byte, bool) { return b.append(dst, b.hi) }

func (b *decimals) append(dst []byte, v decimal128.Num) ([]byte, bool) {
	if !b.found {
		return dst, false
	}
	return appendDecimal(dst, v, b.scale), true
}

// texts are the bounds of strings, in the order of their bytes.
type texts struct {
	prefix       int
	lo, hi       []byte
	loKey, hiKey uint64 // see keyOf
	found        bool
}

func (b *texts) add(a arrow.Array, rows bitmap) {
	s := a.(*array.String)
	if s.Len() == 0 {
		return
	}
	offsets := s.ValueOffsets()
	var data []byte
	if b := s.Data().Buffers()[2]; b != nil { // nil if all strings are empty
		data = b.Bytes()
	}
	rows.runs(s.Len(), func(from, to int) {
		for i := from; i < to; i++ {
			start, end := int(offsets[i]), int(offsets[i+1])
			key := keyOf(data, start, end)
			if b.found && key > b.loKey && key < b.hiKey {
				continue
			}
			b.take(data[start:end], key)
		}
	})
}

// take widens the bounds so that they include v.
func (b *texts) take(v []byte, key uint64) {
	if !b.found || key < b.loKey || key == b.loKey && bytes.Compare(v, b.lo) < 0 {
		b.lo, b.loKey = append(b.lo[:0], v...), key
	}
	if !b.found || key > b.hiKey || key == b.hiKey && bytes.Compare(v, b.hi) > 0 {
		b.hi, b.hiKey = append(b.hi[:0], v...), key
	}
	b.found = true
}

// keyOf returns the first eight bytes of data[start:end] as a number that has the order of the strings. Equal numbers
// say nothing.
func keyOf(data []byte, start, end int) uint64 {
	n := end - start
	if start+8 <= len(data) {
		key := binary.BigEndian.Uint64(data[start:])
		if n >= 8 {
			return key
		}
		return key &^ (^uint64(0) >> (8 * n))
	}
	var first [8]byte
	copy(first[:], data[start:end])
	return binary.BigEndian.Uint64(first[:])
}

func (b *texts) appendLower(dst []byte) ([]byte, bool) {
	if !b.found {
		return dst, false
	}
	return appendText(dst, truncateMin(string(b.lo), b.prefix))
}

func (b *texts) appendUpper(dst []byte) ([]byte, bool) {
	if !b.found {
		return dst, false
	}
	text, ok := truncateMax(string(b.hi), b.prefix)
	if !ok {
		return dst, false
	}
	return appendText(dst, text)
}
