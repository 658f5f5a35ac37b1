package colstats

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

func bitmap(n int) []uint64 { return make([]uint64, (n+63)/64) }

func setBit(b []uint64, i int) { b[i/64] |= 1 << (i % 64) }

// IsSet returns bit i of a bitmap such as those of [Facts]. Bits past the end of the bitmap are not set.
func IsSet(b []uint64, i int) bool { return wordOf(b, i/64)>>(i%64)&1 != 0 }

// EachSet yields the positions of the bits that are set in a bitmap, in ascending order.
func EachSet(b []uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for w, word := range b {
			for ; word != 0; word &= word - 1 {
				if !yield(64*w + bits.TrailingZeros64(word)) {
					return
				}
			}
		}
	}
}

// wordOf returns a word of a bitmap, or zero past its end.
func wordOf(b []uint64, w int) uint64 {
	if w < len(b) {
		return b[w]
	}
	return 0
}

func setTo(b []uint64, i int, v bool) {
	if v {
		setBit(b, i)
	}
}

// bit returns 1 for true. It compiles to code without a branch.
func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// rowsOf marks the rows that word w has, if there are n in all.
func rowsOf(w, n int) uint64 { return ^uint64(0) >> max(0, 64*w+64-n) }

// rowsBetween returns a bitmap of end rows, of which those from first on are marked.
func rowsBetween(first, end int) []uint64 {
	rows := bitmap(end)
	for w := range rows {
		rows[w] = rowsOf(w, end) &^ rowsOf(w, first)
	}
	return rows
}

// valuesOf returns the values that belong to word w of a bitmap.
func valuesOf[T any](values []T, w int) []T { return values[64*w : min(64*w+64, len(values))] }

// eachRow yields the rows that are marked in word w of a bitmap.
func eachRow(w int, word uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for ; word != 0; word &= word - 1 {
			if !yield(64*w + bits.TrailingZeros64(word)) {
				return
			}
		}
	}
}

func clearBit(b []uint64, i int) { b[i/64] &^= 1 << (i % 64) }

func anySet(b []uint64) bool {
	return slices.ContainsFunc(b, func(word uint64) bool { return word != 0 })
}

// validRows marks the rows in which an array of n rows isn't null. A nil array has none.
func validRows(a arrow.Array, n int) []uint64 { return validity(a).words(n) }

// words returns the first n bits as a new bitmap.
func (v valid) words(n int) []uint64 {
	rows := bitmap(n)
	switch {
	case n == 0:
		return rows
	case v.bitmap == nil:
		for w := range rows {
			rows[w] = ^uint64(0)
		}
	case len(v.bitmap) > 0:
		for w := range rows {
			rows[w] = v.word(w)
		}
	}
	rows[len(rows)-1] &= rowsOf(len(rows)-1, n)
	return rows
}

// valid reads an array's validity bitmap, starting at the array's offset, one word at a time. The bitmap is nil if no
// element is null.
type valid struct {
	bitmap []byte
	offset int
}

func validity(a arrow.Array) valid {
	if a == nil {
		return valid{bitmap: []byte{}}
	}
	if a.NullN() == 0 {
		return valid{}
	}
	return valid{a.NullBitmapBytes(), a.Data().Offset()}
}

// word returns the bits of 64 rows. Bits past the end of the array are meaningless.
func (v valid) word(w int) uint64 {
	if v.bitmap == nil {
		return ^uint64(0)
	}
	from := uint(v.offset + w*64)
	bytes := v.bitmap[min(int(from/8), len(v.bitmap)):]
	if len(bytes) < 9 {
		var padded [9]byte
		copy(padded[:], bytes)
		bytes = padded[:]
	}
	return binary.LittleEndian.Uint64(bytes)>>(from%8) | uint64(bytes[8])<<(64-from%8)
}
