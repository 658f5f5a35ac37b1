package change

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A program may wrap slices of its own as arrays, and fill them again after a call. Retain doesn't protect against
// that, so values that outlive the call are copied.

// copyBatch returns the columns of a batch in the plain form, in new memory. It doesn't copy those that are in own. mem
// may be nil. The caller releases the result.
func copyBatch(batch arrow.RecordBatch, own []arrow.Array, mem memory.Allocator) (arrow.RecordBatch, error) {
	fields, columns := batch.Schema().Fields(), make([]arrow.Array, batch.NumCols())
	defer datacolumn.Release(columns)
	for i, a := range batch.Columns() {
		if slices.Contains(own, a) {
			a.Retain()
			columns[i] = a
			continue
		}
		// Arrow doesn't check that the buffers of an array agree with each other.
		err := leaf.Guard(func() (err error) {
			columns[i], err = datacolumn.Copy(a, cmp.Or(mem, memory.DefaultAllocator))
			return err
		})
		if err != nil {
			return nil, &datafile.RowError{Row: -1, Column: fields[i].Name, Reason: "the array can't be read", Err: err}
		}
		fields[i].Type = columns[i].DataType()
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, batch.NumRows()), nil
}

// copyNumbers returns an array in new memory, or nil for nil. mem may be nil. The caller releases the result.
func copyNumbers(a *array.Int64, mem memory.Allocator) *array.Int64 {
	if a == nil {
		return nil
	}
	copied, _ := datacolumn.Copy(a, cmp.Or(mem, memory.DefaultAllocator)) // it can't fail for integers
	return copied.(*array.Int64)
}
