package format

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"
	"github.com/twmb/avro"
)

const (
	maxDepth = 100   // of types
	maxScale = 16383 // of decimals, as in PostgreSQL
)

// A dataType is a type of Kafka Connect or of Avro. A nil *dataType is unknown: its values stay as they are.
type dataType struct {
	kind    string // as the schema spells it, such as "int32" or "long". An Avro record is a "struct"
	logical logical
	scale   int // of a decimal
	arrow   arrow.DataType

	element *dataType            // of an array, or the values of a map
	names   []string             // of the fields of a struct
	fields  map[string]*dataType // of a struct
	schema  *arrow.Schema        // of a struct

	avro *avro.Schema // decodes the messages of an Avro schema; nil in its parts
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
	"io.debezium.data.VariableScaleDecimal":   {arrow.BinaryTypes.String, convertVariableDecimal},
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

// addField adds a field to a struct.
func (t *dataType) addField(name string, field *dataType) {
	if t.fields == nil {
		t.fields = map[string]*dataType{}
	}
	t.names, t.fields[name] = append(t.names, name), field
}

// field returns the type of a field, or nil if it is unknown.
func (t *dataType) field(name string) *dataType {
	if t == nil {
		return nil
	}
	return t.fields[name]
}

// complete chooses the type of the column, once the parts of t are known. precision is 0 if the schema has none.
func (t *dataType) complete(logicalName string, precision int) (*dataType, error) {
	switch t.kind {
	case "struct":
		var fields []arrow.Field
		for _, name := range t.names {
			if field := t.fields[name].arrow; field != arrow.Null {
				fields = append(fields, arrow.Field{Name: name, Type: field, Nullable: true})
			}
		}
		t.arrow, t.schema = arrow.StructOf(fields...), arrow.NewSchema(fields, nil)
	case "array":
		t.arrow = arrow.ListOf(t.element.arrow)
	case "map":
		t.arrow = arrow.MapOf(arrow.BinaryTypes.String, t.element.arrow)
	default:
		if t.arrow = primitives[t.kind]; t.arrow == nil {
			return nil, fmt.Errorf("the type %q is unknown, or contains itself", t.kind)
		}
	}
	t.logical = logicals[logicalName]
	switch {
	case t.logical.arrow != nil:
		t.arrow = t.logical.arrow
	case t.logical.convert == nil:
	case t.scale < 0 || t.scale > 38: // Delta has no such decimal
		t.arrow = arrow.BinaryTypes.String
	default:
		if precision <= 0 || precision > 38 {
			precision = 38
		}
		t.arrow = &arrow.Decimal128Type{Precision: int32(max(precision, t.scale)), Scale: int32(t.scale)}
	}
	return t, nil
}

// appendValue appends a value of Kafka Connect's JSON as plain JSON.
func (t *dataType) appendValue(dst []byte, v gjson.Result) (_ []byte, err error) {
	switch {
	case t != nil && t.logical.convert != nil && v.Type != gjson.Null:
		return t.logical.convert(t, dst, v)
	case t == nil || v.Type != gjson.JSON:
		return append(dst, v.Raw...), nil
	}
	isObject := v.IsObject() || t.kind == "map"
	brackets := "[]"
	if isObject {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for key, member := range v.ForEach {
		part := t.element
		if t.kind == "struct" {
			part = t.fields[key.Str]
		} else if t.kind == "map" && v.IsArray() { // pairs, because the keys aren't strings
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

// withoutZone removes the Z that Debezium appends to dates and local times.
func withoutZone(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	return gjson.AppendJSONString(dst, strings.TrimSuffix(v.String(), "Z")), nil
}

func convertDecimal(t *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	if v.Type == gjson.Number { // decimal.format=NUMERIC
		return append(append(append(dst, '"'), v.Raw...), '"'), nil
	}
	return appendDecimal(dst, v.Str, int64(t.scale))
}

func convertVariableDecimal(_ *dataType, dst []byte, v gjson.Result) ([]byte, error) {
	return appendDecimal(dst, v.Get("value").Str, v.Get("scale").Int())
}

// appendDecimal appends a decimal as a string. unscaled is a big-endian two's complement in base64.
func appendDecimal(dst []byte, unscaled string, scale int64) ([]byte, error) {
	raw, err := base64.StdEncoding.DecodeString(unscaled)
	if err != nil || len(raw) == 0 || len(raw) > 1<<16 || scale > maxScale || scale < -maxScale {
		return nil, errors.New("the value is not a decimal in base64")
	}
	n := new(big.Int).SetBytes(raw)
	if dst = append(dst, '"'); raw[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(raw))), n)
		dst = append(dst, '-')
	}
	digits := n.String()
	if scale <= 0 {
		return append(append(append(dst, digits...), strings.Repeat("0", int(-scale))...), '"'), nil
	}
	digits = strings.Repeat("0", max(int(scale)+1-len(digits), 0)) + digits
	point := len(digits) - int(scale)
	return append(append(append(append(dst, digits[:point]...), '.'), digits[point:]...), '"'), nil
}
