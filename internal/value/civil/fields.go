package civil

import (
	"math"
	"strings"
)

// These are the English names of weekdays, from Monday on, and of months.
var (
	WeekdayNames = [...]string{"Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"}
	MonthNames   = [...]string{
		"January", "February", "March", "April", "May", "June", "July", "August", "September", "October",
		"November", "December",
	}
)

// DateFields compute the fields of a day since 1970-01-01. A field has the name of its function in SQL, if it has one.
var DateFields = map[string]func(days int64) int64{
	"year": year,
	"quarter": func(days int64) int64 {
		_, month, _ := Date(days)
		return int64(month+2) / 3
	},
	"month": func(days int64) int64 {
		_, month, _ := Date(days)
		return int64(month)
	},
	"dayofmonth": func(days int64) int64 {
		_, _, day := Date(days)
		return int64(day)
	},
	"dayofyear":     dayOfYear,
	"dayofweek":     func(days int64) int64 { return Weekday(days+1) + 1 }, // Sunday is 1
	"dayofweek_iso": func(days int64) int64 { return Weekday(days) + 1 },
	"weekday":       Weekday,
	"weekofyear":    func(days int64) int64 { return (dayOfYear(thursday(days))-1)/7 + 1 },
	"yearofweek":    func(days int64) int64 { return year(thursday(days)) },
}

// TimeFields compute the fields of a wall clock time, in microseconds since 1970.
var TimeFields = map[string]func(local int64) int64{
	"hour":   func(local int64) int64 { return TimeOfDay(local) / microsPerHour },
	"minute": func(local int64) int64 { return TimeOfDay(local) / microsPerMinute % 60 },
	"second": func(local int64) int64 { return TimeOfDay(local) / microsPerSecond % 60 },
}

// FieldNamed returns the key in [DateFields] or [TimeFields] for a field of EXTRACT and date_part, or "".
func FieldNamed(spelling string) string { return fieldNames[strings.ToUpper(spelling)] }

var fieldNames = func() map[string]string {
	names := map[string]string{}
	for name, spellings := range map[string]string{
		"year":          "YEAR Y YEARS YR YRS",
		"yearofweek":    "YEAROFWEEK",
		"quarter":       "QUARTER QTR",
		"month":         "MONTH MON MONS MONTHS",
		"weekofyear":    "WEEK W WEEKS",
		"dayofmonth":    "DAY D DAYS",
		"dayofweek":     "DAYOFWEEK DOW",
		"dayofweek_iso": "DAYOFWEEK_ISO DOW_ISO",
		"dayofyear":     "DOY",
		"hour":          "HOUR H HOURS HR HRS",
		"minute":        "MINUTE M MIN MINS MINUTES",
		"second":        "SECOND S SEC SECONDS SECS",
	} {
		for s := range strings.FieldsSeq(spellings) {
			names[s] = name
		}
	}
	return names
}()

func year(days int64) int64 {
	y, _, _ := Date(days)
	return y
}

func dayOfYear(days int64) int64 { return days - Days(year(days), 1, 1) + 1 }

// Weekday returns the day of the week; Monday is 0.
func Weekday(days int64) int64 { return (days + 3) - FloorDiv(days+3, 7)*7 }

// thursday returns the Thursday of the same ISO week. The week belongs to the year of its Thursday.
func thursday(days int64) int64 { return days - Weekday(days) + 3 }

// AddMonths adds months to a date. If the resulting month is too short for the day, it returns the last day of that
// month.
func AddMonths(days, months int64) int64 {
	year, month, day := Date(days)
	total := year*12 + int64(month-1) + months
	year = FloorDiv(total, 12)
	month = int(total-year*12) + 1
	return Days(year, month, min(day, DaysIn(year, month)))
}

// LastDay returns the last day of the month that a day is in.
func LastDay(days int64) int64 {
	year, month, day := Date(days)
	return days + int64(DaysIn(year, month)-day)
}

// WeekdayNamed returns the [Weekday] with a name, or with its first two or three letters, in any letter case.
func WeekdayNamed(name string) (weekday int64, ok bool) {
	name = strings.ToUpper(name)
	for i, full := range WeekdayNames {
		full = strings.ToUpper(full)
		if name == full[:2] || name == full[:3] || name == full {
			return int64(i), true
		}
	}
	return 0, false
}

// FirstForNextDay is the first day for which Spark's next_day can't overflow, and so agrees with [NextDay].
const FirstForNextDay = math.MinInt32 + 7

// NextDay returns the first day after another one that has a [Weekday].
func NextDay(days, weekday int64) int64 { return days + 7 - Weekday(days-weekday) }
