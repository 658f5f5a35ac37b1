package colstats

import (
	"math"
	"time"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

// asString returns b as a string without copying it. The callee must not keep the string.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// asBytes returns s as bytes without copying it. The callee must neither keep nor change them.
func asBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

const (
	microsPerSecond = 1_000_000
	secondsPerDay   = 86_400
	// maxSeconds is the greatest number of seconds since 1970 that fits in an int64 as microseconds.
	maxSeconds = math.MaxInt64/microsPerSecond - 1
)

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
	if micros, utc, ok := valuetext.Millis(b); ok && (utc || wall) {
		return instant{lo: micros, hi: micros}, true
	}
	days, year, b, ok := valuetext.Date(b)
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
		if clock, b, ok = valuetext.Clock(b[1:]); !ok {
			return t, false
		}
		local += clock
		if len(b) > 0 && b[0] == '.' {
			scale, n := int64(microsPerSecond/10), 1
			for ; n < len(b) && n <= 9 && valuetext.IsDigit(b[n]); n++ {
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
	switch offset, seconds, found, valid := valuetext.Offset(b); {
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
