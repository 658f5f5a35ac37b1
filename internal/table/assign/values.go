package assign

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// A List is some bound assignments. It is safe for concurrent use.
type List struct {
	targets []*target // of the outermost columns
}

// Columns returns the columns that the new values are computed from. A column may repeat.
func (l *List) Columns() []*schema.Column { return appendRead(nil, l.targets) }

func appendRead(columns []*schema.Column, targets []*target) []*schema.Column {
	for _, t := range targets {
		if t.value != nil {
			columns = append(columns, t.value.columns...)
		}
		columns = appendRead(columns, t.fields)
	}
	return columns
}

// Values returns the new values of the outermost columns that the list sets. If an expression fails, the error is a
// [*datafile.RowError]. The caller releases the result.
func (l *List) Values(rows Rows, mem memory.Allocator) (arrow.RecordBatch, error) {
	fields := make([]arrow.Field, len(l.targets))
	columns := make([]arrow.Array, len(l.targets))
	defer datacolumn.Release(columns)
	for i, t := range l.targets {
		var err error
		if columns[i], err = t.values(rows, mem); err != nil {
			return nil, err
		}
		fields[i] = arrow.Field{Name: t.column.Field.Name, Type: columns[i].DataType(), Nullable: true}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(rows.Len())), nil
}

// values returns the new values of a target. The caller releases them.
func (t *target) values(rows Rows, mem memory.Allocator) (arrow.Array, error) {
	if t.value == nil {
		return t.structs(rows, mem)
	}
	values, failed, err := t.value.Values(rows, mem)
	if err != nil {
		return nil, &datafile.RowError{
			Row: int64(failed), Column: t.column.String(), Reason: "the new value can't be computed", Err: err,
		}
	}
	return values, nil
}

// structs returns the old structs with new values in some fields. As in Spark, a NULL becomes a struct whose other
// fields are NULL.
func (t *target) structs(rows Rows, mem memory.Allocator) (arrow.Array, error) {
	stored := datacolumn.StoredFields(t.column.Type)
	names := make([]string, len(stored))
	fields := make([]arrow.Array, len(stored))
	defer datacolumn.Release(fields)
	for i, f := range stored {
		names[i] = f.Name
		var err error
		if at := slices.IndexFunc(t.fields, func(t *target) bool { return t.column.Field.Name == f.Name }); at >= 0 {
			fields[i], err = t.fields[at].values(rows, mem)
		} else {
			fields[i], err = rows.Values(append(slices.Clip(t.column.Path), f.Name))
		}
		if err != nil {
			return nil, err
		}
	}
	return array.NewStructArray(fields, names)
}
