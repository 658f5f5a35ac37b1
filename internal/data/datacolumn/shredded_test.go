package datacolumn

import (
	"bytes"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
	"github.com/deltaskip/deltaskip/schema"
)

// FuzzUnshred joins the shredded field a = 7 with any encoded rest. The result is one variant, or an error.
func FuzzUnshred(f *testing.F) {
	keys, object := []byte{1, 2, 0, 1, 2, 'a', 'b'}, []byte{2, 1, 1, 0, 2, 12, 5} // {"b": 5}
	f.Add(keys, object)
	f.Add(keys, object[:4])
	f.Add(keys[:3], object)
	encoded := []arrow.Field{
		{Name: "value", Type: arrow.BinaryTypes.Binary}, {Name: "metadata", Type: arrow.BinaryTypes.Binary},
	}
	pair := arrow.StructOf(arrow.Field{Name: typedValue, Type: arrow.PrimitiveTypes.Int64})
	shredded := arrow.Field{Name: typedValue, Type: arrow.StructOf(arrow.Field{Name: "a", Type: pair})}
	f.Fuzz(func(t *testing.T, metadata, rest []byte) {
		mem := arrowtest.Allocator(t)
		b := array.NewStructBuilder(mem, arrow.StructOf(encoded[0], encoded[1], shredded))
		defer b.Release()
		b.Append(true)
		b.FieldBuilder(0).(*array.BinaryBuilder).Append(rest)
		b.FieldBuilder(1).(*array.BinaryBuilder).Append(metadata)
		if err := b.FieldBuilder(2).AppendValueFromString(`{"a": {"typed_value": 7}}`); err != nil {
			t.Fatal(err)
		}
		parts := b.NewStructArray()
		defer parts.Release()
		whole, err := unshred(parts, arrow.StructOf(encoded...), mem)
		if err != nil {
			if bytes.Equal(metadata, keys) && bytes.Equal(rest, object) {
				t.Fatal(err)
			}
			return
		}
		defer whole.Release()
		if whole.Len() != 1 || whole.IsNull(0) {
			t.Errorf("got %v", whole)
		}
	})
}

func TestShreddedKeysMayDifferOnlyInCase(t *testing.T) {
	object := &leaf.Node{Children: []*leaf.Node{{Name: "ID"}, {Name: "Id"}, {Name: "id"}}}
	var f File
	for _, want := range object.Children {
		if got, err := f.Child(object, &schema.Field{PhysicalName: want.Name}); got != want {
			t.Errorf("%s is not found: %v", want.Name, err)
		}
	}
	if _, err := f.Child(object, &schema.Field{PhysicalName: "iD"}); err == nil {
		t.Error("an ambiguous name is found")
	}
}
