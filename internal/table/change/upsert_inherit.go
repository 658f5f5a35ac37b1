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
//	findMissing     which values does Partial keep?                  (upsert_missing.go)
//	findInherited   which others does each row inherit?
//	play            which row does each step replace?                (upsert_play.go)
//	finishDrafts    gather the values, and check the finished rows   (upsert_finish.go)

// findInherited finds the values that rows inherit without Partial. given has the columns that are written.
func (m *member) findInherited(given arrow.RecordBatch) error {
	if m.kind != upsertRows || m.o.InsertOnly {
		return nil
	}
	if err := m.findUnchanged(); err != nil {
		return err
	}
	files := m.upsert.view.Files
	for _, f := range m.upsert.view.Schema.Fields {
		if m.o.Partial && f.Type.Kind != schema.Void && !files.ArrowSchema().HasField(f.Name) {
			return fmt.Errorf("option Partial can't keep the values of column %s, because Arrow lacks its type %s",
				schema.QuoteName(f.Name), f.Type)
		}
	}
	keepsValues := len(m.kept) > 0 || m.o.Partial && len(m.computed) > 0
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

// leavesToTable reports whether a row of the batch lacks column c, which is generated or an identity column.
func (m *member) leavesToTable(row int32, c int) bool { return gapAt(m.computed, c).lacks(int(row)) }

// A place is a row of a batch that has columns of the table, in their stored form.
type place struct {
	batch arrow.RecordBatch
	row   int
}

func (p place) column(name string) arrow.Array {
	return p.batch.Column(p.batch.Schema().FieldIndices(name)[0])
}

// valueOf returns where the row of step s has its value of column c.
func (u *upsert) valueOf(o *outcome, s int32, c int) place { return u.fieldOf(o, s, fieldPath{c}) }

// fieldOf is like valueOf for a column or a field. Fields below it may be elsewhere.
func (u *upsert) fieldOf(o *outcome, s int32, path fieldPath) place {
	for u.inherits(&u.steps[s], path) {
		replaced := &o.replaced[s]
		if replaced.old != noRow {
			return o.old.values(replaced.old)
		}
		if replaced.step == noStep {
			break
		}
		s = replaced.step
	}
	return place{u.rows, int(u.steps[s].stored)}
}

// noteInherited notes the columns of old rows that a member needs after the search.
func (u *upsert) noteInherited(one *member) {
	names := slices.Clone(one.generating)
	for _, g := range one.kept {
		names = append(names, u.view.Files.ArrowSchema().Field(g.position).Name)
	}
	if one.comparesKeys() {
		for _, c := range one.otherKeys {
			names = append(names, u.view.Files.ArrowSchema().Field(c.position).Name)
		}
	}
	for _, name := range names {
		if !slices.Contains(u.inherited, name) {
			u.inherited = append(u.inherited, name)
		}
	}
}
