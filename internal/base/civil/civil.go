// Package civil counts and formats the days of the proleptic Gregorian calendar.
package civil

import "time"

// FloorDiv is a/b rounded down, for positive b.
func FloorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

const (
	eraDays   = 400*365 + 97 // the calendar repeats after an era of 400 years
	epochDays = 719468       // from 0000-03-01 to 1970-01-01
)

// Date is the proleptic Gregorian date of a day since 1970-01-01, for every int64 that a date or timestamp holds.
func Date(days int64) (year int64, month, day int) {
	eras := days / eraDays // the package time has a smaller range
	y, m, day := time.Unix(days%eraDays*secondsPerDay, 0).UTC().Date()
	return 400*eras + int64(y), int(m), day
}

// sinceMarch has the days from the first of March to the next first of each month. No leap day lies between them.
var sinceMarch = [16]uint16{1: 306, 337, 0, 31, 61, 92, 122, 153, 184, 214, 245, 275}

// Days is the inverse of [Date]. The date must exist.
//
// Years begin in March here, so that a leap day is the last day of its year. The idea is explained in Howard Hinnant,
// "chrono-compatible low-level date algorithms".
func Days(year int64, month, day int) int64 {
	if month <= 2 {
		year--
	}
	const eras = 1 << 50 // they make every year positive, and unsigned division is cheaper
	y := uint64(year + 400*eras)
	centuries := y / 100
	days := y*365 + y/4 - centuries + centuries/4 + uint64(sinceMarch[month&15]) // the mask saves a bounds check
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
