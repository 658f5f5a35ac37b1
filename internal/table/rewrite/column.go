package rewrite

import (
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/base/cell"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Change says which values are new.
type Change struct {
	Path  []string // of the column, or of a part of it, as the new schema spells it
	Using string   // SQL for the new value, over the old row; "" means the old value
	IsNew bool     // the old schema lacks the path
}

// A column computes the new values of the outermost column that a change is in.
type column struct {
	Change
	field      arrow.Field
	index      int         // in the old rows; -1 if they lack the column
	from, to   schema.Type // in the stored form
	part       schema.Type // the new type at Path
	expression predicate.Expr
	fields     []*schema.Field // of the old schema
	env        predicate.Env
}

// newColumn prepares a change. It refuses what it can without a row.
func newColumn(
	change Change, old *action.Metadata, before, after *datafile.Table, env predicate.Env,
) (_ *column, err error) {
	c := &column{Change: change, env: env, index: -1}
	found, ok := after.ArrowSchema().FieldsByName(change.Path[0])
	if !ok {
		return nil, errors.New("files can't hold values of its type")
	}
	c.field = found[0]
	if c.to, err = storedType(c.field); err != nil {
		return nil, err
	}
	if indexes := before.ArrowSchema().FieldIndices(c.field.Name); len(indexes) > 0 {
		c.index = indexes[0]
		if c.from, err = storedType(before.ArrowSchema().Field(c.index)); err != nil {
			return nil, err
		}
	}
	part, repeated := typeAt(c.to, change.Path[1:])
	c.part = part
	switch {
	case change.Using == "":
		was, _ := typeAt(c.from, change.Path[1:])
		return c, checkUnit(was, part)
	case repeated && !change.IsNew:
		return nil, errors.New("an expression gives one value for a row, and the column is inside an array or a map: " +
			"add another column with an expression for the whole of it")
	}
	return c, c.bind(old)
}

func storedType(f arrow.Field) (schema.Type, error) {
	fields, err := schema.FromArrow(arrow.NewSchema([]arrow.Field{f}, nil))
	if err != nil {
		return schema.Type{}, err
	}
	return datacolumn.Storage(fields[0].Type), nil
}

func (c *column) bind(old *action.Metadata) error {
	table, err := schema.Parse(old.SchemaString, old.PartitionColumns, old.Configuration)
	if err != nil {
		return err
	}
	c.fields = table.Fields
	e, err := predicate.Parse(c.Using, predicate.ParseOptions{})
	if err == nil {
		err = predicate.CheckQuotes(e, table)
	}
	if err == nil {
		c.expression, err = predicate.BindValue(e, table, c.env)
	}
	if err != nil {
		return fmt.Errorf("the expression %s: %w", c.Using, err)
	}
	return nil
}

// apply returns a batch of old rows with the new values. first is the position of its first row among those of its
// file.
func (c *column) apply(old arrow.RecordBatch, first int64, mem memory.Allocator) (arrow.RecordBatch, error) {
	b := array.NewBuilder(mem, c.field.Type)
	defer b.Release()
	row := &oldRow{batch: old, fields: c.fields}
	for ; row.index < int(old.NumRows()); row.index++ {
		v, err := c.value(row)
		if err == nil && !cell.Append(b, v) {
			err = fmt.Errorf("values of type %s can't be built", c.to)
		}
		if err != nil {
			return nil, &datafile.RowError{
				Row: first + int64(row.index), Column: sqlName(c.Path), Reason: "no exact new value", Err: err,
			}
		}
	}
	built := b.NewArray()
	defer built.Release()
	values := datacolumn.Relabel(built, c.field.Type)
	defer values.Release()
	fields, arrays := old.Schema().Fields(), slices.Clone(old.Columns())
	if c.index < 0 {
		fields, arrays = append(fields, c.field), append(arrays, values)
	} else {
		fields[c.index], arrays[c.index] = c.field, values
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, old.NumRows()), nil
}

// value returns the new value of the whole column in a row.
func (c *column) value(row *oldRow) (predicate.Value, error) {
	old := predicate.NullOf(c.to)
	if c.index >= 0 {
		old = cell.OrNull(row.batch.Column(c.index), c.from, row.index)
	}
	if c.expression == nil {
		return exactly(old, c.to, &c.env)
	}
	part, err := predicate.Eval(c.expression, &c.env, row)
	if err == nil {
		part, err = exactly(part, c.part, &c.env)
	}
	if err != nil {
		return old, err
	}
	return withPart(old, c.to, c.Path[1:], part), nil
}

// An oldRow is a [predicate.Row] of a batch with all columns.
type oldRow struct {
	batch  arrow.RecordBatch
	fields []*schema.Field
	index  int
}

func (r *oldRow) Value(c *schema.Column) predicate.Value {
	a := r.outermost(c)
	if a == nil {
		return predicate.NullOf(c.Type)
	}
	if len(c.Path) == 1 {
		return cell.OrNull(a, c.Type, r.index)
	}
	v := cell.OrNull(a, r.fields[indexOf(r.fields, c.Path[0])].Type, r.index)
	for _, name := range c.Path[1:] {
		if v.Null {
			return predicate.NullOf(c.Type)
		}
		v = v.At(indexOf(v.Type.Nested.Fields, name))
	}
	return v
}

func (r *oldRow) outermost(c *schema.Column) arrow.Array {
	if indexes := r.batch.Schema().FieldIndices(c.Path[0]); len(indexes) > 0 {
		return r.batch.Column(indexes[0])
	}
	return nil // a void column
}

// sqlName returns the path of a column in SQL.
func sqlName(path []string) string { return (&schema.Column{Path: path}).String() }
