package checkpoint

import (
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// valid marks the rows in which an array has a value. A nil array counts as having a value in every row.
func valid(a arrow.Array, n int) []uint64 {
	if a == nil || len(a.NullBitmapBytes()) == 0 || a.NullN() == 0 {
		return bitset.Range(0, n)
	}
	return bitset.FromBytes(a.NullBitmapBytes(), a.Data().Offset(), n)
}

// listBits returns the positions of the set bits. The result isn't nil, and callers must not change it.
func listBits(bitmap []uint64) []int {
	n := bitset.Count(bitmap)
	if n > 0 && isPrefix(bitmap, n) {
		return firstNumbers(n)
	}
	return slices.AppendSeq(make([]int, 0, n), bitset.Each(bitmap))
}

// isPrefix reports whether the n bits that a bitmap has set are its first ones.
func isPrefix(bitmap []uint64, n int) bool {
	for w := range (n + 63) / 64 {
		if bitmap[w] != bitset.Mask(w, n) {
			return false
		}
	}
	return true
}

// takeBits returns a bitmap of the bits at some positions. It returns nil for nil.
func takeBits(bitmap []uint64, positions []int) []uint64 {
	if bitmap == nil {
		return nil
	}
	taken := bitset.New(len(positions))
	for i, at := range positions {
		taken[i/64] |= bitmap[at/64] >> (at % 64) & 1 << (i % 64)
	}
	return taken
}

// numbers has the longest result of firstNumbers so far. Making such a list costs as much as reading a column.
var numbers atomic.Pointer[[]int]

// firstNumbers returns the numbers below n. Callers must not change them.
func firstNumbers(n int) []int {
	if known := numbers.Load(); known != nil && len(*known) >= n {
		return (*known)[:n:n]
	}
	first := make([]int, n)
	for i := range first {
		first[i] = i
	}
	numbers.Store(&first)
	return first
}

// firstNumbersBut is like firstNumbers, but leaves out some numbers, which ascend.
func firstNumbersBut(n int, others []int) []int {
	all := firstNumbers(n)
	if len(others) == 0 {
		return all
	}
	rest := make([]int, 0, n-len(others))
	from := 0
	for _, other := range others {
		rest = append(rest, all[from:other]...)
		from = other + 1
	}
	return append(rest, all[from:]...)
}
