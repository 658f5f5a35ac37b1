package conflict

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/commit/reach"
)

// The preconditions for merging marks. Each error is why a file that both sides changed stays a conflict.
var (
	errNoReadPredicates = errors.New(
		"this transaction has no predicates that describe what it read, so any row may have mattered")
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
		mine := r.t.read.removes.get(f.path)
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
		own, theirs, err := r.merge(ctx, f)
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
			r.edits[f.path] = edit{theirs: f.add, deleted: own}
			put(&r.inherited, f.path, theirs)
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
	case t.read.adds.get(f.path) == nil && !t.metadata.Enabled(propDeletionVectors):
		return errLoserRewrites
	case t.read.adds.get(f.path) == nil:
		return errLoserRemoves
	}
	return nil
}

// merge returns the rows that only the loser marks, and all rows that the file lacks after the winner. If the marks
// conflict, it sets f.clash.
func (r *rowCheck) merge(ctx context.Context, f *changedFile) (own, theirs *deletionvector.Vector, err error) {
	marked, err := r.markedRows(ctx, f)
	if err != nil {
		return nil, nil, err
	}
	own = r.t.vectors[f.path]
	if r.t.inherited[f.path] == nil { // the first merge: the loser's vector includes that which it replaces
		mine, err := r.ownVector(ctx, f.path)
		if err != nil {
			return nil, nil, err
		}
		if own, err = growth(marked.before, mine, false); err != nil {
			return nil, nil, err
		}
	}
	switch {
	case marked.added.Intersects(own):
		f.clash = r.sameRows(f, deletionvector.OverlapOf(marked.added, own, nil))
	case marked.added.Cardinality() > 0 && !r.marksAllItReads():
		f.clash, err = r.takenRow(ctx, f.remove, r.readRow(ctx, f.add, marked.before, marked.added))
	}
	return own, marked.after, err
}

// markedRows are the deleted rows of a file that a winner marked: before and after the winner, and the difference.
type markedRows struct{ before, after, added *deletionvector.Vector }

// markedRows reads the vectors of a file that the winner marked. They never change, so a [Winner] keeps them for all
// transactions. Other winners don't, because their cache has a budget.
func (r *rowCheck) markedRows(ctx context.Context, f *changedFile) (_ *markedRows, err error) {
	if known, ok := r.w.marks.Load(f.path); ok {
		return known.(*markedRows), nil
	}
	// mergeMarks has checked that both sides remove the file with the same vector.
	m := &markedRows{before: r.t.inherited[f.path]}
	if m.before == nil {
		if m.before, err = r.vector(ctx, f.remove.DeletionVector); err != nil {
			return nil, err
		}
	}
	if m.after, err = r.vector(ctx, f.add.DeletionVector); err != nil {
		return nil, err
	}
	if m.added, err = growth(m.before, m.after, true); err != nil {
		return nil, err
	}
	if r.w.collected {
		r.w.marks.Store(f.path, m)
	}
	return m, nil
}

// growth returns the rows that one side has added to a vector. It fails if that side has restored rows, because the
// union would delete them again.
func growth(before, after *deletionvector.Vector, ofWinner bool) (*deletionvector.Vector, error) {
	added := after.AndNot(before)
	if restored := before.Cardinality() + added.Cardinality() - after.Cardinality(); restored > 0 {
		return nil, &deletionvector.ShrunkError{Winner: ofWinner, Count: restored}
	}
	return added, nil
}

// sameRows returns the conflict over rows that both sides deleted.
func (r *rowCheck) sameRows(f *changedFile, overlap deletionvector.Overlap) *Conflict {
	c := r.t.removedConflict(r.w, ConcurrentDeleteRead, SameRows, f.remove, nil)
	c.Rows = overlap.String()
	c.nameOnlyRead(r.t.txn.Reads)
	return c
}

// marksAllItReads reports whether the loser marks exactly the rows that it read. If so, every row that the winner
// marked and the loser read was marked by both.
func (r *rowCheck) marksAllItReads() bool {
	if r.t.txn.MarksRowsRead {
		return true
	}
	operation := r.t.txn.operation()
	if !r.t.txn.SparkStatement || operation != "DELETE" && operation != "UPDATE" {
		return false // a MERGE acts on rows that it doesn't mark, and so may a program's own DELETE
	}
	return len(r.t.txn.Reads) == 1 && r.checkReadsComplete() == nil
}

// sharedFiles describes the first ten files that both sides changed, whatever the options are. An error is about the
// context.
func (r *rowCheck) sharedFiles(ctx context.Context) (list []reach.SharedFile, err error) {
	if r.t.read.removes.len() == 0 || len(r.w.Removes) == 0 {
		return nil, nil
	}
	for _, f := range r.knownRemoved() {
		if r.t.read.removes.get(f.path) == nil || len(list) == maxReached {
			continue
		}
		s := reach.SharedFile{Path: r.w.removeOf(f.path).Path, Obstacle: r.unmergeable(f)}
		if f.add != nil && r.t.read.adds.get(f.path) != nil {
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
func (r *rowCheck) countMarks(ctx context.Context, s *reach.SharedFile, f *changedFile) error {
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
	mine, err := marked(r.t.read.removes.get(f.path), r.t.read.adds.get(f.path))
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
