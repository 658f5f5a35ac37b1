package datafile

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/schema"
)

// The table properties that name the columns in which data files store the row ids and commit versions of rows that
// were moved (Delta protocol, "Row Tracking").
const (
	propRowIDs         = "delta.rowTracking.materializedRowIdColumnName"
	propCommitVersions = "delta.rowTracking.materializedRowCommitVersionColumnName"
)

// A tracked says where the row ids of a file are, or its commit versions. Rows without a stored value have the one of
// the add action.
type tracked struct {
	name    string
	column  int    // position in fileReader.Columns; -1 if the file has no such column
	initial *int64 // nil if the add action has none
	step    int64  // by which each row exceeds the row before
}

// tracked returns nil if the file has no such values.
func (r *fileReader) tracked(property string, initial *int64, step int64) (*tracked, error) {
	name := r.t.schema.Configuration[property]
	v := &tracked{name: schema.QuoteName(name), column: -1, initial: initial, step: step}
	node, err := r.File.Child(r.File.Root, &schema.Field{PhysicalName: name})
	if err != nil {
		return nil, err
	}
	if name != "" && node != nil {
		stored, err := r.File.Values(node, schema.Type{Kind: schema.Long}, arrow.PrimitiveTypes.Int64, v.name)
		if err != nil {
			return nil, err
		}
		v.column, r.Columns = len(r.Columns), append(r.Columns, stored)
	}
	if v.column < 0 && initial == nil {
		return nil, nil
	}
	return v, nil
}

// of returns the values of rows, given their positions and their arrays, which are parallel to fileReader.Columns.
func (v *tracked) of(positions []int64, arrays []arrow.Array, mem memory.Allocator) (*array.Int64, error) {
	if v == nil {
		return nil, nil
	}
	var stored *array.Int64
	if v.column >= 0 {
		stored = arrays[v.column].(*array.Int64)
	}
	b := array.NewInt64Builder(mem)
	defer b.Release()
	b.Reserve(len(positions))
	for i, position := range positions {
		switch {
		case stored != nil && stored.IsValid(i):
			b.Append(stored.Value(i))
		case v.initial == nil:
			b.AppendNull() // the file isn't committed yet, and the row gets its value then
		default:
			b.Append(*v.initial + v.step*position)
		}
	}
	return b.NewInt64Array(), nil
}

// trackedTypes returns the schema of data files that have row ids and commit versions, or nil if the table has no names
// for them.
func trackedTypes(files *arrow.Schema, configuration map[string]string) *arrow.Schema {
	fields := files.Fields()
	for _, property := range []string{propRowIDs, propCommitVersions} {
		name := configuration[property]
		if name == "" {
			return nil
		}
		fields = append(fields, arrow.Field{Name: name, Type: arrow.PrimitiveTypes.Int64, Nullable: true})
	}
	return arrow.NewSchema(fields, nil)
}

// tracking returns the row ids and commit versions to write, or nil if the rows have none. The caller releases them.
func (t *Table) tracking(rows *Rows, mem memory.Allocator) ([]arrow.Array, error) {
	if rows.IDs == nil && rows.CommitVersions == nil {
		return nil, nil
	}
	if t.trackedTypes == nil {
		return nil, fmt.Errorf(
			"the rows have row ids, and the table has no column for them: %s or %s is missing", propRowIDs,
			propCommitVersions)
	}
	for _, values := range []*array.Int64{rows.IDs, rows.CommitVersions} {
		if values != nil && int64(values.Len()) != rows.NumRows() {
			return nil, fmt.Errorf("%d rows have %d row ids or commit versions", rows.NumRows(), values.Len())
		}
	}
	tracked := make([]arrow.Array, 2)
	for i, values := range []*array.Int64{rows.IDs, rows.CommitVersions} {
		if values == nil {
			tracked[i] = array.MakeArrayOfNull(mem, arrow.PrimitiveTypes.Int64, int(rows.NumRows()))
			continue
		}
		values.Retain()
		tracked[i] = values
	}
	return tracked, nil
}
