package rowtext

import (
	"math"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/parquet/variant"
	"github.com/google/uuid"

	"github.com/deltaskip/deltaskip/internal/parquet/variants"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javatext"
	"github.com/deltaskip/deltaskip/internal/value/jsonscan"
)

func parseVariant(metadata, value []byte) (variant.Value, error) {
	keys, err := variant.NewMetadata(metadata)
	if err != nil {
		return variant.Value{}, err
	}
	return variants.Parse(keys, value)
}

// appendVariant appends a valid variant of the named field as JSON. Types that JSON lacks become strings.
func (p *Printer) appendVariant(dst []byte, v variant.Value, name string) []byte {
	quoted := func(text []byte) []byte { return jsonscan.Quote(dst, rowbuild.View(text)) }
	switch x := v.Value().(type) {
	case variant.ObjectValue:
		dst = append(dst, '{')
		for key, value := range x.Values() {
			dst = append(p.appendVariant(append(p.quote(dst, key, name), ':'), value, name), ',')
		}
		return closeWith(dst, '}')
	case variant.ArrayValue:
		dst = append(dst, '[')
		for value := range x.Values() {
			dst = append(p.appendVariant(dst, value, name), ',')
		}
		return closeWith(dst, ']')
	case string:
		return p.quote(dst, x, name)
	case bool:
		return strconv.AppendBool(dst, x)
	case int8:
		return strconv.AppendInt(dst, int64(x), 10)
	case int16:
		return strconv.AppendInt(dst, int64(x), 10)
	case int32:
		return strconv.AppendInt(dst, int64(x), 10)
	case int64:
		return strconv.AppendInt(dst, x, 10)
	case float32:
		return appendVariantFloat(dst, float64(x), 32)
	case float64:
		return appendVariantFloat(dst, x, 64)
	case variant.DecimalValue[decimal.Decimal32]:
		return javatext.AppendDecimal(dst, decimal128.FromI64(int64(x.Value.(decimal.Decimal32))), int(x.Scale))
	case variant.DecimalValue[decimal.Decimal64]:
		return javatext.AppendDecimal(dst, decimal128.FromI64(int64(x.Value.(decimal.Decimal64))), int(x.Scale))
	case variant.DecimalValue[decimal.Decimal128]:
		return javatext.AppendDecimal(dst, x.Value.(decimal.Decimal128), int(x.Scale))
	case []byte:
		return quoted(rowbuild.Base64Padded.AppendEncode(nil, x))
	case uuid.UUID: // Arrow returns Google's type, not the standard one
		return jsonscan.Quote(dst, x.String())
	case arrow.Date32:
		return quoted(civil.AppendDate(nil, int64(x)))
	case arrow.Time64:
		return quoted(civil.AppendShortTime(nil, int64(x), 1e6, 'T')[len("1970-01-01T"):])
	case arrow.Timestamp:
		t, perSecond := v.Type(), int64(1e6)
		if t == variant.TimestampNanos || t == variant.TimestampNanosNTZ {
			perSecond = 1e9
		}
		text := civil.AppendShortTime(nil, int64(x), perSecond, 'T')
		if t == variant.TimestampMicros || t == variant.TimestampNanos {
			text = append(text, 'Z')
		}
		return quoted(text)
	}
	return append(dst, "null"...)
}

// appendVariantFloat writes an exponent, without which the number would be read back as a decimal.
func appendVariantFloat(dst []byte, v float64, bits int) []byte {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return append(appendFloatText(append(dst, '"'), v, bits), '"')
	}
	return strconv.AppendFloat(dst, v, 'e', -1, bits)
}
