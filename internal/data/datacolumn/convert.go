package datacolumn

import (
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/value/govalue"
	"github.com/deltaskip/deltaskip/schema"
)

const (
	millisPerDay = 24 * 60 * 60 * 1000
	microsPerDay = millisPerDay * 1000
)

// A ValueError reports a value that a type can't represent exactly.
type ValueError struct {
	Index int // position in its array
	Value string
	From  arrow.DataType
	To    schema.Type
}

func (e *ValueError) Error() string {
	return fmt.Sprintf("the value %s of type %s doesn't fit %s without loss", e.Value, e.From, e.To)
}

// Convert converts a plain array that is not nested to type t, whose Arrow type is to. The array may have the same
// type, an earlier type of the column (Delta protocol, "Type Widening"), or the encoding of another writer. The error
// is a [*ValueError] if t can't represent a value exactly. The caller releases the result.
func Convert(from arrow.Array, t schema.Type, to arrow.DataType, mem memory.Allocator) (arrow.Array, error) {
	if sameValues(from.DataType(), to) {
		return Relabel(from, to), nil
	}
	b := array.NewBuilder(mem, to)
	defer b.Release()
	return convertAll(from, t, b, converter(from, t, b))
}

// ConvertWhole is like [Convert] for floats and a type of integers. A float must be whole, and so small that no other
// integer is rounded to it. Files of a table never need this conversion.
func ConvertWhole(from arrow.Array, t schema.Type, to arrow.DataType, mem memory.Allocator) (arrow.Array, error) {
	b := array.NewBuilder(mem, to)
	defer b.Release()
	return convertAll(from, t, b, toIntegers(wholeFloats(from), b))
}

// convertAll calls put, which appends to b, for each value. put is nil if there is no conversion.
func convertAll(from arrow.Array, t schema.Type, b array.Builder, put putFunc) (arrow.Array, error) {
	if put == nil {
		return nil, fmt.Errorf("the file holds %s, the table %s", from.DataType(), t)
	}
	b.Reserve(from.Len())
	for i := range from.Len() {
		switch {
		case from.IsNull(i):
			b.AppendNull()
		case !put(i):
			return nil, &ValueError{Index: i, Value: from.ValueStr(i), From: from.DataType(), To: t}
		}
	}
	return b.NewArray(), nil
}

// ConvertOrNull is like [Convert] for values that are only compared with those of a column. A value that t can't
// represent equals none of them, and becomes null. So it also converts decimals to integers, and doubles to floats. It
// returns false if there is no conversion.
func ConvertOrNull(from arrow.Array, t schema.Type, to arrow.DataType, mem memory.Allocator) (arrow.Array, bool) {
	if sameValues(from.DataType(), to) {
		return Relabel(from, to), true
	}
	b := array.NewBuilder(mem, to)
	defer b.Release()
	put := converter(from, t, b)
	if put == nil {
		put = narrower(from, b)
	}
	if put == nil {
		return nil, false
	}
	b.Reserve(from.Len())
	for i := range from.Len() {
		if from.IsNull(i) || !put(i) {
			b.AppendNull()
		}
	}
	return b.NewArray(), true
}

// sameValues reports whether the same bytes mean the same values in both types. The name of a time zone makes no
// difference.
func sameValues(from, to arrow.DataType) bool {
	a, ok := from.(*arrow.TimestampType)
	if b, both := to.(*arrow.TimestampType); ok && both {
		return a.Unit == b.Unit && (a.TimeZone == "") == (b.TimeZone == "")
	}
	return arrow.TypeEqual(from, to)
}

// A putFunc appends value i of an array to a builder. If the builder's type can't represent the value, it appends
// nothing and returns false.
type putFunc func(i int) bool

// converter returns nil if there is no conversion.
func converter(from arrow.Array, t schema.Type, b array.Builder) putFunc {
	if arrow.IsInteger(b.Type().ID()) {
		return toIntegers(integers(from), b)
	}
	switch b := b.(type) {
	case *array.Float32Builder:
		if from, ok := from.(*array.Float16); ok {
			return putAll(func(i int) float32 { return govalue.HalfFloat(from.Value(i).Uint16()) }, b.Append)
		}
	case *array.Float64Builder:
		switch from := from.(type) {
		case *array.Float16:
			return putAll(func(i int) float64 { return float64(govalue.HalfFloat(from.Value(i).Uint16())) }, b.Append)
		case *array.Float32:
			return putAll(func(i int) float64 { return float64(from.Value(i)) }, b.Append)
		case *array.Int32:
			return putAll(func(i int) float64 { return float64(from.Value(i)) }, b.Append)
		}
	case *array.Decimal128Builder:
		return putDecimals(rescaled(from, int(t.Precision), int(t.Scale)), b)
	case *array.StringBuilder:
		if from, ok := from.(*array.Binary); ok {
			return putAll(from.ValueString, b.Append)
		}
	case *array.BinaryBuilder:
		switch from := from.(type) {
		case *array.String:
			return putAll(from.Value, b.AppendString)
		case *array.FixedSizeBinary:
			return putAll(from.Value, b.Append)
		}
	case *array.Date32Builder:
		if from, ok := from.(*array.Date64); ok {
			return putIntegers(scaled(from.Value, 1, millisPerDay), b.Append)
		}
	case *array.TimestampBuilder:
		return putIntegers(micros(from, t), b.Append)
	}
	return nil
}

// narrower has the conversions that fit too few values for a column of a file. It returns nil if there is none.
func narrower(from arrow.Array, b array.Builder) putFunc {
	if doubles, ok := from.(*array.Float64); ok && b.Type().ID() == arrow.FLOAT32 {
		return func(i int) bool {
			v := doubles.Value(i)
			fits := v == float64(float32(v)) || math.IsNaN(v)
			if fits {
				b.(*array.Float32Builder).Append(float32(v))
			}
			return fits
		}
	}
	whole := rescaled(from, maxDigits, 0)
	if whole == nil {
		return nil
	}
	return toIntegers(func(i int) (int64, bool) {
		v, ok := whole(i)
		low := int64(v.LowBits())
		return low, ok && v.HighBits() == low>>63
	}, b)
}

// toIntegers returns nil if value is nil, or if b is not for signed integers.
func toIntegers(value integerFunc, b array.Builder) putFunc {
	switch b := b.(type) {
	case *array.Int8Builder:
		return putIntegers(value, b.Append)
	case *array.Int16Builder:
		return putIntegers(value, b.Append)
	case *array.Int32Builder:
		return putIntegers(value, b.Append)
	case *array.Int64Builder:
		return putIntegers(value, b.Append)
	}
	return nil
}

func putAll[T any](value func(i int) T, put func(T)) putFunc {
	return func(i int) bool {
		put(value(i))
		return true
	}
}

// An integerFunc returns value i of an array, and whether 64 bits represent it exactly.
type integerFunc func(i int) (int64, bool)

type integer interface {
	~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32
}

func putIntegers[T integer](value integerFunc, put func(T)) putFunc {
	if value == nil {
		return nil
	}
	return func(i int) bool {
		v, ok := value(i)
		if !ok || v != int64(T(v)) {
			return false
		}
		put(T(v))
		return true
	}
}

// scaled multiplies values by times, and divides them by per.
func scaled[T integer](value func(i int) T, times, per int64) integerFunc {
	if times == 1 && per == 1 {
		return func(i int) (int64, bool) { return int64(value(i)), true }
	}
	least, most := math.MinInt64/times, math.MaxInt64/times
	return func(i int) (int64, bool) {
		v := int64(value(i))
		return v * times / per, v%per == 0 && v >= least && v <= most
	}
}

// integers returns nil if from has no integers.
func integers(from arrow.Array) integerFunc {
	switch from := from.(type) {
	case *array.Int8:
		return scaled(from.Value, 1, 1)
	case *array.Int16:
		return scaled(from.Value, 1, 1)
	case *array.Int32:
		return scaled(from.Value, 1, 1)
	case *array.Int64:
		return scaled(from.Value, 1, 1)
	case *array.Uint8:
		return scaled(from.Value, 1, 1)
	case *array.Uint16:
		return scaled(from.Value, 1, 1)
	case *array.Uint32:
		return scaled(from.Value, 1, 1)
	case *array.Uint64:
		return func(i int) (int64, bool) { return int64(from.Value(i)), from.Value(i) <= math.MaxInt64 }
	}
	return nil
}

// wholeFloats returns nil if from has no floats.
func wholeFloats(from arrow.Array) integerFunc {
	whole := func(v float64, significantBits int) (int64, bool) {
		return int64(v), v == math.Trunc(v) && math.Abs(v) < float64(int64(1)<<significantBits)
	}
	switch from := from.(type) {
	case *array.Float16:
		return func(i int) (int64, bool) { return whole(float64(govalue.HalfFloat(from.Value(i).Uint16())), 11) }
	case *array.Float32:
		return func(i int) (int64, bool) { return whole(float64(from.Value(i)), 24) }
	case *array.Float64:
		return func(i int) (int64, bool) { return whole(from.Value(i), 53) }
	}
	return nil
}

// micros reads timestamps of any unit as microseconds. For TimestampNTZ, it also reads dates.
func micros(from arrow.Array, t schema.Type) integerFunc {
	switch from := from.(type) {
	case *array.Date32:
		if t.Kind == schema.TimestampNTZ {
			return scaled(from.Value, microsPerDay, 1)
		}
	case *array.Timestamp:
		have := from.DataType().(*arrow.TimestampType)
		if (have.TimeZone == "") != (t.Kind == schema.TimestampNTZ) {
			return nil
		}
		if have.Unit == arrow.Nanosecond {
			return scaled(from.Value, 1, 1000)
		}
		return scaled(from.Value, have.Unit.Multiplier().Microseconds(), 1)
	}
	return nil
}

// maxDigits is the largest precision of a decimal.
const maxDigits = 38

// HasDigits reports whether an unscaled decimal has at most the given number of digits, from 0 to 38.
func HasDigits(v decimal128.Num, digits int) bool {
	limit := decimal128.GetScaleMultiplier(digits)
	return v.Less(limit) && limit.Negate().Less(v)
}

// A decimalFunc returns the digits of value i of an array, and whether they represent it exactly.
type decimalFunc func(i int) (decimal128.Num, bool)

func putDecimals(value decimalFunc, b *array.Decimal128Builder) putFunc {
	if value == nil {
		return nil
	}
	return func(i int) bool {
		v, ok := value(i)
		if ok {
			b.Append(v)
		}
		return ok
	}
}

// rescaled reads integers, and decimals of any width and scale, as decimals of one type. It returns nil for others.
func rescaled(from arrow.Array, precision, scale int) decimalFunc {
	value, grow := unscaled(from), scale
	if have, ok := from.DataType().(arrow.DecimalType); ok {
		grow -= int(have.GetScale())
	}
	if value == nil || grow < -maxDigits || grow > maxDigits {
		return nil
	}
	factor := decimal128.GetScaleMultiplier(max(grow, -grow))
	digits := max(precision-max(grow, 0), 0) // a larger scale adds digits, so the value must fit without them
	return func(i int) (decimal128.Num, bool) {
		v, ok := value(i)
		if grow < 0 {
			var rest decimal128.Num
			v, rest = v.Div(factor)
			ok = ok && rest.Sign() == 0
		}
		ok = ok && HasDigits(v, digits)
		if ok && grow > 0 {
			v = v.Mul(factor)
		}
		return v, ok
	}
}

// unscaled returns a function that reads the digits of value i, and reports whether 128 bits hold them. It returns nil
// if from has neither decimals nor integers.
func unscaled(from arrow.Array) decimalFunc {
	value := integers(from)
	switch from := from.(type) {
	case *array.Uint64:
		return func(i int) (decimal128.Num, bool) { return decimal128.FromU64(from.Value(i)), true }
	case *array.Decimal32:
		value = scaled(from.Value, 1, 1)
	case *array.Decimal64:
		value = scaled(from.Value, 1, 1)
	case *array.Decimal128:
		return func(i int) (decimal128.Num, bool) { return from.Value(i), true }
	case *array.Decimal256:
		return func(i int) (decimal128.Num, bool) {
			words := from.Value(i).Array() // least significant first
			sign := uint64(int64(words[1]) >> 63)
			return decimal128.New(int64(words[1]), words[0]), words[2] == sign && words[3] == sign
		}
	}
	if value == nil {
		return nil
	}
	return func(i int) (decimal128.Num, bool) {
		v, ok := value(i)
		return decimal128.FromI64(v), ok
	}
}
