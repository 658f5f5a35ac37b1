package change

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/engine/keys"
)

// An oldRow is a row of the table that has one of the keys.
type oldRow struct {
	keys.Match
	deletedBy int32 // the step that deletes or replaces it; noStep if it stays
	hasID     bool
	id        int64 // of row tracking
	values    place // only if new rows inherit values
}

// find implements [Work].Find.
func (m *merge) find(ctx context.Context, v *View, f File, _ func(*datafile.Rows) error) (Marks, error) {
	matches, fileRows, err := m.search.Live(ctx, f.Add)
	if err != nil {
		return Marks{}, errtext.Errorf("searching %s: %w", f.Path, err)
	}
	old := make([]oldRow, len(matches))
	for i, match := range matches {
		old[i].Match = match
	}
	if len(old) > 0 && (m.readsOldRows() || len(m.guarded) > 0) {
		if err := m.readOldRows(ctx, v, f, keys.Positions(matches), old); err != nil {
			return Marks{}, err
		}
	} else {
		for i := range old {
			old[i].deletedBy = m.deleterOf(old[i].Key, place{})
		}
	}
	var deleted []int64
	for _, r := range old {
		if r.deletedBy != noStep {
			deleted = append(deleted, r.Row)
		}
	}
	if len(deleted) > 0 && v.appendOnly() {
		return Marks{}, ErrAppendOnly
	}
	if err := m.checkOpaque(ctx, f, old); err != nil {
		return Marks{}, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.found[f.Key()] = old
	if len(m.refusals) > 0 { // the merge will fail, so rewriting the file would be wasted
		return Marks{}, nil
	}
	return Marks{Rows: deletionvector.Of(deleted...), fileRows: fileRows}, nil
}

// readOldRows reads the ids of old rows, the columns that decide whether the rows stay, and the columns that
// new rows inherit. It checks that no row loses a value.
func (m *merge) readOldRows(
	ctx context.Context, v *View, f File, positions *deletionvector.Vector, old []oldRow,
) error {
	o := datafile.ReadOptions{
		Allocator: m.mem, Columns: append([]string{}, m.compared...), Among: positions,
		Tracking: v.tracksRows(), Zone: v.Zone,
	}
	for _, name := range slices.Concat(m.inherited, m.guarded) {
		if !slices.Contains(o.Columns, name) {
			o.Columns = append(o.Columns, name)
		}
	}
	leave, err := v.enterLocal(ctx, f.Add)
	if err != nil {
		return err
	}
	defer leave()
	for rows, err := range v.Files.Read(ctx, v.Source, f.Add, o) {
		if err != nil {
			return err
		}
		n := int(rows.NumRows())
		if n > len(old) {
			return fmt.Errorf("%s has more rows than were found", f.Path)
		}
		var values arrow.RecordBatch
		if len(m.inherited) > 0 {
			values = rows.RecordBatch
			values.Retain()
			m.mu.Lock()
			m.own(values)
			m.mu.Unlock()
		}
		for i := range old[:n] {
			r := &old[i]
			at := place{rows.RecordBatch, i}
			r.deletedBy = m.deleterOf(r.Key, at)
			r.values = place{values, i}
			if r.deletedBy != noStep && !v.appendOnly() { // such a table refuses to replace the row in any case
				if err := m.checkOldRow(r, at); err != nil {
					return err
				}
			}
			if rows.IDs != nil && rows.IDs.IsValid(i) {
				r.id, r.hasID = rows.IDs.Value(i), true
			}
		}
		old = old[n:]
	}
	if len(old) > 0 {
		return fmt.Errorf("%s lacks %d rows that were found", f.Path, len(old))
	}
	return nil
}

// deleterOf returns the first step of a key that deletes an old row, of which old has the compared columns.
func (m *merge) deleterOf(key int32, old place) int32 {
	s := m.firstStep[key]
	for s != noStep && m.keeps(&m.steps[s], func(int) place { return old }) {
		s = m.steps[s].next
	}
	return s
}

// keeps reports whether a step leaves a row in the table, although the row has its key. valueOf returns where the row
// has its value of a column.
func (m *merge) keeps(s *step, valueOf func(c int) place) bool {
	one := m.members[s.member]
	if one.kind == existingRows || one.o.InsertOnly {
		return true
	}
	if m.isTooLate(one, int(s.row), valueOf) {
		return true
	}
	if !one.o.KeepUnchanged || s.stored == noRow {
		return false
	}
	for c, values := range m.rows.Columns() {
		if one.inherits(s.row, c) || slices.Contains(one.computed, c) {
			continue
		}
		name := m.rows.ColumnName(c)
		at := valueOf(c)
		j := int(s.stored)
		if g, keepsSome := gapAt(one.keptFields, c); keepsSome {
			if !g.sameOutside(value{at.column(name), at.row}, value{values, j}) {
				return false
			}
			continue
		}
		if old := at.column(name); !datacolumn.SameValue(old, at.row, values, j) &&
			!m.sameButForPadding(name, old, at.row, values, j) {
			return false
		}
	}
	return true
}

// isTooLate reports whether KeepNewer protects a row from a row of a member's batch. valueOf is as for keeps.
func (m *merge) isTooLate(one *member, row int, valueOf func(c int) place) bool {
	if !one.o.KeepNewer {
		return false
	}
	old := valueOf(m.view.Files.ArrowSchema().FieldIndices(one.orderField)[0])
	return one.isNewer(old.column(one.orderField), old.row, row)
}

// sameButForPadding reports whether a column is char(n), and two of its values differ only in trailing spaces.
func (m *merge) sameButForPadding(name string, a arrow.Array, i int, b arrow.Array, j int) bool {
	texts, ok := a.(*array.String)
	if !ok || a.IsNull(i) || b.IsNull(j) ||
		strings.TrimRight(texts.Value(i), " ") != strings.TrimRight(b.(*array.String).Value(j), " ") {
		return false
	}
	c, err := m.view.Schema.Lookup(name)
	return err == nil && c.Field.Char > 0
}

// finderOf returns a [conflict.RowFinder] that compares whole keys, so it is more exact than their predicate.
func finderOf(search *keys.Search) conflict.RowFinder {
	return func(ctx context.Context, add *action.Add, wanted func(row int64) bool) (int64, bool, error) {
		matches, err := search.All(ctx, add)
		for _, match := range matches {
			if wanted(match.Row) {
				return match.Row, true, nil
			}
		}
		return 0, false, err
	}
}
