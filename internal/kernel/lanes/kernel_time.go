package lanes

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	microsPerSecond = 1_000_000
	microsPerMinute = 60 * microsPerSecond
	microsPerDay    = 24 * 60 * microsPerMinute
)

// A zone converts between instants and wall clock times, where its UTC offset is certain.
type zone struct {
	*time.Location
	since int64 // the first time at which it is certain, in microseconds
}

// mostMicros is so far from the limits of an int64 that adding a few days can't overflow.
const mostMicros = 1 << 62

func newZone(location *time.Location) zone {
	second := max(civil.KnownSince(location), -mostMicros/microsPerSecond)
	return zone{location, min(second, mostMicros/microsPerSecond) * microsPerSecond}
}

// zoneOf returns the zone in which values of a type show their wall clock time.
func (f *function) zoneOf(t schema.Type) zone {
	if t.Kind != schema.Timestamp {
		return newZone(time.UTC)
	}
	return newZone(f.env.Zone)
}

// knows reports whether the offset is certain at an instant or a wall clock time.
func (z zone) knows(micros int64) bool { return micros >= z.since && micros < mostMicros-microsPerDay }

func (z zone) local(micros int64) (int64, bool) {
	if z.Location == time.UTC {
		return micros, z.knows(micros)
	}
	return civil.Local(micros, z.Location), z.knows(micros)
}

func (z zone) instant(local int64) (int64, bool) {
	if z.Location == time.UTC {
		return local, z.knows(local)
	}
	micros := civil.Instant(local, z.Location)
	return micros, z.knows(local) && z.knows(micros)
}

// castTime returns the kernel of a cast between dates and timestamps. In an unknown zone, the bounds of a result are
// those in the outermost zones.
func (f *function) castTime(of side) kernel {
	from, to := f.args[0].typ, f.typ
	source, target := f.zoneOf(from), f.zoneOf(to)
	switch {
	case from.Kind == to.Kind:
		return same
	case f.spread && from.Kind == schema.Timestamp:
		source = newZone([...]*time.Location{lower: civil.FarWest, upper: civil.FarEast}[of])
	case f.spread:
		target = newZone([...]*time.Location{lower: civil.FarEast, upper: civil.FarWest}[of])
	}
	switch {
	case from.Kind == schema.Date:
		return onValues(func(days int64) (int64, bool) {
			micros, ok := target.instant(days * microsPerDay)
			return micros, ok && max(days, -days) < mostMicros/microsPerDay
		})
	case to.Kind == schema.Date:
		return onValues(func(micros int64) (int64, bool) {
			local, ok := source.local(micros)
			return civil.Day(local), ok
		})
	case to.Kind == schema.Timestamp:
		return onValues(target.instant)
	}
	return onValues(source.local)
}

// difference returns the kernel that subtracts dates, or the wall clock times of timestamps.
func (f *function) difference() kernel {
	if f.args[0].typ.Kind == schema.Date {
		return onPairs(func(a, b int64) (int64, bool) { return civil.MulAdd(a-b, microsPerDay, 0) })
	}
	z := f.zoneOf(f.args[0].typ)
	return onPairs(func(a, b int64) (int64, bool) {
		a, ok := z.local(a)
		b, ok2 := z.local(b)
		return a - b, ok && ok2
	})
}

// timeKernel returns the kernel of a function of dates or times, or nil.
func timeKernel(f *function, name string) kernel {
	if len(f.args) == 0 {
		return nil
	}
	first, _ := f.args[0].literal()
	last, isConstant := f.args[len(f.args)-1].literal()
	switch name {
	case "date_part":
		return f.datePart(civil.FieldNamed(first.S))
	case "date_trunc":
		return f.truncation(civil.UnitNamed(first.S))
	case "timestampadd", "timestampdiff":
		span, ok := civil.SpanNamed(first.S)
		if !ok || strings.EqualFold(first.S, "DAYOFYEAR") {
			return nil
		}
		return withoutFirst(f.withSpans(span, name == "timestampadd"))
	case "trunc":
		if unit := civil.UnitNamed(last.S); unit >= civil.ToWeek {
			return total(func(days int64) int64 { return civil.TruncateDate(days, unit) })
		}
	case "next_day":
		if weekday, ok := civil.WeekdayNamed(last.S); ok {
			return onValues(func(days int64) (int64, bool) {
				return civil.NextDay(days, weekday), days >= civil.FirstForNextDay
			})
		}
	case "date_format":
		return f.format(last.S, isConstant, 1)
	case "from_unixtime":
		if len(f.args) == 1 {
			return f.format("yyyy-MM-dd HH:mm:ss", true, microsPerSecond)
		}
		return f.format(last.S, isConstant, microsPerSecond)
	case "unix_timestamp":
		return f.unixTime()
	case "from_utc_timestamp", "to_utc_timestamp":
		location, err := predicate.ParseZone(last.S)
		if err != nil {
			return nil
		}
		return shiftZone(newZone(location), name == "from_utc_timestamp")
	case "timestamp_seconds":
		if isIntegral(f.args[0].typ.Kind) {
			return multiplyBy(microsPerSecond)
		}
	}
	if k := f.field(name, f.args[0].typ); k != nil {
		return k
	}
	return calendarKernels[name]
}

// calendarKernels are the same for all calls of their functions.
var calendarKernels = map[string]kernel{
	"date_add": func(c *call) uint64 { return fast.add(c.out.ints, c.args[0].ints, c.args[1].ints) },
	"date_sub": subtraction,
	"datediff": subtraction,

	"add_months": onPairs(func(days, months int64) (int64, bool) { return civil.AddMonths(days, months), true }),
	"last_day":   total(civil.LastDay),
	"make_date": byLane(func(c *call, i int) (int64, bool) {
		year, month, day := c.args[0].ints[i], c.args[1].ints[i], c.args[2].ints[i]
		exists := month >= 1 && month <= 12 && day >= 1 && day <= int64(civil.DaysIn(year, int(month)))
		return civil.Days(year, int(month), int(day)), exists
	}),
	"dayname": part(func(c *call, i int) (string, bool) {
		return civil.WeekdayNames[civil.Weekday(c.args[0].ints[i])][:3], true
	}),
	"monthname": part(func(c *call, i int) (string, bool) {
		_, month, _ := civil.Date(c.args[0].ints[i])
		return civil.MonthNames[month-1][:3], true
	}),

	"date_from_unix_date": same,
	"unix_date":           same,
	"unix_micros":         same,
	"unix_millis":         total(func(micros int64) int64 { return civil.FloorDiv(micros, 1000) }),
	"unix_seconds":        total(func(micros int64) int64 { return civil.FloorDiv(micros, microsPerSecond) }),
	"timestamp_micros":    same,
	"timestamp_millis":    multiplyBy(1000),
}

func subtraction(c *call) uint64 {
	return fast.subtract(c.out.ints, c.args[0].ints, c.args[1].ints)
}

// field returns the kernel for a field of dates or of timestamps of type t, or nil.
func (f *function) field(name string, t schema.Type) kernel {
	if field := civil.DateFields[name]; field != nil {
		return total(field)
	}
	if field := civil.TimeFields[name]; field != nil {
		return ofWallClock(f.zoneOf(t), field)
	}
	return nil
}

//go:noinline
func ofWallClock(z zone, field func(local int64) int64) kernel {
	return onValues(func(micros int64) (int64, bool) {
		local, ok := z.local(micros)
		return field(local), ok
	})
}

func (f *function) datePart(name string) kernel {
	t := f.args[1].typ
	k := f.field(name, t)
	if name == "second" { // including the fraction
		k = ofWallClock(f.zoneOf(t), func(local int64) int64 { return civil.TimeOfDay(local) % microsPerMinute })
	}
	if k == nil {
		return nil
	}
	return withoutFirst(k)
}

func (f *function) truncation(unit civil.Unit) kernel {
	if unit == civil.NoUnit {
		return nil
	}
	z := f.zoneOf(f.typ)
	return withoutFirst(onValues(func(micros int64) (int64, bool) {
		start, ok := civil.TruncateTime(micros, unit, z.Location)
		return start, ok && z.knows(micros) && z.knows(start)
	}))
}

// withSpans returns the kernel of timestampadd or timestampdiff, without their unit.
func (f *function) withSpans(span civil.Span, adds bool) kernel {
	z := f.zoneOf(f.args[2].typ)
	if adds {
		return onPairs(func(n, micros int64) (int64, bool) {
			moved, ok := span.Add(micros, n, z.Location)
			return moved, ok && z.knows(micros) && z.knows(moved)
		})
	}
	return onPairs(func(from, to int64) (int64, bool) {
		from, ok := z.local(from)
		to, ok2 := z.local(to)
		n, fits := span.Between(from, to)
		return n, ok && ok2 && fits
	})
}

// format returns the kernel that formats times in units of so many microseconds, or nil.
func (f *function) format(pattern string, isConstant bool, unit int64) kernel {
	format, err := civil.ParseFormat(pattern)
	if !isConstant || err != nil || !utf8.ValidString(pattern) {
		return nil
	}
	z := newZone(f.env.Zone)
	return build(func(dst []byte, c *call, i int) []byte {
		if micros, ok := civil.MulAdd(c.args[0].ints[i], unit, 0); ok && z.knows(micros) {
			return format.Append(dst, micros, z.Location)
		}
		return nil
	})
}

// unixTime returns the kernel of unix_timestamp for timestamps, or nil.
func (f *function) unixTime() kernel {
	if len(f.args) > 1 || f.args[0].typ.Kind != schema.Timestamp {
		return nil
	}
	z := newZone(f.env.Zone)
	return onValues(func(micros int64) (int64, bool) { return micros / microsPerSecond, z.knows(micros) })
}

// shiftZone returns the kernel of from_utc_timestamp or to_utc_timestamp.
//
//go:noinline
func shiftZone(z zone, fromUTC bool) kernel {
	if !fromUTC {
		return onValues(z.instant)
	}
	return onValues(func(micros int64) (int64, bool) {
		local, ok := z.local(micros)
		return local, ok && z.knows(local)
	})
}
