//go:build !purego

package codeset

import "golang.org/x/sys/cpu"

const (
	maxBlocks = 20      // each takes a pass, so with more it is faster to look up code by code
	maxCodes  = 1 << 16 // the lanes of the kernels have 16 bits
)

// matchFast is like [Match], for as many whole words as a faster kernel supports. It returns their number. There must
// be a block.
func matchFast[T Code](s *Set, dst []uint64, codes []T) (words int) {
	words = len(codes) / 64
	if words == 0 || len(s.blocks) > maxBlocks || len(s.has) > maxCodes || !cpu.X86.HasAVX2 {
		return 0
	}
	_ = dst[words-1]
	switch codes := any(codes).(type) {
	case []uint16:
		match16(&dst[0], &codes[0], words, &s.blocks[0], len(s.blocks))
	case []uint32:
		match32(&dst[0], &codes[0], words, &s.blocks[0], len(s.blocks))
	}
	return words
}

//go:noescape
func match16(dst *uint64, codes *uint16, words int, blocks *block, n int)

//go:noescape
func match32(dst *uint64, codes *uint32, words int, blocks *block, n int)
