package conflict

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/claims"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Committer commits transactions to one table. It is safe for concurrent use, but concurrent calls race with each
// other: see [GroupCommitter].
type Committer struct {
	log     *deltalog.Log
	checker *Checker
	o       CommitOptions
	line    *claims.Line
	rest    pacing.Rest
	tail    tail
	sharing sharing
	hazards hazards
	arbiter logstore.Arbiter // nil if the store itself decides who gets a version
	watch   *watch           // nil if no other writer overwrites commits in this store
	// telling is held while moved is called, so that commits arrive in order. It is no mutex because moved calls the
	// program, which may wait for anything.
	telling *semaphore.Weighted
}

// NewCommitter returns a committer to the table with the given log. Unless SkipProbe is set, it tests whether the
// table's store refuses to create a name twice, and fails with [logstore.ErrNotExclusive] if the store doesn't. A store
// that has passed the test is not tested again. The test cannot detect writers that take turns by another scheme, such
// as a lock table. Open the table at the same time and call [Committer.Start], so that the test takes no time of its
// own.
func NewCommitter(ctx context.Context, log *deltalog.Log, o CommitOptions) (*Committer, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	checker, err := NewChecker(log, o.Options)
	if err != nil {
		return nil, err
	}
	checker.partial = o.PartialCompaction
	checker.ignoresWrittenAppIDs = o.IgnoreWrittenAppIDs
	arbiter := logstore.ArbiterOf(log.Guarded())
	if !o.SkipProbe && arbiter == nil {
		if err := probeOnce(ctx, log.Guarded(), func() {}); err != nil {
			return nil, fmt.Errorf("conflict: this store cannot be committed to: %w", err)
		}
	}
	com := &Committer{log: log, checker: checker, o: o, arbiter: arbiter, telling: semaphore.NewWeighted(1)}
	com.line = claims.LineFor(ctx, log.Guarded(), o.Clock)
	com.tail.maxBytes = min(maxRemembered, checker.o.Cache.budget/2)
	com.watch = newWatch(com)
	return com, nil
}

// Close stops collecting offers, waits for work in the background,
// and reports the commits that were overwritten since the last comparison: see [SparkPolicy].
// A committer that isn't closed leaves nothing behind, but doesn't report these.
func (c *Committer) Close() {
	c.sharing.close()
	if c.watch != nil {
		c.watch.end()
	}
}

// Committed describes a transaction that was committed.
type Committed struct {
	Version  int64
	TxnID    string // id of the commit; for a member of a group, the id of the group's commit
	Attempts int
	Passed   int64         // versions that others committed between the first attempt and this one
	Slept    time.Duration // total wait between attempts
	Counts   Counts        // of the checks
	// Shared is set if the transaction was offered, and a collector has written the version: see
	// [SharedVersionsProperty].
	Shared bool `json:",omitempty"`

	// Written is the commit as it is in the log. Its actions are rebased, so they may name other deletion vectors than
	// the transaction did, and they include those of the other members of a group. It is nil if the commit is too large
	// to be parsed.
	Written *deltalog.Commit `json:"-"`
}

// Commit commits a transaction exactly once. It prepares the transaction for the version after the one that was read,
// and writes it if that version is free. Otherwise it checks the transaction against the winners, rebases it, and
// writes it as the version after the newest.
//
// If the error is an [*OutcomeUnknownError], the transaction may or may not be in the log. After any other error,
// nothing was written and nothing will be. These errors are a [*Conflict], which is final for this transaction; a
// [*TransactionError]; one that matches [ErrCleanedUp]; a [*RetriesExhaustedError]; and one that wraps ctx.Err() or
// comes from the store.
//
// The transaction id of the commit is the one in the transaction's commitInfo, or a new one if there is none. If a
// caller commits a transaction with a known id again, unchanged and with the same read version, Commit returns the
// version that it was already committed as.
func (c *Committer) Commit(ctx context.Context, txn *Transaction) (Committed, error) {
	if err := c.line.Admit(ctx); err != nil {
		return Committed{}, notCommitted(err)
	}
	m, err := c.prepare(ctx, txn)
	if err != nil {
		return Committed{}, err
	}
	u := c.unit(m.candidate.info.TxnID(), m)
	u.commit(ctx)
	return m.committed, m.err
}
