package change

import (
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
)

// The options of an upsert stand for this MERGE:
//
//	WHEN MATCHED AND t.OrderBy > s.OrderBy THEN do nothing       KeepNewer
//	WHEN MATCHED AND s.Deleted THEN DELETE                       Deleted; always for a delete by keys
//	WHEN MATCHED AND all values are the same THEN do nothing     KeepUnchanged
//	WHEN MATCHED THEN UPDATE SET * EXCEPT member.kept            Partial and Unchanged name the exceptions
//	WHEN NOT MATCHED AND NOT s.Deleted THEN INSERT *
//
// InsertOnly leaves out the first four clauses, and UpdateOnly the last one. OrderBy only orders the source.

var (
	alwaysDelete = &clauses.Clause{Action: clauses.Delete}
	alwaysUpdate = &clauses.Clause{Action: clauses.Update, Star: true}
	alwaysInsert = &clauses.Clause{Action: clauses.Insert, Star: true}
)

// translate turns the options that decide what becomes of a row into clauses. No other function consults these options.
// given has the columns that are written.
func (m *member) translate(given arrow.RecordBatch) error {
	if m.onlyKeys {
		m.deleted = bitset.Range(0, int(m.batch.NumRows()))
		m.matched = clauses.List{alwaysDelete}
		return nil
	}
	o := &m.o
	if err := errors.Join(m.findDeleted(), m.findOrder(o.KeepNewer)); err != nil {
		return err
	}
	gaps := m.findMissing(given)
	m.mayIgnoreRows = o.InsertOnly || o.UpdateOnly || o.KeepNewer
	switch {
	case o.UpdateOnly:
	case o.Deleted != "":
		m.notMatched = clauses.List{{When: pairTest(m.isDeleted), Action: clauses.Keep}, alwaysInsert}
	default:
		m.notMatched = clauses.List{alwaysInsert}
	}
	if o.InsertOnly {
		return nil
	}

	if o.KeepNewer {
		m.matched = append(m.matched, &clauses.Clause{When: pairTest(m.isLate), Action: clauses.Keep})
		m.compared = append(m.compared, m.orderColumn[0])
	}
	if o.Deleted != "" {
		m.matched = append(m.matched, &clauses.Clause{When: pairTest(m.isDeleted), Action: clauses.Delete})
	}
	if o.KeepUnchanged {
		m.matched = append(m.matched, &clauses.Clause{When: isUnchanged{m}, Action: clauses.Keep})
		for c := range m.upsert.view.Files.ArrowSchema().NumFields() {
			m.compared = append(m.compared, c)
		}
	}
	m.matched = append(m.matched, alwaysUpdate)

	switch {
	case o.EraseMissing:
	case o.Partial: // the command has one flag for both options, so the advice differs
		m.guardLists(gaps, m.upsert.view.Files.ArrowSchema(), nil, "with NULL to erase the value")
	default:
		m.guardAll(gaps, given)
	}
	if o.Partial {
		if err := m.keepMissing(gaps); err != nil {
			return err
		}
	}
	if err := m.keepUnchanged(); err != nil {
		return err
	}
	return m.keepComputed(given, len(m.kept) > 0 || o.Partial && len(m.computed) > 0)
}

// mayKeep reports whether a row may stay although a row of the member matches it.
func (m *member) mayKeep() bool { return len(m.matched) == 0 || len(m.compared) > 0 }

// A pairTest is a condition that reads one value of each side at most.
type pairTest func(p *clauses.Pairs, i int) (bool, error)

// Holds implements [clauses.Condition].
func (test pairTest) Holds(p *clauses.Pairs, among []uint64) ([]uint64, error) {
	holds := make([]uint64, len(among))
	for i := range bitset.Each(among) {
		isTrue, err := test(p, i)
		if err != nil {
			return nil, err
		}
		bitset.SetIf(holds, i, isTrue)
	}
	return holds, nil
}

func (m *member) isDeleted(p *clauses.Pairs, i int) (bool, error) {
	return m.deletes(p.Source.Row(i)), nil
}

// isLate reports whether the target's value of OrderBy is larger than that of the source.
func (m *member) isLate(p *clauses.Pairs, i int) (bool, error) {
	values, row := p.Locate(i, m.orderColumn)
	return m.exceeds(value{values, row}, p.Source.Row(i))
}

// isUnchanged is the condition that an update would change no value. The source has no rows that delete.
type isUnchanged struct{ *member }

// Holds implements [clauses.Condition]. Each column is compared only for the pairs that are the same so far.
func (m isUnchanged) Holds(p *clauses.Pairs, among []uint64) ([]uint64, error) {
	same := slices.Clone(among)
	path := fieldPath{0}
	for c, values := range m.stored.Columns() {
		path[0] = c
		kept := gapAt(m.kept, c)
		computed := gapAt(m.computed, c)
		for i := range bitset.Each(same) {
			row := p.Source.Row(i)
			if kept.lacks(row) || computed.lacks(row) {
				continue
			}
			var old value
			old.array, old.i = p.Locate(i, path)
			next := value{values, int(m.storedAt[row])}
			if !kept.sameOutside(old, next, row) && !m.upsert.sameButForPadding(c, old, next) {
				bitset.Clear(same, i)
			}
		}
	}
	return same, nil
}
