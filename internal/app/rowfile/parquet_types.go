package rowfile

import (
	"cmp"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/endian"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// fieldOf returns the type of a node in Delta's terms, and the Arrow field for its values. A leaf of an unknown type is
// void, so reading it fails unless all its values are NULL.
func fieldOf(node *leaf.Node, leafType func(*leaf.Node) arrow.DataType) (schema.Type, arrow.Field) {
	t, f := valueOf(node, leafType)
	if node.Repeated { // a list without a group around it, as Protocol Buffers have it
		t, f.Type = listOf(t, f)
	}
	return t, f
}

// listOf returns the types of a list, given those of its elements.
func listOf(elem schema.Type, field arrow.Field) (schema.Type, arrow.DataType) {
	field.Name = "element"
	return schema.Type{Kind: schema.Array, Nested: &schema.Nested{Elem: elem}}, arrow.ListOfField(field)
}

// valueOf is like fieldOf, but describes a single value of a repeated node.
func valueOf(node *leaf.Node, leafType func(*leaf.Node) arrow.DataType) (t schema.Type, f arrow.Field) {
	f = arrow.Field{Name: node.Name, Nullable: node.Optional}
	wraps := len(node.Children) == 1 && node.Children[0].Repeated
	switch {
	case node.Leaf >= 0:
		f.Type = leafType(node)
		t.Kind = schema.Void
		alone := arrow.NewSchema([]arrow.Field{{Name: "leaf", Type: storable(f.Type)}}, nil)
		if same, err := schema.FromArrow(alone); err == nil && f.Type.ID() != arrow.NULL {
			t = same[0].Type
		}
	case wraps && node.Logical == leaf.List:
		t, f.Type = listOf(valueOf(datacolumn.Element(node), leafType))
	case datacolumn.IsMap(node):
		entry := node.Children[0].Children
		key, keyField := fieldOf(entry[0], leafType)
		value, valueField := schema.Type{Kind: schema.Void}, arrow.Field{Type: arrow.Null} // if it has keys only
		if len(entry) == 2 {
			value, valueField = fieldOf(entry[1], leafType)
		}
		t = schema.Type{Kind: schema.Map, Nested: &schema.Nested{Key: key, Elem: value}}
		f.Type = arrow.MapOf(keyField.Type, valueField.Type)
	case node.Logical == leaf.UnknownLogical && node.Child("metadata") != nil:
		t = datacolumn.Storage(schema.Type{Kind: schema.Variant})
		stored, _ := datacolumn.ArrowField(&schema.Field{Name: node.Name, Type: t}) // it has no void
		f.Type = stored.Type
	default:
		t = schema.Type{Kind: schema.Struct, Nested: &schema.Nested{}}
		var fields []arrow.Field
		for _, child := range node.Children {
			own, field := fieldOf(child, leafType)
			if own.Kind == schema.Void { // datacolumn would skip it, whatever its values are
				own.Kind = schema.Unknown
			}
			fields = append(fields, field)
			t.Nested.Fields = append(t.Nested.Fields,
				&schema.Field{Name: child.Name, PhysicalName: child.Name, Type: own, Nullable: true})
		}
		f.Type = arrow.StructOf(fields...)
	}
	return t, f
}

// storedType returns the type in which package leaf reads a leaf.
func storedType(node *leaf.Node) arrow.DataType {
	switch {
	case node.Logical == leaf.Signed && node.Bits == 8:
		return arrow.PrimitiveTypes.Int8
	case node.Logical == leaf.Signed && node.Bits == 16:
		return arrow.PrimitiveTypes.Int16
	}
	return node.ArrowType()
}

// meantType returns the type of a leaf's values. Its arrays have the same buffers as those of storedType.
func meantType(node *leaf.Node) arrow.DataType {
	if isHalfFloat(node) {
		return arrow.FixedWidthTypes.Float16
	}
	return storedType(node)
}

// isHalfFloat reports whether the two bytes of each value are a float in this machine's byte order.
func isHalfFloat(node *leaf.Node) bool {
	return node.Annotation == "FLOAT16" && node.Physical == leaf.FixedLenByteArray && node.Width == 2 &&
		!endian.IsBigEndian
}

// isGeospatial reports whether a leaf has shapes in well-known binary (WKB).
func isGeospatial(node *leaf.Node) bool {
	return (node.Annotation == "GEOMETRY" || node.Annotation == "GEOGRAPHY") && node.Physical == leaf.ByteArray
}

// isStoredAsBytes reports whether a leaf has a type that Delta lacks, and whose bytes are the whole value.
func isStoredAsBytes(node *leaf.Node) bool {
	return isHalfFloat(node) || isGeospatial(node) ||
		node.Annotation == "UUID" && node.Physical == leaf.FixedLenByteArray && node.Width == uuidBytes
}

// leavesOf returns the leaves at and below a node.
func leavesOf(node *leaf.Node) (leaves []*leaf.Node) {
	if node.Leaf >= 0 {
		return []*leaf.Node{node}
	}
	for _, child := range node.Children {
		leaves = append(leaves, leavesOf(child)...)
	}
	return leaves
}

// checkTypes refuses a column that has a type which no table takes, and names that type.
func checkTypes(column *leaf.Node) error {
	for _, node := range leavesOf(column) {
		if storedType(node).ID() != arrow.NULL || node.Annotation == "UNKNOWN" { // Parquet's name for only NULLs
			continue
		}
		name := "type " + cmp.Or(node.Annotation, "of a newer version")
		switch node.Logical {
		case leaf.TimeOfDay:
			name = "type TIME"
		case leaf.Decimal:
			name = fmt.Sprintf("type DECIMAL(%d,%d)", node.Precision, node.Scale)
		}
		return fmt.Errorf("column %s has Parquet's %s, which deltaskip can't store in a table: write the file with "+
			"another type for it, such as a string, or without it", node, name)
	}
	return nil
}
