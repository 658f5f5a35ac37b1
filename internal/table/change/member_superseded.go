package change

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/keys"
)

// Of the rows of a batch that have one key, only the newest is written. If it lacks a value that an older one has, that
// value would be lost as if it had been stored, unless a delete of the key lies between them.

// A supersededRow is a row of a batch, with the newest row of its key.
type supersededRow struct{ row, by int }

// isUneven reports whether a row lacks a guarded value that other rows of its batch may have.
func (m *member) isUneven(row int32) bool {
	return slices.ContainsFunc(m.guards, func(g guard) bool { return g.isMarked(int(row)) })
}

// checkSuperseded returns an error if the newest row of a key lacks a value that an older one has. written has the rows
// of given that are stored, in ascending order.
func (m *member) checkSuperseded(table *datafile.Table, given arrow.RecordBatch, written []int) error {
	if len(m.superseded) == 0 {
		return nil
	}
	rows := make([]int, len(m.superseded))
	for i, s := range m.superseded {
		rows[i] = s.row
	}
	chosen, err := takeRows(given, rows, m.upsert.mem)
	if err != nil {
		return err
	}
	defer chosen.Release()
	older, err := table.Draft(chosen, m.upsert.mem)
	if err != nil {
		return inRows(err, rows)
	}
	defer older.Release()
	for i, s := range m.superseded {
		stored, _ := slices.BinarySearch(written, s.by)
		for _, g := range m.guards {
			if g.lacks(s.row) { // it has only the default
				continue
			}
			old := value{g.at.in(older.Column(g.at[0])), i}
			next := value{g.at.in(m.stored.Column(g.at[0])), stored}
			if path := g.lost(old, next, s.by); path != "" {
				return lossError(s.by, path, g.advice)
			}
		}
	}
	return nil
}

// findLastDeletes finds the newest row that deletes each key.
func (m *member) findLastDeletes() {
	if len(m.guards) == 0 || m.deleted == nil {
		return
	}
	last := m.upsert.borrowRowsByKey()
	defer last.clear(m.keyOf)
	for row, key := range m.keyOf {
		if key == keys.None || !m.deletes(row) {
			continue
		}
		if last[key] == noRow || m.order == nil || !m.isNewer(m.order, int(last[key]), row) {
			last[key] = int32(row)
		}
	}
	m.lastDelete = slices.Repeat([]int32{noRow}, len(m.keyOf))
	for row, key := range m.keyOf {
		if key != keys.None {
			m.lastDelete[row] = last[key]
		}
	}
}

// followsDeletes reports whether a row is newer than all rows of the batch that delete its key.
func (m *member) followsDeletes(row int32) bool {
	if m.lastDelete == nil || m.lastDelete[row] == noRow {
		return true
	}
	last := m.lastDelete[row]
	return cmp.Or(m.byAge(row, last), cmp.Compare(row, last)) > 0
}
