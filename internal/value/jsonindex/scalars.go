package jsonindex

import (
	"bytes"
	"math/bits"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// checkScalars checks what [checkGrammar] has left open. The bitmaps prove most numbers valid. Literals, numbers with
// exponents and empty objects are read one by one.
func checkScalars(blocks []block, s []byte) bool {
	if proveNumbers(blocks) {
		return true
	}
	checked := 0 // all before this position is valid
	for k := range blocks {
		for rest := blocks[k].scalars; rest != 0; rest &= rest - 1 {
			i := k*blockBytes + bits.TrailingZeros64(rest)
			if i >= checked {
				checked = checkScalar(s, i)
			}
			if checked <= i {
				return false
			}
		}
	}
	return true
}

// proveNumbers clears the scalars of the form -?(0|[1-9][0-9]*)(\.[0-9]+)?, and reports whether none is left. Every
// other scalar keeps at least one of its bits.
func proveNumbers(blocks []block) (all bool) {
	var left, signCarry, integerCarry uint64
	for k := range blocks {
		b := &blocks[k]
		beforeDigit := b.digit >> 1
		if k+1 < len(blocks) {
			beforeDigit |= blocks[k+1].digit << 63
		}
		signs := b.minus & b.values & beforeDigit
		firstDigits := (b.values | signs<<1 | signCarry) & b.digit
		signCarry = signs >> 63
		leadingZeros := firstDigits & b.zero & beforeDigit

		var pastIntegers uint64
		pastIntegers, integerCarry = bits.Add64(firstDigits, b.digit, integerCarry)
		points := b.point & pastIntegers & beforeDigit

		b.scalars &^= (b.digit ^ leadingZeros) | signs | points
		left |= b.scalars
	}
	return left == 0
}

// checkScalar checks the scalar that contains position i, or the empty object that ends there. It returns the position
// after it, or -1.
func checkScalar(s []byte, i int) (end int) {
	if s[i] == '}' {
		if !bytes.HasSuffix(bytes.TrimRight(s[:i], " "), []byte("{")) {
			return -1
		}
		return i + 1
	}
	const noNesting = 0
	start := jsonscan.Space(s, bytes.LastIndexByte(s[:i], ':')+1)
	end = jsonscan.SkipValue(s, start, jsonscan.Plain, noNesting)
	if c := jsonscan.At(s, end); c != ',' && c != '}' && c != ' ' {
		return -1
	}
	return end
}
