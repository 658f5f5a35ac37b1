package colstats

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
	"time"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/base/civil"
	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
)

// This file parses the texts of values in statistics and partition values. The parsers accept the few forms that
// writers use, and reject everything else: rejecting a value costs a retry, misreading it loses data.

// asString returns b as a string without copying it. The callee must not keep the string.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// asBytes returns s as bytes without copying it. The callee must neither keep nor change them.
func asBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

func isDigit(c byte) bool { return c-'0' <= 9 }

// parseInt parses an optionally signed decimal integer.
func parseInt(b []byte) (v int64, ok bool) {
	negative, b := sign(b)
	for len(b) > 19 && b[0] == '0' {
		b = b[1:]
	}
	u, ok := parseDigits(b)
	if negative {
		return -int64(u), ok && u <= 1<<63
	}
	return int64(u), ok && u < 1<<63
}

// sign removes a sign from the front of b.
func sign(b []byte) (negative bool, rest []byte) {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		return b[0] == '-', b[1:]
	}
	return false, b
}

// zeros is the text "00000000" as returned by [jsonscan.Load].
const zeros = 0x3030303030303030

// powers has the powers of ten that fit in a uint64.
var powers = func() (p [20]uint64) {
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
		v = v*1e8 + eightDigits(w)
	}
	if n := len(b); n > 0 && cap(b) >= 8 {
		w := jsonscan.Load(b[:8], 0) << (64 - 8*n) // the bytes before the digits become zeros
		if jsonscan.NonDigits(w|zeros>>(8*n)) != 0 {
			return 0, false
		}
		return v*powers[n] + eightDigits(w), true
	}
	for _, c := range b {
		if !isDigit(c) {
			return 0, false
		}
		v = v*10 + uint64(c-'0')
	}
	return v, true
}

// shortNumber parses a number of up to 19 digits, without an exponent, that is followed by a comma or brace: ±v /
// 10^places. For any other input, valid or not, end is 0.
func shortNumber(s []byte, i int) (v uint64, places int, negative bool, end int) {
	if jsonscan.At(s, i) == '-' {
		negative = true
		i++
	}
	first, point := i, -1
	for len(s)-i >= 8 {
		w := jsonscan.Load(s, i)
		n := bits.TrailingZeros64(jsonscan.NonDigits(w)) / 8
		v = v*powers[n] + eightDigits(w<<(64-8*n)) // the bytes before the digits become zeros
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
			s[first] == '0' && isDigit(s[first+1]) {
			return 0, 0, false, 0
		}
		return v, places, negative, i
	}
	return 0, 0, false, 0
}

// eightDigits returns the number that eight digits spell. The first digit is in the lowest byte. Bytes may be 0 instead
// of '0'.
//
// Each multiplication joins neighbors: 1 2 3 4 5 6 7 8 becomes 12 34 56 78, then 1234 5678, and then 12345678. The
// method is from Johnny Lee, "Fast numeric string to int".
func eightDigits(w uint64) uint64 {
	w &= 0x0f0f0f0f0f0f0f0f
	w = w * (10<<8 + 1) >> 8 & 0x00ff00ff00ff00ff
	w = w * (100<<16 + 1) >> 16 & 0x0000ffff0000ffff
	return w * (10_000<<32 + 1) >> 32
}

// parseFloat parses a decimal floating-point number, and rounds it to the nearest one of the given size in bits.
// Rounding is monotonic, so a rounded bound still bounds every value of that size. Numbers beyond the finite range are
// rejected.
func parseFloat(b []byte, size int) (v float64, ok bool) {
	if v, ok = parseShortFloat(b, size); ok {
		return v, true
	}
	for _, c := range b { // rejects hexadecimal numbers, underscores, "inf" and "nan"
		if !isDigit(c) && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E' {
			return 0, false
		}
	}
	v, err := strconv.ParseFloat(asString(b), size)
	return v, err == nil
}

// parseShortFloat does what parseFloat does, for numbers without an exponent and with at most 19 digits.
func parseShortFloat(b []byte, size int) (v float64, ok bool) {
	negative, b := sign(b)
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
		mantissa = mantissa*powers[places] + fraction
	}
	if !ok {
		return 0, false
	}
	v = quotient(mantissa, places, size)
	if negative {
		v = -v
	}
	return v, true
}

// quotient returns m / 10^places, rounded to the nearest number of the given size in bits, half to even. It divides
// integers, so nothing is rounded twice. All possible quotients are far from overflow and from subnormal numbers.
func quotient(m uint64, places, size int) float64 {
	if m == 0 {
		return 0
	}
	d := powers[places]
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

// parseNamedFloat parses NaN and infinities, as Spark spells them.
func parseNamedFloat(b []byte) (v float64, ok bool) {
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

// parseDecimal parses a decimal number, with or without an exponent. It returns unscaled integers of the given scale:
// the greatest one not above the number, and the least one not below it. Both have at most 38 digits.
func parseDecimal(b []byte, scale int) (lo, hi decimal128.Num, ok bool) {
	negative, b := sign(b)
	if v, ok := parseShortDecimal(b, scale); ok {
		if negative {
			v = -v
		}
		lo = decimal128.FromI64(v)
		return lo, lo, true
	}
	exponent := int64(0)
	if e := bytes.IndexAny(b, "eE"); e >= 0 {
		if exponent, ok = parseInt(b[e+1:]); !ok || exponent > 1<<20 || exponent < -1<<20 {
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
		case !isDigit(c):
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
		return int64(whole * powers[scale]), ok
	}
	fraction, ok := parseDigits(b[point+1:])
	return int64(whole*powers[scale] + fraction*powers[zeros]), ok
}

// times10 returns 10*v + digit for a 128-bit v. The caller limits the number of digits, so it can't overflow.
func times10(high, low, digit uint64) (uint64, uint64) {
	carry, low := bits.Mul64(low, 10)
	low, c := bits.Add64(low, digit, 0)
	return high*10 + carry + c, low
}

const (
	microsPerSecond = 1_000_000
	secondsPerDay   = 86_400
	// maxSeconds is the greatest number of seconds since 1970 that fits in an int64 as microseconds.
	maxSeconds = math.MaxInt64/microsPerSecond - 1
)

// digits parses a number from the front of b. The number has between `least` and `most` digits.
func digits(b []byte, least, most int) (v int64, rest []byte, ok bool) {
	n := 0
	for n < len(b) && n < most && isDigit(b[n]) {
		v = v*10 + int64(b[n]-'0')
		n++
	}
	return v, b[n:], n >= least
}

// parseDate parses a date from the front of b: YYYY-MM-DD, with an optional sign and up to seven digits for the year.
func parseDate(b []byte) (days, year int64, rest []byte, ok bool) {
	if len(b) >= 10 && b[4] == '-' && b[7] == '-' {
		const separators0, separators2 = 0xff<<32 | 0xff<<56, 0xff<<16 | 0xff<<40
		odd := jsonscan.NonDigits(binary.LittleEndian.Uint64(b))&^separators0 |
			jsonscan.NonDigits(binary.LittleEndian.Uint64(b[2:]))&^separators2
		year := pair(b, 0)*100 + pair(b, 2)
		month := pair(b, 5)
		day := pair(b, 8)
		if odd == 0 && month >= 1 && month <= 12 && day >= 1 && day <= int64(civil.DaysIn(year, int(month))) {
			return civil.Days(year, int(month), int(day)), year, b[10:], true
		}
	}
	negative, b := sign(b)
	year, b, ok = digits(b, 4, 7)
	if negative {
		year = -year
	}
	if !ok || len(b) == 0 || b[0] != '-' {
		return 0, 0, nil, false
	}
	month, b, ok := digits(b[1:], 1, 2)
	if !ok || month < 1 || month > 12 || len(b) == 0 || b[0] != '-' {
		return 0, 0, nil, false
	}
	day, b, ok := digits(b[1:], 1, 2)
	if !ok || day < 1 || day > int64(civil.DaysIn(year, int(month))) {
		return 0, 0, nil, false
	}
	return civil.Days(year, int(month), int(day)), year, b, true
}

// An instant is the value of a date or timestamp text, in microseconds: between lo and hi. These differ if the fraction
// is finer than microseconds, or if the zone isn't known exactly.
type instant struct {
	lo, hi int64
	day    bool // the text has no time of day
}

// parseTimestamp parses a date, or a date and a time separated by T or a space. The time may have a fraction of up to
// nine digits, and an offset: Z, ±HH, ±HHMM, ±HH:MM or ±HH:MM:SS.
//
// A text without an offset is a local time in zone: see [Options].Zone. wall means that the text is a local time
// without any zone, for which Z is the only offset that makes sense.
func parseTimestamp(b []byte, wall bool, zone *time.Location) (t instant, ok bool) {
	if micros, utc, ok := parseMillis(b); ok && (utc || wall) {
		return instant{lo: micros, hi: micros}, true
	}
	days, year, b, ok := parseDate(b)
	if !ok {
		return t, false
	}
	local := days * secondsPerDay
	micros := int64(0)
	finer := false
	t.day = len(b) == 0
	if !t.day {
		if b[0] != 'T' && b[0] != ' ' {
			return t, false
		}
		var clock int64
		if clock, b, ok = parseClock(b[1:]); !ok {
			return t, false
		}
		local += clock
		if len(b) > 0 && b[0] == '.' {
			scale, n := int64(microsPerSecond/10), 1
			for ; n < len(b) && n <= 9 && isDigit(b[n]); n++ {
				micros += int64(b[n]-'0') * scale
				finer = finer || scale == 0 && b[n] != '0'
				scale /= 10
			}
			b = b[n:]
			if n == 1 {
				return t, false
			}
		}
	}
	lo, hi := local, local
	switch offset, seconds, found, valid := parseOffset(b); {
	case !valid || found && wall && string(b) != "Z":
		return t, false
	case found:
		lo, hi = lo-offset, hi-offset
		// The offsets of old dates have seconds. Some versions of Spark wrote them without the seconds. Z is written
		// for UTC only.
		if year < 1972 && !seconds && b[0] != 'Z' {
			lo, hi = lo-60, hi+60
		}
	case wall:
	default:
		lo, hi = inZone(local, zone)
	}
	if lo < -maxSeconds || hi > maxSeconds {
		return t, false
	}
	t.lo, t.hi = lo*microsPerSecond+micros, hi*microsPerSecond+micros
	if finer {
		t.hi++
	}
	return t, true
}

// parseMillis parses the form that Spark uses in statistics: YYYY-MM-DDTHH:MM:SS.mmm, with or without a Z.
func parseMillis(b []byte) (micros int64, utc, ok bool) {
	utc = len(b) == 24 && b[23] == 'Z'
	if utc {
		b = b[:23]
	}
	if len(b) != 23 || b[4] != '-' || b[7] != '-' || b[10] != 'T' || b[13] != ':' || b[16] != ':' || b[19] != '.' {
		return 0, false, false
	}
	const separators0, separators8, separators15 = 0xff<<32 | 0xff<<56, 0xff<<16 | 0xff<<40, 0xff<<8 | 0xff<<32
	odd := jsonscan.NonDigits(binary.LittleEndian.Uint64(b))&^separators0 |
		jsonscan.NonDigits(binary.LittleEndian.Uint64(b[8:]))&^separators8 |
		jsonscan.NonDigits(binary.LittleEndian.Uint64(b[15:]))&^separators15
	year := pair(b, 0)*100 + pair(b, 2)
	month := pair(b, 5)
	day := pair(b, 8)
	hour := pair(b, 11)
	minute := pair(b, 14)
	second := pair(b, 17)
	if odd != 0 || month < 1 || month > 12 || day < 1 || day > int64(civil.DaysIn(year, int(month))) || hour > 23 ||
		minute > 59 || second > 59 {
		return 0, false, false
	}
	seconds := civil.Days(year, int(month), int(day))*secondsPerDay + hour*3600 + minute*60 + second
	return seconds*microsPerSecond + (pair(b, 20)*10+int64(b[22]-'0'))*1000, utc, true
}

// pair returns the number that two digits spell.
func pair(b []byte, i int) int64 { return int64(b[i]-'0')*10 + int64(b[i+1]-'0') }

// parseClock parses HH:MM or HH:MM:SS from the front of b, and returns seconds.
func parseClock(b []byte) (seconds int64, rest []byte, ok bool) {
	hour, b, ok := digits(b, 2, 2)
	if !ok || hour > 23 || len(b) == 0 || b[0] != ':' {
		return 0, nil, false
	}
	minute, b, ok := digits(b[1:], 2, 2)
	if !ok || minute > 59 {
		return 0, nil, false
	}
	second := int64(0)
	if len(b) > 0 && b[0] == ':' {
		if second, b, ok = digits(b[1:], 2, 2); !ok || second > 59 {
			return 0, nil, false
		}
	}
	return hour*3600 + minute*60 + second, b, true
}

// parseOffset parses all of b as an offset from UTC, in seconds. found reports whether there is an offset, and seconds
// whether its text has seconds.
func parseOffset(b []byte) (offset int64, seconds, found, ok bool) {
	if len(b) == 0 || string(b) == "Z" {
		return 0, false, len(b) > 0, true
	}
	if b[0] != '+' && b[0] != '-' {
		return 0, false, false, false
	}
	negative := b[0] == '-'
	hour, b, ok := digits(b[1:], 2, 2)
	if !ok || hour > 18 {
		return 0, false, false, false
	}
	offset = hour * 3600
	for unit := int64(60); unit > 0 && len(b) > 0; unit /= 60 {
		if b[0] == ':' {
			b = b[1:]
		}
		var v int64
		if v, b, ok = digits(b, 2, 2); !ok || v > 59 {
			return 0, false, false, false
		}
		offset += v * unit
		seconds = unit == 1
	}
	if negative {
		offset = -offset
	}
	return offset, seconds, true, len(b) == 0
}
