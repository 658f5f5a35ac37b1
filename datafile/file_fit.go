package datafile

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A file of another writer joins the table as it is. So every reader must find its columns, and must be able to read
// their types. That is stricter than what this package reads from files that a table has already.

// readable reports whether other readers, such as Spark, read a file's values of an Arrow type as a type of the table.
// It must be the same type, or one that widens to it (Delta protocol, "Type Widening").
func readable(from arrow.DataType, to schema.Type) bool {
	id := from.ID()
	// Parquet stores narrower integers in 32 bits. Readers fail on values that the column's type can't hold, and so
	// does the gate.
	int32s := arrow.IsInteger(id) && id != arrow.UINT32 && id != arrow.INT64 && id != arrow.UINT64
	switch to.Kind {
	case schema.Byte, schema.Short, schema.Integer:
		return int32s
	case schema.Long:
		return int32s || id == arrow.UINT32 || id == arrow.INT64
	case schema.Float:
		return id == arrow.FLOAT32
	case schema.Double:
		return id == arrow.FLOAT32 || id == arrow.FLOAT64 || id == arrow.INT32
	case schema.Decimal:
		whole := int32(to.Precision) - int32(to.Scale)
		if d, ok := from.(arrow.DecimalType); ok {
			return d.GetScale() <= int32(to.Scale) && d.GetPrecision()-d.GetScale() <= whole
		}
		return int32s && whole >= 10 || (id == arrow.INT64 || id == arrow.UINT64) && whole >= 20
	case schema.String:
		return id == arrow.STRING || id == arrow.BINARY
	case schema.Binary:
		return id == arrow.STRING || id == arrow.BINARY || id == arrow.FIXED_SIZE_BINARY
	case schema.Timestamp, schema.TimestampNTZ:
		t, ok := from.(*arrow.TimestampType)
		return ok && t.Unit != arrow.Nanosecond && sameKind(from, to) ||
			id == arrow.DATE32 && to.Kind == schema.TimestampNTZ
	}
	return sameKind(from, to)
}

// checkFields returns an error if the children of a node don't fit the fields of the table or of a struct. columns are
// parallel to stored. Children may also have the given names.
func checkFields(f *datacolumn.File, node *leaf.Node, all, stored []*schema.Field, columns []*datacolumn.Column,
	names ...string,
) *RowError {
	known := make(map[*leaf.Node]bool, len(columns))
	for i, c := range columns {
		if c.Node == nil {
			continue
		}
		known[c.Node] = true
		if field := stored[i]; !f.FindsByID(field) && c.Node.Name != field.PhysicalName {
			const reason = "the file calls the column %q, and some readers only find %q"
			return rowError(-1, reason, c.Node.Name, field.PhysicalName).inField(field.Name)
		}
		if err := checkColumn(f, c); err != nil {
			return err.inField(stored[i].Name)
		}
	}
	for _, child := range node.Children {
		if known[child] || slices.Contains(names, child.Name) {
			continue
		}
		reason := noSuchColumn
		switch i := indexOf(all, child.Name); {
		case i < 0:
		case f.FindsByID(all[i]):
			reason = fmt.Sprintf("the table finds the column by field id %d, and the file has %d",
				all[i].ID, child.FieldID)
		case all[i].PhysicalName != all[i].Name:
			reason = fmt.Sprintf("the table has column mapping, so the file must call the column %q",
				all[i].PhysicalName)
		case indexOf(stored, child.Name) < 0:
			reason = fmt.Sprintf("a column of type %s can't be added in a file: leave it out", all[i].Type)
		default:
			reason = "the file has the column twice, perhaps in different letter cases"
		}
		return rowError(-1, "%s", reason).inField(child.Name)
	}
	return nil
}

// checkColumn returns an error if a column that the file has doesn't fit its type.
func checkColumn(f *datacolumn.File, c *datacolumn.Column) *RowError {
	if c.Irregular() {
		return rowError(-1, "the file has the %s in an old form that some readers reject: write it with three levels",
			c.Type)
	}
	names := []string{"key", "value"}
	switch c.Type.Kind {
	case schema.Struct:
		if c.Shredded {
			return rowError(-1, "the file has shredded variants: write it without shredding")
		}
		return checkFields(f, c.Node, c.Type.Nested.Fields, datacolumn.StoredFields(c.Type), c.Children)
	case schema.Array:
		names = []string{"element"}
	case schema.Map:
	default:
		if have := c.Node.ArrowType(); !readable(have, c.Type) {
			return rowError(-1, "the file has %s, and the table %s: write the file with the table's type", have, c.Type)
		}
	}
	for i, child := range c.Children {
		if err := checkColumn(f, child); err != nil {
			return err.inField(names[i])
		}
	}
	return nil
}
