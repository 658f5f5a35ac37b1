package change

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/confirm"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/rows"
)

// A fileOutcome is what a change does to a file that it has searched.
type fileOutcome int

const (
	fileUntouched fileOutcome = iota
	fileMarked                // it gets a new deletion vector
	fileRewritten             // it is removed, and its other rows are copied
	fileRemoved               // no row is left
)

// A fileEdit is the work on one file.
type fileEdit struct {
	key         action.Key
	outcome     fileOutcome
	records     int64 // physical rows
	deletedRows int64 // that this change deletes or replaces

	// Only a file that keeps rows has vectors. They would take more memory than the rest of a removal.
	newlyDeleted *deletionvector.Vector // rows that this change deletes or replaces
	allDeleted   *deletionvector.Vector // these, and the rows that were deleted before
	descriptor   *action.DeletionVector // of allDeleted, once it is written

	// A MERGE may update some rows of a file and delete others. Only then are these set, for change data.
	updated, dropped *deletionvector.Vector

	copies     []*action.Add // files with the other rows, if the file is rewritten
	copiedRows int64
	patched    bool    // copies also has the rows of an update, in the places of the old ones
	postponed  bool    // the file is rewritten after the search: see place.go
	placed     []int32 // the steps whose rows are in copies

	// The rows that replace deleted ones are in one of three places.
	replacedRows int64
	ownFiles     []*action.Add    // if there are many
	rows         []*datafile.Rows // in memory
	bytes        int64            // of rows
	common       *commonFiles     // together with those of other edits, if memory ran out
}

// editFile calls find for a file, and prepares what it asks for.
func (x *execution) editFile(ctx context.Context, f File) (*fileEdit, error) {
	replacements := &replacementBuffer{x: x, ctx: ctx}
	defer replacements.abort()
	marks, err := x.work.find(ctx, x.view, f, replacements)
	if err != nil {
		return nil, err
	}
	e := &fileEdit{key: f.Key()}
	if err = x.decide(ctx, f, marks, e); err == nil && e.outcome == fileRewritten {
		e.copiedRows = e.records - e.allDeleted.Cardinality()
		if e.postponed = x.postpones(f); !e.postponed {
			err = x.rewrite(ctx, f, e, marks, replacements)
		}
	}
	if err == nil && e.outcome != fileUntouched {
		err = replacements.moveTo(e)
	}
	if n := marks.updated.Cardinality(); n > 0 && n < e.deletedRows {
		e.updated, e.dropped = marks.updated, marks.Rows.AndNot(marks.updated)
	}
	if err != nil {
		x.discard(e.copies)
		return nil, filename.Wrap("reading", f.Path, err)
	}
	return e, x.addEdit(ctx, e)
}

// decide decides the outcome for a file.
func (x *execution) decide(ctx context.Context, f File, marks Marks, e *fileEdit) error {
	if !marks.All && marks.Rows.Cardinality() == 0 {
		return nil
	}
	before, err := confirm.Vector(ctx, x.view.Source, f.Add)
	if marks.All && confirm.IsUnreadable(err) {
		x.view.warnOnce("%s is removed without its deletion vector, which can't be read", f, err)
		return x.removeWithoutVector(ctx, f, marks, e)
	}
	if err != nil {
		return err
	}
	after := before.Union(marks.Rows)
	last, some := after.Max()
	least := max(last, after.Cardinality()) + 1 // the log doesn't decide that no row is left
	if e.records, err = x.view.fileRows(ctx, f, marks, least); err != nil {
		return err
	}
	if some && last >= e.records {
		return fmt.Errorf("row %d is to be deleted, and the file has %d rows", last, e.records)
	}
	gone := after.Cardinality()
	if marks.All {
		gone = e.records
	}
	e.deletedRows = gone - before.Cardinality()
	switch {
	case e.deletedRows == 0:
		return nil
	case gone == e.records:
		e.outcome = fileRemoved
		return nil
	case x.view.Txn.Metadata.Enabled("delta.enableDeletionVectors"):
		e.outcome = fileMarked
	default:
		e.outcome = fileRewritten
	}
	e.allDeleted = after
	e.newlyDeleted = after.AndNot(before)
	return nil
}

// removeWithoutVector removes a file of which all rows go, and whose deletion vector is lost. The log still has the
// number of rows that were deleted before. Their positions are unknown, so change data can't be written for the file.
func (x *execution) removeWithoutVector(ctx context.Context, f File, marks Marks, e *fileEdit) (err error) {
	if e.records, err = x.view.fileRows(ctx, f, marks, deletedRows(f)+1); err != nil {
		return err
	}
	e.outcome = fileRemoved
	e.deletedRows = max(e.records-max(deletedRows(f), 0), 0)
	return nil
}

// source returns the rows that an edit deletes from a file, for change data.
func (e *fileEdit) source(f File, changeType string) feedSource {
	return feedSource{f.Add, e.newlyDeleted, changeType} // all rows of a removed file, whatever number the log has
}

// rewrite writes the files with the rows of a file that aren't deleted, and with the rows that are placed in it.
// replacements may be nil unless marks has changed columns.
func (x *execution) rewrite(
	ctx context.Context, f File, e *fileEdit, marks Marks, replacements *replacementBuffer,
) (err error) {
	source := x.view.Source
	if marks.held != nil {
		source.Table = marks.held
	}
	w := x.view.Files.NewMover(ctx, x.store, x.o.Files, f.Add)
	defer w.Abort()
	err = func() error {
		bytes := datacolumn.RecodingBytes(f.Add, x.view.Schema.Fields)
		source, leave, err := enter(ctx, x.rewriting, source, f.Add, bytes)
		if err != nil {
			return err
		}
		defer leave() // before Close, which waits for the store
		if e.placed != nil {
			return x.copyWithPlaced(w, source, f, e)
		}
		if patched, err := x.patchUpdated(w, source, f, e, marks, replacements); patched || err != nil {
			return err
		}
		return x.copyRows(w, source, f, e)
	}()
	if err == nil {
		e.copies, err = w.Close()
	}
	return err
}

// patchUpdated lets the replacements of an update take the places of the old rows, if it can. Then the columns that
// the update doesn't change are copied as bytes.
func (x *execution) patchUpdated(
	w *datafile.Writer, source rows.Source, f File, e *fileEdit, marks Marks, replacements *replacementBuffer,
) (patched bool, err error) {
	// Row ids need columns of their own, and change data is read from the files with the replacements.
	if marks.changed == nil || replacements.writer != nil || x.view.TracksRows() ||
		x.view.Txn.Metadata.Enabled("delta.enableChangeDataFeed") {
		return false, nil
	}
	patch := datacolumn.Patch{Positions: e.newlyDeleted, Columns: marks.changed.names}
	for _, rows := range replacements.rows {
		patch.Rows = append(patch.Rows, rows.RecordBatch)
	}
	if patched, err = w.Patch(source, f.Add, patch); patched {
		e.patched = true
		releaseRows(replacements.rows)
		replacements.rows, replacements.bytes = nil, 0
	}
	return patched, err
}

// copyRows copies the rows that stay.
func (x *execution) copyRows(w *datafile.Writer, source rows.Source, f File, e *fileEdit) error {
	o := datafile.ReadOptions{
		Allocator: x.o.Files.Allocator, Among: deletionvector.Range(0, e.records).AndNot(e.allDeleted),
		Tracking: x.view.TracksRows(), Zone: x.view.Zone,
	}
	n, err := w.CopyRows(source, f.Add, o)
	if err == nil && n != e.copiedRows {
		err = fmt.Errorf("%d rows were read, and the file has %d that stay", n, e.copiedRows)
	}
	return err
}
