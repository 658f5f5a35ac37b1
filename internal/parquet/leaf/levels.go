package leaf

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// Levels are below 128 (see MaxDepth). So the functions of this file handle eight of them as one word, and no sum
// carries over into the next byte.
const (
	eachByte = 0x0101_0101_0101_0101
	highBits = 0x80 * eachByte
)

// readDefinitions appends the next n definition levels of the page, and returns how many have a value. It stores none
// as long as all entries of e have one.
func (c *Column) readDefinitions(e *Entries, n int) (values int, err error) {
	most := c.chunk.Node.Def
	if most == 0 {
		return n, nil
	}
	if len(e.Def) == 0 {
		if h := &c.defs; h.run == 0 && h.packed == 0 {
			if err := h.next(); err != nil {
				return 0, err
			}
		}
		if c.defs.run >= n && c.defs.value == uint32(most) {
			c.defs.run -= n
			return n, nil
		}
		e.Def = grown(e.Def, e.Len)
		fill(e.Def, most)
	}
	e.Def = grown(e.Def, n)
	levels := e.Def[e.Len:]
	if err := c.defs.levels(levels); err != nil {
		return 0, err
	}
	return bytes.Count(levels, []byte{most}), checkLevels("definition", levels, most)
}

// levels is decodeHybrid for levels. If other actions lie between the adds, most runs have only a few.
func (h *hybrid) levels(dst []uint8) error {
	for len(dst) > 0 {
		if h.run == 0 && h.packed == 0 {
			n, size := shortRuns(dst, h.buf, h.width)
			dst, h.buf = dst[n:], h.buf[size:]
		}
		n, level, err := h.repeats(len(dst))
		if err != nil {
			return err
		}
		fill(dst[:n], uint8(level))
		if n == 0 {
			n = min(len(dst), h.packed)
			unpack(dst[:n], h.buf, h.bit, h.width)
			h.skipPacked(n)
		}
		dst = dst[n:]
	}
	return nil
}

// shortRuns decodes runs whose header is one byte, and stops before the ends of both slices. It returns the number of
// levels, and their size in src.
func shortRuns(dst []uint8, src []byte, width uint) (n, size int) {
	const (
		longest      = 64          // more than the levels of such a run, unless it is bit-packed
		leastWritten = 3 * 8       // covers most runs, so the processor can predict the end of the loop
		wordOffsets  = longest - 8 // as a mask, it changes no offset of a word, but saves the bounds check
	)
	masks := &levelMasks[width%8]
	for n+longest < len(dst) && size+1 < len(src) {
		header := int(src[size])
		count := header >> 1
		if header >= 0x80 || count == 0 {
			break
		}
		if header&1 == 0 { // the next run overwrites the excess
			eight := uint64(src[size+1]) * eachByte
			to := (*[longest]uint8)(dst[n : n+longest])
			for i := 0; i < max(count, leastWritten); i += 8 {
				binary.LittleEndian.PutUint64(to[i&wordOffsets:], eight)
			}
			n += count
			size += 2
			continue
		}
		if n+8*count >= len(dst) || size+count*int(width)+8 >= len(src) {
			break
		}
		size++
		for range count {
			packed := binary.LittleEndian.Uint64(src[size : size+8 : size+8])
			binary.LittleEndian.PutUint64(dst[n:n+8:n+8], masks.unpack(packed))
			n += 8
			size += int(width)
		}
	}
	return n, size
}

// countShortRuns is like [hybrid.count], for the next runs whose header is one byte. It stops before a run that exceeds
// n levels, that has an invalid one, or that is near the end of the bytes. It also returns how many levels it consumed.
func (h *hybrid) countShortRuns(n int, wanted, most uint8) (done, found int) {
	src, width := h.buf, int(h.width)
	if width == 0 || width > 7 {
		return 0, 0
	}
	masks := &levelMasks[width]
	same := uint64(wanted) * eachByte
	lift := uint64(0x7f-most) * eachByte // sets the high bit of a level above most
	for len(src) > 1 && src[0] < 0x80 && src[0] > 1 {
		count := int(src[0] >> 1)
		if src[0]&1 == 0 {
			if count > n-done || src[1] > most {
				break
			}
			done += count
			found += count * oneIf(src[1] == wanted)
			src = src[2:]
			continue
		}
		end := 1 + count*width
		if 8*count > n-done || end+8 > len(src) {
			break
		}
		var invalid uint64
		others := 0
		for at := 1; at < end; at += width {
			levels := masks.unpack(binary.LittleEndian.Uint64(src[at : at+8 : at+8]))
			invalid |= levels + lift
			differs := ((levels ^ same) + 0x7f*eachByte) & highBits
			others += bits.OnesCount64(differs)
		}
		if invalid&highBits != 0 {
			break
		}
		done += 8 * count
		found += 8*count - others
		src = src[end:]
	}
	h.buf = src
	return done, found
}

// checkLevels returns an error if a level is above the maximum. Counting is vectorized, and few levels occur.
func checkLevels(kind string, levels []uint8, most uint8) error {
	left := len(levels) - bytes.Count(levels, []byte{most})
	for level := uint8(0); level < most && left > 0; level++ {
		left -= bytes.Count(levels, []byte{level})
	}
	if left > 0 {
		return corrupt("%s level %d, the maximum is %d", kind, slices.Max(levels), most)
	}
	return nil
}

// ValuesAmong returns how many of n entries have a value.
func (e *Entries) ValuesAmong(from, n int) (values int) {
	if len(e.Def) == 0 {
		return n
	}
	levels := e.Def[from:]
	const short = 16
	if n > short || len(levels) < short {
		return bytes.Count(levels[:n], []byte{e.node.Def})
	}
	// The gaps between the rows that a caller reads are random, so a loop over them would mispredict its end.
	lift := uint64(0x80-e.node.Def) * eachByte
	for _, at := range [...]int{0, 8} {
		within := ^uint64(0) >> (64 - 8*uint(min(max(n-at, 0), 8)))
		values += bits.OnesCount64((binary.LittleEndian.Uint64(levels[at:]) + lift) & highBits & within)
	}
	return values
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
// the last level are meaningless. It also works for bytes above 127.
func markLevels(bitmap []byte, levels []uint8, least uint8) {
	if len(levels) == 0 {
		fill(bitmap, 0xff)
		return
	}
	const gather = 0x0002_0408_1020_4081 // this factor moves the highest bit of byte i to bit 56+i
	lift := uint64(0x80-least) * eachByte
	mark := func(eight []uint8) byte {
		x := binary.LittleEndian.Uint64(eight)
		return byte((x&^highBits + lift | x) & highBits * gather >> 56)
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

// A levelMask turns eight bit-packed levels of one width into bytes. Each of its three steps halves the groups of
// levels, and moves the upper halves up to where they belong.
type levelMask [3]struct{ lower, upper, factor uint64 }

var levelMasks = func() (all [8]levelMask) {
	for width := range all {
		for step, groups := range [...]uint64{1, 0x0000_0001_0000_0001, 0x0001_0001_0001_0001} {
			half := 4 >> step // levels
			s := &all[width][step]
			s.lower = (1<<(half*width) - 1) * groups
			s.upper = s.lower << (half * width)
			s.factor = 1 << (half * (8 - width))
		}
	}
	return all
}()

func (m *levelMask) unpack(x uint64) uint64 {
	x = x&m[0].lower | x&m[0].upper*m[0].factor
	x = x&m[1].lower | x&m[1].upper*m[1].factor
	return x&m[2].lower | x&m[2].upper*m[2].factor
}

// unpackLevels decodes some of the first bit-packed levels of src, and returns their number.
func unpackLevels(dst []uint8, src []byte, width uint) (n int) {
	masks := &levelMasks[width]
	for ; n+8 <= len(dst) && len(src) >= 8; n += 8 {
		binary.LittleEndian.PutUint64(dst[n:n+8], masks.unpack(binary.LittleEndian.Uint64(src)))
		src = src[width:]
	}
	return n
}
