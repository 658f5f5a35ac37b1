package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// Begin returns a transaction that reads the newest version of the table, filled in as by [Transaction.ReadFrom]. It
// costs no request if the committer has seen the end of the log within the last minute, as after each commit. Otherwise
// it reads the new commits, or opens the log if the committer knows no version yet.
func (c *Committer) Begin(ctx context.Context) (*Transaction, error) {
	newest := c.tail.newestState()
	// Once is enough, unless other goroutines meanwhile commit on versions that the committer doesn't know.
	for try := 0; newest == nil && try < 3 || try == 0 && !c.isNewest(newest); try++ {
		if err := c.Refresh(ctx); err != nil {
			return nil, err
		}
		newest = c.tail.newestState()
	}
	if newest == nil {
		return nil, fmt.Errorf("conflict: the newest commit cannot be understood: %w", deltalog.ErrCorrupt)
	}
	if end := c.tail.lastEnd(); end.version == newest.Version && end.table == newest.Metadata.ID {
		seen := *newest
		seen.NewestAt = end.at.machine
		newest = &seen
	}
	txn := &Transaction{}
	return txn, txn.readHead(newest)
}

// isNewest reports whether the log ended with a known version within the last minute.
func (c *Committer) isNewest(s *deltalog.Head) bool {
	end := c.tail.lastEnd()
	return end.table == s.Metadata.ID && end.before(s.Version+1, c.now()) && c.tail.leadsTo(s.Version+1, end)
}

// Refresh moves the committer's view of the table on to the newest version of the log.
func (c *Committer) Refresh(ctx context.Context) error {
	followed, err := c.refresh(ctx)
	if err != nil || followed {
		return err
	}
	newest, err := c.log.Head(ctx)
	if err != nil {
		return fmt.Errorf("conflict: reading the newest version: %w", err)
	}
	c.jumpTo(newest)
	c.recordEndAt(newest)
	return nil
}

// Start tells the committer of a version that the caller has read. If it is newer than what the committer knows,
// transactions begin there, and CommitOptions.Moved is called with the commits after it.
func (c *Committer) Start(newest *deltalog.Head) {
	c.hazards.begin(newest)
	c.tail.resumeAt(newest)
	c.recordEndAt(newest)
}

// Head returns the newest version that the committer knows, without a request. It is nil if the committer knows none.
func (c *Committer) Head() *deltalog.Head { return c.tail.latestState() }

// recordEndAt records that the log ended with a version when that version was read, if that is known.
func (c *Committer) recordEndAt(newest *deltalog.Head) {
	if end := c.endAt(newest); end.observed() {
		c.tail.recordEnd(end)
	}
}

// maxFollowed limits how many commits are read to get from a known version to another. For more commits, a snapshot is
// cheaper.
const maxFollowed = 32

// refresh reads the commits after the newest known version. It returns false if a snapshot is needed instead.
func (c *Committer) refresh(ctx context.Context) (followed bool, err error) {
	state := c.tail.newestState()
	if state == nil {
		return false, nil
	}
	start := c.now()
	var replaced error
	var reading sync.WaitGroup
	reading.Go(func() { replaced = c.checkNotReplaced(ctx, state) })
	files, err := c.log.After(ctx, state.Version)
	reading.Wait()
	var gap *deltalog.GapError
	switch {
	case errors.As(err, &gap), errors.Is(replaced, ErrCleanedUp):
		c.tail.forget()
		return false, nil
	case err != nil || replaced != nil:
		return false, fmt.Errorf("conflict: reading the newest version: %w", cmp.Or(err, replaced))
	case len(files) > maxFollowed:
		return false, nil
	}
	switch err := c.follow(ctx, state.Metadata.ID, state.Version+1, state.Version+int64(len(files))); {
	case errors.Is(err, logstore.ErrNotFound): // cleaned up since the listing
		return false, nil
	case err != nil:
		return false, fmt.Errorf("conflict: reading the newest version: %w", err)
	}
	c.tail.recordEnd(logEnd{state.Metadata.ID, state.Version + int64(len(files)), start})
	return true, nil
}

// follow moves the tail on by some commits. It reads them by name, because a listing may not show the newest ones yet.
func (c *Committer) follow(ctx context.Context, table string, from, to int64) error {
	versions := func(context.Context) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			for v := from; v <= to && yield(v, nil); v++ {
			}
		}
	}
	for commit, err := range ordered.Map(ctx, maxFollowed, versions, c.log.Commit, nil) {
		if err != nil {
			return err
		}
		c.advance(commit, table)
		if commit.Metadata != nil {
			table = commit.Metadata.ID
		}
	}
	return nil
}

// A program may keep one Transaction and set only its ReadVersion, to the version of its last commit. The other fields
// then describe an older version. Commits since then, including the program's own, may have changed the protocol and
// the metadata, assigned row ids, and recorded batches.

// atReadVersion returns a transaction with the state of the table at its read version. It changes nothing if that is
// the version that ReadFrom filled in. If the error matches [ErrCleanedUp], that state is gone, and the transaction is
// returned unchanged but for its batches. It must not be written, but the log may have it already.
func (c *Committer) atReadVersion(ctx context.Context, txn *Transaction) (*Transaction, error) {
	if txn.head == nil || txn.ReadVersion < 0 {
		return txn, nil
	}
	c.jumpTo(txn.head)
	if txn.ReadVersion == txn.head.Version {
		return txn, nil
	}
	t := *txn
	state, err := c.stateAt(ctx, txn.tableID(), txn.ReadVersion)
	if err == nil {
		err = t.readHead(state)
	}
	if errors.Is(err, ErrCleanedUp) {
		t = *txn
		t.Txns = nil
	}
	if err != nil {
		return &t, fmt.Errorf(
			"conflict: not committed: looking up the protocol and metadata of version %d, which the "+
				"transaction read: %w", txn.ReadVersion, err)
	}
	return &t, nil
}

// stateAt returns the state of the table at a version.
func (c *Committer) stateAt(ctx context.Context, table string, version int64) (*deltalog.Head, error) {
	if newest := c.tail.newestState(); newest != nil && newest.Version < version &&
		version <= newest.Version+maxFollowed {
		if err := c.follow(ctx, table, newest.Version+1, version); err != nil && !errors.Is(err, logstore.ErrNotFound) {
			return nil, err
		}
	}
	if state := c.tail.at(table, version); state != nil {
		return state, nil
	}
	s, err := c.checker.snapshotAt(ctx, version)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	c.jumpTo(s.Head())
	return s.Head(), nil
}

// snapshotAt returns the snapshot of a version that a transaction read. The error matches [ErrCleanedUp] if the log no
// longer has that version.
func (c *Checker) snapshotAt(ctx context.Context, version int64) (*deltalog.Snapshot, error) {
	if c.log == nil {
		return nil, errNoLog
	}
	s, err := c.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version})
	if unavailable := (*deltalog.VersionError)(nil); errors.As(err, &unavailable) && version < unavailable.Oldest {
		err = fmt.Errorf("%w: %w", ErrCleanedUp, err)
	}
	return s, err
}
