package javatext

import (
	"math/bits"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/digits"
)

// AppendDecimal appends v × 10^-scale with all digits of the scale: 12340 with scale 2 is 123.40.
func AppendDecimal(dst []byte, v decimal128.Num, scale int) []byte {
	high, low := uint64(v.HighBits()), v.LowBits()
	if v.HighBits() < 0 {
		dst = append(dst, '-')
		size := v.Negate()
		high, low = uint64(size.HighBits()), size.LowBits()
	}
	if high != 0 || scale <= 0 {
		return InsertPoint(appendWide(dst, high, low), len(dst), scale)
	}
	return withPoint(digits.AppendPadded(dst, low, scale+1), scale)
}

// appendWide appends a number of up to 2^127, as its last 19 digits and those before them. Both parts fit a uint64.
func appendWide(dst []byte, high, low uint64) []byte {
	if high == 0 {
		return digits.AppendPadded(dst, low, 1)
	}
	const lastDigits = 19
	first, last := bits.Div64(high, low, 1e19)
	return digits.AppendPadded(digits.AppendPadded(dst, first, 1), last, lastDigits)
}

// InsertPoint turns the integer from dst[start] on into that integer × 10^-scale. A negative scale, which only Arrow
// has, becomes an exponent.
func InsertPoint(dst []byte, start, scale int) []byte {
	switch {
	case scale == 0:
		return dst
	case scale < 0:
		return strconv.AppendInt(append(dst, 'e'), int64(-scale), 10)
	case dst[start] == '-':
		start++
	}
	for len(dst)-start <= scale {
		dst = slices.Insert(dst, start, '0')
	}
	return withPoint(dst, scale)
}

// withPoint inserts a point before the last digits of a text. They are few, so a loop is faster than a copy.
func withPoint(text []byte, scale int) []byte {
	text = append(text, '.')
	for i := len(text) - 1; i >= len(text)-scale; i-- {
		text[i] = text[i-1]
	}
	text[len(text)-1-scale] = '.'
	return text
}
