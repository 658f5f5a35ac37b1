package datafile

import (
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/schema"
)

// All rows pass one gate before they are written or described, in three steps:
//
//	convert   the batch's columns get the stored form (gate_convert.go)
//	complete  the values that the rows lack become NULL or their default (gate_fill.go), or are generated
//	          (gate_generate.go, gate_identity.go)
//	check     the rules are checked on exactly what will be stored (gate_check.go, gate_constraints.go)

// A RowError says why rows don't fit the table, and names the column and, if there is one, the row.
type RowError struct {
	Row    int64  // position in its record batch or file, from 0; -1 if the error is about all rows
	Column string // logical name, with dots; empty if the error is about all columns
	Reason string
	Err    error // the cause, or nil
}

func (e *RowError) Error() string {
	text := ""
	if e.Row >= 0 {
		text += fmt.Sprintf("row %d, ", e.Row)
	}
	if e.Column != "" {
		text += "column " + e.Column + ": "
	}
	text += e.Reason
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *RowError) Unwrap() error { return e.Err }

// rowError returns an error about entry i of an array, or about all entries if i is -1. On its way up from a nested
// array, inField and inList turn the entry into a row, and add the path of the column.
func rowError(i int, format string, args ...any) *RowError {
	return &RowError{Row: int64(i), Reason: fmt.Sprintf(format, args...)}
}

// inField adds the name of the field that has the faulty array.
func (e *RowError) inField(name string) *RowError {
	name = schema.QuoteName(name)
	if e.Column != "" {
		name += "." + e.Column
	}
	e.Column = name
	return e
}

// inList turns an error about the elements, keys or values of plain lists into one about the lists.
func (e *RowError) inList(lists array.ListLike, name string) *RowError {
	if element := e.Row; element >= 0 {
		for e.Row = 0; ; e.Row++ {
			if _, end := lists.ValueOffsets(int(e.Row)); element < end {
				break
			}
		}
	}
	return e.inField(name)
}

// CheckBatch returns a [*RowError] if a record batch is nil, or if it or one of its columns was released. Arrow panics
// on any use of such a batch.
func CheckBatch(batch arrow.RecordBatch) (err error) {
	defer func() {
		if v := recover(); v != nil { // such as a nil pointer in an interface
			err = rowError(-1, "the record batch can't be read: %v", v)
		}
	}()
	if batch == nil {
		return rowError(-1, "the record batch is nil")
	}
	released := func(a arrow.Array) bool { return a == nil || a.Data() == (*array.Data)(nil) }
	if columns := batch.Columns(); len(columns) != batch.Schema().NumFields() ||
		slices.ContainsFunc(columns, released) {
		return rowError(-1, "the record batch was released: release it only after the call has returned")
	}
	return nil
}

// storedRows are rows in the stored form.
type storedRows struct {
	len      int
	columns  []arrow.Array // parallel to Table.columns; nil for a column that the rows lack
	computed []*expression // of the generated columns in which the gate has computed or kept all values

	missing map[int]datacolumn.RowSet // by column: the rows that lack it, although the batch has it
	kept    map[int]datacolumn.RowSet // by generated column: the rows that keep the value of the row that they replace
}

func (r *storedRows) release() { datacolumn.Release(r.columns) }

// set replaces column i, and takes over the reference to a.
func (r *storedRows) set(i int, a arrow.Array) {
	if r.columns[i] != nil {
		r.columns[i].Release()
	}
	r.columns[i] = a
}

// A conformed batch has passed the gate of a table, so the table's writers take it as it is.
type conformed struct {
	arrow.RecordBatch
	table *Table
}

// Conform returns the rows of a batch as the table would store them, or a [*RowError] if it can't. Writers do the same,
// so call it only to look at the stored values, or to learn about a bad row early.
//
// The result has the schema of [Table.ArrowSchema]. If the batch or a JSON object lacks a column, its rows get NULL,
// the default or the generated value. An empty string in a partition column is NULL, as in the log. Everything below a
// NULL is NULL. Arrays that have this form already are not copied. mem may be nil. The caller releases the result.
func (t *Table) Conform(batch arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	r, err := t.conform(batch, zeroed.Allocator(mem))
	if err != nil {
		return nil, err
	}
	defer r.release()
	return &conformed{array.NewRecordBatch(t.arrow, r.columns, int64(r.len)), t}, nil
}

func (t *Table) conform(batch arrow.RecordBatch, mem memory.Allocator) (*storedRows, error) {
	if c, ok := batch.(*conformed); ok && c.table == t && CheckBatch(c) == nil {
		for _, a := range c.Columns() {
			a.Retain()
		}
		return &storedRows{len: int(c.NumRows()), columns: slices.Clone(c.Columns())}, nil
	}
	return t.conformReplacing(batch, nil, mem)
}

// conformReplacing is like conform for rows that may replace others. old may be nil.
func (t *Table) conformReplacing(batch arrow.RecordBatch, old *oldRows, mem memory.Allocator) (*storedRows, error) {
	r, err := t.convertNew(batch, mem)
	if err != nil {
		return nil, err
	}
	if err := t.completeAndCheck(r, old, mem); err != nil {
		r.release()
		return nil, err
	}
	return r, nil
}

func (t *Table) completeAndCheck(r *storedRows, old *oldRows, mem memory.Allocator) error {
	rules, err := t.rules.current()
	if err != nil {
		return err
	}
	if err := t.complete(r, old, rules, mem); err != nil {
		return err
	}
	return t.check(r, rules)
}

// Convert is like [Table.Conform], but returns only the columns that the batch has, in its order, and checks no rule of
// the table. It is meant for values that are compared with stored ones, such as keys.
func (t *Table) Convert(batch arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	r, err := t.convert(batch, converter{mem: zeroed.Allocator(mem), accepts: sameKind})
	if err != nil {
		return nil, err
	}
	defer r.release()
	var fields []arrow.Field
	var columns []arrow.Array
	for _, f := range batch.Schema().Fields() {
		if i := indexOf(t.columns, f.Name); i >= 0 {
			fields, columns = append(fields, t.arrow.Field(i)), append(columns, r.columns[i])
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(r.len)), nil
}

// Updated is like [Table.Conform] for rows that replace old ones, which [Table.Read] has returned. Values that changed
// lacks stay as they are. A generated column follows its sources if they change, unless changed gives it a new value.
// A new value of an identity column is an error.
func (t *Table) Updated(old, changed arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	return t.update(old, changed, true, mem)
}

// Assigned is like [Table.Updated] if changed repeats no old values. So it checks each value of a generated column that
// it has, even if that is the old one.
func (t *Table) Assigned(old, changed arrow.RecordBatch, mem memory.Allocator) (arrow.RecordBatch, error) {
	return t.update(old, changed, false, mem)
}

func (t *Table) update(old, changed arrow.RecordBatch, repeats bool, mem memory.Allocator) (arrow.RecordBatch, error) {
	mem = zeroed.Allocator(mem)
	before, err := t.convertNew(old, mem)
	if err != nil {
		return nil, err
	}
	defer before.release()
	after, err := t.convertNew(changed, mem)
	if err != nil {
		return nil, err
	}
	defer after.release()
	if after.len != before.len || slices.Contains(before.columns, nil) {
		return nil,
			errors.New("an update needs all columns of the old rows, and one new row for each of them")
	}
	all := bitset.Range(0, after.len)
	for i, f := range t.columns {
		lacking := after.lacking(i)
		if err := after.fill(i, lacking, before.columns[i], mem); err != nil {
			return nil, err
		}
		switch {
		case isIdentity(f):
			if row := differences(before.columns[i], after.columns[i], f.Type).Next(0); row >= 0 {
				return nil, rowError(int(row), "an identity column can't be updated").inField(f.Name)
			}
		case isGenerated(f) && t.rules != nil:
			if repeats {
				lacking = without(all, differences(before.columns[i], after.columns[i], f.Type))
			}
			after.setMissing(i, lacking)
		}
	}
	if err := t.completeAndCheck(after, &oldRows{before, all}, mem); err != nil {
		return nil, err
	}
	return &conformed{array.NewRecordBatch(t.arrow, after.columns, int64(after.len)), t}, nil
}
