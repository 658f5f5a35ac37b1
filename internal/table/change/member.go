package change

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/schema"
)

// A member is a request of an upsert, checked against one definition of the table.
type member struct {
	*Request
	upsert  *upsert
	refused error // why the request takes no part; nil if it does

	// These stand for the options (upsert_clauses.go).
	matched       clauses.List
	notMatched    clauses.List
	compared      []int    // the columns of the target that conditions read
	deleted       []uint64 // the rows of the batch that delete; nil if none can
	mayIgnoreRows bool     // even a row that is new may not be written

	// These order the rows of a key (member_order.go).
	order        arrow.Array       // the column OrderBy; nil if there is none
	withoutOrder datacolumn.RowSet // the rows that lack it
	compareText  func(a, b string) (int, error)
	orderType    schema.Type
	orderColumn  fieldPath // nil unless it is compared with the table's column
	unordered    error     // about the first two rows of the batch that have no order

	keys     []arrow.Array     // the key columns of the batch, converted
	keyOf    []int32           // the number of the key in each row of the batch, or keys.None
	counting []int32           // the rows that take effect, in the order in which they do
	stored   arrow.RecordBatch // those of them that delete nothing, in their stored form; nil if there are none
	storedAt []int32           // by row of the batch: its position in stored, if it has one

	// These say how drafts become rows (upsert_inherit.go).
	kept           []gap    // the columns and fields in which rows keep the value of the row that they replace
	computed       []gap    // the generated and identity columns that rows lack
	keepsGenerated bool     // rows keep their generated values if they keep the sources
	generating     []string // then, the generated columns and their sources
	unchecked      bool     // a row breaks a rule of the table, but may never be written

	// These say which rows the upsert may replace (upsert_match.go).
	checksMatches bool
	otherKeys     []otherKey

	// These say which values of replaced rows the upsert must not erase (upsert_missing.go).
	guards     []guard
	superseded []supersededRow
	opaque     []string        // the columns whose types Arrow lacks, quoted
	lastDelete map[int32]int32 // by key, if it has several rows: the newest one that deletes
}

// admit checks the request, adds its keys to those of the upsert, and converts its rows.
func (m *member) admit() error {
	if m.onlyKeys && m.upsert.view.appendOnly() {
		return ErrAppendOnly
	}
	values, err := m.keyValues(m.batch)
	if err != nil {
		return err
	}
	m.keys = values
	m.keyOf = m.upsert.keys.Add(values)
	given := m.withoutInstructions(m.upsert.view.Schema)
	defer given.Release()
	if err := m.translate(given); err != nil {
		return err
	}
	if err := m.findOtherKeys(); err != nil {
		return err
	}
	if err := m.chooseRows(); err != nil {
		return err
	}
	return m.conform(given)
}

// columnOf returns a column of a batch, by its name in any letter case.
func columnOf(batch arrow.RecordBatch, name string) (found arrow.Array, err error) {
	for i := range int(batch.NumCols()) {
		if !strings.EqualFold(batch.Schema().Field(i).Name, name) {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("the batch has several columns %s", name)
		}
		found = batch.Column(i)
	}
	if found == nil {
		return nil, fmt.Errorf("the batch has no column %s", name)
	}
	return found, nil
}

// plainColumn is like columnOf, but decodes dictionaries, runs and views.
func (m *member) plainColumn(batch arrow.RecordBatch, name string) (arrow.Array, error) {
	a, err := columnOf(batch, name)
	if err != nil {
		return nil, err
	}
	if a, err = datacolumn.Plain(a, m.upsert.mem); err != nil {
		return nil, fmt.Errorf("column %s: %w", name, err)
	}
	m.upsert.own(a)
	return a, nil
}

func (m *member) findDeleted() error {
	if m.o.Deleted == "" {
		return nil
	}
	a, err := m.plainColumn(m.batch, m.o.Deleted)
	if err != nil {
		return err
	}
	marks, ok := a.(*array.Boolean)
	if !ok {
		return fmt.Errorf("column %s says which rows are deleted, and has to be boolean, not %s",
			m.o.Deleted, a.DataType())
	}
	m.lastDelete = map[int32]int32{}
	m.deleted = bitset.New(marks.Len())
	for row := range marks.Len() {
		bitset.SetIf(m.deleted, row, marks.IsValid(row) && marks.Value(row))
	}
	return nil
}

// storedForm returns values as a column of the table would store them.
func (m *member) storedForm(c *schema.Column, values arrow.Array) (arrow.Array, error) {
	s := arrow.NewSchema([]arrow.Field{{Name: c.Field.Name, Type: values.DataType(), Nullable: true}}, nil)
	batch := array.NewRecordBatch(s, []arrow.Array{values}, int64(values.Len()))
	defer batch.Release()
	stored, err := m.upsert.view.Files.Convert(batch, m.upsert.mem)
	if err != nil {
		return nil, err
	}
	m.upsert.own(stored)
	if stored.NumCols() != 1 {
		return nil, fmt.Errorf("%w: column %s is %s", ErrKeyType, c, c.Type)
	}
	return stored.Column(0), nil
}

// keyValues returns the key columns of a batch in their stored form. For example, an empty partition value is NULL.
func (m *member) keyValues(batch arrow.RecordBatch) (values []arrow.Array, err error) {
	for _, c := range m.upsert.keyColumns {
		given, err := m.plainColumn(batch, c.Field.Name)
		if err != nil {
			return nil, err
		}
		if row := datacolumn.Missing(given).Next(0); row >= 0 && !m.onlyKeys && hasExpression(c.Field) {
			return nil, m.keyError(int(row), "the row lacks the key column "+c.String()+": give it a value")
		}
		stored, misfit := m.storedForm(c, given)
		if misfit != nil {
			stored = given
		}
		converted, err := keys.Convert(stored, c.Type, m.upsert.mem)
		if err != nil {
			return nil, fmt.Errorf("key column %s: %w", c, err)
		}
		m.upsert.own(converted)
		if misfit != nil && !m.onlyKeys { // for a delete, a key that can't be stored just equals no row
			return nil, misfit
		}
		values = append(values, converted)
	}
	return values, nil
}

// hasExpression reports whether the table computes a column for rows that lack it. Such a row would be stored with
// another key than the one that was searched.
func hasExpression(f *schema.Field) bool {
	return f.Metadata["delta.generationExpression"] != nil || f.Metadata["CURRENT_DEFAULT"] != nil
}

// deletes reports whether a row of the batch deletes the rows with its key.
func (m *member) deletes(row int) bool { return bitset.Has(m.deleted, row) }

func (m *member) keyError(row int, reason string) error {
	var key []string
	for _, name := range m.o.Keys {
		text := "NULL"
		if a, err := columnOf(m.batch, name); err == nil {
			text = value{a, row}.String()
		}
		key = append(key, schema.QuoteName(name)+" = "+text)
	}
	if slices.ContainsFunc(key, func(s string) bool { return strings.HasSuffix(s, "''") }) &&
		m.keyOf != nil && m.keyOf[row] == keys.None {
		reason = "an empty partition value is stored as NULL, and " + reason
	}
	return &KeyError{Row: row, Key: strings.Join(key, ", "), Reason: reason}
}

// conform checks the rows that may be written against the table's rules. Other rows need no more than their keys.
func (m *member) conform(given arrow.RecordBatch) error {
	written := make([]int, 0, len(m.counting))
	m.storedAt = make([]int32, len(m.keyOf))
	for _, row := range m.counting {
		if !m.deletes(int(row)) {
			m.storedAt[row] = int32(len(written))
			written = append(written, int(row))
		}
	}
	if len(written) == 0 {
		return nil
	}
	table, err := m.upsert.view.forInserts()
	if err != nil {
		return err
	}
	chosen, err := takeRows(given, written, m.upsert.mem)
	if err != nil {
		return err
	}
	defer chosen.Release()
	if !m.hasDrafts() {
		m.stored, err = table.Conform(chosen, m.upsert.mem)
		m.unchecked = err != nil && m.mayIgnoreRows // only the rows that are written have to pass
	}
	if m.keepsGenerated {
		m.generating = table.GeneratedAndSources()
	}
	if m.hasDrafts() {
		m.stored, err = table.Draft(chosen, m.upsert.mem)
	}
	if err != nil {
		return inRows(err, written)
	}
	m.upsert.own(m.stored)
	return m.checkSuperseded(table, given)
}

// inRows lets an error about a row that was taken from a batch name its position in that batch.
func inRows(err error, taken []int) error {
	if bad, ok := errors.AsType[*datafile.RowError](err); ok && bad.Row >= 0 {
		bad.Row = int64(taken[bad.Row])
	}
	return err
}

// withoutInstructions returns the batch without the columns that only say what to do with its rows.
func (r *Request) withoutInstructions(table *schema.Table) arrow.RecordBatch {
	if r.o.Deleted == "" && r.o.OrderBy == "" && r.o.Unchanged == "" {
		r.batch.Retain()
		return r.batch
	}
	return WithoutColumns(r.batch, func(_ int, name string) bool {
		is := func(option string) bool { return option != "" && strings.EqualFold(name, option) }
		_, unknown := table.Lookup(name)
		return is(r.o.Deleted) || is(r.o.Unchanged) || is(r.o.OrderBy) && unknown != nil
	})
}

// WithoutColumns returns a batch without some of its columns. The caller releases the result.
func WithoutColumns(batch arrow.RecordBatch, leftOut func(c int, name string) bool) arrow.RecordBatch {
	var fields []arrow.Field
	var columns []arrow.Array
	for c, f := range batch.Schema().Fields() {
		if !leftOut(c, f.Name) {
			fields, columns = append(fields, f), append(columns, batch.Column(c))
		}
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, batch.NumRows())
}

// takeRows returns some distinct rows of a batch. The caller releases the result.
func takeRows(batch arrow.RecordBatch, rows []int, mem memory.Allocator) (arrow.RecordBatch, error) {
	if int64(len(rows)) == batch.NumRows() && slices.IsSorted(rows) {
		batch.Retain()
		return batch, nil
	}
	fields, columns := batch.Schema().Fields(), make([]arrow.Array, batch.NumCols())
	for i := range columns {
		taken, err := datacolumn.Take(batch.Column(i), rows, mem)
		if err != nil {
			return nil, &datafile.RowError{
				Row: -1, Column: fields[i].Name, Reason: "its values can't be read", Err: err,
			}
		}
		defer taken.Release()
		fields[i].Type, columns[i] = taken.DataType(), taken
	}
	return array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, int64(len(rows))), nil
}
