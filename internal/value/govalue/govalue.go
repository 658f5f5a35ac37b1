// Package govalue decides what a Go value stands for in a column. The fields of structs (package records) and the
// parameters of predicates (package predicate) both ask it, so a parameter finds the row that the same value has made.
//
// The answer depends on the column. A net.IP is the text "10.0.0.1" in a string column, and its bytes in a binary one.
// If a parameter were always bytes, "address <> ?" would be true for the very row that it is meant to keep.
package govalue

import (
	"encoding"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// A Form is the way in which the values of a Go type become those of a column.
type Form uint8

// The forms.
const (
	None       Form = iota // the type is nested, or doesn't fit the column
	Underlying             // the boolean, number, string or bytes that the type is defined as
	Time                   // the time.Time that the type is defined as
	Text                   // the result of [TextOf], read as the column's type
	Pointer                // NULL, or the value that it points to
	Optional               // NULL unless field 1, Valid, is true; otherwise field 0
	Driver                 // the result of [DriverValue]
)

// A Type describes a Go type. It is immutable.
type Type struct {
	reflect.Type
	// HasText is set if MarshalText and UnmarshalText stand for a whole value.
	HasText bool
	// Nullable is set if the method Value of the type is known to return nil for some values. See [Type.IsNull].
	Nullable bool
	// Wraps is set for a struct that stands for the one value that its method Value returns, such as pgtype.Numeric.
	Wraps bool

	optional bool
	valuer   bool
	held     reflect.Type // of what Value returns for a value that is not NULL; nil if unknown
}

var (
	timeType = reflect.TypeFor[time.Time]()
	dateType = reflect.TypeFor[arrow.Date32]()
	textType = reflect.TypeFor[interface {
		encoding.TextMarshaler
		encoding.TextUnmarshaler
	}]()

	types sync.Map // *Type by reflect.Type
)

// Of describes a type.
func Of(of reflect.Type) *Type {
	if t, ok := types.Load(of); ok {
		return t.(*Type)
	}
	t := &Type{Type: of, HasText: hasOwnMethods(of, textType), valuer: hasOwnMethods(of, valuerType)}
	if t.valuer {
		t.describeValuer()
	}
	types.Store(of, t)
	return t
}

// hasOwnMethods reports whether a type, or a pointer to it, has methods that stand for a whole value. A struct may only
// have them from a type that it embeds. Such methods know nothing of its other fields, and fail on an embedded nil.
func hasOwnMethods(t, methods reflect.Type) bool {
	if !reflect.PointerTo(t).Implements(methods) {
		return false
	}
	if t.Kind() != reflect.Struct {
		return true
	}
	var embedded reflect.Type
	visible := 0
	for f := range t.Fields() {
		if f.Anonymous && (f.Type.Implements(methods) || reflect.PointerTo(f.Type).Implements(methods)) {
			embedded = f.Type
		}
		if f.IsExported() || f.Anonymous {
			visible++
		}
	}
	return embedded == nil || visible == 1 && hasOwnMethods(embedded, methods)
}

// IsBytes reports whether the type is a slice or an array of bytes.
func (t *Type) IsBytes() bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

// IsScalar reports whether the type is defined as a boolean, a number, a string or bytes.
func (t *Type) IsScalar() bool { return scalarTypes[t.Kind()].Kind != schema.Invalid || t.IsBytes() }

// IsTime reports whether the type is time.Time, or is defined as it.
func (t *Type) IsTime() bool { return t.Kind() == reflect.Struct && t.ConvertibleTo(timeType) }

// IsOptional reports whether the type is made like sql.Null, as uuid.NullUUID and those of database drivers are.
func (t *Type) IsOptional() bool { return t.optional }

func (t *Type) isTextual() bool { return t.Kind() == reflect.String || t.IsBytes() }

// In returns the form of the type's values in a column. For a value that meets no column, the kind is Invalid.
//
// A type's text and its underlying value come before its method Value, which is written for other databases: there a
// UUID may be a string, although the column is binary.
func (t *Type) In(column schema.Kind) Form {
	switch {
	case t.Kind() == reflect.Pointer:
		return Pointer
	case t.optional && (column != schema.String || !t.needsDriverForText()):
		return Optional
	case column.Container():
		return None
	case t.Wraps && t.driverFits(column):
		return Driver
	case t.IsTime() && (column == schema.Invalid || isTime(column)):
		return Time
	case t.usesText(column):
		return Text
	case t.underlyingFits(column):
		return Underlying
	case t.valuer && t.driverFits(column):
		return Driver
	}
	return None
}

// needsDriverForText reports whether only the method Value of an optional type gives its text, as for pgtype.UUID.
func (t *Type) needsDriverForText() bool {
	content := Of(t.Field(0).Type)
	return t.held != nil && t.held.Kind() == reflect.String && content.Kind() != reflect.String &&
		content.Kind() != reflect.Pointer && !content.HasText
}

func (t *Type) usesText(column schema.Kind) bool {
	switch {
	case !t.HasText || t.IsTime():
		return false
	case !t.IsScalar():
		return true
	case t.isTextual():
		return column != schema.Binary
	}
	return column == schema.String // a number with a name, such as slog.Level
}

// underlyingFits reports whether the underlying values mean the same as those of a column. Each value must still
// convert exactly.
func (t *Type) underlyingFits(column schema.Kind) bool {
	switch {
	case !t.IsScalar():
		return false
	case column == schema.Invalid:
		return !t.valuer
	case t.Type == dateType:
		return column == schema.Date
	case t.Kind() == reflect.Bool:
		return column == schema.Boolean
	case t.Kind() == reflect.String:
		return column == schema.String || column == schema.Binary || column == schema.Decimal
	case t.IsBytes():
		return column == schema.Binary || column == schema.String && !t.valuer
	}
	return isNumber(column)
}

// driverFits reports whether the results of the method Value may fit a column. Any column reads a text.
func (t *Type) driverFits(column schema.Kind) bool {
	if t.held == nil || column == schema.Invalid {
		return true
	}
	held := Of(t.held)
	return held.isTextual() || held.In(column) != None
}

// NewColumn returns the type of a new column for the values of a type that is not nested, no pointer and not optional.
func (t *Type) NewColumn() schema.Type {
	switch {
	case t.Wraps && t.held != nil:
		return Of(t.held).NewColumn()
	case t.IsTime():
		return schema.Type{Kind: schema.Timestamp}
	case t.Type == dateType:
		return schema.Type{Kind: schema.Date}
	case t.HasText || t.Wraps:
		return schema.Type{Kind: schema.String}
	case t.IsBytes():
		return schema.Type{Kind: schema.Binary}
	}
	return scalarTypes[t.Kind()]
}

// scalarTypes are the narrowest Delta types that hold all values of Go's.
var scalarTypes = map[reflect.Kind]schema.Type{
	reflect.Bool:    {Kind: schema.Boolean},
	reflect.String:  {Kind: schema.String},
	reflect.Int8:    {Kind: schema.Byte},
	reflect.Int16:   {Kind: schema.Short},
	reflect.Int32:   {Kind: schema.Integer},
	reflect.Int64:   {Kind: schema.Long},
	reflect.Int:     {Kind: schema.Long},
	reflect.Uint8:   {Kind: schema.Short},
	reflect.Uint16:  {Kind: schema.Integer},
	reflect.Uint32:  {Kind: schema.Long},
	reflect.Uint64:  {Kind: schema.Decimal, Precision: 20},
	reflect.Uint:    {Kind: schema.Decimal, Precision: 20},
	reflect.Float32: {Kind: schema.Float},
	reflect.Float64: {Kind: schema.Double},
}

func isNumber(k schema.Kind) bool { return k >= schema.Byte && k <= schema.Decimal }
func isTime(k schema.Kind) bool   { return k >= schema.Date && k <= schema.TimestampNTZ }

// TextOf returns the text of an addressable value whose form in a column is [Text].
func TextOf(v reflect.Value, column schema.Kind) ([]byte, error) {
	if r, ok := v.Addr().Interface().(*big.Rat); ok && isNumber(column) { // its own text is a fraction such as 1/8
		if digits, exact := r.FloatPrec(); exact {
			return []byte(r.FloatString(digits)), nil
		}
	}
	return v.Addr().Interface().(encoding.TextMarshaler).MarshalText()
}

// TimeOf returns a value whose form is [Time].
func TimeOf(v reflect.Value) time.Time {
	if v.Type() != timeType {
		v = v.Convert(timeType)
	}
	t, _ := reflect.TypeAssert[time.Time](v)
	return t
}

// AppendFloatDigits appends the number that a float stands for in a column of integers or decimals: all digits of an
// integer, and the shortest digits of a fraction, such as 19.99.
func AppendFloatDigits(dst []byte, v float64, bits int) []byte {
	if v == math.Trunc(v) {
		return strconv.AppendFloat(dst, v, 'f', 0, bits)
	}
	return strconv.AppendFloat(dst, v, 'g', -1, bits)
}
