package conflict

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
)

// The preconditions for merging marks. Each error is why a file that both sides changed stays a conflict.
var (
	errNoReadPredicates = errors.New(
		"this transaction doesn't tell by predicates what it read, so any row may have mattered")
	errWinnerRemoved = errors.New(
		"the winner removed the whole file, and only rows that both sides mark by deletion vectors can be merged")
	errLoserRemoves = errors.New(
		"this transaction removes the whole file, and only rows that both sides mark by deletion vectors can be merged")
	errLoserRewrites = errors.New(
		"this transaction rewrites the file as a whole, since the table has deletion vectors off " +
			"(delta.enableDeletionVectors), and only rows that both sides mark by them can be merged")
	errOtherBase = errors.New("the two sides began from different deletion vectors of the file")
	errSameRows  = errors.New("both sides marked the same rows")
)

// mergeMarks lets winner and loser both mark rows of one file. Both replaced (f, base): the winner by (f, theirs), the
// loser by (f, mine). The result is as if one had run after the other if all of this holds:
//
//   - both vectors only grew;
//   - no row is marked by both;
//   - the loser read no row that the winner marked. Otherwise each side may have acted on a row that the other deleted:
//     write skew.
//
// The loser then marks the union, on top of theirs. If both sides marked the file and a condition fails, the removal of
// the file is a conflict.
func (r *rowCheck) mergeMarks(ctx context.Context, removed []*changedFile) error {
	for _, f := range removed {
		mine := r.t.read.removes[f.path]
		if f.settled || mine == nil {
			continue
		}
		obstacle := r.unmergeable(f)
		if obstacle == nil && mine.Key().DV != f.remove.Key().DV {
			obstacle = errOtherBase
		}
		if obstacle != nil {
			if f.note == "" {
				f.note = obstacle.Error()
			}
			continue
		}
		union, err := r.merge(ctx, f)
		if err != nil {
			if err := r.unsettled(ctx, f, err); err != nil {
				return err
			}
			continue
		}
		if !r.t.unseen.has(f.path) {
			r.settledAdds[f.place] = true
		}
		if f.clash == nil {
			f.settled = true
			r.edits[f.path] = edit{theirs: f.add, deleted: union}
		}
	}
	return nil
}

// unmergeable returns the first precondition that a file changed by both sides doesn't meet, or nil. It doesn't read
// vectors.
func (r *rowCheck) unmergeable(f *changedFile) error {
	t := r.t
	switch {
	case t.txn.ReadWholeTable || len(t.txn.Reads) == 0:
		return errNoReadPredicates
	case f.unclear != nil:
		return f.unclear
	case f.add == nil:
		return errWinnerRemoved
	case t.read.adds[f.path] == nil && !t.metadata.Enabled(propDeletionVectors):
		return errLoserRewrites
	case t.read.adds[f.path] == nil:
		return errLoserRemoves
	}
	return nil
}

// merge returns the rows that either side has marked. If the marks conflict, it sets f.clash.
func (r *rowCheck) merge(ctx context.Context, f *changedFile) (union *deletionvector.Vector, err error) {
	base, err := r.vector(ctx, f.remove.DeletionVector)
	if err != nil {
		return nil, err
	}
	theirs, err := r.vector(ctx, f.add.DeletionVector)
	if err != nil {
		return nil, err
	}
	mine, err := r.ownVector(ctx, f.path)
	if err != nil {
		return nil, err
	}
	union, overlap, err := deletionvector.Merge(theirs, mine, base)
	if err != nil { // a vector restored rows: the union would delete them again
		return nil, err
	}
	if overlap.Count > 0 {
		f.clash = r.sameRows(f, overlap)
		return nil, nil
	}
	if newlyDeleted := theirs.AndNot(base); newlyDeleted.Cardinality() > 0 && !r.marksAllItReads() {
		f.clash, err = r.takenRow(ctx, f.remove, r.readRow(ctx, f.add, base, newlyDeleted))
	}
	return union, err
}

// sameRows returns the conflict over rows that both sides deleted.
func (r *rowCheck) sameRows(f *changedFile, overlap deletionvector.Overlap) *Conflict {
	c := r.t.removedConflict(r.w, ConcurrentDeleteRead, SameRows, f.remove, nil)
	c.Rows = overlap.String()
	return c
}

// marksAllItReads reports whether the loser marks exactly the rows that it read. If so, every row that the winner
// marked and the loser read was marked by both.
func (r *rowCheck) marksAllItReads() bool {
	if r.t.txn.MarksRowsRead {
		return true
	}
	if operation := r.t.txn.operation(); operation != "DELETE" && operation != "UPDATE" {
		return false // a MERGE acts on rows that it doesn't mark
	}
	return len(r.t.txn.Reads) == 1 && r.checkReadsComplete() == nil
}

// A SharedFile is a file that both a winner and the transaction removed or marked rows of.
type SharedFile struct {
	Path string
	// Yours and Theirs are the numbers of rows that each side marked in addition to those deleted before. Common are
	// the rows that both marked. All are zero if Obstacle is not about rows.
	Yours, Theirs int64
	Common        deletionvector.Overlap
	// Obstacle is the first unmet precondition for merging both sides' marks (Options.RowLevel). It is nil if all
	// preconditions are met that can be checked without reading rows. Merging then depends on whether the transaction
	// read a row that the winner marked.
	Obstacle error
}

// sharedFiles describes the first ten files that both sides changed, whatever the options are. An error is about the
// context.
func (r *rowCheck) sharedFiles(ctx context.Context) (list []SharedFile, err error) {
	if len(r.t.read.removes) == 0 || len(r.w.Removes) == 0 {
		return nil, nil
	}
	for _, f := range r.knownRemoved() {
		if r.t.read.removes[f.path] == nil || len(list) == maxReached {
			continue
		}
		s := SharedFile{Path: r.w.removeOf(f.path).Path, Obstacle: r.unmergeable(f)}
		if f.add != nil && r.t.read.adds[f.path] != nil {
			err := r.countMarks(ctx, &s, f)
			if s.Obstacle == nil {
				s.Obstacle = err
			}
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		list = append(list, s)
	}
	return list, nil
}

// countMarks counts the rows that each side marked in addition to the vector that it found. The two sides may have
// found different vectors, because an earlier winner may have committed in between.
func (r *rowCheck) countMarks(ctx context.Context, s *SharedFile, f *changedFile) error {
	marked := func(before *action.Remove, after *action.Add) (*deletionvector.Vector, error) {
		was, err := r.vector(ctx, before.DeletionVector)
		if err != nil {
			return nil, err
		}
		is, err := r.vector(ctx, after.DeletionVector)
		return is.AndNot(was), err
	}
	theirs, err := marked(f.remove, f.add)
	if err != nil {
		return err
	}
	mine, err := marked(r.t.read.removes[f.path], r.t.read.adds[f.path])
	if err != nil {
		return err
	}
	s.Yours, s.Theirs = mine.Cardinality(), theirs.Cardinality()
	s.Common = deletionvector.OverlapOf(theirs, mine, nil)
	if s.Common.Count > 0 {
		return errSameRows
	}
	return nil
}
