package change

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/kernel/radix"
)

// Of the rows of a batch that have one key, only the newest is written. If it lacks a value that an older one has, that
// value would be lost as if it had been stored, unless a delete of the key lies between them.

// A supersededRow is a row of a batch, with the newest row of its key.
type supersededRow struct{ row, by int }

// chooseRows finds the rows that count. They stay in their order, unless several rows of one key count.
func (m *member) chooseRows() error {
	if row := slices.Index(m.keyOf, keys.None); row >= 0 && !m.o.InsertNullKeys {
		return m.keyError(row, "a NULL equals no row of the table, so the row would be inserted each time: "+
			"leave it out, or set InsertNullKeys")
	}
	byKey := m.rowsByKey()
	m.counting = byKey[:0]
	chains := false
	for start, end := 0, 0; start < len(byKey); start = end {
		key := m.keyOf[byKey[start]]
		end++
		for key != keys.None && end < len(byKey) && m.keyOf[byKey[end]] == key {
			end++
		}
		rows, err := m.chooseAmong(byKey[start:end])
		if err != nil {
			return err
		}
		m.counting = append(m.counting, rows...)
		chains = chains || len(rows) > 1
	}
	if !chains {
		slices.Sort(m.counting)
	}
	return m.unordered
}

// rowsByKey returns the rows of the batch, sorted by the numbers of their keys and then by their positions.
func (m *member) rowsByKey() []int32 {
	rows := make([]int32, len(m.keyOf))
	for row := range rows {
		rows[row] = int32(row)
	}
	if slices.IsSorted(m.keyOf) { // as usual, because keys are numbered as they appear
		return rows
	}
	pairs := make([]int64, len(m.keyOf))
	for row, key := range m.keyOf {
		pairs[row] = int64(key)<<32 | int64(row)
	}
	radix.SortNumbers(pairs)
	for i, pair := range pairs {
		rows[i] = int32(pair)
	}
	return rows
}

// chooseAmong returns those of the rows of one key that count, from the oldest to the newest.
func (m *member) chooseAmong(rows []int32) ([]int32, error) {
	if len(rows) == 1 || m.onlyKeys {
		return rows[:1], nil
	}
	if err := m.checkSameKeys(rows); err != nil {
		return nil, err
	}
	if m.order == nil {
		return nil, m.keyError(int(rows[1]), fmt.Sprintf(
			"row %d has the same key: leave one of them out, or say by OrderBy which one counts", rows[0]))
	}
	lastDelete := m.newest(rows, func(row int) bool { return len(m.guards) > 0 && m.deletes(row) })
	if lastDelete != noRow {
		m.lastDelete[m.keyOf[lastDelete]] = lastDelete
	}
	if len(m.kept) > 0 { // a row may inherit from the row that it supersedes, so all rows count
		slices.SortStableFunc(rows, m.byAge)
		return rows, nil
	}
	newest := m.newest(rows, func(int) bool { return true })
	if slices.ContainsFunc(m.guards, func(g guard) bool { return g.isMarked(int(newest)) }) {
		for _, row := range rows {
			followsDeletes := lastDelete == noRow || cmp.Or(m.byAge(row, lastDelete), cmp.Compare(row, lastDelete)) > 0
			if row != newest && followsDeletes {
				m.superseded = append(m.superseded, supersededRow{row: int(row), by: int(newest)})
			}
		}
	}
	return append(rows[:0], newest), nil
}

// newest returns the newest of the rows that pass a test, or noRow. Of equal ones, the last wins.
func (m *member) newest(rows []int32, test func(row int) bool) int32 {
	newest := int32(noRow)
	for _, row := range rows {
		if test(int(row)) && (newest == noRow || !m.isNewer(newest, row)) {
			newest = row
		}
	}
	return newest
}

// checkSuperseded returns an error if the newest row of a key lacks a value that an older one has.
func (m *member) checkSuperseded(table *datafile.Table, given arrow.RecordBatch) error {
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
		for _, g := range m.guards {
			if g.lacks(s.row) { // it has only the default
				continue
			}
			old := value{g.at.in(older.Column(g.at[0])), i}
			next := value{g.at.in(m.stored.Column(g.at[0])), int(m.storedAt[s.by])}
			if path := g.lost(old, next, s.by); path != "" {
				return lossError(s.by, path, g.advice)
			}
		}
	}
	return nil
}
