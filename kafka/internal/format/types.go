package format

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/tidwall/gjson"

	"github.com/deltaskip/deltaskip/schema"
)

// The parameters of decimals and enums.
const (
	ScaleParameter     = "scale"
	PrecisionParameter = "connect.decimal.precision"
	AllowedParameter   = "allowed" // the values, with commas between them
)

const maxPrecision = 38 // of Delta's decimals

// A dataType is a type as Kafka Connect's JSON declares it. Avro schemas are translated to this form. A nil *dataType
// is unknown: its values stay as they are.
type dataType struct {
	Type       string // such as "int32" or "long". An Avro record is a "struct"
	Name       string // of the logical type
	Field      string // the name of the field that has this type
	Optional   bool
	Default    json.RawMessage // in the form of the type's values; nil if there is none
	Parameters map[string]any
	Fields     []*dataType // of a struct
	Items      *dataType   // of an array; after resolve, also the values of a map
	Values     *dataType   // of a map

	branches    []*dataType // of an Avro union of several types. Its values are pairs: [position, value]
	connectType string      // such as "int16", if Avro has a wider Type in its place

	// resolve sets these.
	logical
	scale  int // of a decimal
	fields map[string]*dataType
	names  []string // of a struct's fields
	schema *Schema  // of a struct

	hasIntervals bool // the type or one of its parts is an interval that comes as a number

	doubted bool // a warning has named the field
	adapted bool // the fields have been compared with the table's columns
}

var primitives = map[string]arrow.DataType{
	"null":    arrow.Null,
	"boolean": arrow.FixedWidthTypes.Boolean,
	"int8":    arrow.PrimitiveTypes.Int8,
	"int16":   arrow.PrimitiveTypes.Int16,
	"int32":   arrow.PrimitiveTypes.Int32,
	"int":     arrow.PrimitiveTypes.Int32,
	"int64":   arrow.PrimitiveTypes.Int64,
	"long":    arrow.PrimitiveTypes.Int64,
	"float":   arrow.PrimitiveTypes.Float32,
	"float32": arrow.PrimitiveTypes.Float32,
	"double":  arrow.PrimitiveTypes.Float64,
	"float64": arrow.PrimitiveTypes.Float64,
	"string":  arrow.BinaryTypes.String,
	"enum":    arrow.BinaryTypes.String,
	"bytes":   arrow.BinaryTypes.Binary,
	"fixed":   arrow.BinaryTypes.Binary,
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
	t.Items = cmp.Or(t.Items, t.Values)
	parts := t.Fields
	if t.Type == "array" || t.Type == "map" {
		parts = []*dataType{t.Items}
	}
	t.hasIntervals = t.Name == intervalInMicros
	for _, branch := range t.branches {
		if err := branch.resolve(depth + 1); err != nil {
			return err
		}
		t.hasIntervals = t.hasIntervals || branch.hasIntervals
	}
	var fields []arrow.Field
	t.fields = map[string]*dataType{}
	for _, part := range parts {
		if err := part.resolve(depth + 1); err != nil {
			return err
		}
		t.fields[part.Field] = part
		t.hasIntervals = t.hasIntervals || part.hasIntervals
		if part.arrow != arrow.Null { // a field that is always null needs no column
			fields = append(fields, arrow.Field{Name: part.Field, Type: part.arrow, Nullable: true})
		}
	}

	t.scale = t.parameter(ScaleParameter)
	logical, isLogical := logicals[t.Name]
	t.logical = logical
	switch {
	case t.branches != nil:
		t.arrow = arrow.BinaryTypes.String
	case isLogical:
		if t.arrow == nil {
			t.arrow = t.decimalType()
		}
	case t.Type == "struct":
		t.arrow = arrow.StructOf(fields...)
		t.schema = newSchema(fields, t.fields)
		for _, f := range t.Fields {
			t.names = append(t.names, f.Field)
		}
	case t.Type == "array":
		t.arrow = arrow.ListOf(t.Items.arrow)
	case t.Type == "map":
		t.arrow = arrow.MapOf(arrow.BinaryTypes.String, t.Items.arrow)
	case primitives[t.Type] != nil:
		t.arrow = primitives[t.Type]
	default:
		return fmt.Errorf("the type %q is unknown, or contains itself", t.Type)
	}
	return nil
}

// parameter returns a parameter that is a number or its text, or 0.
func (t *dataType) parameter(name string) int {
	n, _ := strconv.Atoi(fmt.Sprint(t.Parameters[name]))
	return n
}

func (t *dataType) decimalType() arrow.DataType {
	precision := t.parameter(PrecisionParameter)
	if t.scale < 0 || t.scale > maxPrecision || precision > maxPrecision {
		return arrow.BinaryTypes.String // Delta has no such decimal
	}
	if precision <= 0 {
		precision = maxPrecision // a value with more digits makes its message a misfit
	}
	return &arrow.Decimal128Type{Precision: int32(max(precision, t.scale)), Scale: int32(t.scale)}
}

// appendValue appends a value of Kafka Connect's JSON as plain JSON.
func (t *dataType) appendValue(dst []byte, v gjson.Result, infinity Infinity) ([]byte, error) {
	if t != nil && t.infinite != nil {
		if sign := t.infinite(v); sign != 0 {
			return infinity.append(dst, sign, t.arrow)
		}
	}
	if t != nil && t.convert != nil && v.Type != gjson.Null {
		return t.convert(t, dst, v)
	}
	if t != nil && t.branches != nil && v.Type != gjson.Null {
		branch, value := t.branch(v)
		text, err := branch.appendValue(nil, value, infinity)
		return gjson.AppendJSONString(dst, string(text)), err
	}
	if t == nil || v.Type != gjson.JSON {
		return append(dst, v.Raw...), nil
	}
	isObject := v.IsObject() || t.Type == "map"
	opening, closing := byte('['), byte(']')
	if isObject {
		opening, closing = '{', '}'
	}
	dst = append(dst, opening)
	for key, element := range v.ForEach {
		name := key.Raw
		part := t.Items
		if t.Type == "struct" {
			part = t.fields[key.Str]
		} else if t.Type == "map" && v.IsArray() { // pairs of key and value, because the keys aren't strings
			name = string(gjson.AppendJSONString(nil, element.Get("0").String()))
			element = element.Get("1")
		}
		dst = appendComma(dst)
		if isObject {
			dst = appendName(dst, name)
		}
		var err error
		dst, err = part.appendValue(dst, element, infinity)
		if err != nil {
			return nil, err
		}
	}
	return append(dst, closing), nil
}

// branch returns the type and the value that a value of a union has.
func (t *dataType) branch(v gjson.Result) (*dataType, gjson.Result) {
	return t.branches[v.Get("0").Int()], v.Get("1")
}

// appendComma appends a comma, unless an object or an array has just begun.
func appendComma(dst []byte) []byte {
	if last := dst[len(dst)-1]; last == '{' || last == '[' {
		return dst
	}
	return append(dst, ',')
}

// appendName begins a member of an object.
func appendName(dst []byte, quoted string) []byte {
	dst = append(dst, quoted...)
	return append(dst, ':')
}
