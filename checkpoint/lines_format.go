package checkpoint

import (
	"math"
	"math/big"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
)

// This file has the spelling of values whose types JSON lacks (protocol, "Per-file Statistics", and what Spark writes).

func appendDate(dst []byte, days int64) []byte {
	return append(civil.AppendDate(append(dst, '"'), days), '"')
}

// appendTimestamp writes milliseconds, or microseconds if the value has any.
func appendTimestamp(dst []byte, micros int64, utc bool) []byte {
	dst = append(dst, '"')
	if micros%1000 == 0 {
		dst = civil.AppendTime(dst, micros/1000, 1e3, 'T')
	} else {
		dst = civil.AppendTime(dst, micros, 1e6, 'T')
	}
	if utc {
		dst = append(dst, 'Z')
	}
	return append(dst, '"')
}

// appendFloat writes NaN and infinities as strings, because JSON has no numbers for them.
func appendFloat(dst []byte, v float64, bits int) []byte {
	text := javatext.Float(v, bits)
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return append(append(append(dst, '"'), text...), '"')
	}
	return append(dst, text...)
}

// appendDecimal writes all digits: 12345 with scale 2 is 123.45.
func appendDecimal(dst []byte, unscaled *big.Int, scale int) []byte {
	return javatext.InsertPoint(unscaled.Append(dst, 10), len(dst), scale)
}
