package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/sink"
	"github.com/deltaskip/deltaskip/logstore"
)

// output is what a change has written so far. It is kept file by file, so that a conflict only undoes what it concerns.
type output struct {
	mu            sync.Mutex // guards the next four fields while files are searched and written
	edits         map[action.Key]*fileEdit
	buffered      []*fileEdit // edits whose replacements wait in memory, to be written together
	bufferedBytes int64
	unused        []*action.Add // data files that no attempt needs any more

	// replacements are the files that were written for buffered at the end of an attempt. The rows stay in memory, so
	// that a conflict only costs writing these files again.
	replacements commonFiles
	inserted     insertedFiles // by insertEarly
	rest         insertedFiles // by insertRest
	changeData   []*action.Add
	vectorFiles  []string // names of all files of deletion vectors that were written

	// protected is set if a commit is in the log, or may be. It names all data files but the unused ones, and the files
	// in protectedVectors.
	protected        bool
	protectedVectors map[string]bool
}

// insertedFiles are the data files with new rows.
type insertedFiles struct {
	written bool
	files   []*action.Add
	rows    int64
}

// insertedFiles returns the data files whose rows are inserted, rather than replacements or copies.
func (x *execution) insertedFiles() []*action.Add {
	return slices.Concat(x.plan.loaded.files, x.inserted.files, x.rest.files)
}

// writeInserted writes the rows that don't depend on the search, unless an earlier attempt has.
func (x *execution) writeInserted(ctx context.Context) (err error) {
	if !x.inserted.written {
		x.inserted, err = x.insert(ctx, func(write batchSink) error { return x.work.insertEarly(ctx, x.view, write) })
	}
	return err
}

// writeRest writes the other new rows, for each attempt.
func (x *execution) writeRest(ctx context.Context, files []File) (err error) {
	x.discard(x.rest.files)
	x.rest, err = x.insert(ctx, func(write batchSink) error { return x.work.insertRest(ctx, x.view, files, write) })
	return err
}

// A batchSink takes new rows that have passed the table's rules. It doesn't check them again, because a row may keep a
// generated value that only its old row justifies. If they are [*datafile.Rows], they keep their row ids.
type batchSink = func(arrow.RecordBatch) error

// insert writes the rows that produce passes to its argument.
func (x *execution) insert(ctx context.Context, produce func(batchSink) error) (insertedFiles, error) {
	var w *datafile.Writer // nil until there are rows
	defer func() {
		if w != nil {
			w.Abort()
		}
	}()
	result := insertedFiles{written: true}
	err := produce(func(batch arrow.RecordBatch) error {
		if w == nil {
			w = x.view.Files.NewWriter(ctx, x.store, x.o.Files)
		}
		rows, ok := batch.(*datafile.Rows)
		if !ok {
			rows = &datafile.Rows{RecordBatch: batch}
		}
		if err := w.WriteRows(rows); err != nil {
			return err
		}
		result.rows += rows.NumRows()
		return nil
	})
	if err == nil && w != nil {
		result.files, err = w.Close()
	}
	if err != nil {
		return insertedFiles{}, err
	}
	return result, nil
}

// writeVectors writes the deletion vectors that are not in the store yet. They are never part of the log itself,
// because some readers can't read them there.
func (x *execution) writeVectors(ctx context.Context, files []File) error {
	var marked []*fileEdit
	var vectors []*deletionvector.Vector
	for _, f := range files {
		if e := x.edits[f.Key()]; e.outcome == fileMarked && e.descriptor == nil {
			marked, vectors = append(marked, e), append(vectors, e.allDeleted)
		}
	}
	o := deletionvector.PackOptions{Prefix: filename.PrefixFor(x.view.Txn.Metadata)}
	packed, descriptors, err := deletionvector.Pack(vectors, o)
	if err != nil {
		return err
	}
	for _, f := range packed {
		x.vectorFiles = append(x.vectorFiles, f.Path)
	}
	err = eachFile(ctx, maxOpenFiles, packed, func(ctx context.Context, f deletionvector.PackedFile) error {
		if err := sink.Put(ctx, x.store, f.Path, f.Data); err != nil {
			return filename.Wrap("writing deletion vectors to", f.Path, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i, e := range marked {
		e.descriptor = &descriptors[i]
	}
	return nil
}

// keepEditsOf undoes the edits of files that are no longer in the table, or have another deletion vector.
func (x *execution) keepEditsOf(files []File) {
	live := make(map[action.Key]bool, len(files))
	for _, f := range files {
		live[f.Key()] = true
	}
	for key, e := range x.edits {
		if !live[key] {
			x.undo(e)
		}
	}
	x.buffered = slices.DeleteFunc(x.buffered, func(e *fileEdit) bool { return e.rows == nil })
	if len(x.result.Conflicts) > 0 {
		x.result.FilesKept += len(x.edits)
	}
}

// undo drops the edit of a file, and every edit that shares a data file with that edit.
func (x *execution) undo(e *fileEdit) {
	if x.edits[e.key] != e {
		return
	}
	delete(x.edits, e.key)
	x.discard(e.copies, e.ownFiles)
	x.bufferedBytes -= e.bytes
	e.releaseRows()
	if common := e.common; common != nil && !common.discarded {
		common.discarded = true
		x.discard(common.files)
		for _, other := range common.edits {
			x.undo(other)
		}
	}
}

// discard notes data files that cleanUp is to delete.
func (x *execution) discard(lists ...[]*action.Add) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, files := range lists {
		x.unused = append(x.unused, files...)
	}
}

// discardAll drops everything that was done.
func (x *execution) discardAll() {
	for _, e := range x.edits {
		x.undo(e)
	}
	x.discard(x.inserted.files, x.rest.files, x.replacements.files, x.changeData)
	x.edits = map[action.Key]*fileEdit{}
	x.buffered = nil
	x.bufferedBytes = 0
	x.inserted = insertedFiles{}
	x.rest = insertedFiles{}
	x.replacements = commonFiles{}
	x.changeData = nil
}

// protect notes the files that have to stay: those of a commit that is in the log, or may be. written is nil if the
// commit isn't known.
func (x *execution) protect(actions []action.Action, written *deltalog.Commit) {
	x.protected, x.protectedVectors = true, map[string]bool{}
	note := func(a *action.Add) {
		if a.DeletionVector == nil {
			return
		}
		if name, absolute, err := deletionvector.Path(a.DeletionVector); err == nil && !absolute {
			x.protectedVectors[name] = true
		}
	}
	if written != nil { // it may have been rebased, and then has vectors of its own
		for a, err := range written.Adds() {
			if err != nil {
				written = nil
				break
			}
			note(a)
		}
	}
	if written == nil {
		for _, a := range actions {
			if a, ok := a.(*action.Add); ok {
				note(a)
			}
		}
	}
}

// cleanUp deletes what no commit names, and releases all memory.
func (x *execution) cleanUp(ctx context.Context) {
	if !x.protected {
		x.discardAll()
	}
	for _, e := range x.edits {
		e.releaseRows()
	}
	store, table := x.store, x.Table
	files := slices.Clone(x.unused)
	named := func(name string) bool { return x.protectedVectors[name] }
	vectors := slices.DeleteFunc(slices.Clone(x.vectorFiles), named)
	if len(files)+len(vectors) == 0 {
		return
	}
	cleanup.Run(table.Cleanups.Adopt(ctx), func(ctx context.Context) {
		// The queue waits for this, and each lost attempt has left a file of vectors.
		failed := make([]error, len(vectors))
		var deleting errgroup.Group
		deleting.SetLimit(maxOpenFiles)
		for i, name := range vectors {
			deleting.Go(func() error {
				err := host.Guard(func() error { return store.Delete(ctx, name) })
				if !errors.Is(err, logstore.ErrNotFound) {
					failed[i] = err
				}
				return nil
			})
		}
		failedFiles := datafile.Delete(ctx, store, files...)
		_ = deleting.Wait()
		if err := errors.Join(failedFiles, errors.Join(failed...)); err != nil {
			table.Report(fmt.Errorf("deleting files that were not committed: %w", err))
		}
	})
}
