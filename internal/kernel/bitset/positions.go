package bitset

import (
	"math/bits"
	"slices"
)

// spareSlots is the room after the positions that a kernel may overwrite.
const spareSlots = 8

// AppendPositions appends the positions of the bits that are set, in ascending order, and each plus first. It may
// overwrite the spare capacity of dst.
func AppendPositions(dst []int64, b []uint64, first int64) []int64 {
	n := Count(b)
	dst = slices.Grow(dst, n+spareSlots)
	if n > 0 {
		writePositions(dst[len(dst):len(dst)+n+spareSlots], b, first)
	}
	return dst[:len(dst)+n]
}

// writePositionsOneByOne is the portable writePositions.
func writePositionsOneByOne(dst []int64, b []uint64, first int64) {
	n := 0
	for _, word := range b {
		for ; word != 0; word &= word - 1 {
			dst[n] = first + int64(bits.TrailingZeros64(word))
			n++
		}
		first += 64
	}
}
