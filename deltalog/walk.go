package deltalog

import (
	"context"
	"errors"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Step is a commit with its time, as in [HistoryEntry].
type Step struct {
	*Commit
	Time time.Time
}

// timesBefore is how many earlier files can increase the time of a commit. Spark's change data has the same limit.
const timesBefore = 100

// WalkTable yields the commits from version first to version last. newest is the head that the caller has just read,
// or nil if the table can't be opened. At the end of the log it stops if wait is nil. Otherwise it calls wait, with the
// number of calls since the last commit, and looks again unless wait fails.
//
// If a commit is missing, the error is a [GapError]. If another table takes the place of this one, the error matches
// [ErrReplaced]. Iteration stops at the first error.
func (l *Log) WalkTable(
	ctx context.Context, newest *Head, first, last int64, wait func(waits int) error,
) iter.Seq2[Step, error] {
	return func(yield func(Step, error) bool) {
		w := walk{log: l, next: first, fileTime: math.MinInt64, known: newest}
		w.times, _ = timelineOf(newest) // as in History
		for waits := 0; w.next <= last; waits++ {
			files, err := withoutGaps(func() ([]CommitFile, error) { return w.list(ctx) })
			if i := slices.IndexFunc(files, func(f CommitFile) bool { return f.Version > last }); i >= 0 {
				files = files[:i]
			}
			for step, err := range w.read(ctx, files) {
				if !yield(step, err) || err != nil {
					return
				}
				waits = 0
			}
			if err == nil && wait != nil && w.next <= last {
				err = wait(waits)
			}
			if err != nil {
				yield(Step{}, err)
			}
			if err != nil || wait == nil {
				return
			}
			w.following = true
		}
	}
}

// A walk is a position in the log.
//
// It stays within one table by a chain of comparisons. Each listing must show the file of the newest known version
// unchanged, and each commit that is read must be the file that was listed. These cost no request. Only if one fails,
// as it also does after a copy or a clean-up, the walk asks whether the table was replaced.
type walk struct {
	log   *Log
	times timeline
	known *Head // the newest version that was read, as far as [Log.CheckNotReplaced] needs it; nil if there is none

	next      int64
	started   bool  // the version before next was listed or read
	fileTime  int64 // of that version
	following bool  // the walk has reached the end of the log before
}

// list returns the commits from the next version on.
func (w *walk) list(ctx context.Context) ([]CommitFile, error) {
	read, from := w.next-1, w.next-1
	if !w.started {
		from = w.next - timesBefore
	}
	listFrom := from
	if w.following {
		listFrom = w.log.listFrom(from, read)
	}
	ls, err := w.log.list(ctx, listFrom)
	if err != nil {
		return nil, err
	}
	if newest, _ := ls.newest(); newest < read {
		return nil, replaced(read)
	}
	if err := w.checkListing(ctx, ls); err != nil {
		return nil, err
	}
	before := between(ls.commits, from, read)
	if n := len(before); n > 0 && !w.started && before[n-1].Version == read {
		w.started, w.fileTime = true, ls.times(before)[n-1]
	}
	if w.following {
		return w.log.trustedAfter(ctx, ls, read)
	}
	return ls.after(read) // the log may be a copy, whose history has to stay readable
}

// checkListing returns an error if a listing is that of another table.
func (w *walk) checkListing(ctx context.Context, ls *listing) error {
	if w.known == nil {
		return nil
	}
	listed := between(ls.commits, w.known.Version, w.known.Version)
	if len(listed) == 1 && ledger.SameEntry(listed[0].Entry, w.known.Entry) {
		return nil
	}
	if err := w.log.CheckNotReplaced(ctx, w.known); err != nil {
		return err
	}
	if len(listed) == 1 { // so that the next listing needs no request
		known := *w.known
		known.Entry = listed[0].Entry
		w.known = &known
	}
	return nil
}

// read yields commits, and moves the walk on.
func (w *walk) read(ctx context.Context, files []CommitFile) iter.Seq2[Step, error] {
	// small returns nil for a commit that accept has to read, or to find missing.
	small := func(ctx context.Context, f CommitFile) (*Commit, error) {
		if f.Entry.Size > pieceBytes { // only one large commit is in memory at a time
			return nil, nil
		}
		c, err := w.log.listedCommit(ctx, f)
		if errors.Is(err, logstore.ErrNotFound) {
			return nil, nil
		}
		return c, err
	}
	return func(yield func(Step, error) bool) {
		times, i := fileTimes(files, w.fileTime), 0
		for c, err := range ordered.Map(ctx, commitsAhead, ordered.Items(files), small, nil) {
			if err == nil {
				c, err = w.accept(ctx, files[i], c)
			}
			if err != nil {
				yield(Step{}, err)
				return
			}
			w.next++
			w.started, w.fileTime = true, times[i]
			i++
			if !yield(Step{c, w.times.timeOf(c.Version, c.Info, w.fileTime)}, nil) {
				return
			}
		}
	}
}

// accept returns the commit of a listed file if it belongs to the walk's table. c is nil unless it was read ahead.
func (w *walk) accept(ctx context.Context, listed CommitFile, c *Commit) (_ *Commit, err error) {
	if c == nil {
		c, err = w.log.listedCommit(ctx, listed)
	}
	gone := errors.Is(err, logstore.ErrNotFound)
	if err != nil && !gone {
		return nil, err
	}
	if w.known != nil && (gone || !ledger.SameEntry(c.Entry, listed.Entry)) {
		if err := w.log.CheckNotReplaced(ctx, w.known); err != nil {
			return nil, err
		}
	}
	switch {
	case gone:
		return nil, &GapError{Version: w.next, Missing: []Range{{w.next, w.next}}, CleanedUp: true}
	case w.known == nil:
		w.known = (&Head{}).after(c)
	case c.Version > w.known.Version:
		w.known = w.known.after(c)
	}
	return c, nil
}
