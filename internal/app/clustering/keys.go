package clustering

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/kernel/radix"
)

// A key stands for a bound, and has its order. So one sort of numbers and one of texts serve all types.
type key interface{ int64 | string }

// A keyKind has what differs between the two types of keys.
type keyKind[K key] struct {
	// appendKeys appends the keys of some rows. They are valid as long as the array.
	appendKeys func(dst []K, bounds arrow.Array, rows []int) []K
	sort       func([]K)
	// own makes keys outlive their array.
	own func([]K)
}

var (
	numberKeys = keyKind[int64]{appendKeys: appendNumbers, sort: radix.SortNumbers, own: func([]int64) {}}
	textKeys   = keyKind[string]{
		appendKeys: appendTexts,
		sort:       func(texts []string) { radix.SortTexts(texts, nil) },
		own:        copyTexts,
	}
)

func appendNumbers(dst []int64, bounds arrow.Array, rows []int) []int64 {
	switch a := bounds.(type) {
	case *array.Boolean:
		for _, row := range rows {
			var key int64
			if a.Value(row) {
				key = 1
			}
			dst = append(dst, key)
		}
		return dst
	case *array.Int8:
		return appendIntegers(dst, a.Int8Values(), rows)
	case *array.Int16:
		return appendIntegers(dst, a.Int16Values(), rows)
	case *array.Int32:
		return appendIntegers(dst, a.Int32Values(), rows)
	case *array.Int64:
		return appendIntegers(dst, a.Int64Values(), rows)
	case *array.Date32:
		return appendIntegers(dst, a.Date32Values(), rows)
	case *array.Timestamp:
		return appendIntegers(dst, a.TimestampValues(), rows)
	case *array.Float32:
		return appendFloats(dst, a.Float32Values(), rows)
	case *array.Float64:
		return appendFloats(dst, a.Float64Values(), rows)
	}
	panic(fmt.Sprintf("clustering: bounds of type %s", bounds.DataType())) // a bug: colstats.ArrowType has no other
}

func appendIntegers[T ~int8 | ~int16 | ~int32 | ~int64](dst []int64, values []T, rows []int) []int64 {
	for _, row := range rows {
		dst = append(dst, int64(values[row]))
	}
	return dst
}

func appendFloats[T float32 | float64](dst []int64, values []T, rows []int) []int64 {
	for _, row := range rows {
		dst = append(dst, boxes.FloatKey(ordered(float64(values[row]))))
	}
	return dst
}

// ordered maps NaN to the greatest number, as in Spark's order. A bound is NaN if all values are.
func ordered(f float64) float64 {
	if math.IsNaN(f) {
		return math.Inf(1)
	}
	return f
}

func appendTexts(dst []string, bounds arrow.Array, rows []int) []string {
	switch a := bounds.(type) {
	case *array.String:
		for _, row := range rows {
			dst = append(dst, a.Value(row))
		}
	case *array.Binary:
		for _, row := range rows {
			dst = append(dst, a.ValueString(row))
		}
	case *array.Decimal128:
		return appendDecimals(dst, a.Values(), rows)
	default:
		panic(fmt.Sprintf("clustering: bounds of type %s", bounds.DataType())) // likewise
	}
	return dst
}

// The key of a decimal is its 16 bytes from the highest, with the sign inverted.
const (
	decimalBytes = 16
	signBit      = 1 << 63
)

func appendDecimals(dst []string, values []decimal128.Num, rows []int) []string {
	bytes := make([]byte, 0, decimalBytes*len(rows))
	for _, row := range rows {
		bytes = binary.BigEndian.AppendUint64(bytes, uint64(values[row].HighBits())^signBit)
		bytes = binary.BigEndian.AppendUint64(bytes, values[row].LowBits())
	}
	for keys := string(bytes); keys != ""; keys = keys[decimalBytes:] {
		dst = append(dst, keys[:decimalBytes])
	}
	return dst
}

func decimalOf(key string) decimal128.Num {
	high := binary.BigEndian.Uint64([]byte(key[:8])) ^ signBit
	return decimal128.New(int64(high), binary.BigEndian.Uint64([]byte(key[8:])))
}

// copyTexts replaces texts by copies that share one allocation.
func copyTexts(texts []string) {
	size := 0
	for _, text := range texts {
		size += len(text)
	}
	var all strings.Builder
	all.Grow(size)
	for i, text := range texts {
		start := all.Len()
		all.WriteString(text)
		texts[i] = all.String()[start:]
	}
}

// These functions return the distance from a to b, where b is not less than a.

func integerDistance(a, b int64) float64 { return float64(uint64(b) - uint64(a)) }
func floatDistance(a, b int64) float64   { return boxes.FloatOf(b) - boxes.FloatOf(a) }

func decimalDistance(a, b string) float64 {
	d := decimalOf(b).Sub(decimalOf(a)) // with 38 digits, it only fits 128 bits without a sign
	return float64(uint64(d.HighBits()))*(1<<64) + float64(d.LowBits())
}
