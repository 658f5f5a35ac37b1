package civil

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/deltaskip/deltaskip/internal/value/digits"
)

// AppendDate appends a day since 1970-01-01 as ISO 8601 and Java write it. Years have at least four digits, and a sign
// outside 0000 to 9999.
func AppendDate(dst []byte, days int64) []byte {
	year, month, day := Date(days)
	if year < 0 || year > 9999 {
		return fmt.Appendf(dst, "%+05d-%02d-%02d", year, month, day)
	}
	dst = appendPair(dst, year/100)
	return appendPairs(dst, uint32(year)%100, uint32(month), uint32(day), '-')
}

// AppendTime appends a date, the separator, and a time of day with all digits of its fraction. v counts from 1970-01-01
// in units of which perSecond, a power of ten, make a second.
func AppendTime(dst []byte, v, perSecond int64, separator byte) []byte {
	seconds := FloorDiv(v, perSecond)
	days := FloorDiv(seconds, secondsPerDay)
	inDay := uint32(seconds - days*secondsPerDay)
	dst = append(AppendDate(dst, days), separator)
	dst = appendPairs(dst, inDay/3600, inDay/60%60, inDay%60, ':')
	if perSecond == 1 {
		return dst
	}
	// Adding a whole second gives the fraction its leading zeros. The point then replaces the 1.
	point := len(dst)
	dst = digits.AppendInt(dst, v-seconds*perSecond+perSecond)
	dst[point] = '.'
	return dst
}

// AppendShortTime is like [AppendTime], without zeros at the end of the fraction, and without a fraction that is zero.
func AppendShortTime(dst []byte, v, perSecond int64, separator byte) []byte {
	if v%perSecond == 0 {
		return AppendTime(dst, v/perSecond, 1, separator)
	}
	return bytes.TrimRight(AppendTime(dst, v, perSecond, separator), "0")
}

// pair returns the two digits of v < 100. The first is in the lowest byte.
func pair(v uint32) uint64 { return uint64('0' + v/10 | ('0'+v%10)<<8) }

func appendPair(dst []byte, v int64) []byte {
	return binary.LittleEndian.AppendUint16(dst, uint16(pair(uint32(v))))
}

// appendPairs appends three numbers of two digits, such as 12:34:56.
func appendPairs(dst []byte, a, b, c uint32, mark uint64) []byte {
	return binary.LittleEndian.AppendUint64(dst, pair(a)|mark<<16|pair(b)<<24|mark<<40|pair(c)<<48)
}
