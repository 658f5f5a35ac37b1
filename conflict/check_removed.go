package conflict

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
)

// checkRemovedFiles looks for files that the winner removed and the loser depends on. Files are matched by path alone:
// a file whose deletion vector was replaced was removed and added, and the loser saw its old state. Conflicts are
// reported in Delta's order: files that were read, the whole table, files that the loser removes too. Unlike Delta,
// this check also looks for files that the loser only adds again, which would restore removed rows.
func (c *Checker) checkRemovedFiles(ctx context.Context, t *candidate, w *winner, byRows *rowCheck) error {
	if len(w.Removes) == 0 || byRows.moved {
		return nil
	}
	var readded, twice error
	for _, path := range t.knownAmong(w.removedFiles().byFile) {
		r := w.removeOf(path)
		f := byRows.files[path]
		if f == nil { // no option has compared its rows
			f = &changedFile{}
		}
		if f.settled {
			continue
		}
		if f.clash != nil {
			return f.clash
		}
		if read, ok := t.read.files[path]; ok {
			conflict := t.removedConflict(w, ConcurrentDeleteRead, FileRemoved, r, read.PartitionValues)
			conflict.Note = f.note
			// Rows can't lift the conflict over a file that the loser itself removes, marks or adds again. The loser is
			// about to write rows of the file again, whether they match its reads or not: both sides would keep them.
			if c.o.RemovedRows && t.read.adds[path] == nil && t.read.removes[path] == nil {
				var err error
				if conflict, err = byRows.removedRow(ctx, r); err != nil {
					return err
				}
			}
			if conflict != nil {
				return conflict
			}
			continue
		}
		if t.read.adds[path] != nil && readded == nil {
			readded = t.removedConflict(w, ConcurrentDeleteRead, ReaddedFile, r, nil)
		}
		if own, ok := t.read.removes[path]; ok && twice == nil {
			conflict := t.removedConflict(w, ConcurrentDeleteDelete, FileRemovedTwice, r, own.PartitionValues)
			conflict.Note = f.note
			twice = conflict
		}
	}
	if t.txn.ReadWholeTable {
		if i := slices.IndexFunc(w.Removes, byRows.isUnsettled); i >= 0 {
			whole := t.conflict(w, ConcurrentDeleteRead, WholeTableRead)
			whole.Path = w.Removes[i].Path
			return whole
		}
	}
	if twice != nil {
		return twice
	}
	return readded
}

// removedConflict returns the conflict over a removed file. The loser's own knowledge of the file's partition takes
// precedence over the winner's remove, which may lack it.
func (t *candidate) removedConflict(
	w *winner, kind Kind, reason Reason, r *action.Remove, own map[string]*string,
) *Conflict {
	f := t.conflict(w, kind, reason)
	f.Path = r.Path
	if len(own) == 0 && r.PartitionValues != nil {
		own = r.PartitionValues
	}
	f.Partition = t.partition(own)
	return f
}
