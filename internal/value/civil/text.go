package civil

import (
	"bytes"
	"fmt"
)

// AppendDate appends a day since 1970-01-01 as ISO 8601 and Java write it. Years have at least four digits, and a sign
// outside 0000 to 9999.
func AppendDate(dst []byte, days int64) []byte {
	year, month, day := Date(days)
	if year < 0 || year > 9999 {
		dst = fmt.Appendf(dst, "%+05d", year)
	} else {
		dst = appendPair(appendPair(dst, year/100), year%100)
	}
	dst = appendPair(append(dst, '-'), int64(month))
	return appendPair(append(dst, '-'), int64(day))
}

// AppendTime appends a date, the separator, and a time of day with all digits of its fraction. v counts from 1970-01-01
// in units of which perSecond, a power of ten, make a second.
func AppendTime(dst []byte, v, perSecond int64, separator byte) []byte {
	seconds := FloorDiv(v, perSecond)
	days := FloorDiv(seconds, secondsPerDay)
	inDay := seconds - days*secondsPerDay
	dst = AppendDate(dst, days)
	dst = appendPair(append(dst, separator), inDay/3600)
	dst = appendPair(append(dst, ':'), inDay/60%60)
	dst = appendPair(append(dst, ':'), inDay%60)
	if perSecond == 1 {
		return dst
	}
	dst = append(dst, '.')
	for unit := perSecond; unit > 1; unit /= 10 {
		dst = append(dst, '0')
	}
	fraction := v - seconds*perSecond
	for i := len(dst) - 1; fraction > 0; i-- {
		dst[i] += byte(fraction % 10)
		fraction /= 10
	}
	return dst
}

// AppendShortTime is like [AppendTime], without zeros at the end of the fraction, and without a fraction that is zero.
func AppendShortTime(dst []byte, v, perSecond int64, separator byte) []byte {
	if v%perSecond == 0 {
		return AppendTime(dst, v/perSecond, 1, separator)
	}
	return bytes.TrimRight(AppendTime(dst, v, perSecond, separator), "0")
}

func appendPair(dst []byte, v int64) []byte { return append(dst, byte('0'+v/10), byte('0'+v%10)) }
