package jsonindex

import (
	"encoding/binary"
	"strings"
)

const blockBytes = 64

// A block describes 64 bytes of text. Each field has one bit for each byte, LSB first.
type block struct {
	// The classifier sets these. Later steps clear the bits that turn out to be part of a string.
	quote, backslash, control        uint64
	space, colon, comma, open, close uint64
	digit, zero, minus, point        uint64

	escapes   uint64 // nonzero where a string has an escape
	outside   uint64 // bytes of the text that belong to no string
	keys      uint64 // the opening quote of each key
	emptyEnds uint64 // closing braces in the place of a key
	values    uint64 // the first byte of each value
	scalars   uint64 // bytes of numbers and literals that aren't yet known to be valid
}

// classes says which bitmaps a caller of the classifier needs.
type classes uint8

const (
	stringClasses classes = iota // quote, backslash and control
	allClasses
)

// padding fills the last block of a text.
var padding = [blockBytes]byte([]byte(strings.Repeat(" ", blockBytes)))

// classify fills dst from the start of text, and reports whether these bytes are all ASCII. The text may end within the
// last block, or just before it. That block is then padded with spaces.
func classify(dst []block, text []byte, wanted classes) (ascii bool) {
	whole := min(len(dst), len(text)/blockBytes)
	ascii = classifyBlocks(dst[:whole], text, wanted)
	if whole == len(dst) {
		return ascii
	}
	last := padding
	copy(last[:], text[whole*blockBytes:])
	return classifyBlocks(dst[whole:whole+1], last[:], wanted) && ascii
}

// classifyWords is the classifier in Go. The text has 64 bytes for each block.
//
// It transposes a block, so that word k holds bit k of all 64 bytes. A class is then a Boolean function of the words.
func classifyWords(dst []block, text []byte, wanted classes) (ascii bool) {
	var high uint64
	for i := range dst {
		b := &dst[i]
		bit0, bit1, bit2, bit3, bit4, bit5, bit6, bit7 := transpose((*[blockBytes]byte)(text[i*blockBytes:]))
		high |= bit7

		// The names are bytes in hexadecimal, where x is any digit.
		below40 := ^(bit7 | bit6)
		is2x := below40 & bit5 &^ bit4
		is5xOr7x := bit6 & bit4 &^ bit7
		isX0OrX2 := ^(bit3 | bit2 | bit0)
		isXCOrXD := bit3 & bit2 &^ bit1
		b.control = below40 &^ bit5
		b.quote = is2x & isX0OrX2 & bit1
		b.backslash = is5xOr7x & isXCOrXD &^ (bit5 | bit0)
		if wanted == stringClasses {
			continue
		}
		b.space = is2x & isX0OrX2 &^ bit1
		b.comma = is2x & isXCOrXD &^ bit0
		b.minus = is2x & isXCOrXD & bit0
		b.point = is2x & bit3 & bit2 & bit1 &^ bit0
		b.close = is5xOr7x & bit5 & isXCOrXD & bit0

		is3x := below40 & bit5 & bit4
		isXAOrXB := bit3 & bit1 &^ bit2
		b.open = is5xOr7x & bit5 & isXAOrXB & bit0
		b.colon = is3x & isXAOrXB &^ bit0
		b.zero = is3x & isX0OrX2 &^ bit1
		b.digit = is3x &^ (bit3 & (bit2 | bit1))
	}
	return high == 0
}

// transpose returns eight words, of which word k has bit k of each byte (Warren, Hacker's Delight, 7-3).
func transpose(text *[blockBytes]byte) (w0, w1, w2, w3, w4, w5, w6, w7 uint64) {
	// First, word k gets the bytes k, k+8, k+16 and so on.
	halves := func(at int) uint64 {
		return uint64(binary.LittleEndian.Uint32(text[at:])) | uint64(binary.LittleEndian.Uint32(text[at+32:]))<<32
	}
	w0, w2 = exchange(halves(0), halves(16), 16, 0x0000ffff0000ffff)
	w1, w3 = exchange(halves(8), halves(24), 16, 0x0000ffff0000ffff)
	w4, w6 = exchange(halves(4), halves(20), 16, 0x0000ffff0000ffff)
	w5, w7 = exchange(halves(12), halves(28), 16, 0x0000ffff0000ffff)

	w0, w1 = exchange(w0, w1, 8, 0x00ff00ff00ff00ff)
	w2, w3 = exchange(w2, w3, 8, 0x00ff00ff00ff00ff)
	w4, w5 = exchange(w4, w5, 8, 0x00ff00ff00ff00ff)
	w6, w7 = exchange(w6, w7, 8, 0x00ff00ff00ff00ff)

	// Then the same steps move the bits within the bytes.
	w0, w4 = exchange(w0, w4, 4, 0x0f0f0f0f0f0f0f0f)
	w1, w5 = exchange(w1, w5, 4, 0x0f0f0f0f0f0f0f0f)
	w2, w6 = exchange(w2, w6, 4, 0x0f0f0f0f0f0f0f0f)
	w3, w7 = exchange(w3, w7, 4, 0x0f0f0f0f0f0f0f0f)

	w0, w2 = exchange(w0, w2, 2, 0x3333333333333333)
	w1, w3 = exchange(w1, w3, 2, 0x3333333333333333)
	w4, w6 = exchange(w4, w6, 2, 0x3333333333333333)
	w5, w7 = exchange(w5, w7, 2, 0x3333333333333333)

	w0, w1 = exchange(w0, w1, 1, 0x5555555555555555)
	w2, w3 = exchange(w2, w3, 1, 0x5555555555555555)
	w4, w5 = exchange(w4, w5, 1, 0x5555555555555555)
	w6, w7 = exchange(w6, w7, 1, 0x5555555555555555)
	return w0, w1, w2, w3, w4, w5, w6, w7
}

// exchange swaps the masked bits of b with the bits of a that are shift places higher.
func exchange(a, b uint64, shift uint, mask uint64) (uint64, uint64) {
	different := (a>>shift ^ b) & mask
	return a ^ different<<shift, b ^ different
}
