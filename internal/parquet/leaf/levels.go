package leaf

import (
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// Levels are below 128 (see MaxDepth). So the functions of this file handle eight of them as one word, and no sum
// carries over into the next byte.
const (
	eachByte = 0x0101_0101_0101_0101
	highBits = 0x80 * eachByte
)

// checkLevels returns an error if a level is above the maximum.
func checkLevels(kind string, levels []uint8, most uint8) error {
	var above uint64
	rest := levels
	for ; len(rest) >= 8; rest = rest[8:] {
		above |= binary.LittleEndian.Uint64(rest) + uint64(0x7f-most)*eachByte
	}
	if above&highBits != 0 || len(rest) > 0 && slices.Max(rest) > most {
		return corrupt("%s level %d, the maximum is %d", kind, slices.Max(levels), most)
	}
	return nil
}

// Defined returns a bitmap, LSB first, of those among some entries whose definition level is at least the given one.
func (e *Entries) Defined(from, n int, level uint8) []uint64 {
	words := make([]uint64, (n+63)/64)
	bitmap := arrow.GetBytes(words)
	markLevels(bitmap, e.Def[min(from, len(e.Def)):min(from+n, len(e.Def))], level)
	for w := range words {
		words[w] = binary.LittleEndian.Uint64(bitmap[8*w:]) & (^uint64(0) >> max(0, 64*w+64-n))
	}
	return words
}

// markLevels overwrites a bitmap with the levels that are at least the given one. Without levels, all are. Bits past
// the last level are meaningless.
func markLevels(bitmap []byte, levels []uint8, least uint8) {
	if len(levels) == 0 {
		fill(bitmap, 0xff)
		return
	}
	const gather = 0x0002_0408_1020_4081 // this factor moves the highest bit of byte i to bit 56+i
	lift := uint64(0x80-least) * eachByte
	mark := func(eight []uint8) byte {
		return byte((binary.LittleEndian.Uint64(eight) + lift) & highBits * gather >> 56)
	}
	whole := len(levels) / 8
	for i := range whole {
		bitmap[i] = mark(levels[8*i : 8*i+8])
	}
	var last [8]uint8
	if copy(last[:], levels[8*whole:]) > 0 {
		bitmap[whole] = mark(last[:])
	}
}

// unpackLevels decodes some of the first bit-packed levels of src, and returns their number.
func unpackLevels(dst []uint8, src []byte, width uint) (n int) {
	// Each step halves the groups of levels, and moves the upper halves to where they belong.
	four := uint64(1)<<(4*width) - 1
	two := (uint64(1)<<(2*width) - 1) * 0x0000_0001_0000_0001
	one := (uint64(1)<<width - 1) * 0x0001_0001_0001_0001
	for ; n+8 <= len(dst) && len(src) >= 8; n += 8 {
		x := binary.LittleEndian.Uint64(src)
		x = x&four | x>>(4*width&63)&four<<32
		x = x&two | x>>(2*width&63)&two<<16
		x = x&one | x>>(width&63)&one<<8
		binary.LittleEndian.PutUint64(dst[n:n+8], x)
		src = src[width:]
	}
	return n
}
