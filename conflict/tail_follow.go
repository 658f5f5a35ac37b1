package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// maxReadOn limits how many names of the log are asked for at once.
const maxReadOn = 128

// readOn moves the tail on without checking any transaction. It asks for the next names of the log at once, and returns
// how many of them exist. If all do, the log may have more.
//
// As in [unit.readNext], names are trusted only while the end of the log was seen within the last minute. Otherwise
// readOn lists the log.
func (c *Committer) readOn(ctx context.Context, names int) (found int, err error) {
	state, start := c.tail.newestState(), c.now()
	end := c.tail.lastEnd()
	if state == nil || !c.isNewest(state) {
		return 0, c.Refresh(ctx)
	}
	commits, errs := make([]*deltalog.Commit, names), make([]error, names)
	var reading sync.WaitGroup
	for i := range names {
		reading.Go(func() {
			defer recoverTo(&errs[i])
			commits[i], errs[i] = c.log.Commit(ctx, state.Version+1+int64(i))
		})
	}
	reading.Wait()
	if names == 1 {
		c.sharing.measure(c.o.Clock.Now().Sub(start.clock))
	}
	if !end.before(state.Version+1, c.now()) { // the requests took so long that a clean-up may have come in between
		return 0, c.Refresh(ctx)
	}
	table := state.Metadata.ID
	for ; found < names && errs[found] == nil; found++ {
		c.advance(commits[found], table)
		if m := commits[found].Metadata; m != nil {
			table = m.ID
		}
	}
	switch {
	case found == names:
	case errors.Is(errs[found], logstore.ErrNotFound):
		c.tail.recordEnd(logEnd{table, state.Version + int64(found), start})
	default:
		return found, errs[found]
	}
	return found, nil
}

// readToEnd moves the tail to the end of the log. It also checks that the table has not been replaced.
func (c *Committer) readToEnd(ctx context.Context) error {
	var reading errgroup.Group
	known := c.tail.newestState()
	reading.Go(func() error { return c.checkNotReplaced(ctx, known) })
	for names := 2; ; names = min(4*names, maxReadOn) {
		if found, err := c.readOn(ctx, names); err != nil || found < names {
			return cmp.Or(reading.Wait(), err)
		}
	}
}

// errReplaced is the error of a transaction whose table is no longer in the store.
var errReplaced = fmt.Errorf("another table has taken the place of this one: %w", ErrCleanedUp)

// commitsBetween yields the commits of some versions that exist. It takes them from the tail if that has them, and
// otherwise from the log.
func (c *Committer) commitsBetween(
	ctx context.Context, table string, from, to int64,
) iter.Seq2[*deltalog.Commit, error] {
	return func(yield func(*deltalog.Commit, error) bool) {
		n := int(to - from + 1)
		if n <= 0 {
			return
		}
		if commits, _ := c.tail.since(table, from); len(commits) >= n {
			for _, commit := range commits[:n] {
				if !yield(commit, nil) {
					return
				}
			}
			return
		}
		files, err := c.log.After(ctx, from-1) // notices commits that were written into the log's past
		if err == nil && len(files) < n {
			err = fmt.Errorf("conflict: the listing of the log doesn't show version %d yet", to)
		}
		if err != nil {
			yield(nil, err)
			return
		}
		read := func(ctx context.Context, f deltalog.CommitFile) (*deltalog.Commit, error) {
			return c.log.Commit(ctx, f.Version)
		}
		ordered.Map(ctx, maxFollowed, ordered.Items(files[:n]), read, nil)(yield)
	}
}
