package datafile

import (
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/schema"
)

// This file writes bounds as JSON, in the same form as Spark.

func integerText[T integer](dst []byte, v T, _ bool) []byte {
	return strconv.AppendInt(dst, int64(v), 10)
}

func dateText(dst []byte, v arrow.Date32, _ bool) []byte {
	return append(civil.AppendDate(append(dst, '"'), int64(v)), '"')
}

// timestampText returns a function that writes microseconds as milliseconds. A minimum is rounded down, and a maximum
// up, so that both are bounds of the rows. Spark rounds both down, and its readers allow for that. Other readers don't.
//
// The last microseconds of the year 9999 stay as they are. They often stand for "no end", and not all readers accept
// the year 10000.
func timestampText(kind schema.Kind) func([]byte, arrow.Timestamp, bool) []byte {
	return func(dst []byte, v arrow.Timestamp, upper bool) []byte {
		millis := civil.FloorDiv(int64(v), 1000)
		dst = append(dst, '"')
		switch {
		case !upper || int64(v)%1000 == 0:
			dst = civil.AppendTime(dst, millis, 1000, 'T')
		case millis+1 == year10000:
			dst = civil.AppendTime(dst, int64(v), 1e6, 'T')
		default:
			dst = civil.AppendTime(dst, millis+1, 1000, 'T')
		}
		if kind == schema.Timestamp {
			dst = append(dst, 'Z')
		}
		return append(dst, '"')
	}
}

// year10000 is the first millisecond after the year 9999.
const year10000 = 253_402_300_800_000

// appendFloat appends a number, or a string for an infinity, which JSON lacks.
//
// Unlike in Spark, a float has the digits of its double. The float 0.1 is 0.10000000149011612, and once its column is
// widened, the text 0.1 would be no bound of it. The longer text is right for both types.
func appendFloat(dst []byte, v float64) []byte {
	if math.IsInf(v, 0) {
		return append(append(append(dst, '"'), javatext.Float(v, 64)...), '"')
	}
	return append(dst, javatext.Float(v, 64)...)
}

// appendDecimal appends a decimal as Java's BigDecimal.toString does: with an exponent if there would be more than five
// zeros after the point.
func appendDecimal(dst []byte, v decimal128.Num, scale int) []byte {
	digits := strings.TrimPrefix(v.BigInt().String(), "-")
	exponent := len(digits) - 1 - scale
	if exponent >= -6 {
		return javatext.AppendDecimal(dst, v, scale)
	}
	if v.Sign() < 0 {
		dst = append(dst, '-')
	}
	dst = append(dst, digits[0])
	if len(digits) > 1 {
		dst = append(append(dst, '.'), digits[1:]...)
	}
	return strconv.AppendInt(append(dst, 'E'), int64(exponent), 10)
}

// appendText appends a string bound. Text that isn't UTF-8 has no JSON, so it is no bound.
func appendText(dst []byte, text string) ([]byte, bool) {
	if !utf8.ValidString(text) {
		return dst, false
	}
	return jsonscan.Quote(dst, text), true
}

// truncateMin returns the first characters of a minimum.
func truncateMin(text string, prefix int) string {
	if len(text) <= prefix {
		return text
	}
	for i := range text {
		if prefix == 0 {
			return text[:i]
		}
		prefix--
	}
	return text
}

// The greatest characters of ASCII and of Unicode end a truncated maximum.
const (
	lastASCII   = '\x7f'
	lastUnicode = '\U0010FFFF'
)

// truncateMax returns a text that is at least as great as every text with the same first characters as the given
// maximum. It returns false if the maximum has no such text of reasonable length. Lengths are those of UTF-16, as in
// Spark.
func truncateMax(text string, prefix int) (string, bool) {
	if !utf8.ValidString(text) { // such bytes may be greater than all characters
		return "", false
	}
	if len(text) <= prefix {
		return text, true
	}
	length := 0 // of text[:i]
	for i, r := range text {
		if length >= prefix {
			switch {
			case length > 2*prefix || prefix == 0:
				return "", false
			case r == lastUnicode: // no character is greater
			case r < lastASCII:
				return text[:i] + string(lastASCII), true
			default:
				return text[:i] + string(lastUnicode), true
			}
		}
		length++
		if r > 0xFFFF {
			length++
		}
	}
	return text, length <= 2*prefix
}
