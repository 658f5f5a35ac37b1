package change

import (
	"context"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A row says nothing about the columns and fields that it lacks. Its writer may not even know them, as during a rolling
// deployment. So an upsert fails if a row that it replaces would lose a value in one of them (invariant 11).
//
//	findMissing   which columns and fields do the rows lack?
//	checkLoss     does a replaced row have a value there? checkOldRow asks for stored rows, checkNewRows for others
//
// checkSuperseded does the same for the rows of a batch that never become steps.
//
// A loss fails the upsert. A group first finds all members with a loss, and goes on without them (upsert_refuse.go).

// A guard protects the values of replaced rows in a gap.
type guard struct {
	gap
	at     fieldPath
	advice string
}

// findMissing decides what becomes of the values that rows lack: the table computes them, the rows keep those of the
// rows that they replace, or guards protect these. given has the columns of the batch that are written.
func (m *member) findMissing(given arrow.RecordBatch) {
	if m.kind != upsertRows {
		return
	}
	v := m.upsert.view
	table := v.Files.ArrowSchema()
	gaps := m.leaveToTable(m.withoutDeletes(gapsOf(table, given)))
	if m.o.InsertOnly {
		return
	}
	if m.o.Partial {
		m.kept = inheritable(gaps, table)
	}
	if m.o.EraseMissing {
		return
	}
	m.guardLists(gaps, table, nil)
	if !m.o.Partial {
		for _, g := range gaps {
			const advice = "set Partial to keep the value, or set EraseMissing to erase it"
			m.guards = append(m.guards, guard{g, fieldPath{g.position}, advice})
		}
	}
	if table.NumFields() == len(v.Schema.Fields) {
		return
	}
	for _, f := range v.Schema.Fields {
		if f.Type.Kind != schema.Void && !table.HasField(f.Name) && indexOf(given.Schema(), f.Name, 0) < 0 {
			m.opaque = append(m.opaque, schema.QuoteName(f.Name))
		}
	}
}

// withoutDeletes returns the gaps of the rows that may be written. A delete needs only its key.
func (m *member) withoutDeletes(gaps []gap) []gap {
	if m.deleted == nil {
		return gaps
	}
	for _, g := range gaps {
		for row := range bitset.Each(g.rows) {
			if m.deletes(row) {
				bitset.Clear(g.rows, row)
			}
		}
	}
	return slices.DeleteFunc(gaps, gap.isEmpty)
}

// leaveToTable notes the generated and identity columns that rows lack, and returns the other gaps.
func (m *member) leaveToTable(gaps []gap) []gap {
	if len(gaps) == 0 {
		return nil
	}
	files := m.upsert.view.Files
	ownRule := slices.Concat(files.GeneratedColumns(), files.IdentityColumns())
	for i, g := range gaps {
		if g.lacksWhole() && slices.Contains(ownRule, files.ArrowSchema().Field(g.position).Name) {
			m.computed = append(m.computed, g)
			gaps[i] = g.onlyBelow()
		}
	}
	return slices.DeleteFunc(gaps, gap.isEmpty)
}

// guardLists guards the gaps within lists and maps, which no row can inherit. above is the path of the fields' struct.
func (m *member) guardLists(gaps []gap, fields fieldList, above fieldPath) {
	for _, g := range gaps {
		if len(g.below) == 0 {
			continue
		}
		at := append(slices.Clip(above), g.position)
		if inner, ok := ordinaryStruct(fields.Field(g.position).Type); ok {
			m.guardLists(g.below, inner, at)
		} else {
			m.guards = append(m.guards, guard{g.onlyBelow(), at, m.adviceForLists()})
		}
	}
}

// noteGuarded notes the columns in which a member must not erase values.
func (u *upsert) noteGuarded(one *member) {
	if one.stored == nil { // it only deletes
		return
	}
	for _, g := range one.guards {
		if name := u.view.Files.ArrowSchema().Field(g.at[0]).Name; !slices.Contains(u.guarded, name) {
			u.guarded = append(u.guarded, name)
		}
	}
}

// guardedValues returns the guarded columns of some old rows, by their positions in the stored form. It leaves out
// those that have only NULLs, and returns nil if none is left. Statistics may be false, so it asks only the rows.
func (u *upsert) guardedValues(old arrow.RecordBatch) (columns []arrow.Array) {
	if u.view.appendOnly() { // such a table refuses to replace a row in any case
		return nil
	}
	all := u.view.Files.ArrowSchema()
	for _, name := range u.guarded {
		values := place{batch: old}.column(name)
		if values.NullN() == values.Len() {
			continue
		}
		if columns == nil {
			columns = make([]arrow.Array, all.NumFields())
		}
		columns[all.FieldIndices(name)[0]] = values
	}
	return columns
}

// checkLoss returns an error if step s erases a value of a row that it replaces. columnOf returns the column in which
// that row has its value of a column or field, or one without an array if that is NULL.
func (u *upsert) checkLoss(s *step, columnOf func(fieldPath) value) error {
	one := u.members[s.member]
	for i := range one.guards {
		g := &one.guards[i]
		if !g.mayLack(int(s.row)) || u.inherits(s, g.at) {
			continue
		}
		old := columnOf(g.at)
		if old.array == nil {
			continue
		}
		old.array = g.at.in(old.array)
		next := value{g.at.in(u.rows.Column(g.at[0])), int(s.stored)}
		if path := g.lost(old, next, int(s.row)); path != "" {
			return lossError(int(s.row), path, g.advice)
		}
	}
	return nil
}

// adviceForLists says what to do about a lost field in a list or a map.
func (m *member) adviceForLists() string {
	const advice = "Partial can't keep a field in a list or a map, so add the field"
	if m.o.Partial { // the command has one flag for both options
		return advice + ", with NULL to erase the value"
	}
	return advice + ", or set EraseMissing to erase the value"
}

// deletesRow reports whether the batch of step s asks to delete the row that the step removes. It may then insert the
// key again, and that row replaces nothing.
func (u *upsert) deletesRow(s *step, valueOf func(c int) place) bool {
	one := u.members[s.member]
	if s.stored == noRow {
		return true
	}
	deletes := one.lastDelete != nil && one.lastDelete[s.row] != noRow
	return deletes && !u.isTooLate(one, int(one.lastDelete[s.row]), valueOf)
}

func lossError(row int, path, advice string) error {
	return &datafile.RowError{
		Row: int64(row), Column: path,
		Reason: "the batch lacks " + path + ", and the row to be replaced has a value in it: " + advice,
	}
}

// checkOpaque is like checkLoss for the rows of a file, and the columns whose types Arrow lacks, such as geometry. A
// predicate can tell whether such a value is NULL. If it can't, the value counts as lost.
func (u *upsert) checkOpaque(ctx context.Context, f File, old []oldRow) error {
	for i, one := range u.members {
		if len(one.opaque) == 0 {
			continue
		}
		replacers := map[int64]*step{} // by the position of the row in the file
		for _, r := range old {
			if r.deletedBy == noStep {
				continue
			}
			if s := &u.steps[r.deletedBy]; s.member == int32(i) && s.stored != noRow {
				replacers[r.Row] = s
			}
		}
		if len(replacers) == 0 {
			continue
		}
		replaced := filePart{f.Add, deletionvector.Of(slices.Collect(maps.Keys(replacers))...)}
		for _, name := range one.opaque {
			hasValue, err := u.view.compile(conflict.Read{SQL: name + " IS NOT NULL"})
			if err != nil {
				return err
			}
			_, err = u.view.eachHit(ctx, hasValue, replaced, func(hit rows.Hit) error {
				const advice = "Partial can't keep it, because Arrow lacks its type, so set EraseMissing to erase it"
				return u.refuse(one, lossError(int(replacers[hit.Row].row), name, advice))
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
