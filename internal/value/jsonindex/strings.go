package jsonindex

import (
	"math/bits"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// findEscapes checks the escapes of a text with plain quotes. Afterwards, each marked quote begins or ends a string. It
// returns the length of the text, or -1 for an invalid escape.
func findEscapes(blocks []block, s []byte) (end int) {
	for k := range blocks {
		b := &blocks[k]
		b.escapes = b.backslash
		if b.escapes != 0 && !hideEscapes(blocks[k:], s[k*blockBytes:], jsonscan.Plain) {
			return -1
		}
	}
	return len(s)
}

// findInnerEscapes does the same for a text inside a string, which ends at the first quote without a backslash. The
// backslashes before the other quotes count as spaces, so later steps treat both kinds of text alike.
func findInnerEscapes(blocks []block, s []byte) (end int) {
	var carry uint64 // 1 if the previous block ends with the backslash of a quote
	for k := range blocks {
		b := &blocks[k]
		beforeQuote := b.quote >> 1
		if k+1 < len(blocks) {
			beforeQuote |= blocks[k+1].quote << 63
		}
		b.escapes = b.backslash &^ beforeQuote
		if b.escapes != 0 && !hideEscapes(blocks[k:], s[k*blockBytes:], jsonscan.Escaped) {
			return -1
		}
		b.space |= b.backslash
		if bare := b.quote &^ (b.backslash<<1 | carry); bare != 0 {
			return k*blockBytes + bits.TrailingZeros64(bare)
		}
		carry = b.backslash >> 63
	}
	return -1
}

// hideEscapes checks the escapes that begin in the first block, and makes their bytes count as ordinary characters. An
// escape outside a string then is an invalid scalar.
func hideEscapes(blocks []block, s []byte, quote byte) (valid bool) {
	b := &blocks[0]
	for rest := b.escapes; rest != 0; rest &= b.backslash {
		start := bits.TrailingZeros64(rest)
		end := jsonscan.SkipEscape(s, start, quote)
		if end < 0 {
			return false
		}
		escape := uint64(1)<<(end-start) - 1
		b.hide(escape << start)
		if end > blockBytes {
			blocks[1].hide(escape >> (blockBytes - start))
		}
	}
	return true
}

func (b *block) hide(bytes uint64) {
	b.quote &^= bytes
	b.backslash &^= bytes
}

// findStrings marks the bytes outside strings, and keeps only the opening quotes. It returns false if a string doesn't
// end, or if the text has a control character.
//
// A byte is in a string if an odd number of quotes precede it. Computing that by a prefix XOR, whose highest bit
// carries into the next block, is the method of simdjson (Langdale and Lemire, VLDB Journal 2019).
func findStrings(blocks []block) bool {
	var open uint64 // all ones if the previous block ends inside a string
	var control uint64
	for k := range blocks {
		b := &blocks[k]
		inside := prefixXOR(b.quote) ^ open // includes the opening quote, but not the closing one
		open = uint64(int64(inside) >> 63)
		outside := ^(inside | b.quote)
		b.outside = outside
		b.colon &= outside
		b.comma &= outside
		b.open &= outside
		b.close &= outside
		b.quote &= inside
		control |= b.control
	}
	return open|control == 0
}

// prefixXOR marks the positions up to which w has an odd number of bits. Each step doubles the number of bits that a
// position covers (Warren, Hacker's Delight, 5-2).
func prefixXOR(w uint64) uint64 {
	w ^= w << 1
	w ^= w << 2
	w ^= w << 4
	w ^= w << 8
	w ^= w << 16
	return w ^ w<<32
}
