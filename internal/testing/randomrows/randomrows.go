// Package randomrows draws nested types and their values, and builds Arrow arrays of them in random representations.
//
// A value is nil for NULL, a bool, a float64, a string for strings and binary values, a [decimal128.Num] for the digits
// of a decimal, an int64 for integers, days and microseconds, or a []any. That has the fields of a struct, the elements
// of a list, or the entries of a map, each of which is a []any with a key and a value. A variant is a struct of value
// and metadata.
package randomrows

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/schema"
)

// A Source makes all random choices.
type Source struct{ *rand.Rand }

// New returns a source whose choices only depend on the seed.
func New(seed uint64) Source { return Source{rand.New(rand.NewPCG(seed, 0))} }

func pick[T any](s Source, among ...T) T { return among[s.IntN(len(among))] }

func (s Source) oneIn(n int) bool { return s.IntN(n) == 0 }

// Type returns a type in SQL that nests at most depth deep. Structs outside of lists and maps may have void fields.
func (s Source) Type(depth int) string { return s.typeBelow(depth, "", "void") }

func (s Source) typeBelow(depth int, extraFields ...string) string {
	switch kind := s.IntN(5); {
	case depth > 0 && kind == 0:
		return "array<" + s.typeBelow(depth-1, "") + ">"
	case depth > 0 && kind == 1:
		return "map<" + pick(s, "string", "int", "date") + "," + s.typeBelow(depth-1, "") + ">"
	case depth > 0 && kind <= 3:
		var fields []string
		for i := range 1 + s.IntN(3) {
			if extra := pick(s, extraFields...); extra != "" && s.oneIn(3) {
				fields = append(fields, fmt.Sprintf("x%d:%s", i, extra))
			}
			fields = append(fields, fmt.Sprintf("f%d:%s", i, s.typeBelow(depth-1, extraFields...)))
		}
		return "struct<" + strings.Join(fields, ",") + ">"
	}
	return pick(s, "boolean", "tinyint", "smallint", "int", "bigint", "float", "double", "decimal(5,2)",
		"decimal(18,0)",
		"decimal(20,2)", "decimal(38,10)", "string", "string", "binary", "date", "timestamp",
		"timestamp_ntz", "variant")
}

var variantFields = []*schema.Field{
	{Name: "value", Type: schema.Type{Kind: schema.Binary}}, {Name: "metadata", Type: schema.Type{Kind: schema.Binary}},
}

// fieldsOf returns the fields that data files have for a struct or a variant.
func fieldsOf(t schema.Type) []*schema.Field {
	if t.Kind == schema.Variant {
		return variantFields
	}
	return slices.DeleteFunc(slices.Clone(t.Nested.Fields), func(f *schema.Field) bool {
		return f.Type.Kind == schema.Void
	})
}

// Values returns n values of a type. Some sets have no NULL, and some only small values, so that narrower types can
// hold them.
func (s Source) Values(t schema.Type, n int) []any {
	d := drawer{Source: s, nullEvery: pick(s, 1_000_000, 4, 4, 2), small: s.oneIn(2)}
	values := make([]any, n)
	for i := range values {
		values[i] = d.orNull(t)
	}
	return values
}

type drawer struct {
	Source
	nullEvery int
	small     bool
}

func (d drawer) orNull(t schema.Type) any {
	if d.oneIn(d.nullEvery) {
		return nil
	}
	return d.value(t)
}

func (d drawer) integer(bits int) int64 {
	if d.small {
		return int64(d.IntN(100))
	}
	most := int64(math.MaxInt64 >> (64 - bits))
	return pick(d.Source, most, -most-1, 0, -1, d.Int64N(most), -d.Int64N(most))
}

func (d drawer) value(t schema.Type) any {
	parts := []any{}
	switch t.Kind {
	case schema.Boolean:
		return d.oneIn(2)
	case schema.Byte, schema.Short, schema.Integer, schema.Long:
		return d.integer(8 << (t.Kind - schema.Byte))
	case schema.Float, schema.Double:
		if t.Kind == schema.Double && !d.small {
			return d.NormFloat64()
		}
		return pick(d.Source, math.NaN(), math.Inf(-1), math.Copysign(0, -1), float64(d.Float32()))
	case schema.Decimal:
		if d.small {
			return decimal128.FromI64(d.integer(8) * 100)
		}
		most := decimal128.GetMaxValue(int32(t.Precision))
		return pick(d.Source, most, most.Negate(), decimal128.FromI64(d.integer(16)))
	case schema.String:
		return pick(d.Source, "", "a", "é", "grüße 😀", "a text of more than twelve bytes", fmt.Sprint(d.Uint64()))
	case schema.Binary:
		return pick(d.Source, "", "\x00", "\xff\xfe", "more than twelve bytes \x80")
	case schema.Date:
		return d.integer(20)
	case schema.Timestamp, schema.TimestampNTZ:
		if d.small {
			return d.integer(8) * 1_000_000
		}
		return d.integer(56)
	case schema.Variant:
		return pick(d.Source, []any{"\x0c\x07", "\x01\x00\x00"}, []any{"\x00", "\x01\x00\x00"},
			[]any{"\x02\x01\x00\x00\x02\x0c\x07", "\x01\x01\x00\x01a"})
	case schema.Struct:
		for _, f := range fieldsOf(t) {
			parts = append(parts, d.orNull(f.Type))
		}
	case schema.Array:
		for range pick(d.Source, 0, 1, 2, 2, 5) {
			parts = append(parts, d.orNull(t.Nested.Elem))
		}
	case schema.Map:
		for i := range d.IntN(3) {
			var key any = int64(i)
			if t.Nested.Key.Kind == schema.String {
				key = strings.Repeat("k", i)
			}
			parts = append(parts, []any{key, d.orNull(t.Nested.Elem)})
		}
	}
	return parts
}

// Text returns a value as text. Equal values have equal texts, also NaN.
func Text(v any) string {
	switch v := v.(type) {
	case []any:
		texts := make([]string, len(v))
		for i, part := range v {
			texts[i] = Text(part)
		}
		return "[" + strings.Join(texts, " ") + "]"
	case string:
		return fmt.Sprintf("%q", v)
	case decimal128.Num:
		return v.BigInt().String()
	}
	return fmt.Sprint(v)
}

// At returns value i of an array that a parquet reader has made.
func At(a arrow.Array, i int) any {
	if a.IsNull(i) {
		return nil
	}
	parts := []any{}
	switch a := a.(type) {
	case array.ExtensionArray:
		return At(a.Storage(), i)
	case *array.Struct:
		for f := range a.NumField() {
			parts = append(parts, At(a.Field(f), i))
		}
	case array.ListLike:
		for j, end := a.ValueOffsets(i); j < end; j++ {
			parts = append(parts, At(a.ListValues(), int(j)))
		}
	case *array.Boolean:
		return a.Value(i)
	case *array.Int8:
		return int64(a.Value(i))
	case *array.Int16:
		return int64(a.Value(i))
	case *array.Int32:
		return int64(a.Value(i))
	case *array.Int64:
		return a.Value(i)
	case *array.Float32:
		return float64(a.Value(i))
	case *array.Float64:
		return a.Value(i)
	case *array.Decimal128:
		return a.Value(i)
	case *array.String:
		return strings.Clone(a.Value(i))
	case *array.Binary:
		return string(a.Value(i))
	case *array.Date32:
		return int64(a.Value(i))
	case *array.Timestamp:
		return int64(a.Value(i))
	default:
		n, _ := new(big.Int).SetString(a.ValueStr(i), 10)
		return n.Int64()
	}
	return parts
}
