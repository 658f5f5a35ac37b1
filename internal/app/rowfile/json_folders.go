package rowfile

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
)

// fillingFromFolders returns a function that puts the values of the input's folders in place of NULL, and passes the
// batch to emit. A batch of JSON has a column even if no line has it, so withFolders would take it for the file's own.
func (in *input) fillingFromFolders(emit func(arrow.RecordBatch) error) func(arrow.RecordBatch) error {
	if len(in.Folders)+len(in.Unused) == 0 {
		return emit
	}
	return func(batch arrow.RecordBatch) error {
		columns := slices.Clone(batch.Columns())
		for i, f := range batch.Schema().Fields() {
			v, ok := innermost(in.Folders, f.Name)
			above, _ := innermost(in.Unused, f.Name)
			if !ok && in.mustLoad(above) && columns[i].NullN() == columns[i].Len() {
				return above.unloaded()
			}
			if !ok || columns[i].NullN() == 0 {
				continue
			}
			filled, err := v.fill(f, columns[i], in.o)
			if err != nil {
				return err
			}
			defer filled.Release()
			columns[i] = filled
		}
		whole := array.NewRecordBatch(batch.Schema(), columns, batch.NumRows())
		defer whole.Release()
		return emit(whole)
	}
}

// innermost returns the value of the innermost folder that has a column.
func innermost(folders []FolderValue, column string) (FolderValue, bool) {
	for _, v := range slices.Backward(folders) {
		if key(v.Column) == key(column) {
			return v, true
		}
	}
	return FolderValue{}, false
}

// fill returns a column with the value in place of NULL. The caller releases the result.
func (v FolderValue) fill(f arrow.Field, own arrow.Array, o *Options) (arrow.Array, error) {
	value, err := v.repeat(f, 1, o)
	if err != nil {
		return nil, err
	}
	defer value.Release()
	both, err := array.Concatenate([]arrow.Array{own, value}, o.Allocator)
	if err != nil {
		return nil, err
	}
	defer both.Release()
	positions := make([]int, own.Len())
	for row := range positions {
		positions[row] = row
		if own.IsNull(row) {
			positions[row] = own.Len()
		}
	}
	return datacolumn.Take(both, positions, o.Allocator)
}
