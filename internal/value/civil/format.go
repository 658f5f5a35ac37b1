package civil

import (
	"cmp"
	"errors"
	"strconv"
	"strings"
	"time"
)

// A Format is a parsed pattern, such as yyyy-MM-dd.
type Format []FormatItem

// A FormatItem is a pattern letter with its number of repetitions, or literal text.
type FormatItem struct {
	Letter  byte // 0 for literal text
	Count   int
	Literal string
}

// ParseFormat parses a pattern of java.time.format.DateTimeFormatter. It supports the letters and repetitions that have
// the same meaning in all versions of Spark. For others, it returns an error. The pattern must be valid UTF-8.
func ParseFormat(format string) (Format, error) {
	unsupported := func(what string) error {
		return errors.New("a datetime format with " + what)
	}
	var items Format
	literal := func(s string) {
		if n := len(items); n > 0 && items[n-1].Letter == 0 {
			items[n-1].Literal += s
			return
		}
		items = append(items, FormatItem{Literal: s})
	}
	for rest := format; rest != ""; {
		c := rest[0]
		switch {
		case c == '\'':
			var pieces []string // quoted pieces that touch have a quote between them: 'o''clock'
			for strings.HasPrefix(rest, "'") {
				piece, after, closed := strings.Cut(rest[1:], "'")
				if !closed {
					return nil, unsupported("an open quote")
				}
				pieces = append(pieces, piece)
				rest = after
			}
			literal(cmp.Or(strings.Join(pieces, "'"), "'")) // an empty piece alone is a quote, too
		case strings.IndexByte("[]{}#", c) >= 0:
			return nil, unsupported(rest[:1])
		case c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z':
			n := len(rest) - len(strings.TrimLeft(rest, rest[:1]))
			if limit := formatLimits[c]; n > limit || strings.IndexByte("Xx", c) >= 0 && n != 2 && n != 3 {
				return nil, unsupported(rest[:n])
			}
			items = append(items, FormatItem{Letter: c, Count: n})
			rest = rest[n:]
		default:
			literal(rest[:1])
			rest = rest[1:]
		}
	}
	return items, nil
}

// formatLimits is the maximum number of repetitions of each supported letter.
var formatLimits = map[byte]int{
	'y': 6, 'M': 4, 'L': 4, 'd': 2, 'D': 3, 'Q': 4, 'q': 4, 'E': 4, 'a': 1,
	'H': 2, 'h': 2, 'K': 2, 'k': 2, 'm': 2, 's': 2, 'S': 9, 'X': 3, 'x': 3, 'Z': 3,
}

// Append appends the text for an instant in a zone.
func (f Format) Append(dst []byte, micros int64, zone *time.Location) []byte {
	local := Local(micros, zone)
	days, inDay := Day(local), TimeOfDay(local)
	year, month, day := Date(days)
	hour := inDay / microsPerHour
	for _, it := range f {
		switch n := it.Count; it.Letter {
		case 0:
			dst = append(dst, it.Literal...)
		case 'y':
			dst = appendYear(dst, year, n)
		case 'M', 'L':
			dst = appendMonth(dst, month, n)
		case 'd':
			dst = appendPadded(dst, int64(day), n)
		case 'D':
			dst = appendPadded(dst, dayOfYear(days), n)
		case 'Q', 'q':
			dst = appendQuarter(dst, (month+2)/3, n)
		case 'E':
			dst = appendName(dst, WeekdayNames[Weekday(days)], n)
		case 'a':
			dst = append(dst, [...]string{"AM", "PM"}[hour/12]...)
		case 'H':
			dst = appendPadded(dst, hour, n)
		case 'k':
			dst = appendPadded(dst, (hour+23)%24+1, n)
		case 'K':
			dst = appendPadded(dst, hour%12, n)
		case 'h':
			dst = appendPadded(dst, (hour+11)%12+1, n)
		case 'm':
			dst = appendPadded(dst, inDay/microsPerMinute%60, n)
		case 's':
			dst = appendPadded(dst, inDay/microsPerSecond%60, n)
		case 'S':
			const nanoDigits = 9
			dst = appendPadded(dst, inDay%microsPerSecond*1000, nanoDigits)[:len(dst)+n]
		case 'X', 'x', 'Z':
			dst = appendOffset(dst, Offset(FloorDiv(micros, microsPerSecond), zone), it)
		}
	}
	return dst
}

// appendPadded appends a number that isn't negative, with at least n digits. n is at most 9.
func appendPadded(dst []byte, v int64, n int) []byte {
	for limit := int64(10); n > 1; n-- {
		if v < limit {
			dst = append(dst, '0')
		}
		limit *= 10
	}
	return strconv.AppendInt(dst, v, 10)
}

// appendName appends a whole name if n is 4, and otherwise its first three letters.
func appendName(dst []byte, name string, n int) []byte {
	if n < 4 {
		name = name[:3]
	}
	return append(dst, name...)
}

func appendMonth(dst []byte, month, n int) []byte {
	if n < 3 {
		return appendPadded(dst, int64(month), n)
	}
	return appendName(dst, MonthNames[month-1], n)
}

func appendQuarter(dst []byte, quarter, n int) []byte {
	switch n {
	case 3:
		return appendPadded(append(dst, 'Q'), int64(quarter), 1)
	case 4:
		return append(dst, [...]string{"1st quarter", "2nd quarter", "3rd quarter", "4th quarter"}[quarter-1]...)
	}
	return appendPadded(dst, int64(quarter), n)
}

// appendYear pads the year to n digits. If n is 2, it writes the last two digits. If n is 4, a year with more digits
// gets a plus sign.
func appendYear(dst []byte, year int64, n int) []byte {
	abs := max(year, -year)
	switch {
	case n == 2:
		return appendPair(dst, abs%100)
	case year < 0:
		dst = append(dst, '-')
	case n == 4 && year > 9999:
		dst = append(dst, '+')
	}
	return appendPadded(dst, abs, n)
}

func appendOffset(dst []byte, seconds int64, it FormatItem) []byte {
	if seconds == 0 && it.Letter == 'X' {
		return append(dst, 'Z')
	}
	sign, minutes := byte('+'), seconds/60
	if seconds < 0 {
		sign, minutes = '-', -minutes
	}
	dst = appendPair(append(dst, sign), minutes/60)
	if it.Letter != 'Z' && it.Count == 3 {
		dst = append(dst, ':')
	}
	return appendPair(dst, minutes%60)
}
