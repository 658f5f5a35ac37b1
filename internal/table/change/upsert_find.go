package change

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
)

// An oldRow is a row of the table that has one of the keys.
type oldRow struct {
	Row       int64 // physical position in its file
	Key       int32
	deletedBy int32 // the step that deletes or replaces it; noStep if it stays
}

// oldRows are the rows of one file that have one of the keys.
type oldRows struct {
	rows    []oldRow
	kept    []keptRow           // parallel to rows; nil unless new rows inherit ids or values
	batches []arrow.RecordBatch // only if new rows inherit values
}

// A keptRow has what a new row may inherit of an old one.
type keptRow struct {
	id         int64 // of row tracking
	batch, row int32 // where its values are
	hasID      bool
}

// foundRows numbers the old rows of some files, one file after the other.
type foundRows struct {
	files []oldRows // none is empty
	ends  []int32   // by file: the number after that of its last row
	len   int32
}

func (f *foundRows) add(file oldRows) error {
	if len(file.rows) > math.MaxInt32-int(f.len) {
		return fmt.Errorf("more than %d rows of the table have one of the keys: split the batch", math.MaxInt32)
	}
	if len(file.rows) > 0 {
		f.len += int32(len(file.rows))
		f.files = append(f.files, file)
		f.ends = append(f.ends, f.len)
	}
	return nil
}

// fileOf returns the file of a row, and the row's position in the file's lists.
func (f *foundRows) fileOf(number int32) (*oldRows, int) {
	i, _ := slices.BinarySearch(f.ends, number+1)
	return &f.files[i], len(f.files[i].rows) - int(f.ends[i]-number)
}

// at returns what was kept of a row.
func (f *foundRows) at(number int32) keptRow {
	file, i := f.fileOf(number)
	return file.kept[i]
}

// values returns where the values of a row are.
func (f *foundRows) values(number int32) place {
	file, i := f.fileOf(number)
	return place{file.batches[file.kept[i].batch], int(file.kept[i].row)}
}

// find implements [Work].Find.
func (u *upsert) find(ctx context.Context, v *View, f File, _ func(*datafile.Rows) error) (Marks, error) {
	matches, fileRows, err := u.search.Live(ctx, f.Add)
	if err != nil {
		return Marks{}, filename.Wrap("searching", f.Path, err)
	}
	old := make([]oldRow, len(matches))
	for i, match := range matches {
		old[i] = oldRow{Row: match.Row, Key: match.Key, deletedBy: u.firstStep[match.Key]}
	}
	found := oldRows{rows: old}
	switch {
	case len(old) == 0:
	case u.readsOldRows() || len(u.guarded) > 0:
		if err := u.readOldRows(ctx, v, f, keys.Positions(matches), &found); err != nil {
			return Marks{}, err
		}
	case u.mayKeepRows():
		for i := range old {
			old[i].deletedBy = u.deleterOf(old[i].Key, place{})
		}
	}
	deleted := make([]int64, 0, len(old))
	for _, r := range old {
		if r.deletedBy != noStep {
			deleted = append(deleted, r.Row)
		}
	}
	if len(deleted) > 0 && v.appendOnly() {
		return Marks{}, ErrAppendOnly
	}
	if err := u.checkOpaque(ctx, f, old); err != nil {
		return Marks{}, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.found[f.Key()] = found
	if len(u.refusals) > 0 { // the upsert will fail, so rewriting the file would be wasted
		return Marks{}, nil
	}
	return Marks{Rows: deletionvector.Of(deleted...), fileRows: fileRows}, nil
}

// readOldRows reads the ids of old rows, the columns that decide whether the rows stay, and the columns that
// new rows inherit. It checks that no row loses a value.
func (u *upsert) readOldRows(
	ctx context.Context, v *View, f File, positions *deletionvector.Vector, found *oldRows,
) error {
	o := datafile.ReadOptions{
		Allocator: u.mem, Columns: append([]string{}, u.compared...), Among: positions,
		Tracking: v.tracksRows(), Zone: v.Zone,
	}
	for _, name := range slices.Concat(u.inherited, u.guarded) {
		if !slices.Contains(o.Columns, name) {
			o.Columns = append(o.Columns, name)
		}
	}
	leave, err := v.enterLocal(ctx, f.Add)
	if err != nil {
		return err
	}
	defer leave()
	mayKeep := u.mayKeepRows()
	old := found.rows // the old rows that are still unread
	if v.tracksRows() || len(u.inherited) > 0 {
		found.kept = make([]keptRow, 0, len(old))
	}
	for rows, err := range v.Files.Read(ctx, v.Source, f.Add, o) {
		if err != nil {
			return err
		}
		n := int(rows.NumRows())
		if n > len(old) {
			return fmt.Errorf("%s has more rows than were found", f.Path)
		}
		if len(u.inherited) > 0 {
			values := rows.RecordBatch
			values.Retain()
			found.batches = append(found.batches, values)
			u.mu.Lock()
			u.own(values)
			u.mu.Unlock()
		}
		guarded := u.guardedValues(rows.RecordBatch)
		for i := range old[:n] {
			r := &old[i]
			at := place{rows.RecordBatch, i}
			if mayKeep {
				r.deletedBy = u.deleterOf(r.Key, at)
			}
			if r.deletedBy != noStep && guarded != nil {
				if err := u.checkOldRow(r, at, guarded); err != nil {
					return err
				}
			}
			if found.kept == nil {
				continue
			}
			kept := keptRow{batch: int32(len(found.batches) - 1), row: int32(i)}
			if rows.IDs != nil && rows.IDs.IsValid(i) {
				kept.id, kept.hasID = rows.IDs.Value(i), true
			}
			found.kept = append(found.kept, kept)
		}
		old = old[n:]
	}
	if len(old) > 0 {
		return fmt.Errorf("%s lacks %d rows that were found", f.Path, len(old))
	}
	return nil
}

// deleterOf returns the first step of a key that deletes an old row, of which old has the compared columns.
func (u *upsert) deleterOf(key int32, old place) int32 {
	s := u.firstStep[key]
	for s != noStep && u.keeps(&u.steps[s], func(int) place { return old }) {
		s = u.steps[s].next
	}
	return s
}

// keeps reports whether a step leaves a row in the table, although the row has its key. valueOf returns where the row
// has its value of a column.
func (u *upsert) keeps(s *step, valueOf func(c int) place) bool {
	one := u.members[s.member]
	if one.kind == existingRows || one.o.InsertOnly {
		return true
	}
	if u.isTooLate(one, int(s.row), valueOf) {
		return true
	}
	if !one.o.KeepUnchanged || s.stored == noRow {
		return false
	}
	for c, values := range u.rows.Columns() {
		kept := gapAt(one.kept, c)
		if kept.lacks(int(s.row)) || one.leavesToTable(s.row, c) {
			continue
		}
		name := u.rows.ColumnName(c)
		at := valueOf(c)
		old := value{at.column(name), at.row}
		next := value{values, int(s.stored)}
		if !kept.sameOutside(old, next, int(s.row)) && !u.sameButForPadding(name, old, next) {
			return false
		}
	}
	return true
}

// isTooLate reports whether KeepNewer protects a row from a row of a member's batch. valueOf is as for keeps.
func (u *upsert) isTooLate(one *member, row int, valueOf func(c int) place) bool {
	if !one.o.KeepNewer {
		return false
	}
	old := valueOf(u.view.Files.ArrowSchema().FieldIndices(one.orderField)[0])
	return one.isNewer(old.column(one.orderField), old.row, row)
}

// sameButForPadding reports whether a column is char(n), and two of its values differ only in trailing spaces.
func (u *upsert) sameButForPadding(name string, a, b value) bool {
	unpadded := func(v value) string { return strings.TrimRight(v.array.(*array.String).Value(v.i), " ") }
	if _, ok := a.array.(*array.String); !ok || a.isNull() || b.isNull() || unpadded(a) != unpadded(b) {
		return false
	}
	c, err := u.view.Schema.Lookup(name)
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
