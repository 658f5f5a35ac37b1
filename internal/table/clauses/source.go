package clauses

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// sourceTable returns the columns of the source, with the types that SQL sees.
func sourceTable(s *arrow.Schema) (*schema.Table, error) {
	table := &schema.Table{}
	for _, f := range s.Fields() {
		column := &schema.Field{Name: f.Name, Type: schema.Type{Kind: schema.Void}, Nullable: true}
		if f.Type.ID() != arrow.NULL {
			var err error
			if column.Type, err = schema.TypeFromArrow(withSparksTypes(f.Type)); err != nil {
				return nil, fmt.Errorf("column %s of the source: %w", schema.QuoteName(f.Name), err)
			}
		}
		table.Fields = append(table.Fields, column)
	}
	return table, nil
}

// withSparksTypes replaces the types that an append accepts and no table has, by types that hold all their values.
func withSparksTypes(t arrow.DataType) arrow.DataType {
	switch t := t.(type) {
	case *arrow.NullType: // within another type. A string can be cast to any other
		return arrow.BinaryTypes.String
	case *arrow.Uint8Type:
		return arrow.PrimitiveTypes.Int16
	case *arrow.Uint16Type:
		return arrow.PrimitiveTypes.Int32
	case *arrow.Uint32Type:
		return arrow.PrimitiveTypes.Int64
	case *arrow.Uint64Type:
		return &arrow.Decimal128Type{Precision: 20}
	case *arrow.Float16Type:
		return arrow.PrimitiveTypes.Float32
	case *arrow.Date64Type:
		return arrow.FixedWidthTypes.Date32
	case *arrow.FixedSizeBinaryType:
		return arrow.BinaryTypes.Binary
	case *arrow.DictionaryType:
		return withSparksTypes(t.ValueType)
	case *arrow.RunEndEncodedType:
		return withSparksTypes(t.Encoded())
	case *arrow.StructType:
		fields := t.Fields()
		for i := range fields {
			fields[i].Type = withSparksTypes(fields[i].Type)
		}
		return arrow.StructOf(fields...)
	case *arrow.MapType:
		return arrow.MapOf(withSparksTypes(t.KeyType()), withSparksTypes(t.ItemType()))
	case arrow.ListLikeType:
		return arrow.ListOf(withSparksTypes(t.Elem()))
	}
	return t
}

// storedSource returns the used columns of the source in the stored form, in which missing values are NULL. The gate
// converts them, so a source takes the same arrays as an append. The caller releases the result.
func storedSource(
	batch arrow.RecordBatch, table *schema.Table, used map[string]bool, mem memory.Allocator,
) (arrow.RecordBatch, error) {
	var fields []*schema.Field
	var given []arrow.Field
	var columns []arrow.Array
	for i, f := range table.Fields {
		if used[f.Name] && f.Type.Kind != schema.Void {
			fields = append(fields, f)
			given = append(given, batch.Schema().Field(i))
			columns = append(columns, batch.Column(i))
		}
	}
	chosen := array.NewRecordBatch(arrow.NewSchema(given, nil), columns, batch.NumRows())
	if len(fields) == 0 {
		return chosen, nil
	}
	defer chosen.Release()
	text, err := schema.Format(fields)
	if err != nil {
		return nil, err
	}
	gate, err := datafile.NewStored(&action.Protocol{}, &action.Metadata{SchemaString: text})
	if err != nil {
		return nil, err
	}
	converted, err := gate.Convert(chosen, mem)
	if err != nil {
		return nil, err
	}
	defer converted.Release()
	columns = slices.Clone(converted.Columns())
	for i, a := range columns {
		columns[i] = datacolumn.WithoutMarks(a)
	}
	defer datacolumn.Release(columns)
	datacolumn.CountNulls(columns...)
	return array.NewRecordBatch(converted.Schema(), columns, batch.NumRows()), nil
}
