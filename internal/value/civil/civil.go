// Package civil computes with the days and times of the proleptic Gregorian calendar, and formats them, as Spark does.
package civil

// FloorDiv is a/b rounded down, for positive b.
func FloorDiv(a, b int64) int64 {
	return a/b + a%b>>63
}

const (
	eraDays   = 400*365 + 97 // the calendar repeats after an era of 400 years
	epochDays = 719468       // from 0000-03-01 to 1970-01-01
)

// Date is the proleptic Gregorian date of a day since 1970-01-01, for every int64 that a date or timestamp holds.
//
// Years begin in March here, as in [Days]. Then a century has a quarter of the days of an era, a year has a quarter of
// those of four years, and five months have 153 days. Each leap day is the last day of its period, so it is enough to
// round these quotients down.
func Date(days int64) (year int64, month, day int) {
	const eras = 1 << 40 // they make every day positive, and unsigned division is cheaper
	quarters := 4*uint64(days+epochDays+eras*eraDays) + 3
	centuries := quarters / eraDays
	quarters = quarters%eraDays | 3
	year = int64(100*centuries+quarters/1461) - 400*eras
	inYear := quarters % 1461 / 4
	months := (5*inYear + 2) / 153 // since March
	day = int(inYear-(153*months+2)/5) + 1
	nextYear := months / 10 // 1 in January and February; a branch would be hard to predict
	return year + int64(nextYear), int(months + 3 - 12*nextYear), day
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
