package predicate

import (
	"errors"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/civil"
)

const (
	microsPerSecond = 1_000_000
	secondsPerDay   = 24 * 60 * 60
	microsPerDay    = secondsPerDay * microsPerSecond
)

// formatDate formats a date as yyyy-MM-dd. Years after 9999 have a plus sign, and negative years a minus sign.
func formatDate(days int64) string { return string(civil.AppendDate(nil, days)) }

// formatTimestamp formats a timestamp as yyyy-MM-dd HH:mm:ss, with a fraction unless it is zero. A nil zone means UTC.
func formatTimestamp(micros int64, zone *time.Location) string {
	return string(civil.AppendShortTime(nil, civil.Local(micros, zone), microsPerSecond, ' '))
}

// trimAll removes spaces and the control characters of ASCII from both ends, like UTF8String.trimAll.
func trimAll(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' || r == '\x7f' })
}

// trimJava is like trimAll, but keeps DEL, like Java's String.trim.
func trimJava(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' })
}

// isSpecialDatetime reports whether Spark replaces a word by the current time, a day relative to it, or the epoch.
// Spark does so in typed literals, and in constants where it expects a date or timestamp. In values of rows, these
// words have no special meaning.
func isSpecialDatetime(s string) bool {
	switch strings.ToLower(trimJava(s)) {
	case "epoch", "now", "today", "tomorrow", "yesterday":
		return true
	}
	return false
}

// dateSegments parses up to three numbers separated by dashes, as [+-]yyyy*[-[m]m[-[d]d]], and returns the remaining
// text.
func dateSegments(s string, maxYearDigits int) (year int64, month, day int, rest string, ok bool) {
	negative := false
	if s != "" && (s[0] == '-' || s[0] == '+') {
		negative = s[0] == '-'
		s = s[1:]
	}
	segments := [3]int64{1, 1, 1}
	for i := range segments {
		n := 0
		for n < len(s) && '0' <= s[n] && s[n] <= '9' {
			n++
		}
		if i == 0 && (n < 4 || n > maxYearDigits) || i > 0 && (n < 1 || n > 2) {
			return 0, 0, 0, "", false
		}
		segments[i] = 0
		for _, digit := range s[:n] {
			segments[i] = segments[i]*10 + int64(digit-'0')
		}
		s = s[n:]
		if i == 2 || s == "" || s[0] != '-' {
			break
		}
		s = s[1:]
	}
	year = segments[0]
	month = int(segments[1])
	day = int(segments[2])
	if negative {
		year = -year
	}
	if month < 1 || month > 12 || day < 1 || day > civil.DaysIn(year, month) {
		return 0, 0, 0, "", false
	}
	return year, month, day, s, true
}

// parseDate parses a date like a cast in Spark (DateTimeUtils.stringToDate). After a full date, it ignores all text
// that follows a space or a T.
func parseDate(s string) (days int64, ok bool) {
	s = trimAll(s)
	year, month, day, rest, ok := dateSegments(s, maxYearDigits+1)
	if !ok || rest != "" && (rest[0] != ' ' && rest[0] != 'T' || !isFullDate(s, rest)) {
		return 0, false
	}
	days = civil.Days(year, month, day)
	return days, days == int64(int32(days))
}

// A wallClock is a timestamp as written, before its time zone is applied.
type wallClock struct {
	timeOnly bool // the text has no date
	days     int64
	time     int64  // microseconds since midnight
	zone     string // empty if the text has none
}

// maxYearDigits is the maximum number of digits of the year in a timestamp. A date may have one more.
const maxYearDigits = 6

// parseWallClock parses a timestamp like a cast in Spark (DateTimeUtils.parseTimestampString). The text is a date as in
// parseDate, a date and a time, or a time alone. A time is [h]h[:[m]m[:[s]s[.f…f][zone]]]. After a date, it must follow
// a space or a T, and the date must be full.
func parseWallClock(s string) (w wallClock, ok bool) {
	s = trimAll(s)
	year, month, day, rest, ok := dateSegments(s, maxYearDigits)
	switch {
	case ok && rest == "":
		w.days = civil.Days(year, month, day)
		return w, true
	case ok && isFullDate(s, rest) && (rest[0] == ' ' || rest[0] == 'T'):
		w.days = civil.Days(year, month, day)
		s = rest[1:]
	case strings.HasPrefix(s, "T"):
		w.timeOnly = true
		s = s[1:]
	default:
		w.timeOnly = true
		if len(s) < 2 || s[1] != ':' && (len(s) < 3 || s[2] != ':') {
			return w, false
		}
	}
	var parts [3]int64
	for i := range parts {
		n := 0
		for n < len(s) && '0' <= s[n] && s[n] <= '9' {
			parts[i] = parts[i]*10 + int64(s[n]-'0')
			n++
			if n > 2 {
				return w, false
			}
		}
		if n == 0 {
			return w, false
		}
		s = s[n:]
		if s == "" || i == 2 {
			break
		}
		if s[0] != ':' {
			return w, false
		}
		s = s[1:]
	}
	if parts[0] > 23 || parts[1] > 59 || parts[2] > 59 {
		return w, false
	}
	w.time = ((parts[0]*60+parts[1])*60 + parts[2]) * microsPerSecond
	if strings.HasPrefix(s, ".") {
		s = s[1:]
		for unit := int64(microsPerSecond / 10); s != "" && '0' <= s[0] && s[0] <= '9'; unit /= 10 {
			w.time += int64(s[0]-'0') * unit // ignore digits beyond microseconds
			s = s[1:]
		}
	}
	w.zone = trimJava(s)
	return w, true
}

// isFullDate reports whether the date at the start of s has year, month and day. rest is the text after the date.
func isFullDate(s, rest string) bool {
	return strings.Count(strings.TrimLeft(s[:len(s)-len(rest)], "+-"), "-") == 2
}

// isTimeAlone reports whether a text is a time without a date. Spark combines such a time with the current date.
func isTimeAlone(s string) bool {
	w, ok := parseWallClock(s)
	return ok && w.timeOnly
}

// micros returns the wall clock time in microseconds since 1970, and false if it is out of range.
func (w wallClock) micros() (int64, bool) {
	if w.days < 0 {
		// On the first day of the range, midnight is out of range but later times may not be.
		return civil.MulAdd(w.days+1, microsPerDay, w.time-microsPerDay)
	}
	return civil.MulAdd(w.days, microsPerDay, w.time)
}

// readTimestamp parses a wall clock time and its zone. If the text has no zone, it returns the given one. ok and err
// are as in [parseZone].
func readTimestamp(s string, zone *time.Location) (local int64, _ *time.Location, ok bool, err error) {
	w, ok := parseWallClock(s)
	if !ok || w.timeOnly {
		return 0, nil, false, nil
	}
	if w.zone != "" {
		if zone, ok, err = parseZone(w.zone); !ok {
			return 0, nil, false, err
		}
	}
	local, ok = w.micros()
	return local, zone, ok, nil
}

// parseZone parses a time zone like Spark's getZoneId: Z, +h[:mm[:ss]], UTC+1, GMT-01:30, Europe/Paris.
//
// If ok is false without an error, Spark rejects the text, too. An error says that the zone can't be loaded, although
// Spark may know it. That must not become an [*EvalError] of an expression, which try_cast would turn into NULL.
func parseZone(s string) (zone *time.Location, ok bool, err error) {
	for _, prefix := range []string{"UTC", "GMT", "UT"} {
		if rest, ok := strings.CutPrefix(s, prefix); ok && (rest == "" || rest[0] == '+' || rest[0] == '-') {
			s = rest
			break
		}
	}
	if id, ok := shortZones[s]; ok {
		s = id
	}
	switch {
	case s == "" || s == "Z":
		return time.UTC, true, nil
	case s[0] == '+' || s[0] == '-':
		zone, ok = parseOffset(s)
		return zone, ok, nil
	}
	zone, err = civil.LoadZone(s)
	if errors.Is(err, civil.ErrNoZone) {
		return nil, false, nil
	}
	return zone, err == nil, err
}

// shortZones are the abbreviations that Java supports (java.time.ZoneId.SHORT_IDS).
var shortZones = map[string]string{
	"ACT": "Australia/Darwin", "AET": "Australia/Sydney", "AGT": "America/Argentina/Buenos_Aires",
	"ART": "Africa/Cairo",
	"AST": "America/Anchorage", "BET": "America/Sao_Paulo", "BST": "Asia/Dhaka", "CAT": "Africa/Harare",
	"CNT": "America/St_Johns",
	"CST": "America/Chicago", "CTT": "Asia/Shanghai", "EAT": "Africa/Addis_Ababa", "ECT": "Europe/Paris",
	"EST": "-05:00",
	"HST": "-10:00", "IET": "America/Indiana/Indianapolis", "IST": "Asia/Kolkata", "JST": "Asia/Tokyo",
	"MIT": "Pacific/Apia",
	"MST": "-07:00", "NET": "Asia/Yerevan", "NST": "Pacific/Auckland", "PLT": "Asia/Karachi", "PNT": "America/Phoenix",
	"PRT": "America/Puerto_Rico", "PST": "America/Los_Angeles", "SST": "Pacific/Guadalcanal", "VST": "Asia/Ho_Chi_Minh",
}

// parseOffset parses +h, +hh, +h:m, +hh:mm, +hhmm, +hh:mm:ss or +hhmmss, up to 18 hours.
func parseOffset(s string) (*time.Location, bool) {
	body := s[1:]
	var fields []string
	switch {
	case strings.Contains(body, ":"):
		fields = strings.Split(body, ":")
	case len(body) <= 2:
		fields = []string{body}
	case len(body) == 4:
		fields = []string{body[:2], body[2:]}
	case len(body) == 6:
		fields = []string{body[:2], body[2:4], body[4:]}
	}
	if len(fields) < 1 || len(fields) > 3 {
		return nil, false
	}
	seconds := 0
	for i, limit := range []int{18, 59, 59} {
		n := 0
		if i < len(fields) {
			if f := fields[i]; len(f) < 1 || len(f) > 2 {
				return nil, false
			}
			for _, c := range fields[i] {
				if c < '0' || c > '9' {
					return nil, false
				}
				n = n*10 + int(c-'0')
			}
		}
		if n > limit {
			return nil, false
		}
		seconds = seconds*60 + n
	}
	if seconds > 18*60*60 {
		return nil, false
	}
	if s[0] == '-' {
		seconds = -seconds
	}
	return time.FixedZone(s, seconds), true
}
