package javatext

import (
	"math/bits"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
)

// AppendDecimal appends v × 10^-scale with all digits of the scale: 12340 with scale 2 is 123.40.
func AppendDecimal(dst []byte, v decimal128.Num, scale int) []byte {
	start := len(dst)
	if low := int64(v.LowBits()); v.HighBits() == low>>63 {
		dst = strconv.AppendInt(dst, low, 10)
	} else {
		dst = appendWide(dst, v)
	}
	return InsertPoint(dst, start, scale)
}

// appendWide appends a number beyond an int64, as its last 19 digits and those before them. Both parts fit a uint64.
func appendWide(dst []byte, v decimal128.Num) []byte {
	if v.Sign() < 0 {
		dst, v = append(dst, '-'), v.Negate()
	}
	const lastDigits = 19
	first, last := bits.Div64(uint64(v.HighBits()), v.LowBits(), 1e19)
	if first == 0 {
		return strconv.AppendUint(dst, last, 10)
	}
	var digits [lastDigits]byte
	text := strconv.AppendUint(digits[:0], last, 10)
	dst = strconv.AppendUint(dst, first, 10)
	dst = append(dst, "0000000000000000000"[len(text):]...)
	return append(dst, text...)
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
	return slices.Insert(dst, len(dst)-scale, '.')
}
