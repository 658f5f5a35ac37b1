package datacolumn

import (
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal"
	"github.com/apache/arrow-go/v18/arrow/memory"
	encoding "github.com/apache/arrow-go/v18/parquet/variant"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/parquet/variants"
	"github.com/deltaskip/deltaskip/schema"
)

// A shredded variant is split over several columns, and each file chooses its own (Parquet format,
// "VariantShredding.md"). Every part is a pair: the field value has encoded bytes, and the field typed_value has a
// scalar, a list of pairs, or a struct of pairs. The pairs are read as an ordinary struct, and then encoded again.

const typedValue = "typed_value"

// shreddedVariant prepares reading the parts of a shredded variant, as the only child of c.
func (f *File) shreddedVariant(c *Column) error {
	t, err := typeInFile(c.Node)
	if err != nil {
		return ColumnError(c.Name, err)
	}
	field, err := ArrowField(&schema.Field{Name: c.Name, Type: t})
	if err != nil {
		return ColumnError(c.Name, err)
	}
	parts := &Column{Name: c.Name, Type: t, Node: c.Node, to: field.Type, slot: c.slot, rep: c.rep}
	c.Shredded, c.Children = true, []*Column{parts}
	if err := f.fields(parts); err != nil {
		return err
	}
	for _, child := range parts.Children {
		if child.Node.Name == "metadata" && child.Type.Kind == schema.Binary {
			parts.leaf = child.leaf
			return nil
		}
	}
	return ColumnError(c.Name, errors.New("the file has variants without metadata"))
}

// scalarKinds has the types that are read in shredded variants, besides timestamps and decimals.
var scalarKinds = map[arrow.Type]schema.Kind{
	arrow.BOOL: schema.Boolean, arrow.INT32: schema.Long, arrow.INT64: schema.Long, arrow.FLOAT32: schema.Float,
	arrow.FLOAT64: schema.Double, arrow.STRING: schema.String, arrow.BINARY: schema.Binary, arrow.DATE32: schema.Date,
}

// typeInFile returns the type of a part of a shredded variant.
func typeInFile(node *leaf.Node) (schema.Type, error) {
	if node.Leaf < 0 {
		return groupTypeInFile(node)
	}
	switch t := node.ArrowType().(type) {
	case *arrow.Decimal128Type:
		return schema.Type{Kind: schema.Decimal, Precision: uint8(t.Precision), Scale: uint8(t.Scale)}, nil
	case *arrow.TimestampType:
		if t.Unit == arrow.Microsecond && t.TimeZone == "" {
			return schema.Type{Kind: schema.TimestampNTZ}, nil
		}
		if t.Unit == arrow.Microsecond {
			return schema.Type{Kind: schema.Timestamp}, nil
		}
	default:
		if kind, ok := scalarKinds[t.ID()]; ok {
			return schema.Type{Kind: kind}, nil
		}
	}
	return schema.Type{}, errors.New("the file has variants that are shredded to a type that Delta tables lack")
}

func groupTypeInFile(node *leaf.Node) (t schema.Type, err error) {
	t = schema.Type{Kind: schema.Array, Nested: &schema.Nested{}}
	if hasShape(node, t) && len(node.Children[0].Children) == 1 {
		t.Nested.Elem, err = typeInFile(node.Children[0].Children[0])
		return t, err
	}
	t.Kind = schema.Struct
	for _, child := range node.Children {
		field := &schema.Field{Name: child.Name, PhysicalName: child.Name, Nullable: true}
		if field.Type, err = typeInFile(child); err != nil {
			return t, err
		}
		t.Nested.Fields = append(t.Nested.Fields, field)
	}
	return t, nil
}

// unshred returns variants in the stored form, whose Arrow type is to. The caller releases them.
func unshred(parts *array.Struct, to *arrow.StructType, mem memory.Allocator) (_ arrow.Array, err error) {
	out := array.NewStructBuilder(mem, to)
	defer out.Release()
	defer func() {
		if v := recover(); v != nil { // Arrow's decoder trusts the offsets in a variant
			err = fmt.Errorf("a shredded variant is damaged: %v", v)
		}
	}()
	dictionaries := fieldOf(parts, "metadata").(*array.Binary)
	for i := range parts.Len() {
		if parts.IsNull(i) {
			out.AppendNull()
			continue
		}
		metadata, err := encoding.NewMetadata(dictionaries.Value(i))
		if err != nil {
			return nil, err
		}
		e := variantEncoder{encoding.NewBuilderFromMeta(metadata), metadata}
		if err := e.pair(parts, i); err != nil {
			return nil, err
		}
		whole, err := e.Build()
		if err != nil {
			return nil, err
		}
		out.Append(true)
		out.FieldBuilder(0).(*array.BinaryBuilder).Append(whole.Bytes())
		out.FieldBuilder(1).(*array.BinaryBuilder).Append(whole.Metadata().Bytes())
	}
	return out.NewArray(), nil
}

// fieldOf returns a field of structs, or nil.
func fieldOf(a *array.Struct, name string) arrow.Array {
	if i, ok := a.DataType().(*arrow.StructType).FieldIdx(name); ok {
		return a.Field(i)
	}
	return nil
}

// halves returns the encoded bytes of pair i, and the array that has its typed value. Each is nil if it is missing.
func halves(pairs arrow.Array, i int) (encoded []byte, typed arrow.Array, err error) {
	s, ok := pairs.(*array.Struct)
	if !ok {
		return nil, nil, fmt.Errorf("a shredded variant has %s in place of value and %s", pairs.DataType(), typedValue)
	}
	if values := fieldOf(s, "value"); values != nil && values.IsValid(i) {
		binary, ok := values.(*array.Binary)
		if !ok {
			return nil, nil, fmt.Errorf("a shredded variant has a value of type %s", values.DataType())
		}
		encoded = binary.Value(i)
	}
	if a := fieldOf(s, typedValue); a != nil && a.IsValid(i) {
		typed = a
	}
	return encoded, typed, nil
}

// A variantEncoder encodes one variant. It starts with the keys of metadata, so encoded parts keep their meaning.
type variantEncoder struct {
	*encoding.Builder
	metadata encoding.Metadata
}

// pair appends the value of pair i.
func (e variantEncoder) pair(pairs arrow.Array, i int) error {
	encoded, typed, err := halves(pairs, i)
	switch fields, isObject := typed.(*array.Struct); {
	case err != nil:
		return err
	case isObject:
		return e.object(fields, i, encoded)
	case typed == nil && len(encoded) == 0:
		return e.AppendNull()
	case typed == nil:
		return e.UnsafeAppendEncoded(encoded)
	case len(encoded) > 0:
		return errors.New("a shredded variant has two values in one place")
	}
	return e.typed(typed, i)
}

// object appends an object. rest is an encoded object with the fields that are not shredded, or is empty.
func (e variantEncoder) object(fields *array.Struct, i int, rest []byte) error {
	start := e.Offset()
	var entries []encoding.FieldEntry
	for k := range fields.NumField() {
		encoded, typed, err := halves(fields.Field(k), i)
		if len(encoded) > 0 || typed != nil { // otherwise the object lacks the field
			entries = append(entries, e.NextField(start, fields.DataType().(*arrow.StructType).Field(k).Name))
			err = e.pair(fields.Field(k), i)
		}
		if err != nil {
			return err
		}
	}
	if len(rest) > 0 {
		value, err := variants.Parse(e.metadata, rest)
		if err != nil {
			return err
		}
		others, ok := value.Value().(encoding.ObjectValue)
		if !ok {
			return errors.New("a shredded variant is both an object and something else")
		}
		for name, field := range others.Values() {
			entries = append(entries, e.NextField(start, name))
			if err := e.UnsafeAppendEncoded(field.Bytes()); err != nil {
				return err
			}
		}
	}
	return e.FinishObject(start, entries)
}

// typed appends a scalar or a list.
func (e variantEncoder) typed(a arrow.Array, i int) error {
	switch a := a.(type) {
	case *array.Boolean:
		return e.AppendBool(a.Value(i))
	case *array.Int64:
		return e.AppendInt(a.Value(i))
	case *array.Float32:
		return e.AppendFloat32(a.Value(i))
	case *array.Float64:
		return e.AppendFloat64(a.Value(i))
	case *array.String:
		return e.AppendString(a.Value(i))
	case *array.Binary:
		return e.AppendBinary(a.Value(i))
	case *array.Date32:
		return e.AppendDate(a.Value(i))
	case *array.Timestamp:
		const micros = true
		return e.AppendTimestamp(a.Value(i), micros, a.DataType().(*arrow.TimestampType).TimeZone != "")
	case *array.Decimal128:
		switch t, v := a.DataType().(*arrow.Decimal128Type), a.Value(i); {
		case t.Scale <= 9 && HasDigits(v, 9):
			return e.AppendDecimal4(uint8(t.Scale), decimal.Decimal32(v.LowBits()))
		case t.Scale <= 18 && HasDigits(v, 18):
			return e.AppendDecimal8(uint8(t.Scale), decimal.Decimal64(v.LowBits()))
		default:
			return e.AppendDecimal16(uint8(t.Scale), v)
		}
	}
	lists, start := a.(*array.List), e.Offset()
	var offsets []int
	for k, end := lists.ValueOffsets(i); k < end; k++ {
		offsets = append(offsets, e.NextElement(start))
		if err := e.pair(lists.ListValues(), int(k)); err != nil {
			return err
		}
	}
	return e.FinishArray(start, offsets)
}
