package conflict

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A writer is the party that will write a commit: a [Committer], or the caller of an [Engine]. Both follow the rules of
// [Checker.admit]. They differ in how they learn what a transaction leaves out about its read version: a Committer
// reads the log, and an Engine returns an error that names the missing field.
type writer interface {
	// describe sets t.now, and may complete commitInfo. It rejects a transaction that this writer can't commit.
	describe(t *candidate) error
	// spell returns the transaction with the paths of existing files as the log spells them. It rejects a remove that
	// it can tell would have no effect.
	spell(ctx context.Context, txn *Transaction) (*Transaction, error)
	// addsAt returns the adds of those wanted files that the table has. A writer that can't look them up returns
	// rejection, which says how to complete the transaction.
	addsAt(
		ctx context.Context, txn *Transaction, wanted map[dataFile]bool, rejection error,
	) (map[dataFile]*action.Add, error)
	// confirmRearrangement tests a transaction's undeclared claim that it changes no data.
	confirmRearrangement(ctx context.Context, txn *Transaction, r *rearrangement) error
	// logOf returns the log in which the removes before the transaction are looked up, or nil if there is none.
	logOf(txn *Transaction) *deltalog.Log
	// markAt returns the high-water mark of row ids, or nil if there is none.
	markAt(ctx context.Context, txn *Transaction) (*int64, error)
	// timestampAt returns the in-commit timestamp, or nil if the commit doesn't have to follow it.
	timestampAt(ctx context.Context, txn *Transaction) (*int64, error)
	batchLookup
}

// A batchLookup finds the batches that a transaction's read version has.
type batchLookup interface {
	// batchAt returns the last batch of an application, or nil.
	batchAt(ctx context.Context, txn *Transaction, app string) (*action.Txn, error)
	// commitOf returns the newest commit up to a version that wrote a batch, or nil if it isn't found.
	commitOf(ctx context.Context, batch *action.Txn, version int64) *deltalog.Commit
}

// snapshots is the lookup that the check of a winner needs. It is separate from [writer], because a [Checker] also
// checks transactions that have no writer.
type snapshots interface {
	// snapshotAt returns the snapshot of a version that a transaction read. The error matches [ErrCleanedUp] if the log
	// no longer has that version.
	snapshotAt(ctx context.Context, version int64) (*deltalog.Snapshot, error)
}

// admit prepares a transaction for its first attempt. Every transaction that may be written comes through here, so a
// guard that is added here holds for the committers and for an Engine. Mistakes of the caller are found before the
// first winner, so that they don't depend on what the winners contain.
func (c *Checker) admit(ctx context.Context, txn *Transaction, w writer) (*candidate, error) {
	txn, err := w.spell(ctx, txn)
	if err != nil {
		return nil, err
	}
	t, err := c.newCandidate(txn)
	if err != nil {
		return nil, err
	}
	if rearrangementOf(txn) != nil { // checkRearrangement tests the claim
		t.isolation = txn.level().For(txn.Actions, t.operation)
	}
	if err := checkReadable(t); err != nil {
		return nil, err
	}
	if err := w.describe(t); err != nil {
		return nil, err
	}
	t.identify()
	t.ownBatches(c.ignoresWrittenAppIDs)
	if err := checkRearrangement(ctx, txn, w); err != nil {
		return nil, err
	}
	if err := c.keepNullPartitions(ctx, t, w); err != nil {
		return nil, err
	}
	if err := t.admitRowIDs(ctx, w); err != nil {
		return nil, err
	}
	if err := t.stamp(ctx, w); err != nil {
		return nil, err
	}
	if err := c.checkRules(t); err != nil {
		return nil, err
	}
	if err := t.checkMarkedFiles(ctx, w); err != nil {
		return nil, err
	}
	if err := t.checkBatches(ctx, w); err != nil {
		return t, err
	}
	if txn.ReadVersion < 0 || takesOverFiles(t.operation) { // a restore means to bring back removed files
		return t, nil
	}
	return t, t.txn.checkStrayRemoves(ctx, w.logOf(txn), t.reusedFiles)
}

// identify lets checks recognize the transaction's own commit by its id.
func (t *candidate) identify() {
	if id := t.info.TxnID(); id != "" {
		t.ids = []string{id}
	}
}

// ownBatches makes the application ids that the transaction writes count as read, so that two runs of one source can't
// both commit. If onlyConditional is set, that holds only for batches with [action.Txn].After.
func (t *candidate) ownBatches(onlyConditional bool) {
	for _, a := range t.actions {
		if a, ok := a.(*action.Txn); ok && (!onlyConditional || a.After != nil) {
			t.appIDs = append(slices.Clip(t.appIDs), a.AppID)
			put(&t.batches, a.AppID, a.Version)
		}
	}
}
