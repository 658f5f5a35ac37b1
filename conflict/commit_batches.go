package conflict

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
)

// This file finds out which numbered batches a table has.

// batchAt returns the last batch that an application had committed up to the version that a transaction read, or nil.
func (c *Committer) batchAt(ctx context.Context, t *Transaction, app string) (*action.Txn, error) {
	if t.Txns != nil && !t.hasDoubtedBatch(app) {
		return t.Txns[app], nil
	}
	if state := c.tail.at(t.tableID(), t.ReadVersion); state != nil {
		if there, known := state.Txn(app); known {
			return there, nil
		}
	}
	state, err := c.withBatches(ctx, t.tableID(), t.ReadVersion)
	if err != nil {
		return nil, errtext.Errorf("conflict: not committed: looking up which batches version %d has: %w",
			t.ReadVersion, err)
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

// headWithBatches is [GroupCommitter.Head] with the batches of all applications. The committer must know a version.
func (g *GroupCommitter) headWithBatches(ctx context.Context) (*deltalog.Head, error) {
	head := g.Head()
	if hasBatches(head) {
		return head, nil
	}
	return g.c.withBatches(ctx, head.Metadata.ID, head.Version)
}

// withBatches returns the state at a version with the batches of all applications. The tail keeps them, so callers that
// wait together read the log once.
func (c *Committer) withBatches(ctx context.Context, table string, version int64) (*deltalog.Head, error) {
	if err := c.readingBatches.Acquire(ctx); err != nil {
		return nil, err
	}
	defer c.readingBatches.Release()
	if state := c.tail.at(table, version); state != nil && hasBatches(state) {
		return state, nil
	}
	began := time.Now()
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
	c.checker.reportScan(ctx, s.Version, reasonState, began)
	c.jumpTo(s.Head())
	return s.Head(), nil
}

func hasBatches(h *deltalog.Head) bool {
	_, complete := h.Txns()
	return complete
}

// confirmRefusal returns the error of a transaction, unless that calls a batch committed whose commit may have been
// overwritten since it was read. The caller would drop the batch for good, so this can't wait for the ledger's next
// comparison. winners is the basis of the commits that the transaction was checked against.
func (c *Committer) confirmRefusal(ctx context.Context, txn *Transaction, winners ledger.Basis, refusal error) error {
	f, ok := errors.AsType[*Conflict](refusal)
	if !ok || f.Reason != BatchCommitted || !c.ledger.WatchesCommits() {
		return refusal
	}
	version := f.Winner.Version
	allWatched := !f.Found // any commit up to that version may have had the batch
	if _, err := viewOps.Relist(c.log, ctx, version, version, allWatched); err != nil {
		return errtext.Errorf("conflict: confirming that the table has the batch of application %q: %w", f.App, err)
	}
	if txn.basis().Contradicted(min(version, txn.ReadVersion)) || winners.Contradicted(version) {
		return contradictedError(txn)
	}
	return refusal
}

// maxSearched is how many versions are searched for the commit of a batch. Usually it is one of the last: a source that
// was interrupted sends its last batch again.
const maxSearched = 256

// commitOf returns the newest commit up to a version that wrote a batch, or nil if it isn't found. The answer to the
// caller doesn't depend on it, so errors count as not found.
func (c *Committer) commitOf(ctx context.Context, batch *action.Txn, version int64) *deltalog.Commit {
	read := func(ctx context.Context, version int64) (*deltalog.Commit, error) {
		if known := c.tail.commit(version); known != nil {
			return known, nil
		}
		return c.log.Commit(ctx, version)
	}
	var versions []int64
	for v := version; v >= 0 && v > version-maxSearched; v-- {
		versions = append(versions, v)
	}
	for commit, err := range ordered.Map(ctx, maxSearched/4, ordered.Items(versions), read, nil) {
		if err != nil {
			return nil
		}
		if slices.ContainsFunc(commit.Txns, func(t *action.Txn) bool {
			return t.AppID == batch.AppID && t.Version == batch.Version
		}) {
			return commit
		}
	}
	return nil
}
