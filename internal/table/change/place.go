package change

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// Without deletion vectors, an upsert rewrites each file in which it replaces a row. If the new rows take the places of
// the old ones, most columns of the file often stay as they are, and are copied as bytes. Which new row updates an old
// one is known only after all files were searched, so rewriting a large file is postponed until then.
//
//	search ──► settle ──► place ──┬─► rewritePostponed   each file, with the rows that are placed in it
//	                              └─► insertRest         the other new rows
//
// Placing only decides which file has a new row. The outcome of the upsert, and so its counts and its change data, stay
// the same (invariant 9).

// mayPlace reports whether the upsert may write new rows to the places of old ones. Row ids would need columns of their
// own, and a transaction has to keep new rows apart from copies.
func (u *upsert) mayPlace() bool {
	return u.rows != nil && u.view.sandbox == nil && !u.view.TracksRows() &&
		!u.view.Txn.Metadata.Enabled("delta.enableDeletionVectors")
}

// placer returns the work if it may place rows, and otherwise nil.
func (x *execution) placer() *upsert {
	if u, ok := x.work.(*upsert); ok && u.mayPlace() {
		return u
	}
	return nil
}

// choosePlacing lets the new rows wait for the search if a file is large enough to gain by it.
func (x *execution) choosePlacing(files []File) {
	large := func(f File) bool { return datacolumn.MayPatch(f.Add) }
	if u := x.placer(); u != nil && !x.inserted.written && slices.ContainsFunc(files, large) {
		u.waits = true
	}
}

// places reports whether new rows may be placed. They can't if they are written early.
func (x *execution) places() bool {
	u := x.placer()
	return u != nil && !u.insertsEarly()
}

// postpones reports whether a file is rewritten only after the search.
func (x *execution) postpones(f File) bool { return x.places() && datacolumn.MayPatch(f.Add) }

// A postponedFile has yet to be rewritten.
type postponedFile struct {
	File
	edit    *fileEdit
	counted bool // in the attempt's progress
}

// place assigns new rows to the postponed files, and returns the files to write. It keeps a file from an earlier
// attempt if its rows are the same.
func (x *execution) place(files []File) (postponed []postponedFile) {
	if !x.places() {
		return nil
	}
	u := x.placer()
	successors := u.successors()
	for _, f := range files {
		e := x.edits[f.Key()]
		if !e.postponed {
			continue
		}
		placed := u.placeIn(f, successors)
		if e.copies == nil || !slices.Equal(placed, e.placed) {
			postponed = append(postponed, postponedFile{f, e, e.copies != nil})
			x.discard(e.copies)
			e.copies, e.placed = nil, placed
		}
	}
	return postponed
}

// successors returns for each key the step whose row updates its old row. If a key has no such row, or several old
// rows, the element is noStep. So the values of a successor depend on no file but that of its old row.
func (u *upsert) successors() []int32 {
	successors := slices.Repeat([]int32{noStep}, len(u.firstStep))
	for _, s := range u.outcome.newRows {
		if key := u.steps[s].key; u.outcome.replaced[s].origin != noRow && u.outcome.oldByKey[key] == 1 {
			successors[key] = s
		}
	}
	return successors
}

// placeIn returns the successors of the rows that a file loses, in the file's order, and takes them from the rest. It
// returns nil unless each of these rows has a successor in the same partition.
func (u *upsert) placeIn(f File, successors []int32) (placed []int32) {
	old := u.found[f.Key()].rows
	placed = make([]int32, 0, len(old))
	for _, r := range old {
		if r.deletedBy != noStep {
			placed = append(placed, successors[r.Key])
		}
	}
	if len(placed) == 0 || slices.Contains(placed, noStep) {
		return nil
	}
	for _, name := range u.view.Schema.PartitionColumns {
		if !u.inPartition(f, name, placed) {
			return nil
		}
	}
	if u.outcome.placed == nil {
		u.outcome.placed = make([]bool, len(u.steps))
	}
	for _, step := range placed {
		u.outcome.placed[step] = true
	}
	return placed
}

// inPartition reports whether the rows of some steps have a file's value of a partition column. In doubt, they don't.
func (u *upsert) inPartition(f File, name string, steps []int32) bool {
	c, err := u.view.Schema.Lookup(name)
	if err != nil {
		return false
	}
	value, upper, err := datacolumn.PartitionValue(u.view.Schema, c, f.PartitionValues, u.view.Zone, u.mem)
	defer datacolumn.Release([]arrow.Array{value, upper})
	at := u.outcome.rows.Schema().FieldIndices(c.Field.Name)
	if err != nil || upper != nil || len(at) != 1 {
		return false
	}
	values := u.outcome.rows.Column(at[0])
	return arrow.TypeEqual(value.DataType(), values.DataType()) && !slices.ContainsFunc(steps, func(step int32) bool {
		return !datacolumn.SameValue(value, 0, values, u.position(u.outcome, step))
	})
}

// rewritePostponed rewrites the files that place has returned.
func (x *execution) rewritePostponed(ctx context.Context, files []postponedFile, progress *progress) error {
	weight := func(f postponedFile) int64 { return datacolumn.CopyingBytes(f.Add, x.store) }
	return eachInBudget(ctx, x, files, weight, func(ctx context.Context, f postponedFile) error {
		if err := x.rewrite(ctx, f.File, f.edit, Marks{}, nil); err != nil {
			return filename.Wrap("reading", f.Path, err)
		}
		if !f.counted {
			progress.report(ctx, f.edit)
		}
		return nil
	})
}

// copyWithPlaced writes the rows of a file that stay, and the new rows that are placed in it. If the file can't be
// patched, the new rows come last.
func (x *execution) copyWithPlaced(w *datafile.Writer, source rows.Source, f File, e *fileEdit) error {
	u := x.placer()
	taken, err := u.take(u.outcome, e.placed)
	if err != nil {
		return err
	}
	defer taken.Release()
	batch, err := x.view.Files.Conform(taken, u.mem) // it restores the table's schema
	if err != nil {
		return err
	}
	defer batch.Release()
	patch := datacolumn.Patch{Positions: e.newlyDeleted, Rows: []arrow.RecordBatch{batch}}
	for _, field := range batch.Schema().Fields() {
		if u.mayChange(field.Name) {
			patch.Columns = append(patch.Columns, field.Name)
		}
	}
	if patched, err := w.Patch(source, f.Add, patch); patched || err != nil {
		return err
	}
	if err := x.copyRows(w, source, f, e); err != nil {
		return err
	}
	return w.Write(batch)
}

// mayChange reports whether a placed row may differ from its old row in a column. Equal keys differ only in the sign of
// a zero, the bits of a NaN, or the padding of a char.
func (u *upsert) mayChange(name string) bool {
	c, err := u.view.Schema.Lookup(name)
	if err != nil {
		return true
	}
	exact := c.Type.Kind != schema.Float && c.Type.Kind != schema.Double && c.Field.Char == 0
	return !c.Partition && !(exact && slices.Contains(u.keyColumns, c))
}
