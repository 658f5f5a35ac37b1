// Package bitset has the operations on bitmaps that readers, facts and kernels share.
//
// A bitmap is a slice of words, with the least significant bit first. Bits past its end count as clear, so a nil bitmap
// has no bit set.
package bitset

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
)

// New returns a bitmap of n clear bits.
func New(n int) []uint64 { return make([]uint64, (n+63)/64) }

// Range returns a bitmap of end bits, of which those from first on are set.
func Range(first, end int) []uint64 {
	b := New(end)
	first = max(first, 0)
	if first >= end {
		return b
	}
	Fill(b[first/64:], true)
	b[first/64] &^= Low(first % 64)
	b[len(b)-1] &= Mask(len(b)-1, end)
	return b
}

// FromBytes returns n bits of an Arrow bitmap, starting with the bit at offset.
func FromBytes(packed []byte, offset, n int) []uint64 {
	b := New(n)
	for w := range b {
		b[w] = Load(packed, offset+64*w) & Mask(w, n)
	}
	return b
}

// Slice returns a bitmap of the bits in [from, to).
func Slice(b []uint64, from, to int) []uint64 {
	part := New(to - from)
	first, shift := from/64, from%64
	for w := range part {
		word := Word(b, first+w)>>shift | Word(b, first+w+1)<<(64-shift)
		part[w] = word & Mask(w, to-from)
	}
	return part
}

// Load returns 64 bits of an Arrow bitmap, starting with the bit at offset.
func Load(packed []byte, offset int) uint64 {
	from := uint(offset)
	packed = packed[min(int(from/8), len(packed)):]
	if len(packed) < 9 {
		var padded [9]byte
		copy(padded[:], packed)
		packed = padded[:]
	}
	return binary.LittleEndian.Uint64(packed)>>(from%8) | uint64(packed[8])<<(64-from%8)
}

// Low returns a word whose n lowest bits are set. n may be negative, or exceed 64.
func Low(n int) uint64 { return ^uint64(0) >> max(0, 64-n) }

// Mask returns word w of a bitmap whose first n bits are set.
func Mask(w, n int) uint64 { return Low(n - 64*w) }

// Word returns word w of a bitmap.
func Word(b []uint64, w int) uint64 {
	if w < len(b) {
		return b[w]
	}
	return 0
}

// Has reports whether bit i is set.
func Has(b []uint64, i int) bool { return Word(b, i/64)>>(i%64)&1 != 0 }

// Set sets bit i.
func Set(b []uint64, i int) { b[i/64] |= 1 << (i % 64) }

// SetIf sets bit i if a condition holds. It never clears the bit.
func SetIf(b []uint64, i int, condition bool) {
	if condition {
		Set(b, i)
	}
}

// Clear clears bit i.
func Clear(b []uint64, i int) { b[i/64] &^= 1 << (i % 64) }

// Fill sets or clears all bits of all words.
func Fill(b []uint64, set bool) {
	var word uint64
	if set {
		word = ^word
	}
	for w := range b {
		b[w] = word
	}
}

// Any reports whether some bit is set.
func Any(b []uint64) bool {
	return slices.ContainsFunc(b, func(word uint64) bool { return word != 0 })
}

// Count returns the number of bits that are set.
func Count(b []uint64) (n int) {
	for _, word := range b {
		n += bits.OnesCount64(word)
	}
	return n
}

// Each yields the positions of the bits that are set, in ascending order.
func Each(b []uint64) iter.Seq[int] {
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

// EachIn is like Each for a bitmap that has only word w.
func EachIn(w int, word uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for ; word != 0; word &= word - 1 {
			if !yield(64*w + bits.TrailingZeros64(word)) {
				return
			}
		}
	}
}

// EachBit is like Each for one word. The compiler sees that the positions are below 64, and so drops bounds checks.
func EachBit(word uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for ; word != 0; word &= word - 1 {
			if !yield(bits.TrailingZeros64(word) & 63) {
				return
			}
		}
	}
}
