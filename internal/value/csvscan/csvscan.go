// Package csvscan finds the delimiters in CSV, many bytes at a time. Its caller handles quotes and line ends.
package csvscan

import (
	"encoding/binary"
	"math/bits"
)

// Step is the number of bytes that are searched at once.
const Step = 32

// Delimiters stores in dst the positions of the delimiters between text[from] and the next quote or line end. It
// returns their number, and the position of that quote or line end. from must be in [0, len(text)]. The delimiter must
// be ASCII, and neither a quote nor a line end.
//
// Each step needs Step more bytes of text, and room for Step more positions. If it lacks either, stop is -1. Delimiters
// allocates nothing.
func Delimiters(dst []int, text []byte, from int, delimiter byte) (n, stop int) {
	if hasVectors {
		return delimitersInVectors(dst, text, from, delimiter)
	}
	return delimitersInWords(dst, text, from, delimiter)
}

// delimitersInWords looks only at delimiters, quotes and control characters, which it finds in eight bytes at once.
//
// Adding 0x80-k to the seven low bits of a byte sets its high bit if they are at least k, and carries nothing into the
// next byte (Warren, Hacker's Delight, 6-1). Flipping bit 1 makes the quote the successor of the control characters, so
// one test finds both.
func delimitersInWords(dst []int, text []byte, from int, delimiter byte) (n, stop int) {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	delimiters := uint64(delimiter) * ones
	for len(text)-from >= Step && len(dst)-n >= Step {
		for end := from + Step; from < end; from += 8 {
			w := binary.LittleEndian.Uint64(text[from : from+8])
			low := w &^ highBits
			noDelimiter := (low ^ delimiters) + (0x80-1)*ones
			noControl := (low ^ 2*ones) + (0x80-'!')*ones
			for marks := highBits &^ (noDelimiter&noControl | w); marks != 0; marks &= marks - 1 {
				at := from + bits.TrailingZeros64(marks)>>3
				switch text[at] {
				case delimiter:
					dst[n] = at
					n++
				case '"', '\n', '\r':
					return n, at
				}
			}
		}
	}
	return n, -1
}
