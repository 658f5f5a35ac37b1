// Package javatext writes numbers as Java does, and so Spark: in casts to strings, and in statistics.
package javatext

import (
	"math"
	"strconv"
	"strings"
)

// Float writes a float of so many bits as Java's toString does: at least one digit after the point, and an exponent
// below 0.001 and from 10000000 on.
func Float(f float64, size int) string {
	switch {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	}
	if text, ok := AppendPlain(nil, f, size); ok {
		return string(text)
	}
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(f, 'E', -1, size), "E")
	if !strings.Contains(mantissa, ".") {
		// Java writes two digits, and the nearest two: 4.9E-324 where 5E-324 would do.
		text := strconv.FormatFloat(f, 'E', 1, size)
		if nearest, err := strconv.ParseFloat(text, size); err == nil && nearest == f {
			mantissa, exponent, _ = strings.Cut(text, "E")
		} else {
			mantissa += ".0"
		}
	}
	sign := ""
	if exponent[0] == '-' {
		sign = "-"
	}
	return mantissa + "E" + sign + strings.TrimLeft(exponent[1:], "0")
}

// AppendPlain appends the text of [Float] if it has only digits and a point, apart from a sign. Otherwise it returns
// nil and false.
func AppendPlain(dst []byte, f float64, size int) (_ []byte, ok bool) {
	if a := math.Abs(f); a != 0 && !(a >= 1e-3 && a < 1e7) {
		return nil, false
	}
	dst = strconv.AppendFloat(dst, f, 'f', -1, size)
	if f == math.Trunc(f) {
		dst = append(dst, ".0"...)
	}
	return dst, true
}
