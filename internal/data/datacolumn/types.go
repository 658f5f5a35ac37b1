package datacolumn

import (
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/schema"
)

// variant is how data files hold a variant (Delta protocol, "Variant data in Parquet").
var variant = &schema.Nested{Name: "variant", Fields: []*schema.Field{
	{Name: "value", PhysicalName: "value", Type: schema.Type{Kind: schema.Binary}},
	{Name: "metadata", PhysicalName: "metadata", Type: schema.Type{Kind: schema.Binary},
		Metadata: map[string]any{"variant": "true"}}, // Spark's mark in Arrow, which [schema.FromArrow] knows
}}

// IsVariant reports whether a result of [Storage] stands for a variant.
func IsVariant(t schema.Type) bool { return t.Nested == variant }

// IsSingleValue reports whether a struct that [Storage] has returned stands for a variant or for a user-defined type.
// Its fields are no columns of the table.
func IsSingleValue(t schema.Type) bool { return t.Kind == schema.Struct && t.Nested.Name != "" }

// Storage returns the type in which data files hold values of t. At any depth, a variant becomes a struct of value and
// metadata, a user-defined type its SQL type, and an interval its months or microseconds.
func Storage(t schema.Type) schema.Type {
	switch {
	case t.Kind == schema.Variant:
		return schema.Type{Kind: schema.Struct, Nested: variant}
	case t.Nested == nil || IsVariant(t):
		return t
	case t.Kind == schema.Unknown && t.Nested.SQLType.Kind != schema.Invalid:
		stored := Storage(t.Nested.SQLType)
		if stored.Kind == schema.Struct && !IsVariant(stored) {
			stored.Nested.Name = t.Nested.Name
		}
		return stored
	case t.Kind == schema.Interval && t.Nested.Name != "interval":
		if strings.HasSuffix(t.Nested.Name, "year") || strings.HasSuffix(t.Nested.Name, "month") {
			return schema.Type{Kind: schema.Integer}
		}
		return schema.Type{Kind: schema.Long}
	}
	nested := *t.Nested
	nested.Key = Storage(nested.Key)
	nested.Elem = Storage(nested.Elem)
	nested.Fields = slices.Clone(nested.Fields)
	for i, f := range nested.Fields {
		nested.Fields[i] = StorageField(f)
	}
	t.Nested = &nested
	return t
}

// StorageField returns a copy of a field with the type that [Storage] gives.
func StorageField(f *schema.Field) *schema.Field {
	stored := *f
	stored.Type = Storage(f.Type)
	return &stored
}

// ErrVoid reports a shape for which the protocol forbids writing data files ("Void Type").
var ErrVoid = errors.New("data files can't hold void inside an array or a map, or a struct that has only void fields")

// ArrowField returns the Arrow field for a result of [StorageField]. Its structs lack their void fields, as those of
// data files do.
func ArrowField(f *schema.Field) (arrow.Field, error) {
	stored := *f
	var err error
	if stored.Type, err = withoutVoid(f.Type); err != nil {
		return arrow.Field{}, err
	}
	s, err := schema.ToArrow([]*schema.Field{&stored})
	if err != nil {
		return arrow.Field{}, err
	}
	return s.Field(0), nil
}

func withoutVoid(t schema.Type) (_ schema.Type, err error) {
	if t.Kind != schema.Struct {
		if t.Nested != nil && hasVoid(t) {
			return t, ErrVoid
		}
		return t, nil
	}
	nested := &schema.Nested{}
	for _, f := range t.Nested.Fields {
		if f.Type.Kind == schema.Void {
			continue
		}
		kept := *f
		if kept.Type, err = withoutVoid(f.Type); err != nil {
			return t, err
		}
		nested.Fields = append(nested.Fields, &kept)
	}
	if len(nested.Fields) == 0 {
		return t, ErrVoid
	}
	return schema.Type{Kind: schema.Struct, Nested: nested}, nil
}

func hasVoid(t schema.Type) bool {
	if t.Nested == nil {
		return t.Kind == schema.Void
	}
	return hasVoid(t.Nested.Key) || hasVoid(t.Nested.Elem) ||
		slices.ContainsFunc(t.Nested.Fields, func(f *schema.Field) bool { return hasVoid(f.Type) })
}

// StoredFields returns the fields of a struct that are not void. They are parallel to the fields of its Arrow type.
func StoredFields(t schema.Type) []*schema.Field {
	void := func(f *schema.Field) bool { return f.Type.Kind == schema.Void }
	if !slices.ContainsFunc(t.Nested.Fields, void) {
		return t.Nested.Fields
	}
	return slices.DeleteFunc(slices.Clone(t.Nested.Fields), void)
}
