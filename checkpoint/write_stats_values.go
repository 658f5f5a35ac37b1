package checkpoint

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
	"github.com/deltaskip/deltaskip/internal/value/valuetext"
)

// leafValues are the values of one leaf of stats_parsed in the rows of a tile.
type leafValues interface {
	// parse reads the values, and marks those as valid that the leaf's type can hold exactly.
	parse(valid []bool, ranges []valueRange, sources []source)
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
		return orderedValues(valuetext.Int)
	case *arrow.Float32Type:
		return orderedValues(func(raw []byte) (float32, bool) {
			v, ok := exactFloat(raw, 32)
			return float32(v), ok
		})
	case *arrow.Float64Type:
		return orderedValues(func(raw []byte) (float64, bool) { return exactFloat(raw, 64) })
	case *arrow.Date32Type:
		return orderedValues(exactDate)
	case *arrow.TimestampType:
		return orderedValues(func(raw []byte) (arrow.Timestamp, bool) { return exactMicros(raw, t.TimeZone != "") })
	case *arrow.Decimal128Type:
		exact := func(raw []byte) (decimal128.Num, bool) { return exactDecimal(raw, t) }
		return &typedValues[decimal128.Num]{exact: exact, greater: decimal128.Num.Greater}
	case *arrow.BooleanType:
		return &typedValues[bool]{exact: exactBool, greater: func(a, b bool) bool { return a && !b }}
	}
	return &typedValues[string]{exact: exactString, greater: stringAbove}
}

// typedValues implements [leafValues].
type typedValues[T any] struct {
	values  []T
	exact   func(raw []byte) (T, bool) // raw is valid JSON
	greater func(least, greatest T) bool
}

func orderedValues[T cmp.Ordered](exact func(raw []byte) (T, bool)) leafValues {
	return &typedValues[T]{exact: exact, greater: func(a, b T) bool { return a > b }}
}

func (v *typedValues[T]) parse(valid []bool, ranges []valueRange, sources []source) {
	v.values = slices.Grow(v.values[:0], len(ranges))[:len(ranges)]
	clear(valid)
	for row, s := range ranges {
		if raw := s.in(sources[row].text); isValue(raw) {
			v.values[row], valid[row] = v.exact(raw)
		}
	}
}

func (v *typedValues[T]) above(maxima leafValues, row int) bool {
	return v.greater(v.values[row], maxima.(*typedValues[T]).values[row])
}

func (v *typedValues[T]) appendTo(b array.Builder, valid []bool) {
	if texts, ok := any(v.values).([]string); ok {
		reserveTexts(b.(*array.StringBuilder), texts)
	}
	b.(interface{ AppendValues([]T, []bool) }).AppendValues(v.values, valid)
	clear(v.values) // strings would keep the texts of the adds in memory
}

// reserveTexts doubles a buffer that is too small. Arrow adds only what is missing, so each tile would copy
// all earlier ones.
func reserveTexts(b *array.StringBuilder, texts []string) {
	size := 0
	for _, text := range texts {
		size += len(text)
	}
	if b.DataLen()+size > b.DataCap() {
		b.ReserveData(size + b.DataLen())
	}
}

// isValue reports whether a value is neither absent nor null.
func isValue(raw []byte) bool { return len(raw) > 0 && string(raw) != "null" }

// unquoted returns the text of a JSON string. It fails for other values, and for half a surrogate pair.
func unquoted(raw []byte) ([]byte, bool) {
	if raw[0] != '"' {
		return nil, false
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1], true
	}
	text, err := jsonscan.Unquote(nil, raw, 0, len(raw))
	return text, err == nil
}

func exactString(raw []byte) (string, bool) {
	inner, ok := unquoted(raw)
	text := unsafe.String(unsafe.SliceData(inner), len(inner)) // these bytes never change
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

func exactBool(raw []byte) (v, ok bool) {
	v = string(raw) == "true"
	return v, v || string(raw) == "false"
}

func exactInt[T int8 | int16 | int32](raw []byte) (T, bool) {
	v, ok := valuetext.Int(raw)
	return T(v), ok && int64(T(v)) == v
}

// exactDate accepts only YYYY-MM-DD. Other programs may take a text such as 2020-1-2 for no date at all.
func exactDate(raw []byte) (arrow.Date32, bool) {
	text, isString := unquoted(raw)
	days, _, rest, ok := valuetext.Date(text)
	isISO := len(text) == len(time.DateOnly) && text[len("2006")] == '-' && len(rest) == 0
	return arrow.Date32(days), isString && ok && isISO
}

// exactMicros parses an instant, or a time without a zone. It rejects old instants with an offset. Some writers dropped
// the seconds that offsets had then. A reader of the text knows that, but a reader of the struct couldn't.
func exactMicros(raw []byte, instant bool) (arrow.Timestamp, bool) {
	text, isString := unquoted(raw)
	if !isString {
		return 0, false
	}
	if micros, utc, ok := valuetext.Millis(text); ok {
		return arrow.Timestamp(micros), utc == instant
	}
	layout := "2006-01-02T15:04:05.999999999"
	if instant {
		layout = time.RFC3339Nano
	}
	t, err := time.Parse(layout, string(text))
	old := !bytes.HasSuffix(text, []byte("Z")) && instant && t.Year() <= 1972
	return arrow.Timestamp(t.UnixMicro()), err == nil && t.Nanosecond()%1000 == 0 && !old
}

// exactFloat parses a number, or an infinity written as a string.
func exactFloat(raw []byte, bits int) (float64, bool) {
	if text, isString := unquoted(raw); isString {
		v, ok := valuetext.NamedFloat(text)
		return v, ok && !math.IsNaN(v)
	}
	return valuetext.Float(raw, bits)
}

// exactDecimal parses a number, with or without an exponent.
func exactDecimal(raw []byte, t *arrow.Decimal128Type) (decimal128.Num, bool) {
	if text, isString := unquoted(raw); isString { // Trino writes decimals as strings
		raw = text
	}
	lo, hi, ok := valuetext.Decimal(raw, int(t.Scale))
	return lo, ok && lo == hi && lo.FitsInPrecision(t.Precision)
}
