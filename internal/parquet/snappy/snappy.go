// Package snappy decompresses Snappy blocks, the most common compression of Parquet files.
//
// Text compresses to elements of a few bytes, whose kinds and lengths are unpredictable. General decoders spend most of
// their time on mispredicted branches. This decoder handles all usual elements without such branches. It is only worth
// its assembly while it keeps its line in bench/ratios.txt. Other processors than amd64 use klauspost's library.
//
// Source: google/snappy, format_description.txt. Two ideas are from its decoder: one path for literals and copies, and
// a shuffle that repeats a few bytes.
package snappy

import (
	"encoding/binary"
	"math"

	"github.com/klauspost/compress/snappy"
)

// ErrCorrupt reports that a block is not valid Snappy, or doesn't have the expected length.
var ErrCorrupt = snappy.ErrCorrupt

// The kinds of elements, in the two low bits of a tag.
const (
	literal = iota
	copy1   // the offset has one byte, and three more bits in the tag
	copy2   // the offset has two bytes
	copy4   // the offset has four bytes
)

// A tagTable describes each tag: the length of the element, the part of the copy offset that the tag contains, and a
// mask for the part in the four bytes after the tag. For a literal, the offset is its length. Long literals have the
// length 0xff, which no copy has.
type tagTable struct {
	mask   [256]uint32
	offset [256]uint32
	usual  [256]uint32 // the length if it is at most 32, or else a number above all offsets
	length [256]uint8
	size   [256]uint64 // of the encoded element

	cycles [shortPeriod + 1]cycle // by the offset of a copy
}

// shortPeriod is the number of bytes that a shuffle can choose from.
const shortPeriod = 16

// A cycle fills a vector by repeating its first bytes.
type cycle struct {
	indexes [32]uint8 // the source of each byte
	whole   uint8     // the bytes in whole periods
}

var tags = func() (t tagTable) {
	for tag := range 256 {
		length := tag>>2 + 1
		switch tag & 3 {
		case literal:
			t.offset[tag] = uint32(length)
			if length > 60 {
				length, t.offset[tag] = 0xff, 0
			}
		case copy1:
			length = tag>>2&7 + 4
			t.mask[tag], t.offset[tag] = 0xff, uint32(tag>>5<<8)
		case copy2:
			t.mask[tag] = 0xffff
		case copy4:
			t.mask[tag] = 0xffffffff
		}
		t.length[tag], t.usual[tag] = uint8(length), uint32(length)
		t.size[tag] = [...]uint64{1 + uint64(length), 2, 3, 5}[tag&3]
		if length > 32 {
			t.usual[tag] = math.MaxUint32
		}
	}
	for period := 1; period <= shortPeriod; period++ {
		c := &t.cycles[period]
		for i := range c.indexes {
			c.indexes[i] = uint8(i % period)
		}
		c.whole = uint8(len(c.indexes) / period * period)
	}
	return t
}()

// Decode decompresses the block src into dst, which must have exactly the decompressed length.
func Decode(dst, src []byte) error {
	s, err := HeaderBytes(src, len(dst))
	if err != nil {
		return err
	}
	if !assembly {
		_, err := snappy.Decode(dst, src)
		return err
	}
	var parts lanes
	block := lane{dst: dst, src: src[s:]}
	if parts.split(block) && parts.decode() || block.finish() {
		return nil
	}
	return ErrCorrupt
}

// HeaderBytes returns where the elements of a block begin. It fails unless the block has the given decompressed length.
func HeaderBytes(block []byte, length int) (int, error) {
	n, s := binary.Uvarint(block)
	if s <= 0 || s > binary.MaxVarintLen32 || n != uint64(length) {
		return 0, ErrCorrupt
	}
	return s, nil
}

// A lane is a sequence of elements that refers to nothing outside itself.
type lane struct {
	dst, src []byte
	d, s     int // where the next element begins
}

// finish decodes the remaining elements, and reports whether they are valid and fill dst.
func (l *lane) finish() bool {
	for l.s < len(l.src) {
		if l.d >= 64 {
			l.d, l.s = elements(l.dst, l.src, &tags, l.d, l.s) // never reads up to the end of src
		}
		if !l.step() {
			return false
		}
	}
	return l.d == len(l.dst)
}

// step decodes one element of any kind, and reports whether it is valid.
func (l *lane) step() bool {
	l.d, l.s = next(l.dst, l.src, l.d, l.s)
	return l.s > 0 && l.d <= len(l.dst)
}

// next decodes one element from src[s:] to dst[d:]. It returns the indexes after the element in both. If dst is too
// short, it fills dst and returns an index past its end. If the element is invalid or truncated, it returns 0 for src.
func next(dst, src []byte, d, s int) (dNext, sNext int) {
	length, offset, size := element(src[s:])
	length = min(length, len(dst)-d+1) // d+length could overflow a 32-bit int
	to := dst[d:min(len(dst), d+length)]
	s += size
	switch {
	case size == 0 || offset > d:
		return d, 0
	case offset == 0:
		if len(to) > len(src)-s {
			return d, 0
		}
		copy(to, src[s:])
		return d + length, s + length
	}
	for done := 0; done < len(to); { // the source may overlap the destination. It then repeats, and doubles each time
		done += copy(to[done:], dst[d-offset:d+done])
	}
	return d + length, s
}

// element decodes the tag at the start of src. It returns the decompressed length, the copy offset (0 for a literal),
// and the encoded size of the tag and the number after it. The size is 0 if the tag is invalid.
func element(src []byte) (length, offset, size int) {
	tag := src[0]
	high := int(tag >> 2)
	switch { // the usual elements
	case tag&3 == literal && high < 60:
		return high + 1, 0, 1
	case (tag&3 == copy1 || tag&3 == copy2) && len(src) > 2:
		if offset := uint32(binary.LittleEndian.Uint16(src[1:]))&tags.mask[tag] + tags.offset[tag]; offset > 0 {
			return int(tags.length[tag]), int(offset), int(tags.size[tag])
		}
	}
	size = [...]int{1, 2, 3, 5}[tag&3]
	if tag&3 == literal && high >= 60 {
		size = high - 58
	}
	if size > len(src) {
		return 0, 0, 0
	}
	number := uint64(0)
	for i, b := range src[1:size] {
		number |= uint64(b) << (8 * i)
	}
	n := int(min(number, math.MaxInt32-1))
	switch {
	case tag&3 == literal:
		return n + 1, 0, size
	case tag&3 == copy1:
		n |= high >> 3 << 8
		high = high&7 + 3
	}
	if n == 0 {
		return 0, 0, 0
	}
	return high + 1, n, size
}
