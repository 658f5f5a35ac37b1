// Package digits writes integers in decimal, eight digits at a time. Unlike package strconv, it has no branch that
// depends on the length of a short number, and it can pad with zeros.
//
// Its functions may overwrite up to seven bytes of spare capacity after their result.
package digits

import (
	"encoding/binary"
	"math/bits"
)

// AppendInt appends v.
func AppendInt(dst []byte, v int64) []byte {
	if v < 0 {
		return AppendPadded(append(dst, '-'), -uint64(v), 1)
	}
	return AppendPadded(dst, uint64(v), 1)
}

// AppendPadded appends v, with zeros before it if it has fewer digits than width. width must be positive.
func AppendPadded(dst []byte, v uint64, width int) []byte {
	if v >= 1e8 || width > 8 {
		return AppendPadded(AppendPadded(dst, v/1e8, max(width-8, 1)), v%1e8, 8)
	}
	w := spread(v)
	dropped := min(bits.TrailingZeros64(w)/8, 8-width) // leading zeros
	end := len(dst) + 8 - dropped
	return binary.LittleEndian.AppendUint64(dst, (w|zeros)>>(8*dropped&63))[:end]
}

// zeros is the text "00000000".
const zeros = 0x3030303030303030

// spread returns the eight digits of v < 1e8 as bytes from 0 to 9. The first digit is in the lowest byte.
//
// It splits v into two numbers of four digits, these into four of two, and these into eight of one. Each step divides
// all numbers in the word by one multiplication, and no product outgrows its part of the word. The idea is from Paul
// Khuong, "How to print integers really fast".
func spread(v uint64) uint64 {
	first := v / 1e4
	w := first | (v-first*1e4)<<32
	first = w * 5243 >> 19 & 0x0000007f_0000007f // x*5243>>19 is x/100 for x < 10,000
	w = first | (w-first*100)<<16
	first = w * 103 >> 10 & 0x000f_000f_000f_000f // x*103>>10 is x/10 for x < 100
	return first | (w-first*10)<<8
}
