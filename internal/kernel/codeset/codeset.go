// Package codeset looks up the codes of a dictionary in a set. So a predicate is evaluated once for each distinct
// value, and a row or a file then costs only the lookup of its code.
package codeset

import "slices"

// A Set has some codes of a dictionary. Call Reset before any other use.
type Set struct {
	has    []uint8 // by code: 0 or 1
	blocks []block // the same as bits, without the empty blocks
}

// A block has the bits of blockCodes codes, which one vector instruction looks up.
type block struct {
	bits  [2]uint64
	first uint64 // the position of bits in the whole set, in bytes
}

const blockCodes = 128

// Reset makes s an empty set for the codes below n. It reuses the memory of s.
func (s *Set) Reset(n int) {
	s.has = slices.Grow(s.has[:0], n)[:n]
	clear(s.has)
	s.blocks = s.blocks[:0]
}

// Add adds a code. Lookups are fastest if the codes were added in ascending order.
func (s *Set) Add(code int) {
	s.has[code] = 1
	first := uint64(code / blockCodes * blockCodes / 8)
	if len(s.blocks) == 0 || s.blocks[len(s.blocks)-1].first != first {
		s.blocks = append(s.blocks, block{first: first})
	}
	s.blocks[len(s.blocks)-1].bits[code/64%2] |= 1 << (code % 64)
}

// A Code is an index into a dictionary.
type Code interface{ uint16 | uint32 }

// Match sets the bits of the codes that are in a set, LSB first, and clears the others. dst must have
// (len(codes)+63)/64 words. Each code must be below the n of Reset.
func Match[T Code](s *Set, dst []uint64, codes []T) {
	if len(s.blocks) == 0 {
		clear(dst)
		return
	}
	has := s.has
	for w := matchFast(s, dst, codes); w < len(dst); w++ {
		some := codes[64*w : min(64*w+64, len(codes))]
		var word uint64
		i := 0
		for ; i+8 <= len(some); i += 8 {
			c := (*[8]T)(some[i : i+8])
			word |= uint64(has[c[0]]|has[c[1]]<<1|has[c[2]]<<2|has[c[3]]<<3|
				has[c[4]]<<4|has[c[5]]<<5|has[c[6]]<<6|has[c[7]]<<7) << (i & 63)
		}
		for ; i < len(some); i++ {
			word |= uint64(has[some[i]]) << i
		}
		dst[w] = word
	}
}
