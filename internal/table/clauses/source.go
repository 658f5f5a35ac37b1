package clauses

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// sourceTable returns the columns of the source, with the types that SQL sees. A type that Delta lacks is an error only
// if the statement uses the column.
func sourceTable(s *arrow.Schema) *schema.Table {
	table := &schema.Table{}
	for _, f := range s.Fields() {
		t, _ := typeOf(f)
		table.Fields = append(table.Fields, &schema.Field{Name: f.Name, Type: t, Nullable: true})
	}
	return table
}

func typeOf(f arrow.Field) (schema.Type, error) {
	if f.Type.ID() == arrow.NULL {
		return schema.Type{Kind: schema.Void}, nil
	}
	t, err := schema.TypeFromArrow(withSparksTypes(f.Type))
	if err != nil {
		err = fmt.Errorf("column %s of the source: %w", schema.QuoteName(f.Name), err)
		return schema.Type{Kind: schema.Unknown}, err
	}
	return t, nil
}

// checkTypes returns an error if the statement uses a column of the source whose type Delta lacks. named are the
// columns that it names.
func (c *compiler) checkTypes(source *arrow.Schema, named []string) error {
	hasStar := slices.ContainsFunc(c.statement.Clauses, func(clause predicate.MergeClause) bool { return clause.Star })
	for _, f := range source.Fields() {
		isNamed := slices.ContainsFunc(named, func(name string) bool { return strings.EqualFold(name, f.Name) })
		isUsed := isNamed || hasStar && fieldNamed(c.target.Fields, f.Name) != nil
		if _, err := typeOf(f); err != nil && isUsed {
			return err
		}
	}
	return nil
}

// withSparksTypes replaces the types that an append accepts and no table has, by types that hold all their values.
func withSparksTypes(t arrow.DataType) arrow.DataType {
	switch t := t.(type) {
	case *arrow.NullType: // within another type. A string can be cast to any that is no container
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
