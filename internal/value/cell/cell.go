// Package cell converts between single values and Arrow arrays.
package cell

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// At returns value i of an array that has the stored form of t, whether it is NULL or not. The value is valid as long
// as the array. If t is nested and the array is not, the value has no contents.
func At(a arrow.Array, t schema.Type, i int) predicate.Value {
	v := predicate.Value{Type: t}
	switch a := a.(type) {
	case *array.Boolean:
		if a.Value(i) {
			v.I = 1
		}
	case *array.Int8:
		v.I = int64(a.Value(i))
	case *array.Int16:
		v.I = int64(a.Value(i))
	case *array.Int32:
		v.I = int64(a.Value(i))
	case *array.Int64:
		v.I = a.Value(i)
	case *array.Date32:
		v.I = int64(a.Value(i))
	case *array.Timestamp:
		v.I = int64(a.Value(i))
	case *array.Float32:
		v.F = float64(a.Value(i))
	case *array.Float64:
		v.F = a.Value(i)
	case *array.Decimal128:
		v.D = a.Value(i)
	case *array.String:
		v.S = a.Value(i)
	case *array.Binary:
		v.S = a.ValueString(i)
	case *array.Struct:
		if t.Kind == schema.Struct {
			return structAt(a, t, i)
		}
	case array.ListLike:
		if t.Kind == schema.Array || t.Kind == schema.Map {
			return listAt(a, t, i)
		}
	}
	return v
}

// OrNull is like [At], but returns NULL where the array has one.
func OrNull(a arrow.Array, t schema.Type, i int) predicate.Value {
	if a.IsNull(i) {
		return predicate.NullOf(t)
	}
	return At(a, t, i)
}

func structAt(a *array.Struct, t schema.Type, i int) predicate.Value {
	return predicate.StructOf(t, func(field int) predicate.Value {
		f := t.Nested.Fields[field]
		stored, ok := a.DataType().(*arrow.StructType).FieldIdx(f.Name)
		if !ok { // a void field
			return predicate.NullOf(f.Type)
		}
		return OrNull(a.Field(stored), f.Type, i)
	})
}

func listAt(a array.ListLike, t schema.Type, i int) predicate.Value {
	start, end := a.ValueOffsets(i)
	from := func(values arrow.Array, t schema.Type) func(int) predicate.Value {
		return func(j int) predicate.Value { return OrNull(values, t, int(start)+j) }
	}
	if t.Kind == schema.Array {
		return predicate.ArrayOf(t, int(end-start), from(a.ListValues(), t.Nested.Elem))
	}
	entries := a.ListValues().(*array.Struct)
	return predicate.MapOf(t, int(end-start), from(entries.Field(0), t.Nested.Key),
		from(entries.Field(1), t.Nested.Elem))
}

// Below returns the values at a path of struct fields, or nil if they aren't stored, as for a void field. a may be nil.
// The result is valid as long as a.
func Below(a arrow.Array, path []string) arrow.Array {
	for _, name := range path {
		parent, ok := a.(*array.Struct)
		if !ok {
			return nil
		}
		i, stored := parent.DataType().(*arrow.StructType).FieldIdx(name)
		if !stored {
			return nil
		}
		a = parent.Field(i)
	}
	return a
}

// A Row is a [predicate.Row] of arrays in the stored form.
type Row struct {
	Columns []*schema.Column
	Arrays  []arrow.Array // parallel to Columns
	Index   int           // position in the arrays
}

// Of returns the values of a column, or nil.
func (r *Row) Of(c *schema.Column) arrow.Array {
	if i := slices.Index(r.Columns, c); i >= 0 {
		return r.Arrays[i]
	}
	return nil
}

// Value implements [predicate.Row].
func (r *Row) Value(c *schema.Column) predicate.Value { return OrNull(r.Of(c), c.Type, r.Index) }

// Append appends a value to a builder of its stored form. It returns false if the builder has a type that no value has.
func Append(b array.Builder, v predicate.Value) bool {
	if v.Null {
		b.AppendNull()
		return true
	}
	switch b := b.(type) {
	case *array.BooleanBuilder:
		b.Append(v.I != 0)
	case *array.Int8Builder:
		b.Append(int8(v.I))
	case *array.Int16Builder:
		b.Append(int16(v.I))
	case *array.Int32Builder:
		b.Append(int32(v.I))
	case *array.Int64Builder:
		b.Append(v.I)
	case *array.Date32Builder:
		b.Append(arrow.Date32(v.I))
	case *array.TimestampBuilder:
		b.Append(arrow.Timestamp(v.I))
	case *array.Float32Builder:
		b.Append(float32(v.F))
	case *array.Float64Builder:
		b.Append(v.F)
	case *array.Decimal128Builder:
		b.Append(v.D)
	case *array.StringBuilder:
		b.Append(v.S)
	case *array.BinaryBuilder:
		b.AppendString(v.S)
	case *array.ListBuilder:
		b.Append(true)
		return v.Type.Kind == schema.Array &&
			all(v.Len(), func(i int) bool { return Append(b.ValueBuilder(), v.At(i)) })
	case *array.MapBuilder:
		b.Append(true)
		return all(v.Len(), func(i int) bool {
			return Append(b.KeyBuilder(), v.Key(i)) && Append(b.ItemBuilder(), v.At(i))
		})
	case *array.StructBuilder:
		b.Append(true)
		return v.Type.Kind == schema.Struct && len(v.Type.Nested.Fields) == b.NumField() &&
			all(b.NumField(), func(i int) bool { return Append(b.FieldBuilder(i), v.At(i)) })
	default:
		return false
	}
	return true
}

func all(n int, holds func(i int) bool) bool {
	for i := range n {
		if !holds(i) {
			return false
		}
	}
	return true
}
