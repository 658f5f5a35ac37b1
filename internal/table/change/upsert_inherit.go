package change

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/schema"
)

// A new row may inherit values from the row that it replaces: because of Partial or Unchanged, or because it has no
// identity value. The rows of such a member are drafts, which can't be checked before the old rows are known. So are
// the rows of a member with an invalid row that may never be written.
//
//	translate       which values does each row inherit?              (upsert_clauses.go)
//	play            which row does each step replace?                (upsert_play.go)
//	finishDrafts    gather the values, and check the finished rows   (upsert_finish.go)

// keepMissing lets rows inherit the values that they lack.
func (m *member) keepMissing(gaps []gap) error {
	table := m.upsert.view.Files.ArrowSchema()
	m.kept = inheritable(gaps, table)
	for _, f := range m.upsert.view.Schema.Fields {
		if f.Type.Kind != schema.Void && !table.HasField(f.Name) {
			return fmt.Errorf("option Partial can't keep the values of column %s, because Arrow lacks its type %s",
				schema.QuoteName(f.Name), f.Type)
		}
	}
	return nil
}

// keepComputed lets rows inherit identity values. If they keep other values, they may also keep generated ones. given
// has the columns that are written.
func (m *member) keepComputed(given arrow.RecordBatch, keepsValues bool) error {
	files := m.upsert.view.Files
	m.keepsGenerated = keepsValues && len(files.GeneratedColumns()) > 0 || len(files.AlwaysIdentityColumns()) > 0
	for _, name := range files.IdentityColumns() {
		if err := m.inheritIdentity(given, name); err != nil {
			return err
		}
	}
	return nil
}

// inheritIdentity lets the rows without a value in an identity column inherit one.
func (m *member) inheritIdentity(given arrow.RecordBatch, name string) error {
	c := m.upsert.view.Files.ArrowSchema().FieldIndices(name)[0]
	if indexOf(given.Schema(), name, c) < 0 {
		m.keptColumn(c).all = true
		return nil
	}
	values, err := m.plainColumn(given, name)
	if err != nil {
		return err
	}
	for row := 0; values.NullN() > 0 && row < values.Len(); row++ {
		if values.IsNull(row) && !m.deletes(row) {
			m.inherit(row, c)
		}
	}
	return nil
}

// keepUnchanged lets rows inherit the values that their column Unchanged names.
func (m *member) keepUnchanged() error {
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
	names, fields := lists.ListValues().(*array.String), m.upsert.view.Files.ArrowSchema().Fields()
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

// inherit lets a row of the batch take column c from the row that it replaces.
func (m *member) inherit(row, c int) {
	g := m.keptColumn(c)
	if g.rows == nil {
		g.rows = datacolumn.NewRowSet(m.batch.NumRows())
	}
	bitset.Set(g.rows, row)
}

// keptColumn returns the gap of column c among the inherited ones, and adds it if there is none.
func (m *member) keptColumn(c int) *gap {
	i, found := searchGap(m.kept, c)
	if !found {
		m.kept = slices.Insert(m.kept, i, gap{position: c})
	}
	return &m.kept[i]
}

func (m *member) hasDrafts() bool { return len(m.kept) > 0 || m.keepsGenerated || m.unchecked }

// positionOf returns where the row of step s has a column or a field in outcome.values. Fields below it may be
// elsewhere.
func (u *upsert) positionOf(o *outcome, s int32, path fieldPath) int {
	for u.inherits(&u.steps[s], path) {
		replaced := &o.replaced[s]
		if replaced.old != noRow {
			return o.firstOld + int(replaced.old)
		}
		if replaced.step == noStep {
			break
		}
		s = replaced.step
	}
	return int(u.steps[s].stored)
}

// joinValues sets outcome.values.
func (u *upsert) joinValues(o *outcome) (err error) {
	o.values = make([]arrow.Array, u.view.Files.ArrowSchema().NumFields())
	if u.rows != nil {
		o.firstOld = int(u.rows.NumRows())
		copy(o.values, u.rows.Columns())
	}
	for _, c := range u.inherited {
		var pieces []arrow.Array
		if u.rows != nil {
			pieces = append(pieces, o.values[c])
		}
		for _, file := range o.old.files {
			for _, columns := range file.batches {
				pieces = append(pieces, columns[c])
			}
		}
		if len(pieces) == 0 {
			continue
		}
		if o.values[c], err = array.Concatenate(pieces, u.mem); err != nil {
			return err
		}
		u.own(o.values[c])
	}
	return nil
}
