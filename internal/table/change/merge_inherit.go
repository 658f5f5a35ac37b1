package change

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/schema"
)

// A new row may inherit values from the row that it replaces: because of Partial or Unchanged, or because it has no
// identity value. The rows of such a member are drafts, which can't be checked before the old rows are known. So are
// the rows of a member with an invalid row that may never be written.
//
//	findInherited   which values does each row inherit?
//	play            which row does each step replace?                (merge_play.go)
//	finishDrafts    gather the values, and check the finished rows against the table's rules

// findInherited finds the values that rows inherit. given has the columns of the batch that are written.
func (m *member) findInherited(given arrow.RecordBatch) error {
	if m.kind != upsertRows || m.o.InsertOnly {
		return nil
	}
	m.inherited = map[int][]bool{}
	if err := m.findUnchanged(); err != nil {
		return err
	}
	files := m.merge.view.Files
	identities, generated := files.IdentityColumns(), files.GeneratedColumns()
	if !m.o.Partial && len(identities)+len(m.inherited) == 0 {
		return nil
	}
	for _, f := range m.merge.view.Schema.Fields {
		if m.o.Partial && f.Type.Kind != schema.Void && !files.ArrowSchema().HasField(f.Name) {
			return fmt.Errorf("option Partial can't keep the values of column %s, because Arrow lacks its type %s",
				schema.QuoteName(f.Name), f.Type)
		}
	}
	for c, f := range files.ArrowSchema().Fields() {
		_, lacking := columnOf(given, f.Name)
		identity := slices.Contains(identities, f.Name)
		switch {
		case lacking != nil && slices.Contains(generated, f.Name): // it follows its sources
		case lacking != nil && (identity || m.o.Partial):
			m.inherited[c] = nil
		case identity:
			values, err := m.plainColumn(given, f.Name)
			if err != nil {
				return err
			}
			for row := 0; values.NullN() > 0 && row < values.Len(); row++ {
				if values.IsNull(row) && !m.deletes(row) {
					m.inherit(row, c)
				}
			}
		}
	}
	return nil
}

// findComputed finds the columns that drafts leave to the table's gate.
func (m *member) findComputed(given arrow.RecordBatch) {
	files := m.merge.view.Files
	for _, name := range slices.Concat(files.GeneratedColumns(), files.IdentityColumns()) {
		c := files.ArrowSchema().FieldIndices(name)[0]
		_, lacking := columnOf(given, name)
		if rows, some := m.inherited[c]; lacking != nil && (!some || rows != nil) {
			m.computed = append(m.computed, c)
		}
	}
}

// findUnchanged reads the column Unchanged.
func (m *member) findUnchanged() error {
	if m.o.Unchanged == "" {
		return nil
	}
	a, err := m.plainColumn(m.batch, m.o.Unchanged)
	if err != nil {
		return err
	}
	lists, ok := a.(*array.List)
	if !ok || lists.ListValues().DataType().ID() != arrow.STRING {
		return fmt.Errorf("column %s names the unchanged columns, and has to be a list of strings, not %s",
			m.o.Unchanged, a.DataType())
	}
	names, fields := lists.ListValues().(*array.String), m.merge.view.Files.ArrowSchema().Fields()
	for row := range lists.Len() {
		for i, end := lists.ValueOffsets(row); lists.IsValid(row) && !m.deletes(row) && i < end; i++ {
			name := names.Value(int(i))
			c := slices.IndexFunc(fields, func(f arrow.Field) bool { return strings.EqualFold(f.Name, name) })
			if c < 0 {
				return &datafile.RowError{
					Row: int64(row), Column: schema.QuoteName(m.o.Unchanged),
					Reason: fmt.Sprintf("the table has no column %q that could stay unchanged", name),
				}
			}
			m.inherit(row, c)
		}
	}
	return nil
}

func (m *member) inherit(row, c int) {
	if m.inherited[c] == nil {
		m.inherited[c] = make([]bool, m.batch.NumRows())
	}
	m.inherited[c][row] = true
}

func (m *member) hasDrafts() bool { return len(m.inherited)+len(m.keptFields) > 0 || m.unchecked }

// inherits reports whether a row of the batch takes column c from the row that it replaces.
func (m *member) inherits(row int32, c int) bool {
	rows, some := m.inherited[c]
	return some && (rows == nil || rows[row])
}

// A place is a row of a batch that has columns of the table, in their stored form.
type place struct {
	batch arrow.RecordBatch
	row   int
}

func (p place) column(name string) arrow.Array {
	return p.batch.Column(p.batch.Schema().FieldIndices(name)[0])
}

// valueOf returns where the row of step s has its value of column c.
func (m *merge) valueOf(o *outcome, s int32, c int) place { return m.fieldOf(o, s, fieldPath{c}) }

// fieldOf is like valueOf for a column or a field. Fields below it may be elsewhere.
func (m *merge) fieldOf(o *outcome, s int32, path fieldPath) place {
	for m.members[m.steps[s].member].inherits(m.steps[s].row, path[0]) || m.keepsField(&m.steps[s], path) {
		replaced := &o.replaced[s]
		if replaced.old != noRow {
			return o.old.values(replaced.old)
		}
		if replaced.step == noStep {
			break
		}
		s = replaced.step
	}
	return place{m.rows, int(m.steps[s].stored)}
}

// finishDrafts completes and checks the drafts that members insert, even if a later member replaces them. Then it lets
// the outcome refer to the finished rows.
func (m *merge) finishDrafts(o *outcome) error {
	var steps []int32 // those of each member are together
	for s, step := range m.steps {
		if m.members[step.member].hasDrafts() && o.replaced[s].inserts {
			steps = append(steps, int32(s))
		}
	}
	if len(steps) == 0 {
		return nil
	}
	gathered, err := m.gather(o, steps)
	if err != nil {
		return err
	}
	defer gathered.Release()
	batches := []arrow.RecordBatch{m.rows}
	o.finished = make([]uint32, len(m.steps))
	for from, to := 0, 0; from < len(steps); from = to {
		one := m.steps[steps[from]].member
		for ; to < len(steps) && m.steps[steps[to]].member == one; to++ {
			o.finished[steps[to]] = uint32(m.rows.NumRows()) + uint32(to)
		}
		rows := gathered.NewSlice(int64(from), int64(to))
		finished, err := m.members[one].finish(o, steps[from:to], rows)
		rows.Release()
		if err != nil {
			return err
		}
		defer finished.Release()
		batches = append(batches, finished)
	}
	o.rows, err = m.concatenate(batches)
	return err
}

// gather returns the rows of some steps, with the values that they inherit. The caller releases the result.
func (m *merge) gather(o *outcome, steps []int32) (arrow.RecordBatch, error) {
	columns := make([]arrow.Array, m.rows.NumCols())
	defer datacolumn.Release(columns)
	for c := range columns {
		var err error
		if columns[c], err = m.gatherValues(o, steps, fieldPath{c}); err != nil {
			return nil, err
		}
	}
	return array.NewRecordBatch(m.rows.Schema(), columns, int64(len(steps))), nil
}

// gatherValues is like gather for one column or field.
func (m *merge) gatherValues(o *outcome, steps []int32, path fieldPath) (arrow.Array, error) {
	own := path.in(m.rows.Column(path[0]))
	pieces := []arrow.Array{own}
	offsets := map[arrow.RecordBatch]int{}
	total := own.Len()
	positions := make([]int, len(steps))
	for i, s := range steps {
		p := m.fieldOf(o, s, path)
		positions[i] = p.row
		if p.batch == m.rows {
			continue
		}
		if _, known := offsets[p.batch]; !known {
			pieces = append(pieces, path.in(p.column(m.rows.ColumnName(path[0]))))
			offsets[p.batch] = total
			total += int(p.batch.NumRows())
		}
		positions[i] += offsets[p.batch]
	}
	all, err := array.Concatenate(pieces, m.mem)
	if err != nil {
		return nil, err
	}
	taken, err := datacolumn.Take(all, positions, m.mem)
	all.Release()
	if err != nil {
		return nil, err
	}
	defer taken.Release()
	values := datacolumn.Relabel(taken, own.DataType())
	if !slices.ContainsFunc(m.members, func(one *member) bool { return one.keepsBelow(path) }) {
		return values, nil
	}
	defer values.Release()
	return m.gatherFields(o, steps, path, values.(*array.Struct))
}

// finish computes the generated columns of the rows of some steps, and checks the rows. The caller releases the result.
func (m *member) finish(o *outcome, steps []int32, rows arrow.RecordBatch) (arrow.RecordBatch, error) {
	table, err := m.merge.view.forInserts()
	if err != nil {
		return nil, err
	}
	for _, name := range table.IdentityColumns() {
		c := rows.Schema().FieldIndices(name)[0]
		if given, some := m.inherited[c]; !some || given != nil {
			continue
		}
		for _, s := range steps {
			if p := m.merge.valueOf(o, s, c); p.batch == m.merge.rows && p.column(name).IsNull(p.row) {
				return nil, &datafile.RowError{
					Row: int64(m.merge.steps[s].row), Column: schema.QuoteName(name),
					Reason: "the row is new, and the batch lacks the identity column, " +
						"for which only other writers generate values",
				}
			}
		}
	}
	given := WithoutColumns(rows, func(c int, _ string) bool { return slices.Contains(m.computed, c) })
	defer given.Release()
	finished, err := table.Conform(given, m.merge.mem)
	if bad, ok := errors.AsType[*datafile.RowError](err); ok && bad.Row >= 0 {
		bad.Row = int64(m.merge.steps[steps[bad.Row]].row)
	}
	return finished, err
}

// noteInherited notes the columns that a member takes from old rows.
func (m *merge) noteInherited(one *member) {
	columns := slices.Sorted(maps.Keys(one.inherited))
	for _, g := range one.keptFields {
		columns = append(columns, g.position)
	}
	for _, c := range columns {
		if name := m.view.Files.ArrowSchema().Field(c).Name; !slices.Contains(m.inherited, name) {
			m.inherited = append(m.inherited, name)
		}
	}
}
