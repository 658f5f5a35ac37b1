package datacolumn

import (
	"math/bits"
)

// A RowSet is a bitmap of rows, LSB first.
type RowSet []uint64

// NewRowSet returns an empty set with room for n rows.
func NewRowSet(n int64) RowSet { return make(RowSet, (n+63)/64) }

// Clear removes a range of rows. It includes from and excludes to.
func (s RowSet) Clear(from, to int64) {
	if from >= to {
		return
	}
	first, last := from/64, (to-1)/64
	before := s[first] & (1<<(from%64) - 1)
	after := s[last] &^ (^uint64(0) >> (63 - (to-1)%64))
	clear(s[first : last+1])
	s[first] |= before
	s[last] |= after
}

// Keep removes all rows outside some runs.
func (s RowSet) Keep(runs Runs) {
	var end int64
	for _, r := range runs {
		s.Clear(end, r.From)
		end = r.To
	}
	s.Clear(end, 64*int64(len(s)))
}

// Count returns the number of rows.
func (s RowSet) Count() (n int64) {
	for _, w := range s {
		n += int64(bits.OnesCount64(w))
	}
	return n
}

// Truncate removes all rows but the first n.
func (s RowSet) Truncate(n int64) {
	for i := range s {
		if n == 0 {
			clear(s[i:])
			return
		}
		for int64(bits.OnesCount64(s[i])) > n {
			s[i] &^= 1 << (bits.Len64(s[i]) - 1)
		}
		n -= int64(bits.OnesCount64(s[i]))
	}
}

// Next returns the first row from at on, or -1 if there is none.
func (s RowSet) Next(at int64) int64 {
	for mask := ^uint64(0) << (at % 64); at/64 < int64(len(s)); at, mask = at+64, ^uint64(0) {
		if w := s[at/64] & mask; w != 0 {
			return at&^63 + int64(bits.TrailingZeros64(w))
		}
	}
	return -1
}

// Copy overwrites dst with the n rows that begin at from.
func (s RowSet) Copy(dst RowSet, from, n int64) {
	clear(dst)
	src, shift := s[from/64:], from%64
	for i := range (n + 63) / 64 {
		dst[i] = src[i] >> shift
		if i+1 < int64(len(src)) {
			dst[i] |= src[i+1] << (64 - shift)
		}
	}
	if n%64 != 0 {
		dst[n/64] &= 1<<(n%64) - 1
	}
}

// Remove removes the rows of another set, which isn't longer.
func (s RowSet) Remove(other RowSet) {
	for i, w := range other {
		s[i] &^= w
	}
}
