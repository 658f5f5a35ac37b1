package interop

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/substrait-io/substrait-protobuf/go/substraitpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// value returns the value of a literal. ok is false if its type isn't supported in comparisons.
func value(l *substraitpb.Expression_Literal) (v predicate.Value, ok bool) {
	if l == nil || l.GetTypeVariationReference() != 0 {
		return v, false
	}
	switch x := l.GetLiteralType().(type) {
	case *substraitpb.Expression_Literal_Boolean:
		return predicate.BoolOf(x.Boolean), true
	case *substraitpb.Expression_Literal_I8:
		return predicate.IntOf(schema.Long, int64(x.I8)), true
	case *substraitpb.Expression_Literal_I16:
		return predicate.IntOf(schema.Long, int64(x.I16)), true
	case *substraitpb.Expression_Literal_I32:
		return predicate.IntOf(schema.Long, int64(x.I32)), true
	case *substraitpb.Expression_Literal_I64:
		return predicate.IntOf(schema.Long, x.I64), true
	case *substraitpb.Expression_Literal_Fp32:
		return predicate.FloatOf(schema.Double, float64(x.Fp32)), !math.IsNaN(float64(x.Fp32))
	case *substraitpb.Expression_Literal_Fp64:
		return predicate.FloatOf(schema.Double, x.Fp64), !math.IsNaN(x.Fp64)
	case *substraitpb.Expression_Literal_String_:
		return predicate.StringOf(x.String_), true
	case *substraitpb.Expression_Literal_Date:
		return predicate.IntOf(schema.Date, int64(x.Date)), true
	case *substraitpb.Expression_Literal_PrecisionTimestamp_:
		micros, ok := micros(x.PrecisionTimestamp)
		return predicate.IntOf(schema.TimestampNTZ, micros), ok
	case *substraitpb.Expression_Literal_PrecisionTimestampTz:
		micros, ok := micros(x.PrecisionTimestampTz)
		return predicate.IntOf(schema.Timestamp, micros), ok
	case *substraitpb.Expression_Literal_Decimal_:
		return decimalLiteral(x.Decimal)
	}
	return oldTimestamp(l)
}

// oldTimestamps has the field numbers of the literals timestamp and timestamp_tz, which count microseconds.
var oldTimestamps = map[protowire.Number]schema.Kind{14: schema.TimestampNTZ, 27: schema.Timestamp}

// oldTimestamp returns the value of a timestamp without a precision, as PyArrow writes it. Newer releases of
// substrait-protobuf keep it as an unknown field. The encoded literal is the same with all releases.
func oldTimestamp(l *substraitpb.Expression_Literal) (v predicate.Value, ok bool) {
	encoded, err := proto.Marshal(l)
	if err != nil {
		return v, false
	}
	err = eachField(encoded, func(f wireField) {
		if kind, old := oldTimestamps[f.number]; old && f.encoding == protowire.VarintType {
			v, ok = predicate.IntOf(kind, int64(f.varint)), true
		}
	})
	return v, ok && err == nil
}

// micros converts t to microseconds. It returns false if the result would be inexact or overflow.
func micros(t *substraitpb.Expression_Literal_PrecisionTimestamp) (int64, bool) {
	v := t.GetValue()
	switch t.GetPrecision() {
	case 0:
		return v * 1_000_000, v > math.MinInt64/1_000_000 && v < math.MaxInt64/1_000_000
	case 3:
		return v * 1000, v > math.MinInt64/1000 && v < math.MaxInt64/1000
	case 6:
		return v, true
	case 9:
		return v / 1000, v%1000 == 0
	}
	return 0, false
}

func decimalLiteral(d *substraitpb.Expression_Literal_Decimal) (v predicate.Value, ok bool) {
	p, scale := d.GetPrecision(), d.GetScale()
	if len(d.GetValue()) != 16 || p < 1 || p > 38 || scale < 0 || scale > p {
		return v, false
	}
	n := decimal128.New(int64(binary.LittleEndian.Uint64(d.Value[8:])), binary.LittleEndian.Uint64(d.Value))
	// The value must fit the precision that the literal declares.
	if !n.FitsInPrecision(p) {
		return v, false
	}
	return predicate.DecimalOf(n, uint8(p), uint8(scale)), true
}
