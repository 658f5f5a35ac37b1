package rowbuild

import (
	"encoding/binary"
	"math"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
	"github.com/deltaskip/deltaskip/schema"
)

// Most values are plain: -12, 0.25, 2026-01-31, 2026-01-31T12:00:00.5Z. The methods here read only such forms, in one
// pass. Each takes a text and the position of a value. It returns the value for appendBits, and the position after it.
// The caller checks that the value ends there. For any other form, the position is negative. Then the general code
// reads the value, or explains what is wrong with it.

// notPlain is the position after a value that isn't plain.
const notPlain = -1

// A plainReader is one of these methods.
type plainReader func(c *Column, s []byte, i int) (v int64, end int)

// plainReader returns the method for the plain values of the column, or nil if it has none.
func (c *Column) plainReader() plainReader {
	switch kind := c.Type.Kind; {
	case IsInteger(kind):
		return (*Column).plainInteger
	case IsNumber(kind):
		return (*Column).plainFraction
	case IsTime(kind):
		return (*Column).plainTime
	case kind == schema.Boolean:
		return (*Column).plainBoolean
	}
	return nil
}

// appendPlain appends a text if all of it is a plain value. The column has numbers, times or booleans.
func (c *Column) appendPlain(text []byte) bool {
	v, end := c.plainReader()(c, text, 0)
	if end == len(text) {
		c.appendBits(v)
	}
	return end == len(text)
}

// moreDigits appends the digits from s[i] on to v, and returns the position after them. v may overflow.
func moreDigits(v uint64, s []byte, i int) (uint64, int) {
	for ; uint(i) < uint(len(s)) && s[i]-'0' <= 9; i++ {
		v = v*10 + uint64(s[i]-'0')
	}
	return v, i
}

// isPlainWhole reports whether there are digits from i to end, without a leading zero. JSON forbids that zero, and in
// other text it may be part of a code.
func isPlainWhole(s []byte, i, end int) bool { return end == i+1 || end > i && s[i] != '0' }

func (c *Column) plainInteger(s []byte, i int) (int64, int) {
	var minus uint64
	if jsonscan.At(s, i) == '-' {
		minus, i = math.MaxUint64, i+1
	}
	v, end := moreDigits(0, s, i)
	if !isPlainWhole(s, i, end) || end-i > 18 || v>>((8*c.Width-1)&63) != 0 {
		return 0, notPlain
	}
	return int64(v ^ minus - minus), end
}

// plainFraction is for columns of floats and decimals.
func (c *Column) plainFraction(s []byte, i int) (int64, int) {
	var minus uint64
	if jsonscan.At(s, i) == '-' {
		minus, i = math.MaxUint64, i+1
	}
	v, end := moreDigits(0, s, i)
	if !isPlainWhole(s, i, end) {
		return 0, notPlain
	}
	whole, fraction := end-i, 0
	if jsonscan.At(s, end) == '.' {
		v, end = moreDigits(v, s, end+1)
		fraction = end - i - whole - 1
	}
	if s[end-1] == '.' || whole+fraction > 19 {
		return 0, notPlain
	}
	// The limits of floats are those of number.float. One division of two exact floats gives the nearest float.
	switch kind, scale := c.Type.Kind, int(c.Type.Scale); {
	case kind == schema.Double && v < 1e15:
		return int64(math.Float64bits(float64(int64(v))/float64(PowersOfTen[fraction])) | minus<<63), end
	case kind == schema.Double && v < 1e17 && fraction > 0 && v%10 != 0:
		return int64(math.Float64bits(valuetext.Quotient(v, fraction, 64)) | minus<<63), end
	case kind == schema.Float && v < 1e6 && fraction <= 10:
		return int64(uint64(math.Float32bits(float32(v)/float32(PowersOfTen[fraction]))) | minus<<31), end
	case kind == schema.Decimal && fraction <= scale && whole+scale <= min(int(c.Type.Precision), 18):
		return int64(v^minus-minus) * PowersOfTen[scale-fraction], end
	}
	return 0, notPlain
}

// pairs reads four pairs of characters such as "12:34:56", which form describes with 0 for each digit. Byte k of the
// result has the value of the two digits from position k on.
func pairs(s []byte, form string) (values uint64, ok bool) {
	w := binary.LittleEndian.Uint64(s) ^ binary.LittleEndian.Uint64([]byte(form))
	const ones, marks = 0x0101010101010101, 0x0000ff0000ff0000
	return w*10 + w>>8, (w|(w+6*ones))&(0xf0*ones)|w&marks == 0
}

// PlainDate reads a date such as 2026-01-31 at the start of a text. It reports false unless the date exists.
func PlainDate(text []byte) (year int64, month, day int, ok bool) {
	if len(text) < len(time.DateOnly) || text[0]-'0' > 9 || text[1]-'0' > 9 {
		return 0, 0, 0, false
	}
	p, ok := pairs(text[2:], "00-00-00")
	year = int64(text[0]-'0')*1000 + int64(text[1]-'0')*100 + int64(p&0xff)
	month = int(p >> 24 & 0xff)
	day = int(p >> 48 & 0xff)
	if !ok || month < 1 || month > 12 || day < 1 {
		return 0, 0, 0, false
	}
	return year, month, day, day <= int(usualDays[month]) || day <= civil.DaysIn(year, month)
}

// usualDays has the days of each month in a year without a leap day.
var usualDays = [...]uint8{1: 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}

// PlainClock reads a time such as T12:00:00.5 after a date. A blank may stand for the T. It returns the microseconds
// since midnight, and the length of the time, which is 0 for any other form.
func PlainClock(text []byte) (micros int64, length int) {
	const whole, fractionDigits = len("T12:00:00"), 6
	if len(text) < whole || text[0] != 'T' && text[0] != ' ' {
		return 0, 0
	}
	p, ok := pairs(text[1:], "00:00:00")
	hour := int64(p & 0xff)
	minute := int64(p >> 24 & 0xff)
	second := int64(p >> 48 & 0xff)
	if !ok || hour > 23 || minute > 59 || second > 59 {
		return 0, 0
	}
	micros = (hour*3600 + minute*60 + second) * 1e6
	if jsonscan.At(text, whole) != '.' {
		return micros, whole
	}
	fraction, length := moreDigits(0, text, whole+1)
	digits := length - whole - 1
	if digits == 0 || digits > fractionDigits {
		return 0, 0
	}
	return micros + int64(fraction)*PowersOfTen[fractionDigits-digits], length
}

// UTCLength returns the length of the offset Z, +00 or +00:00 at the start of a text, or 0.
func UTCLength(text []byte) int {
	switch s := View(text); {
	case strings.HasPrefix(s, "Z"):
		return len("Z")
	case strings.HasPrefix(s, "+00:00"):
		return len("+00:00")
	case strings.HasPrefix(s, "+00"):
		return len("+00")
	}
	return 0
}

func (c *Column) plainTime(s []byte, i int) (int64, int) {
	year, month, day, ok := PlainDate(s[i:])
	if !ok {
		return 0, notPlain
	}
	days := civil.Days(year, month, day)
	i += len(time.DateOnly)
	if c.Type.Kind == schema.Date {
		return days, i
	}
	micros, length := PlainClock(s[i:])
	if length == 0 {
		return 0, notPlain
	}
	i += length
	if c.Type.Kind == schema.Timestamp {
		if length = UTCLength(s[i:]); length == 0 {
			return 0, notPlain
		}
		i += length
	}
	return days*SecondsPerDay*1e6 + micros, i
}

func (c *Column) plainBoolean(s []byte, i int) (int64, int) {
	switch rest := View(s[i:]); {
	case strings.HasPrefix(rest, "true"):
		return 1, i + len("true")
	case strings.HasPrefix(rest, "false"):
		return 0, i + len("false")
	}
	return 0, notPlain
}
