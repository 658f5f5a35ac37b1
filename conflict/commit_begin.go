package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/logstore"
)

// Begin returns a transaction that reads the newest version that the committer knows, filled in as by
// [Transaction.ReadFrom].
//
// That version may be a minute old, and only Commit checks the newer ones. So the transaction must not skip its commit,
// even if it finds nothing to change. If your program may skip it, call [Committer.Refresh] first, or use
// [Index.Begin].
//
// Begin waits for no request if the committer has seen the end of the log within the last minute, as after each commit.
// Otherwise it reads the new commits, or opens the log if the committer knows no version yet. It also starts the read
// by which the commit confirms that the table still exists.
//
// At [WriteSerializable], a commit ignores blind appends. So there Begin always reads the new commits, unless the
// committer has only appended so far. If it hasn't read them, a transaction that reads is checked as [Serializable].
func (c *Committer) Begin(ctx context.Context) (_ *Transaction, err error) {
	ctx, explain := c.track(ctx)
	defer explain(&err)
	arrival := c.arrive()
	newest := c.tail.newestState()
	usable := newest != nil && c.isNewest(newest) && !c.expectsWeakRead(newest)
	mayBeOld := usable
	// Once is enough, unless other goroutines meanwhile commit on versions that the committer doesn't know.
	const maxRefreshes = 3
	for try := 0; !usable && try < maxRefreshes; try++ {
		if err := c.Refresh(ctx); err != nil {
			return nil, err
		}
		newest = c.tail.newestState()
		usable = newest != nil // the refresh has seen the end of the log
	}
	if newest == nil {
		return nil, fmt.Errorf("the newest commit is invalid: %w", deltalog.ErrCorrupt)
	}
	if end := c.tail.lastEnd(); end.version == newest.Version && end.table == newest.Metadata.ID {
		seen := *newest
		seen.NewestAt = end.at.machine
		newest = &seen
	}
	txn := &Transaction{}
	if err := txn.readHead(c.log.ForSelection(newest)); err != nil {
		return nil, err
	}
	txn.removes = removesUpTo(c.log, txn.ReadVersion)
	txn.arrival = arrival
	if !c.o.owner.IsTable { // a table knows which of its calls have polled
		txn.mayBeOld = mayBeOld
		txn.confirmation = c.confirmer.expect()
	}
	return txn, nil
}

// expectsWeakRead reports whether the next transaction is likely to read at [WriteSerializable]. A wrong answer costs a
// poll or a conflict, and no row: see [Transaction.level].
func (c *Committer) expectsWeakRead(newest *deltalog.Head) bool {
	if c.o.owner.IsTable {
		return false
	}
	return c.hasReadWeakly.Load() || !c.hasAppended.Load() && TableIsolation(newest.Metadata).Level == WriteSerializable
}

// isNewest reports whether the log ended with a known version within the last minute.
func (c *Committer) isNewest(s *deltalog.Head) bool {
	end := c.tail.lastEnd()
	return end.table == s.Metadata.ID && end.recentlyBefore(s.Version+1, c.now()) && c.tail.leadsTo(s.Version+1, end)
}

// Refresh moves the committer's view of the table on to the newest version of the log.
func (c *Committer) Refresh(ctx context.Context) (err error) {
	ctx, explain := c.track(ctx)
	defer explain(&err)
	poll := c.arrivals.beginPoll()
	readHead, err := c.refresh(ctx)
	if err != nil {
		return err
	}
	if readHead != nil {
		newest, err := readHead(ctx)
		if err != nil {
			return fmt.Errorf("reading the newest version: %w", err)
		}
		c.jumpTo(newest)
		c.recordEndAt(newest)
	}
	poll.Store(c.Head())
	return nil
}

// Start tells the committer of a version that the caller has read. If it is newer than what the committer knows,
// transactions begin there, and CommitOptions.Moved is called with the commits after it.
func (c *Committer) Start(newest *deltalog.Head) {
	c.checker.name.Note("", newest.Metadata)
	if known := c.Head(); known == nil || known.Version < newest.Version {
		c.noteGap(newest) // an unread version may have announced a pause
	}
	c.tail.resumeAt(newest)
	c.hazards.Begin(newest.Version, newest.Metadata, newest.Timestamp())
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

// refresh reads the commits after the newest known version. If it returns a function, it has skipped them, and
// the caller has to read the newest version by that function.
func (c *Committer) refresh(ctx context.Context) (readHead func(context.Context) (*deltalog.Head, error), err error) {
	state := c.tail.newestState()
	if state == nil {
		return c.log.Head, nil
	}
	start := c.now()
	var replaced error
	var reading sync.WaitGroup
	reading.Go(func() { replaced = c.checkNotReplaced(ctx, state) })
	files, listedHead, err := c.log.AfterWithHead(ctx, state.Version)
	reading.Wait()
	var gap *deltalog.GapError
	switch {
	case errors.As(err, &gap), errors.Is(replaced, ErrCleanedUp):
		c.tail.forget()
		return c.log.Head, nil
	case err != nil || replaced != nil:
		return nil, fmt.Errorf("reading the newest version: %w", cmp.Or(err, replaced))
	case c.tail.newestState() == nil: // the listing has contradicted it
		return c.log.Head, nil
	}
	newest := state.Version + int64(len(files))
	skippable := len(files) > maxFollowed && state.Size != nil // the table has checksum files, so a head costs little
	inFlight := maxFollowed
	switch {
	case skippable && c.followsForBatches(ctx, state, newest):
		inFlight = fileindex.ReadAhead(files)
	case skippable, fileindex.PrefersCheckpoint(ctx, c.log, 0, state.Version, int64(len(files))):
		return listedHead, nil
	}
	switch err := c.follow(ctx, state, files, inFlight); {
	case err != nil && skippable: // a head may not need that commit, and has no limit on its size
		return c.log.Head, nil
	case errors.Is(err, logstore.ErrNotFound): // cleaned up since the listing
		return c.log.Head, nil
	case err != nil:
		return nil, fmt.Errorf("reading the newest version: %w", err)
	}
	c.tail.recordEnd(logEnd{state.Metadata.ID, newest, start})
	return nil, nil
}

// follow moves the tail on by the listed commits after a state.
func (c *Committer) follow(ctx context.Context, state *deltalog.Head, files []deltalog.CommitFile, inFlight int) error {
	table := state.Metadata.ID
	last := state.Version + int64(len(files))
	listed := fileindex.AsListed(ctx, files)
	for commit, err := range logtail.Read(listed, state.Version+1, last, inFlight, c.log.Commit) {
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
	if txn.ReadVersion == txn.head.Version {
		// A jump ahead forgets the commits that waiting transactions still need. So the group calls joinTail.
		if !c.tail.isBehind(txn.head) {
			c.jumpTo(txn.head)
		}
		return txn, nil
	}
	c.jumpTo(txn.head)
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
			"not committed: looking up the protocol and metadata of version %d, which the "+
				"transaction read: %w", txn.ReadVersion, err)
	}
	return &t, nil
}

// joinTail moves the tail on to the version that a member has read, if it is behind.
func (c *Committer) joinTail(m *member) {
	if read := m.candidate.txn.head; read != nil && c.tail.isBehind(read) {
		c.jumpTo(read)
	}
}

// stateAt returns the state of the table at a version.
func (c *Committer) stateAt(ctx context.Context, table string, version int64) (*deltalog.Head, error) {
	if newest := c.tail.newestState(); newest != nil && newest.Version < version &&
		version <= newest.Version+maxFollowed {
		c.recordEndAt(newest) // spares a listing if that version has just been read
		if _, err := c.readOn(ctx, int(version-newest.Version)); err != nil {
			return nil, err
		}
	}
	if state := c.tail.at(table, version); state != nil {
		return state, nil
	}
	began := time.Now()
	s, err := c.checker.snapshotAt(ctx, version)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	c.checker.reportScan(ctx, version, reasonState, began)
	c.jumpTo(s.Head())
	return s.Head(), nil
}

// maxReadOn limits how many names of the log are asked for at once.
const maxReadOn = 128

// readOn moves the tail on without checking any transaction. It requests the next commit files by name, in parallel,
// and returns how many of them exist. If all do, the log may have more.
//
// As in [commitGroup.readNext], a missing file marks the end of the log only if that end was seen within the last
// minute. Otherwise readOn lists the log, as it does if the log may have a gap.
func (c *Committer) readOn(ctx context.Context, names int) (found int, err error) {
	state, start := c.tail.newestState(), c.now()
	end := c.tail.lastEnd()
	if state == nil || !c.isNewest(state) {
		return 0, c.Refresh(ctx)
	}
	probe := logtail.Probe[*deltalog.Commit]{
		Read:    c.log.Commit,
		Trusted: func() bool { return end.recentlyBefore(state.Version+1, c.now()) },
	}
	commits, outcome, err := probe.Ask(ctx, state.Version+1, names)
	if names == 1 {
		c.writer.Measured(c.o.Clock.Now().Sub(start.clock))
	}
	if outcome == logtail.Expired {
		return 0, c.Refresh(ctx)
	}
	table := state.Metadata.ID
	for _, commit := range commits {
		c.advance(commit, table)
		if commit.Metadata != nil {
			table = commit.Metadata.ID
		}
	}
	if outcome == logtail.Gap {
		return len(commits), c.Refresh(ctx)
	}
	if outcome == logtail.Ended {
		c.tail.recordEnd(logEnd{table, state.Version + int64(len(commits)), start})
	}
	return len(commits), err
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
			err = fmt.Errorf("the listing of the log doesn't show version %d yet", to)
		}
		if err != nil {
			yield(nil, err)
			return
		}
		logtail.Read(fileindex.AsListed(ctx, files), from, to, maxFollowed, c.log.Commit)(yield)
	}
}

// The tail only records its moves. The committer notifies the program afterwards, without the tail's lock.

// advance is [tail.add], and then calls moved with the commit.
func (c *Committer) advance(commit *deltalog.Commit, table string) {
	c.hazards.See(fileindex.ForHazards(commit)) // also one that the tail has skipped, and ignores
	c.log.ReportRemoves(commit)
	if known := c.Head(); known == nil || known.Version < commit.Version {
		c.noteWriter(InfoOf(commit).TxnID, commit.Info)
	}
	c.log.SharedState().End.SeeMetadata(commit.Metadata)
	c.tail.add(commit, table)
	c.notifyMoved()
}

// jumpTo is [tail.jumpTo], and then calls moved with nil for the gap.
func (c *Committer) jumpTo(s *deltalog.Head) {
	if known := c.Head(); known != nil && known.Version < s.Version {
		c.line.Suspect() // a skipped version may have announced a pause
		c.noteWriter(s.TxnID, nil)
	}
	c.tail.jumpTo(s)
	c.hazards.Skip(s.Version, s.Metadata, s.Timestamp())
	c.notifyMoved()
}

// notifyMoved returns when moved has been called with all commits so far, by this goroutine or by another one.
func (c *Committer) notifyMoved() {
	_ = c.notifying.Acquire(context.Background(), 1) // fails only if the context ends
	defer c.notifying.Release(1)
	for _, commit := range c.tail.takeMoves() {
		c.moved(commit)
	}
}

// moved is called as CommitOptions.Moved describes.
func (c *Committer) moved(commit *deltalog.Commit) {
	c.notePause(commit)
	c.noteTurn(commit)
	if c.cache != nil {
		c.cache.Moved(commit)
	}
	if commit == nil && c.o.owner.Restarted != nil && c.tail.restartCount() != c.toldRestarts {
		c.toldRestarts = c.tail.restartCount()
		c.o.owner.Restarted()
	}
	if c.o.Moved != nil {
		c.o.Moved(commit)
	}
}
