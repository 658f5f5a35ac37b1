package lanes

import (
	"math"
	"strconv"
	"strings"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// cast returns the kernel of a cast, or nil.
func (f *function) cast(e *predicate.Cast, of side) kernel {
	from, to := f.args[0].typ, f.typ
	switch {
	case formOf(from) == textForm && f.form == textForm:
		return same
	case to.Kind == schema.String:
		return f.castToText(from)
	case from.Kind == schema.String && e.Try:
		return nullIfNoNumber(to, f.castText())
	case from.Kind == schema.String:
		return f.castText()
	case isTime(from.Kind) && isTime(to.Kind):
		return f.castTime(of)
	case from.Kind == schema.Timestamp && isIntegral(to.Kind):
		return total(func(micros int64) int64 { return civil.FloorDiv(micros, microsPerSecond) })
	case isIntegral(from.Kind) && to.Kind == schema.Timestamp:
		return multiplyBy(microsPerSecond)
	case isNumeric(from.Kind) && to.Kind == schema.Boolean:
		return func(c *call) uint64 {
			c.out.bits = ^c.args[0].equal(&zeros[c.args[0].form], c.need)
			return 0
		}
	case from.Kind == schema.Boolean && isNumeric(to.Kind):
		return castBoolean(to)
	case isNumeric(from.Kind) && isNumeric(to.Kind):
		return castNumber(from, to)
	}
	return nil
}

func multiplyBy(factor int64) kernel {
	factors := constant(predicate.IntOf(schema.Long, factor)).lo.ints
	return func(c *call) uint64 { return fast.multiply(c.out.ints, c.args[0].ints, factors) }
}

func castBoolean(to schema.Type) kernel {
	if formOf(to) == floatForm {
		return byLane(func(c *call, i int) (float64, bool) { return float64(c.args[0].bits >> i & 1), true })
	}
	return decimalKernel(to, nil, func(c *call, i int) (_ uint128, negative, ok bool) {
		return powersOf10[to.Scale].mul(uint128{lo: c.args[0].bits >> i & 1}).lo, false, true
	})
}

func castNumber(from, to schema.Type) kernel {
	switch source, target := formOf(from), formOf(to); {
	case source == floatForm && target == floatForm:
		return rounded(to, same)
	case source == floatForm && target == intForm:
		return onValues(func(f float64) (int64, bool) { return int64(f), math.Abs(f) < signBit })
	case source == floatForm:
		return floatToDecimal(to)
	case source == decimalForm && target == floatForm:
		return decimalToFloat(int(from.Scale), to)
	case source == decimalForm && target == intForm:
		return decimalToInteger(int(from.Scale), to)
	case to.Kind == schema.Float: // a double in between would round twice
		return total(func(n int64) float64 { return float64(float32(n)) })
	case to.Kind == schema.Double:
		return func(c *call) uint64 {
			fast.toFloats(c.out.floats, c.args[0].ints)
			return 0
		}
	}
	more := int(to.Scale) - int(from.Scale)
	return rescaling(max(-more, 0), max(more, 0), halfUp, to)
}

// floatToDecimal rounds the shortest text of a double, as Spark does.
//
//go:noinline
func floatToDecimal(to schema.Type) kernel {
	scale := int(to.Scale)
	return decimalKernel(to, nil, func(c *call, i int) (_ uint128, negative, ok bool) {
		f := c.args[0].floats[i]
		if n, ok := roundText(math.Abs(f), scale, halfUp); ok {
			return uint128{lo: uint64(n)}, f < 0, true
		}
		if n, places, ok := shortText(math.Abs(f)); ok && places <= scale {
			m := uint128{lo: n}.mul(powersOf10[scale-places])
			return m.lo, f < 0, m.hi.isZero()
		}
		var text [32]byte
		m, negative, ok := parseDecimal(asString(strconv.AppendFloat(text[:0], f, 'e', -1, 64)), scale)
		return m, negative, ok && hasOneText(f)
	})
}

// shortText returns the digits of a double, and how many of them follow the point, if it has few. Only one number of up
// to 15 digits is nearest to a double, so that number is its shortest text.
func shortText(a float64) (digits uint64, places int, ok bool) {
	_, exponent := math.Frexp(a)
	places = min(13-exponent*3/10, 15) // a bit is worth a little more than 3/10 of a digit
	n, ok := roundText(a, places, halfUp)
	return uint64(n), places, ok && places >= 0 && n/math.Pow10(places) == a
}

// hasOneText reports whether all versions of Java surely print a double alike. Some print more digits for large
// integers, and for those powers of two that need an exponent.
func hasOneText(f float64) bool {
	fraction, _ := math.Frexp(math.Abs(f))
	return math.Abs(f) < exactInteger && (fraction != 0.5 || math.Abs(f) >= 1e-3 && math.Abs(f) < 1e7)
}

func (f *function) castToText(from schema.Type) kernel {
	switch from.Kind {
	case schema.Boolean:
		return build(func(dst []byte, c *call, i int) []byte {
			return strconv.AppendBool(dst, c.args[0].bits>>i&1 != 0)
		})
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return build(func(dst []byte, c *call, i int) []byte { return strconv.AppendInt(dst, c.args[0].ints[i], 10) })
	case schema.Decimal:
		return build(func(dst []byte, c *call, i int) []byte {
			return javatext.AppendDecimal(dst, c.args[0].decimal(i), int(from.Scale))
		})
	case schema.Float, schema.Double:
		size := 64
		if from.Kind == schema.Float {
			size = 32
		}
		return build(func(dst []byte, c *call, i int) []byte {
			text, _ := javatext.AppendPlain(dst, c.args[0].floats[i], size)
			return text
		})
	case schema.Date:
		return build(func(dst []byte, c *call, i int) []byte { return civil.AppendDate(dst, c.args[0].ints[i]) })
	case schema.Timestamp, schema.TimestampNTZ:
		z := f.zoneOf(from)
		return build(func(dst []byte, c *call, i int) []byte {
			if local, ok := z.local(c.args[0].ints[i]); ok {
				return civil.AppendShortTime(dst, local, microsPerSecond, ' ')
			}
			return nil
		})
	}
	return nil
}

// castText returns the kernel of a cast from a string, or nil. It takes only the usual spellings.
func (f *function) castText() kernel {
	switch to := f.typ; to.Kind {
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return onValues(parseInteger)
	case schema.Decimal:
		return decimalKernel(to, nil, func(c *call, i int) (_ uint128, negative, ok bool) {
			return parseDecimal(c.args[0].texts[i], int(to.Scale))
		})
	case schema.Float:
		return onValues(func(s string) (float64, bool) { return parseFloat(s, 32) })
	case schema.Double:
		return onValues(func(s string) (float64, bool) { return parseFloat(s, 64) })
	case schema.Date:
		return onValues(parseDate)
	case schema.Timestamp, schema.TimestampNTZ:
		z := f.zoneOf(to)
		return onValues(func(s string) (int64, bool) {
			local, ok := parseTime(s)
			micros, known := z.instant(local)
			return micros, ok && known
		})
	case schema.Boolean:
		return func(c *call) (declined uint64) {
			for i := range bitset.EachBit(c.need) {
				s := c.args[0].texts[i]
				c.out.bits |= b2u(s == "true") << i
				declined |= b2u(s != "true" && s != "false") << i
			}
			return declined
		}
	}
	return nil
}

// nullIfNoNumber adds the usual failures of TRY_CAST to a kernel, because the loop takes long to make their errors.
//
//go:noinline
func nullIfNoNumber(to schema.Type, k kernel) kernel {
	if !isNumeric(to.Kind) {
		return k
	}
	return func(c *call) uint64 {
		declined := k(c) & c.need
		for i := range bitset.EachBit(declined) {
			c.null |= b2u(isNoNumber(c.args[0].texts[i], to)) << i
		}
		return declined &^ c.null
	}
}

// isNoNumber reports whether a text is empty, or has a character that no spelling of a type has.
func isNoNumber(s string, t schema.Type) bool {
	var others string // besides digits, signs and the controls that are trimmed
	switch formOf(t) {
	case decimalForm:
		others = ".eE"
		if !sqltext.IsASCII(s) { // Java reads the digits of other scripts
			return false
		}
	case floatForm:
		others = ".abcdefABCDEFxXpPinftyINFTY" // hexadecimal numbers, infinity and NaN
		if strings.ContainsRune(s, 'İ') {      // its lower case is i
			return false
		}
	}
	for _, c := range []byte(s) {
		if c > ' ' && c != 0x7F && c-'0' > 9 && c != '+' && c != '-' && strings.IndexByte(others, c) < 0 {
			return true
		}
	}
	return s == ""
}

// parseFloat declines the spellings that Go and Java read differently.
func parseFloat(s string, size int) (float64, bool) {
	for i := range len(s) {
		if c := s[i]; c-'0' > 9 && c != '.' && c != '-' && c != '+' && c != 'e' && c != 'E' {
			return 0, false
		}
	}
	f, err := strconv.ParseFloat(s, size)
	return f, err == nil
}

// digitsAt returns the number with the n digits from s[at] on, or a negative one.
func digitsAt(s string, at, n int) (number int) {
	for _, c := range []byte(s[at : at+n]) {
		if c-'0' > 9 {
			return -1
		}
		number = 10*number + int(c-'0')
	}
	return number
}

// parseDate parses yyyy-MM-dd.
func parseDate(s string) (days int64, ok bool) {
	if len(s) != len("yyyy-MM-dd") || s[4] != '-' || s[7] != '-' {
		return 0, false
	}
	year, month, day := int64(digitsAt(s, 0, 4)), digitsAt(s, 5, 2), digitsAt(s, 8, 2)
	if year < 0 || month < 1 || month > 12 || day < 1 || day > civil.DaysIn(year, month) {
		return 0, false
	}
	return civil.Days(year, month, day), true
}

// parseTime parses a date, which may be followed by a space or a T, HH:mm:ss, and up to six digits of a fraction.
func parseTime(s string) (local int64, ok bool) {
	const dateLen = len("yyyy-MM-dd")
	days, ok := parseDate(s[:min(len(s), dateLen)])
	if !ok || len(s) == dateLen {
		return days * microsPerDay, ok
	}
	clock, fraction, _ := strings.Cut(s[dateLen+1:], ".")
	const fractionDigits = 6
	if s[dateLen] != ' ' && s[dateLen] != 'T' || len(clock) != len("HH:mm:ss") || clock[2] != ':' || clock[5] != ':' ||
		len(fraction) > fractionDigits {
		return 0, false
	}
	hour, minute, second := digitsAt(clock, 0, 2), digitsAt(clock, 3, 2), digitsAt(clock, 6, 2)
	micros := int64(digitsAt(fraction, 0, len(fraction))) * int64(powersOf10[fractionDigits-len(fraction)].lo)
	ok = uint(hour) < 24 && uint(minute) < 60 && uint(second) < 60 && micros >= 0
	return days*microsPerDay + int64((hour*60+minute)*60+second)*microsPerSecond + micros, ok
}
