package valuetext

import (
	"bytes"
	"math"
	"math/bits"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

// IsDigit reports whether c is a decimal digit.
func IsDigit(c byte) bool { return c-'0' <= 9 }

// Int parses an optionally signed decimal integer.
func Int(b []byte) (v int64, ok bool) {
	negative, b := Sign(b)
	for len(b) > 19 && b[0] == '0' {
		b = b[1:]
	}
	u, ok := parseDigits(b)
	if negative {
		return -int64(u), ok && u <= 1<<63
	}
	return int64(u), ok && u < 1<<63
}

// Sign removes a sign from the front of b.
func Sign(b []byte) (negative bool, rest []byte) {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		return b[0] == '-', b[1:]
	}
	return false, b
}

// zeros is the text "00000000" as returned by [jsonscan.Load].
const zeros = 0x3030303030303030

// Powers has the powers of ten that fit in a uint64.
var Powers = func() (p [20]uint64) {
	p[0] = 1
	for i := range p[1:] {
		p[i+1] = p[i] * 10
	}
	return p
}()

// parseDigits parses 1 to 19 digits.
func parseDigits(b []byte) (v uint64, ok bool) {
	if len(b) == 0 || len(b) > 19 {
		return 0, false
	}
	for ; len(b) >= 8; b = b[8:] {
		w := jsonscan.Load(b, 0)
		if jsonscan.NonDigits(w) != 0 {
			return 0, false
		}
		v = v*1e8 + EightDigits(w)
	}
	if n := len(b); n > 0 && cap(b) >= 8 {
		w := jsonscan.Load(b[:8], 0) << (64 - 8*n) // the bytes before the digits become zeros
		if jsonscan.NonDigits(w|zeros>>(8*n)) != 0 {
			return 0, false
		}
		return v*Powers[n] + EightDigits(w), true
	}
	for _, c := range b {
		if !IsDigit(c) {
			return 0, false
		}
		v = v*10 + uint64(c-'0')
	}
	return v, true
}

// ShortNumber parses a number of up to 19 digits, without an exponent, that is followed by a comma or brace: ±v /
// 10^places. For any other input, valid or not, end is 0.
func ShortNumber(s []byte, i int) (v uint64, places int, negative bool, end int) {
	if jsonscan.At(s, i) == '-' {
		negative = true
		i++
	}
	first, point := i, -1
	for len(s)-i >= 8 {
		w := jsonscan.Load(s, i)
		n := bits.TrailingZeros64(jsonscan.NonDigits(w)) / 8
		v = v*Powers[n] + EightDigits(w<<(64-8*n)) // the bytes before the digits become zeros
		i += n
		if n == 8 {
			continue
		}
		next := s[i]
		if next == '.' && point < 0 {
			point = i
			i++
			continue
		}
		digits := i - first
		if point >= 0 {
			places = i - point - 1
			digits--
		}
		if next != ',' && next != '}' || digits == 0 || digits > 19 || point == first || point == i-1 ||
			s[first] == '0' && IsDigit(s[first+1]) {
			return 0, 0, false, 0
		}
		return v, places, negative, i
	}
	return 0, 0, false, 0
}

// EightDigits returns the number that eight digits spell. The first digit is in the lowest byte. Bytes may be 0 instead
// of '0'.
//
// Each half of the word has four digits abcd, and their value fits 16 bits. So a and c get 16 bits each, and one
// multiplication leaves 1000a + 10c in the place of c. Another leaves 100b + d there. No place exceeds 9999, so nothing
// carries. The idea of joining digits by multiplying a word is from Johnny Lee, "Fast numeric string to int".
func EightDigits(w uint64) uint64 {
	const everyOther = 0x000f000f000f000f
	ac := w & everyOther
	bd := w >> 8 & everyOther
	halves := ac*(1000<<16+10) + bd*(100<<16+1)
	return 10_000*uint64(uint32(halves)>>16) + halves>>48
}

// Float parses a decimal floating-point number, and rounds it to the nearest one of the given size in bits.
// Rounding is monotonic, so a rounded bound still bounds every value of that size. Numbers beyond the finite range are
// rejected.
func Float(b []byte, size int) (v float64, ok bool) {
	if v, ok = parseShortFloat(b, size); ok {
		return v, true
	}
	for _, c := range b { // rejects hexadecimal numbers, underscores, "inf" and "nan"
		if !IsDigit(c) && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E' {
			return 0, false
		}
	}
	v, err := strconv.ParseFloat(string(b), size)
	return v, err == nil
}

// parseShortFloat does what Float does, for numbers without an exponent and with at most 19 digits.
func parseShortFloat(b []byte, size int) (v float64, ok bool) {
	negative, b := Sign(b)
	point := bytes.IndexByte(b, '.')
	if point < 0 {
		point = len(b)
	}
	mantissa, ok := parseDigits(b[:point])
	places := 0
	if ok && point < len(b) {
		if len(b) > 20 {
			return 0, false
		}
		places = len(b) - point - 1
		var fraction uint64
		fraction, ok = parseDigits(b[point+1:])
		mantissa = mantissa*Powers[places] + fraction
	}
	if !ok {
		return 0, false
	}
	v = Quotient(mantissa, places, size)
	if negative {
		v = -v
	}
	return v, true
}

// Quotient returns m / 10^places, rounded to the nearest number of the given size in bits, half to even. It divides
// integers, so nothing is rounded twice. All possible quotients are far from overflow and from subnormal numbers.
func Quotient(m uint64, places, size int) float64 {
	if m == 0 {
		return 0
	}
	d := Powers[places]
	shift := bits.LeadingZeros64(d) - bits.LeadingZeros64(m)
	m <<= bits.LeadingZeros64(m)
	d <<= bits.LeadingZeros64(d)
	q, rest := bits.Div64(m>>1, m<<63, d) // 2^62 < q, and the quotient is q * 2^(shift-63)
	drop := 64 - bits.LeadingZeros64(q) - 53
	if size == 32 {
		drop += 53 - 24
	}
	half, low := uint64(1)<<(drop-1), q&(1<<drop-1)
	q >>= drop
	if low > half || low == half && (rest != 0 || q&1 != 0) {
		q++
	}
	return float64(q) * math.Float64frombits(uint64(1023+shift-63+drop)<<52)
}

// NamedFloat parses NaN and infinities, as Spark spells them.
func NamedFloat(b []byte) (v float64, ok bool) {
	switch string(b) {
	case "NaN":
		return math.NaN(), true
	case "Infinity", "+Infinity":
		return math.Inf(1), true
	case "-Infinity":
		return math.Inf(-1), true
	}
	return 0, false
}

// Decimal parses a decimal number, with or without an exponent. It returns unscaled integers of the given scale:
// the greatest one not above the number, and the least one not below it. Both have at most 38 digits.
func Decimal(b []byte, scale int) (lo, hi decimal128.Num, ok bool) {
	negative, b := Sign(b)
	if v, ok := parseShortDecimal(b, scale); ok {
		if negative {
			v = -v
		}
		lo = decimal128.FromI64(v)
		return lo, lo, true
	}
	exponent := int64(0)
	if e := bytes.IndexAny(b, "eE"); e >= 0 {
		if exponent, ok = Int(b[e+1:]); !ok || exponent > 1<<20 || exponent < -1<<20 {
			return lo, hi, false
		}
		b = b[:e]
	}
	whole, fraction, _ := bytes.Cut(b, []byte{'.'})
	if len(whole)+len(fraction) == 0 {
		return lo, hi, false
	}
	// The digit at index i, counted over whole and fraction, stands for 10^(places-1-i) units of the result.
	n := len(whole) + len(fraction)
	places := int64(len(whole)) + exponent + int64(scale)
	var high, low uint64
	significant, inexact := int64(0), false
	for i := range n {
		c := byte(0)
		if i < len(whole) {
			c = whole[i]
		} else {
			c = fraction[i-len(whole)]
		}
		switch {
		case !IsDigit(c):
			return lo, hi, false
		case int64(i) >= places:
			inexact = inexact || c != '0'
		case c != '0' || significant > 0:
			significant++
			if significant > 38 {
				return lo, hi, false
			}
			high, low = times10(high, low, uint64(c-'0'))
		}
	}
	if zeros := places - int64(n); significant > 0 && zeros > 0 {
		if significant+zeros > 38 {
			return lo, hi, false
		}
		for range zeros {
			high, low = times10(high, low, 0)
		}
	}
	lo = decimal128.New(int64(high), low)
	if negative {
		lo = lo.Negate()
	}
	hi = lo
	one := decimal128.FromI64(1)
	if inexact && negative {
		lo = lo.Sub(one)
	} else if inexact {
		hi = hi.Add(one)
	}
	return lo, hi, true
}

// parseShortDecimal parses a decimal without sign and exponent, if it has at most 18 digits and none beyond the scale.
func parseShortDecimal(b []byte, scale int) (v int64, ok bool) {
	point := bytes.IndexByte(b, '.')
	if point < 0 {
		point = len(b)
	}
	zeros := scale - max(0, len(b)-point-1)
	if zeros < 0 || point+scale > 18 {
		return 0, false
	}
	whole, ok := parseDigits(b[:point])
	if !ok || point == len(b) {
		return int64(whole * Powers[scale]), ok
	}
	fraction, ok := parseDigits(b[point+1:])
	return int64(whole*Powers[scale] + fraction*Powers[zeros]), ok
}

// times10 returns 10*v + digit for a 128-bit v. The caller limits the number of digits, so it can't overflow.
func times10(high, low, digit uint64) (uint64, uint64) {
	carry, low := bits.Mul64(low, 10)
	low, c := bits.Add64(low, digit, 0)
	return high*10 + carry + c, low
}
