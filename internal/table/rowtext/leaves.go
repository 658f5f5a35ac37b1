package rowtext

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/digits"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
)

// A Format appends value i of an array to dst. It may overwrite spare capacity after its result.
type Format func(dst []byte, i int) []byte

// OrNull returns a format that appends the text null for the NULLs of an array, and calls valid for its other values.
func OrNull(a arrow.Array, null string, valid Format) Format {
	switch a.NullN() {
	case 0:
		return valid
	case a.Len(): // Arrow's null type has no bitmap
		return func(dst []byte, _ int) []byte { return append(dst, null...) }
	}
	bitmap, offset := a.NullBitmapBytes(), a.Data().Offset()
	return func(dst []byte, i int) []byte {
		if bitutil.BitIsSet(bitmap, offset+i) {
			return valid(dst, i)
		}
		return append(dst, null...)
	}
}

// LeafFormat returns the format of a plain array's values that are not NULL, and whether JSON puts them in quotes. The
// format is nil for nested and unknown types.
func LeafFormat(a arrow.Array) (_ Format, quoted bool) {
	if float, bits := Floats(a); float != nil {
		return func(dst []byte, i int) []byte { return appendFloatText(dst, float(i), bits) }, false
	}
	switch a := a.(type) {
	case *array.Null:
		return func(dst []byte, _ int) []byte { return append(dst, "null"...) }, false
	case *array.Boolean:
		return func(dst []byte, i int) []byte { return strconv.AppendBool(dst, a.Value(i)) }, false
	case *array.Int8:
		return integerFormat(a.Values()), false
	case *array.Int16:
		return integerFormat(a.Values()), false
	case *array.Int32:
		return integerFormat(a.Values()), false
	case *array.Int64:
		return integerFormat(a.Values()), false
	case *array.Uint8:
		return integerFormat(a.Values()), false
	case *array.Uint16:
		return integerFormat(a.Values()), false
	case *array.Uint32:
		return integerFormat(a.Values()), false
	case *array.Uint64:
		return func(dst []byte, i int) []byte { return digits.AppendPadded(dst, a.Value(i), 1) }, false
	case *array.String:
		return func(dst []byte, i int) []byte { return append(dst, a.Value(i)...) }, true
	case *array.Binary:
		return func(dst []byte, i int) []byte { return rowbuild.Base64Padded.AppendEncode(dst, a.Value(i)) }, true
	case *array.Date32:
		return func(dst []byte, i int) []byte { return civil.AppendDate(dst, int64(a.Value(i))) }, true
	case *array.Date64:
		return func(dst []byte, i int) []byte {
			return bytes.TrimSuffix(civil.AppendShortTime(dst, int64(a.Value(i)), 1e3, 'T'), []byte("T00:00:00"))
		}, true
	case *array.Decimal128:
		values, scale := a.Values(), scaleOf(a)
		return func(dst []byte, i int) []byte { return javatext.AppendDecimal(dst, values[i], scale) }, false
	case *array.Decimal32, *array.Decimal64:
		unscaled, scale := Decimals(a), scaleOf(a)
		return func(dst []byte, i int) []byte { return javatext.AppendDecimal(dst, unscaled(i), scale) }, false
	case *array.Decimal256:
		scale := scaleOf(a)
		return func(dst []byte, i int) []byte {
			return javatext.InsertPoint(a.Value(i).BigInt().Append(dst, 10), len(dst), scale)
		}, false
	case *array.Timestamp:
		t, zone := a.DataType().(*arrow.TimestampType), "Z"
		if t.TimeZone == "" {
			zone = ""
		}
		perSecond := int64(time.Second / t.Unit.Multiplier())
		return func(dst []byte, i int) []byte {
			return append(civil.AppendShortTime(dst, int64(a.Value(i)), perSecond, 'T'), zone...)
		}, true
	}
	return nil, false
}

func integerFormat[T signable](values []T) Format {
	return func(dst []byte, i int) []byte { return digits.AppendInt(dst, int64(values[i])) }
}

func scaleOf(decimals arrow.Array) int {
	return int(decimals.DataType().(arrow.DecimalType).GetScale())
}

// appendFloatText appends the shortest text that reads back as v. It has a point or an exponent, so that readers infer
// a float.
func appendFloatText(dst []byte, v float64, bits int) []byte {
	switch size := math.Abs(v); {
	case math.IsInf(v, 1):
		return append(dst, "Infinity"...)
	case math.IsInf(v, -1):
		return append(dst, "-Infinity"...)
	case v != 0 && (size < 1e-6 || size >= 1e16) || v != v:
		return strconv.AppendFloat(dst, v, 'e', -1, bits)
	}
	start := len(dst)
	if dst = strconv.AppendFloat(dst, v, 'f', -1, bits); !strings.Contains(rowbuild.View(dst[start:]), ".") {
		dst = append(dst, ".0"...)
	}
	return dst
}
