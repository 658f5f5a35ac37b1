package filter

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/schema"
)

// A Source says where the values of a column of the table are for one data file.
type Source struct {
	*schema.Column
	Data *datacolumn.Column // nil for a partition column

	// Constant is the value of a partition column, as an array of length 1. If its time zone is unknown, Constant is
	// its lower bound, and Upper its upper bound.
	Constant, Upper arrow.Array
}

// DataColumns returns the columns as the file has them; nil for partition columns.
func DataColumns(sources []Source) []*datacolumn.Column {
	columns := make([]*datacolumn.Column, len(sources))
	for i := range sources {
		columns[i] = sources[i].Data
	}
	return columns
}

// Rows are up to [colstats.MaxBatchLen] rows, as arrays in the stored form. A filter changes their Index.
type Rows struct {
	cell.Row
	Len int
	// Upper is parallel to Arrays, or nil. It has upper bounds for the columns whose values aren't known exactly, such
	// as a partition value without a time zone. Arrays then has the lower bounds.
	Upper []arrow.Array
}

// Facts returns the rows as files of one row each. The caller releases them.
func (r *Rows) Facts(layout *colstats.Layout) (*colstats.Batch, error) {
	values := make([]arrow.Array, len(layout.Demands))
	upper := make([]arrow.Array, len(layout.Demands))
	for i, d := range layout.Demands {
		values[i] = r.Of(d.Column)
		if at := slices.Index(r.Columns, d.Column); at >= 0 && r.Upper != nil {
			upper[i] = r.Upper[at]
		}
	}
	return colstats.BatchBetween(layout, r.Len, values, upper)
}

// Add adds a column of a data file, and takes over its values. data is nil for a partition column.
func (r *Rows) Add(source *Source, data arrow.Array, mem memory.Allocator) (err error) {
	var upper arrow.Array
	if source.Constant != nil {
		data, err = datacolumn.Repeat(source.Constant, r.Len, mem)
	}
	if source.Upper != nil && err == nil {
		upper, err = datacolumn.Repeat(source.Upper, r.Len, mem)
	}
	r.Columns = append(r.Columns, source.Column)
	r.Arrays = append(r.Arrays, data)
	r.Upper = append(r.Upper, upper)
	return err
}

// Release releases all arrays.
func (r *Rows) Release() {
	datacolumn.Release(r.Arrays)
	datacolumn.Release(r.Upper)
}
