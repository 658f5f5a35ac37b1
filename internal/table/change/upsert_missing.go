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
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// A row says nothing about the columns and fields that it lacks. Its writer may not even know them, as during a rolling
// deployment. So an upsert fails if a row that it replaces would lose a value in one of them (invariant 11).
//
//	findMissing   which columns and fields do the rows lack?
//	checkLoss     does a replaced row have a value there?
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

// findMissing notes the generated and identity columns that rows lack, and returns the other gaps. given has the
// columns of the batch that are written.
func (m *member) findMissing(given arrow.RecordBatch) []gap {
	files := m.upsert.view.Files
	gaps := gapsOf(files.ArrowSchema(), given)
	if len(gaps) == 0 {
		return nil
	}
	ownRule := slices.Concat(files.GeneratedColumns(), files.IdentityColumns())
	for i, g := range gaps {
		for w := range g.rows {
			g.rows[w] &^= bitset.Word(m.deleted, w) // a delete needs only its key
		}
		if g.lacksWhole() && slices.Contains(ownRule, files.ArrowSchema().Field(g.position).Name) {
			m.computed = append(m.computed, g)
			gaps[i] = g.onlyBelow()
		}
	}
	return slices.DeleteFunc(gaps, gap.isEmpty)
}

// guardAll protects the values of replaced rows in all gaps, and in the columns whose types Arrow lacks.
func (m *member) guardAll(gaps []gap, given arrow.RecordBatch) {
	v := m.upsert.view
	table := v.Files.ArrowSchema()
	m.guardLists(gaps, table, nil, "or set EraseMissing to erase the value")
	for _, g := range gaps {
		const advice = "set Partial to keep the value, or set EraseMissing to erase it"
		m.guards = append(m.guards, guard{g, fieldPath{g.position}, advice})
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

// guardLists guards the gaps within lists and maps, which no row can inherit. above is the path of the fields' struct.
// toErase ends the advice.
func (m *member) guardLists(gaps []gap, fields fieldList, above fieldPath, toErase string) {
	const advice = "Partial can't keep a field in a list or a map, so add the field, "
	for _, g := range gaps {
		if len(g.below) == 0 {
			continue
		}
		at := append(slices.Clip(above), g.position)
		if inner, ok := ordinaryStruct(fields.Field(g.position).Type); ok {
			m.guardLists(g.below, inner, at, toErase)
		} else {
			m.guards = append(m.guards, guard{g.onlyBelow(), at, advice + toErase})
		}
	}
}

// checkLoss returns an error if the action of a pair erases a value. isOwn says that the step's member wrote the row.
func (u *upsert) checkLoss(p *pair, action clauses.Action, t *target, isOwn bool) error {
	if action != clauses.Update || t.atRisk == nil {
		return nil
	}
	s := &u.steps[p.step]
	one := u.members[s.member]
	for i := range one.guards {
		g := &one.guards[i]
		if !t.atRisk[g.at[0]] || !g.mayLack(int(s.row)) || u.inherits(s, g.at) {
			continue
		}
		var old value
		old.array, old.i = t.locate(p.row, g.at)
		next := value{g.at.in(u.rows.Column(g.at[0])), int(s.stored)}
		path := g.lost(old, next, int(s.row))
		if path == "" {
			continue
		}
		if !isOwn { // an append-only table refuses to replace such a row in any case
			if deletes, err := one.deletesFirst(s.row, t, p.row); deletes || err != nil || u.view.appendOnly() {
				return err
			}
		}
		return lossError(int(s.row), path, g.advice)
	}
	return nil
}

// deletesFirst reports whether the batch deletes a row of the target that was there before it. A row of the batch with
// the same key then replaces nothing.
func (m *member) deletesFirst(row int32, t *target, old int32) (bool, error) {
	last, deletes := m.lastDelete[m.keyOf[row]]
	if !deletes {
		return false, nil
	}
	actions, err := m.matched.Actions(nil, &clauses.Pairs{
		Source: assign.Selection{Batch: m.batch, Rows: []int{int(last)}},
		Locate: func(_ int, path []int) (arrow.Array, int) { return t.locate(old, path) },
	})
	return actions[0] == clauses.Delete, err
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
		replaced := FilePart{f.Add, deletionvector.Of(slices.Collect(maps.Keys(replacers))...)}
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
