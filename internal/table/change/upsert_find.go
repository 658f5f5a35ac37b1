package change

import (
	"context"
	"fmt"
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/table/clauses"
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
	ids     []int64         // parallel to rows, with noID for a row that has none; nil without row tracking
	batches [][]arrow.Array // the columns of each batch, as in a target. Only the inherited ones are valid
}

const noID = math.MinInt64

// foundRows numbers the old rows of some files, one file after the other.
type foundRows struct {
	files []oldRows // none is empty
	ids   []int64   // those of all files
	len   int32
}

func (f *foundRows) add(file oldRows) error {
	if len(file.rows) > math.MaxInt32-int(f.len) {
		return fmt.Errorf("more than %d rows of the table have one of the keys: split the batch", math.MaxInt32)
	}
	if len(file.rows) > 0 {
		f.len += int32(len(file.rows))
		f.files = append(f.files, file)
		f.ids = append(f.ids, file.ids...)
	}
	return nil
}

func (u *upsert) find(ctx context.Context, v *View, f File, _ *replacementBuffer) (Marks, error) {
	matches, fileRows, err := u.search.Live(ctx, f.Add)
	if err != nil {
		return Marks{}, filename.Wrap("searching", f.Path, err)
	}
	old := make([]oldRow, len(matches))
	for i, match := range matches {
		old[i] = oldRow{Row: match.Row, Key: match.Key}
	}
	found := oldRows{rows: old}
	if len(old) > 0 && (u.readsOldRows() || len(u.guarded) > 0) {
		err = u.readOldRows(ctx, v, f, matches, &found)
	} else if len(old) > 0 {
		err = u.findDeleters(old, nil)
	}
	if err != nil {
		return Marks{}, err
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
// new rows inherit or must not erase. Then it finds the deleters of the rows.
func (u *upsert) readOldRows(ctx context.Context, v *View, f File, matches []keys.Match, found *oldRows) error {
	all := v.Files.ArrowSchema()
	o := datafile.ReadOptions{Allocator: u.mem, Columns: make([]string, len(u.read)), Tracking: v.TracksRows()}
	for i, c := range u.read {
		o.Columns[i] = all.Field(c).Name
	}
	return v.readMatches(ctx, f, matches, o, func(rows *datafile.Rows, first int) error {
		n := int(rows.NumRows())
		columns := make([]arrow.Array, all.NumFields())
		for i, c := range u.read {
			columns[c] = rows.Column(i)
		}
		u.keepInherited(found, columns)
		for i := 0; o.Tracking && i < n; i++ {
			id := int64(noID)
			if rows.IDs != nil && rows.IDs.IsValid(i) {
				id = rows.IDs.Value(i)
			}
			found.ids = append(found.ids, id)
		}
		return u.findDeleters(found.rows[first:][:n], columns)
	})
}

// keepInherited keeps the columns of the next batch of old rows that are needed after the search.
func (u *upsert) keepInherited(found *oldRows, columns []arrow.Array) {
	u.mu.Lock()
	defer u.mu.Unlock()
	found.batches = append(found.batches, columns)
	for _, c := range u.inherited {
		columns[c].Retain()
		u.own(columns[c])
	}
}

// findDeleters finds the first step that deletes or replaces each of some old rows, which have the given columns. A
// step that would erase a value is refused, and leaves the row to the next one.
func (u *upsert) findDeleters(old []oldRow, columns []arrow.Array) error {
	t := u.newTarget(columns, func(row int32, _ fieldPath) int { return int(row) })
	for i := range old {
		old[i].deletedBy = u.firstStep[old[i].Key]
	}
	if !u.mayKeep && t.atRisk == nil {
		return nil
	}
	round := make([]pair, 0, len(old))
	for i := range old {
		if first := old[i].deletedBy; first != noStep {
			round = append(round, pair{first, int32(i)})
		}
		old[i].deletedBy = noStep
	}
	checksAllSteps := u.wouldErase != nil && t.atRisk != nil
	return u.inRounds(round, t, func(p *pair, action clauses.Action) (goesOn bool, err error) {
		r := &old[p.row]
		switch loss := u.checkLoss(p, action, t, false); {
		case action == clauses.Keep:
		case loss == nil:
			r.deletedBy = min(r.deletedBy, p.step)
		case r.deletedBy == noStep:
			err = u.refuse(u.members[u.steps[p.step].member], loss)
		default:
			u.mu.Lock()
			u.wouldErase[p.step] = loss
			u.mu.Unlock()
		}
		return r.deletedBy == noStep || checksAllSteps, err
	})
}

// sameButForPadding reports whether column c is char(n), and two of its values differ only in trailing spaces.
func (u *upsert) sameButForPadding(c int, a, b value) bool {
	unpadded := func(v value) string { return strings.TrimRight(v.array.(*array.String).Value(v.i), " ") }
	if _, ok := a.array.(*array.String); !ok || a.isNull() || b.isNull() || unpadded(a) != unpadded(b) {
		return false
	}
	column, err := u.view.Schema.Lookup(u.view.Files.ArrowSchema().Field(c).Name)
	return err == nil && column.Field.Char > 0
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
