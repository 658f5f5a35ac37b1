package keys

import (
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// ErrType is returned for key columns whose values can't be compared with those of the table.
var ErrType = errors.New("keys of this type can't be compared")

// Convert converts keys to the type of a table's column, whose Arrow type colstats.ArrowType gives. No value changes: a
// key that the column can't represent, such as the decimal 1.5 for an integer, equals no row, and becomes null. A float
// may be a rounded integer, so it is an error unless it stands for exactly one value of a column of integers.
func Convert(keys arrow.Array, t schema.Type, mem memory.Allocator) (arrow.Array, error) {
	to, ok := colstats.ArrowType(t)
	if !ok || !predicate.Comparable(t) {
		return nil, fmt.Errorf("%w: values of type %s have no order", ErrType, t)
	}
	if arrow.TypeEqual(keys.DataType(), to) {
		keys.Retain()
		return keys, nil
	}
	plain, err := datacolumn.Plain(keys, mem)
	if err != nil {
		return nil, err
	}
	defer plain.Release()
	if arrow.IsFloating(plain.DataType().ID()) && t.Kind >= schema.Byte && t.Kind <= schema.Long {
		converted, err := datacolumn.ConvertWhole(plain, t, to, mem)
		if err != nil {
			return nil, fmt.Errorf("%w: %w: give the keys as integers", ErrType, err)
		}
		return converted, nil
	}
	if family(plain.DataType()) == family(to) {
		if converted, ok := datacolumn.ConvertOrNull(plain, t, to, mem); ok {
			return converted, nil
		}
	}
	return nil, fmt.Errorf("%w: the keys are %s, and the column is %s", ErrType, keys.DataType(), t)
}

// family returns one type for all plain types whose values can be compared with each other.
func family(t arrow.DataType) arrow.Type {
	switch id := t.ID(); {
	case arrow.IsInteger(id), arrow.IsDecimal(id):
		return arrow.DECIMAL128
	case id == arrow.FLOAT16, id == arrow.FLOAT32:
		return arrow.FLOAT64
	case id == arrow.FIXED_SIZE_BINARY:
		return arrow.BINARY
	case id == arrow.DATE64:
		return arrow.DATE32
	}
	return t.ID()
}

// A Gate converts columns to the form in which a table stores them: see datafile.Table.Convert.
type Gate func(arrow.RecordBatch, memory.Allocator) (arrow.RecordBatch, error)

// FromBatch returns the columns that a caller's batch of keys names, and their values for [Set.Add]. The caller
// releases the values.
func FromBatch(
	batch arrow.RecordBatch, table *schema.Table, gate Gate, mem memory.Allocator,
) (columns []*schema.Column, values []arrow.Array, _ error) {
	if batch.NumCols() == 0 {
		return nil, nil, errors.New("the batch has no columns")
	}
	for i := range int(batch.NumCols()) {
		c, err := table.Lookup(batch.ColumnName(i))
		if err != nil {
			return nil, nil, err
		}
		columns = append(columns, c)
	}
	for i, c := range columns {
		converted, err := convertGiven(c, batch.Column(i), gate, mem)
		if err != nil {
			datacolumn.Release(values)
			return nil, nil, fmt.Errorf("column %s: %w", c, err)
		}
		values = append(values, converted)
	}
	return columns, values, nil
}

// convertGiven converts keys as an upsert does, so a lookup finds the rows that an upsert would replace.
func convertGiven(c *schema.Column, given arrow.Array, gate Gate, mem memory.Allocator) (arrow.Array, error) {
	plain, err := datacolumn.Plain(given, mem)
	if err != nil {
		return nil, err
	}
	defer plain.Release()
	s := arrow.NewSchema([]arrow.Field{{Name: c.Field.Name, Type: plain.DataType(), Nullable: true}}, nil)
	batch := array.NewRecordBatch(s, []arrow.Array{plain}, int64(plain.Len()))
	defer batch.Release()
	if stored, err := gate(batch, mem); err == nil { // otherwise, some key equals no row
		defer stored.Release()
		if stored.NumCols() == 1 {
			return Convert(stored.Column(0), c.Type, mem)
		}
	}
	return Convert(plain, c.Type, mem)
}
