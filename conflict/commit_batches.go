package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file finds out which numbered batches a table has.

// batchLookups has what a committer knows about the program's use of numbered batches.
type batchLookups struct {
	reading gather.Relay          // held while the batches are read from the log
	reads   atomic.Int64          // how often they were
	lastAt  atomic.Pointer[int64] // the version of the last lookup; nil if there was none
}

// followsForBatches reports whether the committer should read the commits from a state up to the newest version,
// although a checksum file could replace them. If that file doesn't prove the batches, the next lookup would read all
// commits since the checkpoint. The answer only affects the cost.
func (c *Committer) followsForBatches(ctx context.Context, state *deltalog.Head, newest int64) bool {
	last := c.batches.lastAt.Load()
	// If no commit can be overwritten, a second read shows that the table's checksum files lack the batches.
	unproven := c.ledger.WatchesCommits() || c.batches.reads.Load() > 1
	if last == nil || !unproven || !hasBatches(state) {
		return false
	}
	// It counts from the last lookup, so a program that has stopped looking pays only until the next checkpoint.
	return !fileindex.PrefersCheckpoint(ctx, c.log, 0, *last, newest-*last)
}

// batchAt returns the last batch that an application had committed up to the version that a transaction read, or nil.
func (c *Committer) batchAt(ctx context.Context, t *Transaction, app string) (*action.Txn, error) {
	c.batches.lastAt.Store(new(t.ReadVersion))
	if t.Txns != nil && !t.hasDoubtedBatch(app) {
		return t.Txns[app], nil
	}
	c.tail.dropOutdated() // it may have the batch of an overwritten commit
	if state := c.tail.at(t.tableID(), t.ReadVersion); state != nil {
		if there, known := state.Txn(app); known {
			return there, nil
		}
	}
	began := time.Now()
	state, err := c.withBatches(ctx, t.tableID(), t.ReadVersion)
	if err != nil {
		return nil, fmt.Errorf("not committed: looking up which batches version %d has: %w",
			t.ReadVersion, err)
	}
	if t.Txns == nil { // otherwise the program couldn't have avoided the read
		c.checker.reportScan(ctx, state.Version, reasonState, began)
	}
	there, _ := state.Txn(app)
	return there, nil
}

// hasDoubtedBatch reports whether Txns has for an application only what a checksum file lists.
func (t *Transaction) hasDoubtedBatch(app string) bool {
	if t.head == nil {
		return false
	}
	filled, known := t.head.Txn(app)
	return !known && t.Txns[app] == filled
}

// HeadWithBatches is [GroupCommitter.Head] with the batches of an application, or of all if app is nil. The committer
// must know a version.
func (g *GroupCommitter) HeadWithBatches(ctx context.Context, app *string) (*deltalog.Head, error) {
	head := g.Head()
	g.c.batches.lastAt.Store(new(head.Version))
	known := hasBatches(head)
	if app != nil {
		_, known = head.Txn(*app)
	}
	if known {
		return head, nil
	}
	return g.c.withBatches(ctx, head.Metadata.ID, head.Version)
}

// withBatches returns the state at a version with the batches of all applications. The tail keeps them, so callers that
// wait together read the log once.
func (c *Committer) withBatches(ctx context.Context, table string, version int64) (*deltalog.Head, error) {
	if err := c.batches.reading.Acquire(ctx); err != nil {
		return nil, err
	}
	defer c.batches.reading.Release()
	if state := c.tail.at(table, version); state != nil && hasBatches(state) {
		return state, nil
	}
	s, err := c.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version})
	if _, gone := errors.AsType[*deltalog.VersionError](err); gone || errors.Is(err, deltalog.ErrCorrupt) {
		// The log no longer has all of that version, so use the newest one. Its batches are in the table already,
		// whichever commit wrote them.
		s, err = c.log.Snapshot(ctx, deltalog.SnapshotOptions{})
	}
	if err != nil {
		return nil, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	c.batches.reads.Add(1)
	c.jumpTo(s.Head())
	return s.Head(), nil
}

func hasBatches(h *deltalog.Head) bool {
	_, complete := h.Txns()
	return complete
}

// confirmRefusal checks that the log still has a batch that was refused as committed. If its commit may have been
// overwritten, the error asks for a redo instead. The caller would drop the batch for good, so this can't wait for the
// ledger's next comparison. Other errors pass unchanged.
//
// winners is the basis of the commits that the transaction was checked against.
func (c *Committer) confirmRefusal(ctx context.Context, txn *Transaction, winners ledger.Basis, refusal error) error {
	f, ok := errors.AsType[*Conflict](refusal)
	if !ok || !f.refusesBatch() || !c.ledger.WatchesCommits() {
		return refusal
	}
	version := f.Winner.Version
	var err error
	if f.Found && txn.countBatches() == 1 {
		err = c.rereadBatch(ctx, f, winners)
	} else { // a conflict names the commit of one batch at most
		version = max(version, txn.ReadVersion)
		err = c.compareRecent(ctx, version)
	}
	if err != nil {
		return fmt.Errorf("confirming that the table has the batch of application %q: %w", f.App, err)
	}
	if txn.Basis().Contradicted(min(version, txn.ReadVersion)) || winners.Contradicted(version) {
		return contradictedError(txn)
	}
	return refusal
}

// rereadBatch records a contradiction if the commit that a conflict names no longer has the batch.
func (c *Committer) rereadBatch(ctx context.Context, f *Conflict, basis ledger.Basis) error {
	commit, err := c.log.Commit(ctx, f.Winner.Version)
	if errors.Is(err, logstore.ErrNotFound) { // cleaned up, so a checkpoint has the batch
		return nil
	}
	if err != nil {
		return err
	}
	if !wroteBatch(commit, f.App, *f.AppVersion) {
		basis.Contradict(commit.Version)
	}
	return nil
}

// compareRecent records a contradiction if a recent commit was overwritten. The watch knows the committer's own
// commits, and the ledger knows which commits were read.
func (c *Committer) compareRecent(ctx context.Context, version int64) error {
	if c.watch != nil {
		if err := c.watch.compare(ctx); err != nil {
			return err
		}
	}
	const allWatched = true
	_, err := c.log.Relist(ctx, version, version, allWatched)
	return err
}

func wroteBatch(c *deltalog.Commit, app string, number int64) bool {
	return slices.ContainsFunc(c.Txns, func(t *action.Txn) bool { return t.AppID == app && t.Version == number })
}

func (t *Transaction) countBatches() (n int) {
	for _, a := range t.Actions {
		if _, ok := a.(*action.Txn); ok {
			n++
		}
	}
	return n
}

// maxSearched is how many versions are searched for the commit of a batch. Usually it is one of the last: a source that
// was interrupted sends its last batch again.
const maxSearched = 256

// commitOf returns the newest commit up to a version that wrote a batch, or nil if it isn't found. The answer to the
// caller doesn't depend on it, so errors count as not found.
func (c *Committer) commitOf(ctx context.Context, batch *action.Txn, version int64) *deltalog.Commit {
	for commit, err := range c.commitsBack(ctx, version, max(version-maxSearched+1, 0)) {
		if err != nil {
			return nil
		}
		if wroteBatch(commit, batch.AppID, batch.Version) {
			return commit
		}
	}
	return nil
}

// commitsBack yields the commits from the version last down to first.
func (c *Committer) commitsBack(ctx context.Context, last, first int64) iter.Seq2[*deltalog.Commit, error] {
	var versions []int64
	for v := last; v >= first; v-- {
		versions = append(versions, v)
	}
	return ordered.Map(ctx, maxSearched/4, ordered.Items(versions), c.knownCommit, nil)
}

// knownCommit returns a commit from the tail, or else from the log.
func (c *Committer) knownCommit(ctx context.Context, version int64) (*deltalog.Commit, error) {
	if known := c.tail.commit(version); known != nil {
		return known, nil
	}
	return c.log.Commit(ctx, version)
}
