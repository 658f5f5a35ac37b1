package rows

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A columnSource locates a column of the table in a data file. There are three cases:
//   - A partition column has its value in the add action.
//   - Other columns are at a node of the parquet schema.
//   - If the column was added to the table after the file was written, the file does not have it, and every row is
//     NULL.
type columnSource struct {
	filter.Source
	arrow   arrow.DataType // type of its arrays if it is ordered, otherwise Boolean
	ordered bool           // its values are comparable, and it has bounds
	node    *leaf.Node     // nil if the file does not have the column
}

// resolve locates all columns in the file.
func (s *scan) resolve() ([]columnSource, error) {
	columns := make([]columnSource, len(s.Matcher.columns))
	for i, c := range s.Matcher.columns {
		columns[i] = columnSource{Column: c, arrow: arrow.FixedWidthTypes.Boolean}
		if t, ok := colstats.ArrowType(c.Type); ok {
			columns[i].arrow, columns[i].ordered = t, true
		}
		var err error
		if c.Partition {
			err = s.partitionValue(&columns[i])
		} else {
			err = s.find(&columns[i])
		}
		if err != nil {
			return columns, err
		}
	}
	return columns, nil
}

// partitionValue reads a column's value from the add action.
func (s *scan) partitionValue(c *columnSource) (err error) {
	parse := datacolumn.PartitionValue
	if s.o.AnyReader {
		parse = datacolumn.UndisputedPartitionValue
	}
	// The garbage collector frees the values, so they outlast every use of a [Search].
	c.Constant, c.Upper, err = parse(s.table, c.Column, s.file.PartitionValues, s.o.Zone, memory.NewGoAllocator())
	if err != nil {
		return datacolumn.ColumnError(c.String(), err)
	}
	return nil
}

// find locates a data column in the file.
func (s *scan) find(c *columnSource) (err error) {
	if c.node, err = s.parquet.Locate(c.Column); err != nil {
		return datacolumn.ColumnError(c.String(), err)
	}
	if c.ordered {
		c.Data, err = s.parquet.Values(c.node, c.Type, c.arrow, c.String())
		return err
	}
	if slices.Contains(s.inside, c.Column) {
		stored := datacolumn.StorageField(c.Field)
		if field, err := datacolumn.ArrowField(stored); err == nil { // otherwise, the predicate is unsure about the row
			c.Data, err = s.parquet.Values(c.node, stored.Type, field.Type, c.String())
			return err
		}
	}
	c.Data, err = s.parquet.Presence(c.node, c.String())
	return err
}
