package rewrite

import (
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/lanes"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Change says which values are new.
type Change struct {
	Path  []string // of the column, or of a part of it, as the new schema spells it
	Using string   // SQL for the new value, over the old row; "" means the old value
	IsNew bool     // the old schema lacks the path
}

// A column computes the new values of a change. It builds the values at the outer path, which is the change's path up
// to the first array or map. The structs around these values keep their other fields as they are.
type column struct {
	Change
	outer, inner []string          // the two parts of Path
	field        arrow.Field       // at the outer path, in the new schema
	to           schema.Type       // of field, in the stored form
	part         schema.Type       // the new type at Path
	old          *schema.Column    // the old values at the outer path, in the stored form; nil if they aren't needed
	using        predicate.Expr    // nil without Using
	reads        []*schema.Column  // old, and the columns of using
	compiled     *lanes.Expression // computes what value does, or doubts the row
	env          predicate.Env
}

// newColumn prepares a change. It refuses what it can without a row.
func newColumn(
	change Change, old *action.Metadata, before, after *datafile.Table, env predicate.Env,
) (_ *column, err error) {
	c := &column{Change: change, env: env}
	c.field, c.outer = outerField(after.ArrowSchema(), change.Path)
	if c.outer == nil {
		return nil, errors.New("files can't hold values of its type")
	}
	c.inner = change.Path[len(c.outer):]
	if c.to, err = storedType(c.field); err != nil {
		return nil, err
	}
	c.part = typeAt(c.to, c.inner)
	if change.Using == "" || len(c.inner) > 0 {
		if err := c.findOld(before); err != nil {
			return nil, err
		}
	}
	switch {
	case change.Using == "":
		err = checkUnit(typeAt(c.old.Type, c.inner), c.part)
	case len(c.inner) > 0 && !change.IsNew:
		err = errors.New("an expression gives one value for a row, and the column is inside an array or a map: " +
			"add another column with an expression for the whole of it")
	default:
		err = c.bind(old)
	}
	if err != nil {
		return nil, err
	}
	c.compiled = lanes.Compile(c.expression(), &c.env)
	return c, nil
}

// outerField follows a path through structs. It returns the last field and its path, or nil if files lack the field.
func outerField(s *arrow.Schema, path []string) (field arrow.Field, outer []string) {
	parent := arrow.StructOf(s.Fields()...)
	for i, name := range path {
		var ok bool
		if field, ok = parent.FieldByName(name); !ok {
			return field, nil
		}
		if parent, ok = field.Type.(*arrow.StructType); !ok {
			return field, path[:i+1]
		}
	}
	return field, path
}

// findOld sets c.old.
func (c *column) findOld(before *datafile.Table) (err error) {
	c.old = &schema.Column{Path: c.outer, Type: c.to, Nullable: true} // if files lack the field, it is NULL
	c.reads = append(c.reads, c.old)
	if field, outer := outerField(before.ArrowSchema(), c.outer); outer != nil {
		c.old.Type, err = storedType(field)
	}
	return err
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
	e, err := predicate.Parse(c.Using, predicate.ParseOptions{})
	if err == nil {
		err = predicate.CheckTexts(e, table)
	}
	if err == nil {
		c.using, err = predicate.BindValue(e, table, c.env)
	}
	if err != nil {
		return fmt.Errorf("the expression %s: %w", c.Using, err)
	}
	c.reads = append(c.reads, predicate.ColumnsOf(c.using)...)
	return nil
}

// expression returns [column.value] as an expression. It is opaque for the rows that need the scalar code.
func (c *column) expression() predicate.Expr {
	switch {
	case len(c.inner) > 0:
		return undecided(c.to)
	case c.using != nil:
		return exactCast(c.using, c.to)
	}
	return exactCast(&predicate.Column{Name: c.outer, Col: c.old}, c.to)
}

// value returns the new value at the outer path in one row.
func (c *column) value(row *cell.Row) (predicate.Value, error) {
	if c.using == nil {
		return exactly(row.Value(c.old), c.to, &c.env)
	}
	part, err := predicate.Eval(c.using, &c.env, row)
	if err == nil {
		part, err = exactly(part, c.part, &c.env)
	}
	if err != nil || len(c.inner) == 0 {
		return part, err
	}
	return withPart(row.Value(c.old), c.to, c.inner, part), nil
}

// apply returns a batch of old rows with the new values. first is the position of its first row among those of its
// file.
func (c *column) apply(old arrow.RecordBatch, first int64, mem memory.Allocator) (arrow.RecordBatch, error) {
	n := int(old.NumRows())
	all := array.RecordToStructArray(old)
	defer all.Release()
	rows := c.rowsOf(all, mem)
	defer datacolumn.Release(rows.Arrays)
	b := array.NewBuilder(mem, c.field.Type)
	defer b.Release()
	b.Reserve(n)
	done, err := c.compiled.AppendOr(b, rows, n, func() (predicate.Value, error) { return c.value(rows) })
	if err != nil {
		return nil, &datafile.RowError{
			Row: first + int64(done), Column: sqlName(c.Path), Reason: "no exact new value", Err: err,
		}
	}
	built := b.NewArray()
	defer built.Release()
	values := datacolumn.Relabel(built, c.field.Type)
	defer values.Release()
	changed := withField(all, c.outer, c.field, values)
	defer changed.Release()
	return array.RecordFromStructArray(changed, nil), nil
}

// rowsOf returns the values that the change reads. The caller releases the arrays.
func (c *column) rowsOf(all *array.Struct, mem memory.Allocator) *cell.Row {
	rows := &cell.Row{Columns: c.reads}
	for _, read := range c.reads {
		a := cell.Below(all, read.Path)
		if a != nil {
			a.Retain()
		} else {
			a = datacolumn.Absent(read.Type, all.Len(), mem)
		}
		rows.Arrays = append(rows.Arrays, a)
	}
	return rows
}

// withField returns structs in the stored form with other values at a path, or with a new last field. The gate of the
// new definition puts the fields in order, and clears the values below a NULL. The caller releases the result.
func withField(old *array.Struct, path []string, field arrow.Field, values arrow.Array) *array.Struct {
	oldType := old.DataType().(*arrow.StructType)
	fields := oldType.Fields()
	i, stored := oldType.FieldIdx(path[0])
	if len(path) > 1 {
		if !stored { // the struct around the field is NULL in all rows
			old.Retain()
			return old
		}
		values = withField(old.Field(i).(*array.Struct), path[1:], field, values)
		defer values.Release()
		field = fields[i]
		field.Type = values.DataType()
	}
	var children []arrow.ArrayData
	for k := range old.NumField() {
		children = append(children, old.Field(k).Data())
	}
	if stored {
		fields[i], children[i] = field, values.Data()
	} else {
		fields, children = append(fields, field), append(children, values.Data())
	}
	buffers := []*memory.Buffer{validity(old)}
	data := array.NewData(arrow.StructOf(fields...), old.Len(), buffers, children, old.NullN(), 0)
	defer data.Release()
	return array.NewStructData(data)
}

// validity returns the validity bitmap of an array without its offset, in the memory of the Go runtime. It returns nil
// if no value is NULL.
func validity(a arrow.Array) *memory.Buffer {
	if a.NullN() == 0 {
		return nil
	}
	bitmap := make([]byte, bitutil.BytesForBits(int64(a.Len())))
	bitutil.CopyBitmap(a.NullBitmapBytes(), a.Data().Offset(), a.Len(), bitmap, 0)
	return memory.NewBufferBytes(bitmap)
}

// sqlName returns the path of a column in SQL.
func sqlName(path []string) string { return (&schema.Column{Path: path}).String() }
