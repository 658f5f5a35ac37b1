package predicate

import (
	"cmp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/schema"
)

// A Value is a SQL value, or NULL. Type.Kind determines which field has the value. For arrays, maps and structs, see
// [ArrayOf], [MapOf] and [StructOf].
type Value struct {
	Type schema.Type
	Null bool
	// I holds Boolean (0 or 1), Byte, Short, Integer, Long, Date (days), Timestamp and TimestampNTZ (microseconds).
	I int64
	F float64        // Float (a float32, widened) and Double
	D decimal128.Num // Decimal, as the unscaled value
	S string         // String, and Binary as its bytes

	contents *contents // Array, Map and Struct; nil if it is only known that the value is not NULL
}

// NullOf returns the NULL of type t.
func NullOf(t schema.Type) Value { return Value{Type: t, Null: true} }

// BoolOf returns a Boolean value.
func BoolOf(b bool) Value {
	v := Value{Type: schema.Type{Kind: schema.Boolean}}
	if b {
		v.I = 1
	}
	return v
}

// IntOf returns a value of a kind that is stored in Value.I: an integer, a date in days, or a timestamp in
// microseconds.
func IntOf(k schema.Kind, i int64) Value { return Value{Type: schema.Type{Kind: k}, I: i} }

// FloatOf returns a Float or Double value. For a Float, f must be representable as a float32.
func FloatOf(k schema.Kind, f float64) Value { return Value{Type: schema.Type{Kind: k}, F: f} }

// StringOf returns a String value.
func StringOf(s string) Value { return Value{Type: schema.Type{Kind: schema.String}, S: s} }

// binaryOf returns a Binary value with the bytes of s.
func binaryOf(s string) Value { return Value{Type: schema.Type{Kind: schema.Binary}, S: s} }

// DecimalOf returns a Decimal value, given its unscaled value.
func DecimalOf(unscaled decimal128.Num, precision, scale uint8) Value {
	return Value{Type: schema.Type{Kind: schema.Decimal, Precision: precision, Scale: scale}, D: unscaled}
}

// A Row returns the values of one row.
type Row interface {
	// Value returns the value of c in this row, with type c.Type. c is a column of the bound predicate.
	// For an array, a map or a struct, a Value with only its Type is enough unless [Predicate.LooksInside] is true.
	Value(c *schema.Column) Value
}

// An EvalError is an ANSI runtime error, such as a failed cast, an overflow or a division by zero.
type EvalError struct {
	Class   string // Spark's error class, such as CAST_INVALID_INPUT
	Message string
}

func (e *EvalError) Error() string { return "[" + e.Class + "] " + e.Message }

// Compare compares v and w like Spark. Both must have the same type, and neither may be NULL. false is less than true.
// NaN is equal to itself and greater than any number. -0.0 equals 0.0. Strings and binary values are compared by
// unsigned bytes, and decimals by value. The result is meaningless for strings with a collation other than the binary
// one; see [Comparable].
func (v Value) Compare(w Value) int {
	switch v.Type.Kind {
	case schema.Float, schema.Double:
		return compareFloats(v.F, w.F)
	case schema.Decimal:
		return compareDecimals(v.D, v.Type.Scale, w.D, w.Type.Scale)
	case schema.String, schema.Binary:
		return strings.Compare(v.S, w.S)
	}
	return cmp.Compare(v.I, w.I)
}

// Comparable reports whether [Value.Compare] orders the values of a type like Spark.
func Comparable(t schema.Type) bool {
	if _, _, ok := intervalRange(t); ok {
		return true
	}
	return t.Kind >= schema.Boolean && t.Kind <= schema.TimestampNTZ && t.Collation == ""
}

func compareFloats(a, b float64) int {
	switch aNaN, bNaN := a != a, b != b; {
	case aNaN && bNaN:
		return 0
	case aNaN:
		return 1
	case bNaN:
		return -1
	}
	return cmp.Compare(a, b)
}
