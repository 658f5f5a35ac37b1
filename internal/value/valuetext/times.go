package valuetext

import (
	"encoding/binary"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

const (
	microsPerSecond = 1_000_000
	secondsPerDay   = 86_400
)

// digits parses a number from the front of b. The number has between `least` and `most` digits.
func digits(b []byte, least, most int) (v int64, rest []byte, ok bool) {
	n := 0
	for n < len(b) && n < most && IsDigit(b[n]) {
		v = v*10 + int64(b[n]-'0')
		n++
	}
	return v, b[n:], n >= least
}

// Date parses a date from the front of b: YYYY-MM-DD, with an optional sign and up to seven digits for the year.
func Date(b []byte) (days, year int64, rest []byte, ok bool) {
	if len(b) >= 10 && b[4] == '-' && b[7] == '-' {
		const separators0, separators2 = 0xff<<32 | 0xff<<56, 0xff<<16 | 0xff<<40
		odd := jsonscan.NonDigits(binary.LittleEndian.Uint64(b))&^separators0 |
			jsonscan.NonDigits(binary.LittleEndian.Uint64(b[2:]))&^separators2
		year := pair(b, 0)*100 + pair(b, 2)
		month := pair(b, 5)
		day := pair(b, 8)
		if odd == 0 && month >= 1 && month <= 12 && day >= 1 && day <= int64(civil.DaysIn(year, int(month))) {
			return civil.Days(year, int(month), int(day)), year, b[10:], true
		}
	}
	negative, b := Sign(b)
	year, b, ok = digits(b, 4, 7)
	if negative {
		year = -year
	}
	if !ok || len(b) == 0 || b[0] != '-' {
		return 0, 0, nil, false
	}
	month, b, ok := digits(b[1:], 1, 2)
	if !ok || month < 1 || month > 12 || len(b) == 0 || b[0] != '-' {
		return 0, 0, nil, false
	}
	day, b, ok := digits(b[1:], 1, 2)
	if !ok || day < 1 || day > int64(civil.DaysIn(year, int(month))) {
		return 0, 0, nil, false
	}
	return civil.Days(year, int(month), int(day)), year, b, true
}

// Millis parses the form that Spark uses in statistics: YYYY-MM-DDTHH:MM:SS.mmm, with or without a Z.
func Millis(b []byte) (micros int64, utc, ok bool) {
	utc = len(b) == 24 && b[23] == 'Z'
	if utc {
		b = b[:23]
	}
	if len(b) != 23 || b[4] != '-' || b[7] != '-' || b[10] != 'T' || b[13] != ':' || b[16] != ':' || b[19] != '.' {
		return 0, false, false
	}
	const separators0, separators8, separators15 = 0xff<<32 | 0xff<<56, 0xff<<16 | 0xff<<40, 0xff<<8 | 0xff<<32
	odd := jsonscan.NonDigits(binary.LittleEndian.Uint64(b))&^separators0 |
		jsonscan.NonDigits(binary.LittleEndian.Uint64(b[8:]))&^separators8 |
		jsonscan.NonDigits(binary.LittleEndian.Uint64(b[15:]))&^separators15
	year := pair(b, 0)*100 + pair(b, 2)
	month := pair(b, 5)
	day := pair(b, 8)
	hour := pair(b, 11)
	minute := pair(b, 14)
	second := pair(b, 17)
	if odd != 0 || month < 1 || month > 12 || day < 1 || day > int64(civil.DaysIn(year, int(month))) || hour > 23 ||
		minute > 59 || second > 59 {
		return 0, false, false
	}
	seconds := civil.Days(year, int(month), int(day))*secondsPerDay + hour*3600 + minute*60 + second
	return seconds*microsPerSecond + (pair(b, 20)*10+int64(b[22]-'0'))*1000, utc, true
}

// pair returns the number that two digits spell.
func pair(b []byte, i int) int64 { return int64(b[i]-'0')*10 + int64(b[i+1]-'0') }

// Clock parses HH:MM or HH:MM:SS from the front of b, and returns seconds.
func Clock(b []byte) (seconds int64, rest []byte, ok bool) {
	hour, b, ok := digits(b, 2, 2)
	if !ok || hour > 23 || len(b) == 0 || b[0] != ':' {
		return 0, nil, false
	}
	minute, b, ok := digits(b[1:], 2, 2)
	if !ok || minute > 59 {
		return 0, nil, false
	}
	second := int64(0)
	if len(b) > 0 && b[0] == ':' {
		if second, b, ok = digits(b[1:], 2, 2); !ok || second > 59 {
			return 0, nil, false
		}
	}
	return hour*3600 + minute*60 + second, b, true
}

// Offset parses all of b as an offset from UTC, in seconds. found reports whether there is an offset, and seconds
// whether its text has seconds.
func Offset(b []byte) (offset int64, seconds, found, ok bool) {
	if len(b) == 0 || string(b) == "Z" {
		return 0, false, len(b) > 0, true
	}
	if b[0] != '+' && b[0] != '-' {
		return 0, false, false, false
	}
	negative := b[0] == '-'
	hour, b, ok := digits(b[1:], 2, 2)
	if !ok || hour > 18 {
		return 0, false, false, false
	}
	offset = hour * 3600
	for unit := int64(60); unit > 0 && len(b) > 0; unit /= 60 {
		if b[0] == ':' {
			b = b[1:]
		}
		var v int64
		if v, b, ok = digits(b, 2, 2); !ok || v > 59 {
			return 0, false, false, false
		}
		offset += v * unit
		seconds = unit == 1
	}
	if negative {
		offset = -offset
	}
	return offset, seconds, true, len(b) == 0
}
