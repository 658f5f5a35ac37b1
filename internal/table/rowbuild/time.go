package rowbuild

import (
	"bytes"
	"errors"
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// SecondsPerDay is the length of every day, because Delta has no leap seconds.
const SecondsPerDay = 24 * 3600

// A clock is a date and a time as a text has them.
type clock struct {
	seconds   int64 // since 1970 on the same clock
	micros    int64
	finer     []byte // the digits below a microsecond, without the zeros at their end
	hasOffset bool
	offset    int64 // seconds ahead of UTC
}

// A cursor reads a text from left to right. After a failure, its results have no meaning.
type cursor struct {
	text   []byte
	i      int
	failed bool
}

func (r *cursor) skip(c byte) bool {
	found := jsonscan.At(r.text, r.i) == c
	if found {
		r.i++
	}
	return found
}

func (r *cursor) expect(c byte) { r.failed = !r.skip(c) || r.failed }
func (r *cursor) atDigit() bool { return jsonscan.At(r.text, r.i)-'0' <= 9 }

// number reads from least to most digits, whose value must be below limit.
func (r *cursor) number(least, most int, limit int64) (v int64) {
	start := r.i
	for ; r.i-start < most && r.atDigit(); r.i++ {
		v = v*10 + int64(r.text[r.i]-'0')
	}
	r.failed = r.failed || r.i-start < least || v >= limit
	return v
}

// parseClock reads a date of ISO 8601, which a time and an offset may follow. A blank may stand for the T. Package time
// would need a layout for each form, and drops digits silently.
func parseClock(text []byte) (c clock, ok bool) {
	r := cursor{text: text}
	var year int64
	switch {
	case r.skip('-'):
		year = -r.number(4, 7, 1e7)
	case r.skip('+'):
		year = r.number(4, 7, 1e7)
	default:
		year = r.number(4, 4, 1e4)
	}
	r.expect('-')
	month := int(r.number(2, 2, 13))
	r.expect('-')
	day := int(r.number(2, 2, 32))
	if r.failed || month == 0 || day == 0 || day > civil.DaysIn(year, month) {
		return c, false
	}
	c.seconds = civil.Days(year, month, day) * SecondsPerDay
	if !r.skip('T') && !r.skip(' ') && !r.skip('t') {
		return c, r.i == len(text)
	}
	c.seconds += r.number(2, 2, 24) * 3600
	r.expect(':')
	c.seconds += r.number(2, 2, 60) * 60
	if r.skip(':') {
		c.seconds += r.number(2, 2, 60)
		if r.skip('.') || r.skip(',') {
			start := r.i
			c.micros = r.number(1, 6, 1e6)
			c.micros *= PowersOfTen[6-(r.i-start)]
			rest := r.i
			for r.atDigit() {
				r.i++
			}
			c.finer = bytes.TrimRight(text[rest:r.i], "0")
		}
	}
	c.hasOffset = r.i < len(text)
	if !c.hasOffset {
		return c, !r.failed
	}
	r.skip(' ')
	if rest := View(text[r.i:]); rest == "Z" || rest == "z" || rest == "UTC" {
		return c, !r.failed
	}
	behind := r.skip('-')
	if !behind {
		r.expect('+')
	}
	c.offset = r.number(2, 2, 24) * 3600
	if r.skip(':') || r.atDigit() {
		c.offset += r.number(2, 2, 60) * 60
	}
	if behind {
		c.offset = -c.offset
	}
	return c, !r.failed && r.i == len(text)
}

// offsetsIn returns the offsets with which the clocks of a zone show a time. There is none in the hour that summer time
// skips, and there are two in the hour that it repeats.
func offsetsIn(zone *time.Location, seconds int64) (offset int64, count int) {
	at := func(seconds int64) int64 {
		_, offset := time.Unix(seconds, 0).In(zone).Zone()
		return int64(offset)
	}
	for _, near := range [...]int64{-SecondsPerDay, 0, SecondsPerDay} {
		if o := at(seconds + near); (count == 0 || o != offset) && at(seconds-o) == o {
			offset, count = o, count+1
		}
	}
	return offset, count
}

// IsTime reports whether a column has dates or timestamps.
func IsTime(k schema.Kind) bool { return k >= schema.Date && k <= schema.TimestampNTZ }

// timeForms tell users what a column of dates or timestamps takes.
var timeForms = map[schema.Kind]string{
	schema.Date:         `a date such as "2026-01-31"`,
	schema.Timestamp:    `RFC 3339 text, such as "2026-01-31T12:00:00Z"`,
	schema.TimestampNTZ: `a time without a zone, such as "2026-01-31T12:00:00"`,
}

// appendTime appends a text to a column of dates or timestamps.
func (c *Column) appendTime(text []byte, o *Options) *Fault {
	if c.appendPlain(text) {
		return nil
	}
	return c.appendAnyTime(text, o)
}

func (c *Column) appendAnyTime(text []byte, o *Options) *Fault {
	t, ok := parseClock(text)
	if !ok && o.EpochUnit != 0 {
		if n, ok := ParseNumber(text); ok && c.Type.Kind != schema.Date {
			return c.appendEpoch(n, text, o)
		}
	}
	switch kind := c.Type.Kind; {
	case !ok, t.hasOffset && kind != schema.Timestamp,
		kind == schema.Date && (t.seconds%SecondsPerDay != 0 || t.micros != 0 || len(t.finer) > 0):
		return Faultf("expected %s, but found %s", timeForms[kind], Shown(text))
	case len(t.finer) > 0 && !o.TruncateTimes:
		return tooFine(text)
	case kind == schema.Timestamp && !t.hasOffset:
		if o.Zone == nil {
			return Faultf("expected %s, but %s has no offset: add one, or set a time zone", timeForms[kind],
				Shown(text))
		}
		var count int
		if t.offset, count = offsetsIn(o.Zone, t.seconds); count != 1 {
			return Faultf("the clocks of %s skip or repeat the time %s: add its offset", o.Zone, Shown(text))
		}
	}
	if !c.AppendSeconds(t.seconds-t.offset, t.micros) {
		return c.OutOfRange(text)
	}
	return nil
}

// ParseTime reads a text as a timestamp column reads it. The result is in UTC.
func ParseTime(text string, o Options) (time.Time, error) {
	c := Column{Type: schema.Type{Kind: schema.Timestamp}, Width: 8}
	if f := c.appendTime(BytesOf(text), &o); f != nil {
		return time.Time{}, errors.New(f.Reason)
	}
	return time.UnixMicro(arrow.GetData[int64](c.Data)[0]).UTC(), nil
}

func tooFine(text []byte) *Fault {
	return Faultf("%s has digits below a microsecond, which Delta doesn't store: truncate the time", Shown(text))
}

// appendEpoch appends a count of units since 1970 to a column of timestamps.
func (c *Column) appendEpoch(n number, text []byte, o *Options) *Fault {
	scale := EpochScales[o.EpochUnit]
	var cut bool
	for n.count > 0 && n.exponent+scale < 0 {
		if !o.TruncateTimes {
			return tooFine(text)
		}
		if n.digits[len(n.digits)-1] != '.' {
			n.count = n.count - 1
			n.exponent = n.exponent + 1
			cut = true
		}
		n.digits = n.digits[:len(n.digits)-1]
	}
	micros, ok := n.Int64(scale)
	if cut && n.negative { // times are truncated toward the past
		micros, ok = micros-1, ok && micros > math.MinInt64
	}
	if !ok {
		return c.OutOfRange(text)
	}
	c.appendBits(micros)
	return nil
}

// EpochScales are the powers of ten that turn units into microseconds.
var EpochScales = map[time.Duration]int{time.Second: 6, time.Millisecond: 3, time.Microsecond: 0, time.Nanosecond: -3}

// AppendSeconds appends a time since 1970 to a column of dates or timestamps, if it is in the column's range.
func (c *Column) AppendSeconds(seconds, micros int64) bool {
	if c.Type.Kind == schema.Date {
		return c.AppendInt(civil.FloorDiv(seconds, SecondsPerDay))
	}
	v := seconds*1e6 + micros
	if civil.FloorDiv(v, 1e6) != seconds { // overflow
		return false
	}
	c.appendBits(v)
	return true
}
