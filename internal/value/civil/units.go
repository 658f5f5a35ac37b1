package civil

import (
	"strings"
	"time"
)

// A Unit is a unit of trunc and date_trunc.
type Unit int

// The units are in order of length.
const (
	NoUnit Unit = iota
	ToMicrosecond
	ToMillisecond
	ToSecond
	ToMinute
	ToHour
	ToDay
	ToWeek
	ToMonth
	ToQuarter
	ToYear
)

var units = map[string]Unit{
	"MICROSECOND": ToMicrosecond, "MILLISECOND": ToMillisecond, "SECOND": ToSecond, "MINUTE": ToMinute, "HOUR": ToHour,
	"DAY": ToDay, "DD": ToDay, "WEEK": ToWeek, "MON": ToMonth, "MONTH": ToMonth, "MM": ToMonth, "QUARTER": ToQuarter,
	"YEAR": ToYear, "YYYY": ToYear, "YY": ToYear,
}

// UnitNamed returns the unit with a name in any letter case, or NoUnit.
func UnitNamed(name string) Unit { return units[strings.ToUpper(name)] }

// TruncateDate returns the first day of the week, month, quarter or year.
func TruncateDate(days int64, unit Unit) int64 {
	year, month, _ := Date(days)
	switch unit {
	case ToWeek:
		return days - Weekday(days)
	case ToMonth:
		return Days(year, month, 1)
	case ToQuarter:
		return Days(year, month-(month-1)%3, 1)
	}
	return Days(year, 1, 1)
}

// TruncateTime returns the start of the unit that includes the timestamp, and false if it is out of range. If the wall
// clock shows that start twice, the result has the UTC offset of the timestamp.
func TruncateTime(micros int64, unit Unit, zone *time.Location) (int64, bool) {
	local := Local(micros, zone)
	whole := func(t, size int64) (int64, bool) { return MulAdd(FloorDiv(t, size), size, 0) }
	switch unit {
	case ToMicrosecond:
		return micros, true
	case ToMillisecond:
		return whole(micros, 1000)
	case ToSecond:
		return whole(micros, microsPerSecond)
	case ToMinute, ToHour:
		size := int64(microsPerMinute)
		if unit == ToHour {
			size = microsPerHour
		}
		start, ok := whole(local, size)
		return sameOffset(micros, start, zone), ok
	}
	days := FloorDiv(local, microsPerDay)
	if unit != ToDay {
		days = TruncateDate(days, unit)
	}
	start, ok := MulAdd(days, microsPerDay, 0)
	return sameOffset(micros, start, zone), ok
}

// A Span is a unit of timestampadd and timestampdiff. One of its fields is 0.
type Span struct{ Months, Micros int64 }

var spans = map[string]Span{
	"YEAR": {Months: 12}, "QUARTER": {Months: 3}, "MONTH": {Months: 1},
	"WEEK": {Micros: 7 * microsPerDay}, "DAY": {Micros: microsPerDay}, "DAYOFYEAR": {Micros: microsPerDay},
	"HOUR": {Micros: microsPerHour}, "MINUTE": {Micros: microsPerMinute}, "SECOND": {Micros: microsPerSecond},
	"MILLISECOND": {Micros: 1000}, "MICROSECOND": {Micros: 1},
}

// SpanNamed returns the span with a name in any letter case.
func SpanNamed(name string) (s Span, ok bool) {
	s, ok = spans[strings.ToUpper(name)]
	return s, ok
}

// Add adds n spans to an instant, and returns false on overflow. It adds spans of a day or longer on the calendar of
// the zone, so the wall clock shows the same time of day afterwards. It adds shorter spans as elapsed time.
func (s Span) Add(micros, n int64, zone *time.Location) (int64, bool) {
	switch {
	case s.Months != 0:
		months, ok := MulAdd(n, s.Months, 0)
		if !ok || months != int64(int32(months)) {
			return 0, false
		}
		return plusMonths(micros, months, zone)
	case s.Micros < microsPerDay:
		return MulAdd(n, s.Micros, micros)
	}
	moved, ok := MulAdd(n, s.Micros, Local(micros, zone))
	return sameOffset(micros, moved, zone), ok
}

// plusMonths adds months on the calendar of a time zone. The wall clock shows the same time of day afterwards.
func plusMonths(micros, months int64, zone *time.Location) (int64, bool) {
	local := Local(micros, zone)
	days := FloorDiv(local, microsPerDay)
	moved, ok := MulAdd(AddMonths(days, months), microsPerDay, local-days*microsPerDay)
	return sameOffset(micros, moved, zone), ok
}

// Between counts the whole spans from one wall clock time to another, and returns false on overflow.
func (s Span) Between(from, to int64) (int64, bool) {
	if s.Months == 0 {
		diff := to - from
		return diff / s.Micros, (to < from) == (diff < 0)
	}
	// Only whole days count, so the end moves toward the start until both have the same time of day.
	start := Day(from)
	days := int64(uint64(max(from, to)-min(from, to)) / microsPerDay) // the distance may need all 64 bits
	if to < from {
		return -wholeMonths(start-days, start) / s.Months, true
	}
	return wholeMonths(start, start+days) / s.Months, true
}

// wholeMonths counts the months from a date to a later one. From January 31, a month is complete on March 1.
func wholeMonths(first, last int64) int64 {
	firstYear, firstMonth, firstDay := Date(first)
	lastYear, lastMonth, lastDay := Date(last)
	months := 12*(lastYear-firstYear) + int64(lastMonth-firstMonth)
	if lastDay < firstDay {
		return months - 1
	}
	return months
}
