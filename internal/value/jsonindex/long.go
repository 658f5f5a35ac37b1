package jsonindex

import (
	"math/bits"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// SkipString is like [SkipCharacters], for the string whose opening quote is at i. It also skips the closing quote.
func SkipString(s []byte, i int) (end int) {
	if end = SkipCharacters(s, i+1); end < 0 {
		return end
	}
	return end + 1
}

// SkipCharacters returns the same end as [jsonscan.SkipCharacters] with plain quotes. It is faster for long strings
// with many escaped quotes, such as the statistics in an action.
func SkipCharacters(s []byte, start int) (end int) {
	if n := stringLength(s[start:]); n >= 0 {
		return start + n
	}
	end, _ = jsonscan.SkipCharacters(s, start, jsonscan.Plain) // locates the error
	return end
}

// stringLength returns the position of the closing quote of a string whose characters begin s, or -1 if it is invalid.
func stringLength(s []byte) int {
	var buffer [8]block
	var carry uint64
	ascii := true
	for i := 0; i < len(s); {
		blocks := buffer[:min(len(buffer), (len(s)-i)/blockBytes+1)]
		ascii = classify(blocks, s[i:], stringClasses) && ascii
		for k := range blocks {
			b := &blocks[k]
			var escaped uint64
			escaped, carry = escapedBytes(b.backslash, carry)
			// These bytes end the string, are invalid, or belong to an escape other than \" and \\.
			for rest := (escaped^b.quote)&^b.backslash | b.control; rest != 0; rest &= rest - 1 {
				bit := bits.TrailingZeros64(rest)
				at := i + bit
				if b.quote>>bit&1 != 0 && (ascii || utf8.Valid(s[:at])) {
					return at
				}
				if escaped>>bit&1 == 0 || jsonscan.SkipEscape(s, at-1, jsonscan.Plain) < 0 {
					return -1
				}
			}
			i += blockBytes
		}
	}
	return -1
}

// escapedBytes marks the bytes of a block that a backslash escapes. carry is 1 if the first byte is escaped, and next
// is 1 if the byte after the block is.
//
// A backslash escapes the next byte, unless it is escaped itself. So the function assumes that every backslash escapes,
// and looks for backslashes among the bytes that this marks. The first one of each run is really escaped, because no
// backslash precedes the one before it. It becomes an ordinary byte, and the function tries again:
//
//	text        a\"b\\\"c\\"
//	backslash   .1..111..11.
//	escaped     ..1..111..11
//	doubtful    .....11...1.
//	backslash   .1..1.1..1..   without the first doubtful one of each run
//	escaped     ..1..1.1..1.   none is doubtful, and the last quote ends the string
//
// Statistics rarely have two backslashes in a row, so one round is usual. The idea of finding escapes in a bitmap of
// backslashes is from simdjson (Langdale and Lemire, VLDB Journal 2019).
func escapedBytes(backslash, carry uint64) (escaped, next uint64) {
	for {
		escaped = backslash<<1 | carry
		doubtful := escaped & backslash
		if doubtful == 0 {
			return escaped, backslash >> (blockBytes - 1)
		}
		firstOfRun := doubtful &^ (doubtful << 1)
		backslash &^= firstOfRun
	}
}
