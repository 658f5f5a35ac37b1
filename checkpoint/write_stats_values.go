package checkpoint

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/jsonscan"
)

// leafValues are the values of one leaf of stats_parsed in the rows of a block.
type leafValues interface {
	// parse reads the values, and marks those as valid that the leaf's type can hold exactly.
	parse(valid []bool, spans []span, sources []source)
	// above reports whether the minimum of a row is greater than its maximum. Both are valid.
	above(maxima leafValues, row int) bool
	appendTo(b array.Builder, valid []bool)
}

// newLeafValues takes a type that [boundType] returns.
func newLeafValues(t arrow.DataType) leafValues {
	switch t := t.(type) {
	case *arrow.Int8Type:
		return orderedValues(exactInt[int8])
	case *arrow.Int16Type:
		return orderedValues(exactInt[int16])
	case *arrow.Int32Type:
		return orderedValues(exactInt[int32])
	case *arrow.Int64Type:
		return orderedValues(exactInt[int64])
	case *arrow.Float32Type:
		return orderedValues(func(raw string) (float32, bool) {
			v, ok := exactFloat(raw, 32)
			return float32(v), ok
		})
	case *arrow.Float64Type:
		return orderedValues(func(raw string) (float64, bool) { return exactFloat(raw, 64) })
	case *arrow.Date32Type:
		return orderedValues(exactDate)
	case *arrow.TimestampType:
		return orderedValues(func(raw string) (arrow.Timestamp, bool) { return exactMicros(raw, t.TimeZone != "") })
	case *arrow.Decimal128Type:
		exact := func(raw string) (decimal128.Num, bool) { return exactDecimal(raw, t) }
		return &typedValues[decimal128.Num]{exact: exact, greater: decimal128.Num.Greater}
	case *arrow.BooleanType:
		return &typedValues[bool]{exact: exactBool, greater: func(a, b bool) bool { return a && !b }}
	}
	return &typedValues[string]{exact: exactString, greater: stringAbove}
}

// typedValues implements [leafValues].
type typedValues[T any] struct {
	values  []T
	exact   func(raw string) (T, bool) // raw is valid JSON
	greater func(least, greatest T) bool
}

func orderedValues[T cmp.Ordered](exact func(raw string) (T, bool)) leafValues {
	return &typedValues[T]{exact: exact, greater: func(a, b T) bool { return a > b }}
}

func (v *typedValues[T]) parse(valid []bool, spans []span, sources []source) {
	v.values = slices.Grow(v.values[:0], len(spans))[:len(spans)]
	clear(valid)
	for row, s := range spans {
		if raw := s.in(sources[row].text); raw != "" && raw != "null" {
			v.values[row], valid[row] = v.exact(raw)
		}
	}
}

func (v *typedValues[T]) above(maxima leafValues, row int) bool {
	return v.greater(v.values[row], maxima.(*typedValues[T]).values[row])
}

func (v *typedValues[T]) appendTo(b array.Builder, valid []bool) {
	if texts, ok := any(v.values).([]string); ok {
		bytes := 0
		for _, text := range texts {
			bytes += len(text)
		}
		b.(*array.StringBuilder).ReserveData(bytes)
	}
	b.(interface{ AppendValues([]T, []bool) }).AppendValues(v.values, valid)
	clear(v.values) // strings would keep the texts of the block in memory
}

// unquoted returns the text of a JSON string. It fails for other values, and for half a surrogate pair.
func unquoted(raw string) (string, bool) {
	if raw[0] != '"' {
		return "", false
	}
	if strings.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1], true
	}
	text, err := jsonscan.Unquote(nil, readOnly(raw), 0, len(raw))
	return string(text), err == nil
}

func exactString(raw string) (string, bool) {
	text, ok := unquoted(raw)
	// The greatest maximum of a row group would hide what this ending means: see hulls.
	return text, ok && !strings.HasSuffix(text, "?\uFFFD")
}

// stringAbove reports whether a minimum is greater than a maximum. A truncated maximum may end in U+FFFD, which stands
// for every possible continuation.
func stringAbove(least, greatest string) bool {
	if stem, cut := strings.CutSuffix(greatest, "\uFFFD"); cut {
		greatest = strings.TrimRight(stem, "\uFFFD\uFFFE\uFFFF") + colstats.MaxString
	}
	return least > greatest
}

func exactBool(raw string) (v, ok bool) { return raw == "true", raw == "true" || raw == "false" }

func exactInt[T int8 | int16 | int32 | int64](raw string) (T, bool) {
	if v, err := strconv.Atoi(raw); err == nil { // faster than ParseInt, but an int may have only 32 bits
		return T(v), int(T(v)) == v
	}
	v, err := strconv.ParseInt(raw, 10, 64)
	return T(v), err == nil && int64(T(v)) == v
}

func exactDate(raw string) (arrow.Date32, bool) {
	text, ok := unquoted(raw)
	day, err := time.Parse(time.DateOnly, text)
	return arrow.Date32FromTime(day), ok && err == nil
}

// exactMicros parses an instant, or a time without a zone. It rejects old instants with an offset. Some writers dropped
// the seconds that offsets had then. A reader of the text knows that, but a reader of the struct couldn't.
func exactMicros(raw string, instant bool) (arrow.Timestamp, bool) {
	text, ok := unquoted(raw)
	layout := "2006-01-02T15:04:05.999999999"
	if instant {
		layout = time.RFC3339Nano
	}
	t, err := time.Parse(layout, text)
	old := !strings.HasSuffix(text, "Z") && instant && t.Year() <= 1972
	return arrow.Timestamp(t.UnixMicro()), ok && err == nil && t.Nanosecond()%1000 == 0 && !old
}

// exactFloat parses a number, or an infinity written as a string.
func exactFloat(raw string, bits int) (float64, bool) {
	if text, isString := unquoted(raw); isString {
		switch text {
		case "Infinity":
			return math.Inf(1), true
		case "-Infinity":
			return math.Inf(-1), true
		}
		return 0, false
	}
	v, err := strconv.ParseFloat(raw, bits)
	return v, err == nil // ParseFloat accepts more than numbers, but nothing else that is valid JSON
}

// exactDecimal parses a number, with or without an exponent.
func exactDecimal(text string, t *arrow.Decimal128Type) (decimal128.Num, bool) {
	if inner, isString := unquoted(text); isString { // Trino writes decimals as strings
		text = inner
	}
	mantissa, exponent, hasExponent := strings.Cut(strings.ToLower(text), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	shift := int(t.Scale) - len(fraction)
	if hasExponent {
		e, err := strconv.Atoi(exponent)
		if err != nil || e < -1000 || e > 1000 {
			return decimal128.Num{}, false
		}
		shift += e
	}
	if small, err := strconv.ParseInt(whole+fraction, 10, 64); err == nil && shift == 0 { // the usual form
		return decimal128.FromI64(small), decimal128.FromI64(small).FitsInPrecision(t.Precision)
	}
	if len(mantissa) > 1000 { // SetString takes quadratic time
		return decimal128.Num{}, false
	}
	v, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return decimal128.Num{}, false
	}
	ten := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(shift, -shift))), nil)
	if shift >= 0 {
		v.Mul(v, ten)
	} else if _, rest := v.QuoRem(v, ten, new(big.Int)); rest.Sign() != 0 {
		return decimal128.Num{}, false
	}
	if v.BitLen() > 127 {
		return decimal128.Num{}, false
	}
	d := decimal128.FromBigInt(v)
	return d, d.FitsInPrecision(t.Precision)
}
