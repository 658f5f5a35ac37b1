package format

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"

	"github.com/deltaskip/deltaskip/schema"
)

const maxScale = 16383 // of decimals, as in PostgreSQL

// A dataType is a type as Kafka Connect's JSON declares it. Avro schemas are translated to this form. A nil *dataType
// is unknown: its values stay as they are.
type dataType struct {
	Type          string // such as "int32" or "long". An Avro record is a "struct"
	Name          string // of the logical type
	Field         string // the name of the field that has this type
	Parameters    map[string]any
	Fields        []*dataType // of a struct
	Items, Values *dataType   // of an array, and of a map

	// resolve sets these.
	logical
	scale  int // of a decimal
	fields map[string]*dataType
	schema *arrow.Schema // of a struct
}

// A logical is a meaning that a schema gives to a number, a string or a struct.
type logical struct {
	arrow   arrow.DataType
	convert func(t *dataType, dst []byte, v gjson.Result) ([]byte, error) // nil if the value stays as it is
}

var (
	instant   = &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}
	localTime = &arrow.TimestampType{Unit: arrow.Microsecond}

	date    = sinceEpoch(arrow.FixedWidthTypes.Date32, time.DateOnly, fromDays)
	decimal = logical{nil, convertDecimal}
)

// logicals has the logical types by their names in Avro, Kafka Connect and Debezium. Others, such as times of day and
// UUIDs, are stored as the numbers or strings that they are in the message.
var logicals = map[string]logical{
	"date":                                    date,
	"org.apache.kafka.connect.data.Date":      date,
	"io.debezium.time.Date":                   date,
	"timestamp-millis":                        sinceEpoch(instant, time.RFC3339Nano, time.UnixMilli),
	"timestamp-micros":                        sinceEpoch(instant, time.RFC3339Nano, time.UnixMicro),
	"timestamp-nanos":                         sinceEpoch(instant, time.RFC3339Nano, fromNanos),
	"org.apache.kafka.connect.data.Timestamp": sinceEpoch(instant, time.RFC3339Nano, time.UnixMilli),
	"local-timestamp-millis":                  sinceEpoch(localTime, localLayout, time.UnixMilli),
	"local-timestamp-micros":                  sinceEpoch(localTime, localLayout, time.UnixMicro),
	"local-timestamp-nanos":                   sinceEpoch(localTime, localLayout, fromNanos),
	"io.debezium.time.Timestamp":              sinceEpoch(localTime, localLayout, time.UnixMilli),
	"io.debezium.time.MicroTimestamp":         sinceEpoch(localTime, localLayout, time.UnixMicro),
	"io.debezium.time.NanoTimestamp":          sinceEpoch(localTime, localLayout, fromNanos),
	"io.debezium.time.ZonedTimestamp":         {instant, nil},
	"io.debezium.time.IsoDate":                {arrow.FixedWidthTypes.Date32, withoutZone},
	"io.debezium.time.IsoTimestamp":           {localTime, withoutZone},
	"decimal":                                 decimal,
	"org.apache.kafka.connect.data.Decimal":   decimal,
	"io.debezium.data.VariableScaleDecimal":   {arrow.BinaryTypes.String, convertDecimal},
	"union":                                   {arrow.BinaryTypes.String, asText},
}

const localLayout = "2006-01-02T15:04:05.999999999"

var primitives = map[string]arrow.DataType{
	"null": arrow.Null, "boolean": arrow.FixedWidthTypes.Boolean,
	"int8": arrow.PrimitiveTypes.Int8, "int16": arrow.PrimitiveTypes.Int16,
	"int32": arrow.PrimitiveTypes.Int32, "int": arrow.PrimitiveTypes.Int32,
	"int64": arrow.PrimitiveTypes.Int64, "long": arrow.PrimitiveTypes.Int64,
	"float": arrow.PrimitiveTypes.Float32, "float32": arrow.PrimitiveTypes.Float32,
	"double": arrow.PrimitiveTypes.Float64, "float64": arrow.PrimitiveTypes.Float64,
	"string": arrow.BinaryTypes.String, "enum": arrow.BinaryTypes.String,
	"bytes": arrow.BinaryTypes.Binary, "fixed": arrow.BinaryTypes.Binary,
}

// field returns the type of a field, or nil if it is unknown.
func (t *dataType) field(name string) *dataType {
	if t == nil {
		return nil
	}
	return t.fields[name]
}

// resolve chooses the Arrow types and the conversions of a type and its parts.
func (t *dataType) resolve(depth int) error {
	if t == nil || depth > schema.MaxDepth {
		return errors.New("a type is missing, or nested too deeply")
	}
	parts := t.Fields
	if t.Items = cmp.Or(t.Items, t.Values); t.Type == "array" || t.Type == "map" {
		parts = []*dataType{t.Items}
	}
	var fields []arrow.Field
	t.fields = map[string]*dataType{}
	for _, part := range parts {
		if err := part.resolve(depth + 1); err != nil {
			return err
		}
		if t.fields[part.Field] = part; part.arrow != arrow.Null {
			fields = append(fields, arrow.Field{Name: part.Field, Type: part.arrow, Nullable: true})
		}
	}
	t.logical = logicals[t.Name]
	t.scale, _ = strconv.Atoi(fmt.Sprint(t.Parameters["scale"]))
	switch isDecimal := t.convert != nil; {
	case t.arrow != nil:
	case isDecimal && (t.scale < 0 || t.scale > 38): // Delta has no such decimal
		t.arrow = arrow.BinaryTypes.String
	case isDecimal:
		precision, _ := strconv.Atoi(fmt.Sprint(t.Parameters["connect.decimal.precision"]))
		precision = cmp.Or(min(max(precision, 0), 38), 38)
		t.arrow = &arrow.Decimal128Type{Precision: int32(max(precision, t.scale)), Scale: int32(t.scale)}
	case t.Type == "struct":
		t.arrow, t.schema = arrow.StructOf(fields...), arrow.NewSchema(fields, nil)
	case t.Type == "array":
		t.arrow = arrow.ListOf(t.Items.arrow)
	case t.Type == "map":
		t.arrow = arrow.MapOf(arrow.BinaryTypes.String, t.Items.arrow)
	default:
		if t.arrow = primitives[t.Type]; t.arrow == nil {
			return fmt.Errorf("the type %q is unknown, or contains itself", t.Type)
		}
	}
	return nil
}

// appendValue appends a value of Kafka Connect's JSON as plain JSON.
func (t *dataType) appendValue(dst []byte, v gjson.Result) (_ []byte, err error) {
	switch {
	case t != nil && t.convert != nil && v.Type != gjson.Null:
		return t.convert(t, dst, v)
	case t == nil || v.Type != gjson.JSON:
		return append(dst, v.Raw...), nil
	}
	isObject := v.IsObject() || t.Type == "map"
	brackets := "[]"
	if isObject {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for key, member := range v.ForEach {
		part := t.Items
		if t.Type == "struct" {
			part = t.fields[key.Str]
		} else if t.Type == "map" && v.IsArray() { // pairs, because the keys aren't strings
			key, member = member.Get("0"), member.Get("1")
			key.Raw = string(gjson.AppendJSONString(nil, key.String()))
		}
		if dst = separate(dst); isObject {
			dst = append(append(dst, key.Raw...), ':')
		}
		if dst, err = part.appendValue(dst, member); err != nil {
			return nil, err
		}
	}
	return append(dst, brackets[1]), nil
}

// separate appends a comma, unless an object or an array has just begun.
func separate(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '{' || last == '[' {
		return dst
	}
	return append(dst, ',')
}

func fromDays(n int64) time.Time  { return time.Unix(min(max(n, -1<<32), 1<<32)*86400, 0) }
func fromNanos(n int64) time.Time { return time.Unix(0, n) }

// sinceEpoch returns the logical type of a number that counts from 1970.
func sinceEpoch(column arrow.DataType, layout string, toTime func(int64) time.Time) logical {
	return logical{column, func(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
		n, err := strconv.ParseInt(v.Raw, 10, 64)
		at := toTime(n).UTC()
		if err != nil || at.Year() < 0 || at.Year() > 9999 {
			return nil, fmt.Errorf("%.40s is not a time in the years 0 to 9999", v.Raw)
		}
		return append(at.AppendFormat(append(dst, '"'), layout), '"'), nil
	}}
}

// asText converts a value of an Avro union of several types.
func asText(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	return gjson.AppendJSONString(dst, v.Raw), nil
}

// withoutZone removes the Z that Debezium appends to dates and local times.
func withoutZone(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	return gjson.AppendJSONString(dst, strings.TrimSuffix(v.String(), "Z")), nil
}

// convertDecimal appends a decimal as a string. Its unscaled value is a big-endian two's complement in base64.
func convertDecimal(t *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	unscaled, scale := v.Str, int64(t.scale)
	if v.Type == gjson.Number { // decimal.format=NUMERIC
		return append(append(append(dst, '"'), v.Raw...), '"'), nil
	} else if v.IsObject() && v.Get("scale").Exists() { // each value has its own scale
		unscaled, scale = v.Get("value").Str, v.Get("scale").Int()
	}
	raw, err := base64.StdEncoding.DecodeString(unscaled)
	if err != nil || len(raw) == 0 || len(raw) > 1<<16 || scale > maxScale || scale < -maxScale {
		return nil, errors.New("the value is not a decimal in base64")
	}
	n := new(big.Int).SetBytes(raw)
	if dst = append(dst, '"'); raw[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(raw))), n)
		dst = append(dst, '-')
	}
	digits := n.String() + strings.Repeat("0", int(max(-scale, 0)))
	digits = strings.Repeat("0", max(int(scale)+1-len(digits), 0)) + digits
	if point := len(digits) - int(scale); scale > 0 {
		digits = digits[:point] + "." + digits[point:]
	}
	return append(append(dst, digits...), '"'), nil
}
