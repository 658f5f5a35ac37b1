// Package civil counts and formats the days of the proleptic Gregorian calendar.
package civil

// FloorDiv is a/b rounded down, for positive b.
func FloorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// Years begin in March here, so that a leap day is the last day of its period. The idea and the formula for months are
// from Howard Hinnant, "chrono-compatible low-level date algorithms".
const (
	yearDays      = 365
	fourYearsDays = 4*yearDays + 1
	centuryDays   = 25*fourYearsDays - 1
	eraDays       = 4*centuryDays + 1
	epochDays     = 719468 // from 0000-03-01 to 1970-01-01
	// From March on, the lengths 31, 30, 31, 30, 31 repeat.
	fiveMonthsDays = 153
)

// daysBefore returns the days from the first of March to the first of a month. March is month 0.
func daysBefore(month uint) uint { return (fiveMonthsDays*month + 2) / 5 }

// Date is the proleptic Gregorian date of a day since 1970-01-01, for every int64 that a date or timestamp holds.
func Date(days int64) (year int64, month, day int) {
	eras := FloorDiv(days+epochDays, eraDays)
	left := uint(days + epochDays - eras*eraDays)
	centuries := min(left/centuryDays, 3) // the fourth is a day longer
	left -= centuries * centuryDays
	fours := left / fourYearsDays
	left -= fours * fourYearsDays
	years := min(left/yearDays, 3) // likewise
	left -= years * yearDays
	months := (5*left + 2) / fiveMonthsDays // the inverse of daysBefore
	left -= daysBefore(months)

	sinceJanuary := months + 2
	years += 100*centuries + 4*fours + sinceJanuary/12
	return 400*eras + int64(years), int(sinceJanuary%12) + 1, int(left) + 1
}

// Days is the inverse of [Date]. The date must exist.
func Days(year int64, month, day int) int64 {
	if month <= 2 {
		year--
	}
	const eras = 1 << 50 // of 400 years; they make every year positive, and unsigned division is cheaper
	y, mp := uint64(year+400*eras), uint(month+9)%12
	centuries := y / 100
	days := y*365 + y/4 - centuries + centuries/4 + uint64(daysBefore(mp))
	return int64(days-eraDays*eras%(1<<64)) + int64(day) - 1 - epochDays
}

// DaysIn returns how many days a month has.
func DaysIn(year int64, month int) int {
	switch month {
	case 4, 6, 9, 11:
		return 30
	case 2:
		if year%4 == 0 && (year%100 != 0 || year%400 == 0) {
			return 29
		}
		return 28
	}
	return 31
}
