package assign

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/cell"
)

// values returns the new values of a target. The caller releases them.
func (t *target) values(rows *oldRows) (arrow.Array, error) {
	if t.value == nil {
		return t.structs(rows)
	}
	if t.value.expression == nil {
		return array.NewNull(rows.len()), nil
	}
	read := &cell.Row{Columns: t.value.columns, Arrays: make([]arrow.Array, len(t.value.columns))}
	defer datacolumn.Release(read.Arrays)
	for i, c := range read.Columns {
		var err error
		if read.Arrays[i], err = rows.values(c.Path); err != nil {
			return nil, err
		}
	}
	b := array.NewBuilder(rows.mem, t.value.built)
	defer b.Release()
	b.Reserve(rows.len())
	if done, err := t.value.expression.Append(b, read, rows.len()); err != nil {
		return nil, &datafile.RowError{
			Row: int64(done), Column: t.column.String(), Reason: "the new value can't be computed", Err: err,
		}
	}
	if texts, ok := b.(interface{ DataLen() int }); ok && int64(texts.DataLen()) > math.MaxInt32 {
		return nil, &datafile.RowError{ // the offsets have overflowed
			Row: -1, Column: t.column.String(),
			Reason: "the new values of one batch have more than 2 GiB: update fewer rows at a time",
		}
	}
	return b.NewArray(), nil
}

// structs returns the old structs with new values in some fields. As in Spark, a NULL becomes a struct whose other
// fields are NULL.
func (t *target) structs(rows *oldRows) (arrow.Array, error) {
	stored := datacolumn.StoredFields(t.column.Type)
	names := make([]string, len(stored))
	fields := make([]arrow.Array, len(stored))
	defer datacolumn.Release(fields)
	for i, f := range stored {
		names[i] = f.Name
		var err error
		if at := slices.IndexFunc(t.fields, func(t *target) bool { return t.column.Field.Name == f.Name }); at >= 0 {
			fields[i], err = t.fields[at].values(rows)
		} else {
			fields[i], err = rows.values(append(slices.Clip(t.column.Path), f.Name))
		}
		if err != nil {
			return nil, err
		}
	}
	return array.NewStructArray(fields, names)
}

// oldRows are rows before the update.
type oldRows struct {
	batch arrow.RecordBatch
	mem   memory.Allocator
	plain map[string]arrow.Array // the columns that were used so far. Everything below a NULL is NULL in them
}

func (r *oldRows) len() int { return int(r.batch.NumRows()) }

func (r *oldRows) release() {
	for _, a := range r.plain {
		a.Release()
	}
}

// values returns the values of a column or a field. The caller releases them.
func (r *oldRows) values(path []string) (arrow.Array, error) {
	a, err := r.column(path[0])
	if err != nil {
		return nil, err
	}
	a = cell.Below(a, path[1:])
	if a == nil { // files have no columns of type void
		return array.MakeArrayOfNull(r.mem, arrow.FixedWidthTypes.Boolean, r.len()), nil
	}
	a.Retain()
	return a, nil
}

// column returns an outermost column, or nil if the rows lack it.
func (r *oldRows) column(name string) (arrow.Array, error) {
	if a, ok := r.plain[name]; ok {
		return a, nil
	}
	indexes := r.batch.Schema().FieldIndices(name)
	if len(indexes) == 0 {
		return nil, nil
	}
	a, err := datacolumn.Plain(r.batch.Column(indexes[0]), r.mem)
	if err != nil {
		return nil, datacolumn.ColumnError(name, err)
	}
	r.plain[name] = a
	return a, nil
}
