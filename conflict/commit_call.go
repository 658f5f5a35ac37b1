package conflict

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

// A commitCall measures one call of Commit for [Finished]. Only the caller's goroutine uses it.
type commitCall struct {
	c       *Committer
	began   time.Time
	arrival Arrival
	report  Finished
	explain func(*error)
}

// memberCosts is what commit groups have spent on a member.
type memberCosts struct {
	attempts       int
	slept, writing time.Duration
}

// beginCall also returns the context for the call's work. The caller must finish the call.
func (c *Committer) beginCall(ctx context.Context, txn *Transaction) (context.Context, *commitCall) {
	k := &commitCall{c: c, began: c.o.Clock.Now(), arrival: c.arrivalOf(txn)}
	ctx, k.explain = c.track(ctx)
	if txn.CommitInfo != nil {
		k.report.TxnID = txn.CommitInfo.TxnID()
	}
	return ctx, k
}

// prepare waits for backpressure, and while this process has paused the table. Then it prepares the transaction.
func (k *commitCall) prepare(ctx context.Context, txn *Transaction) (*member, error) {
	ctx, end := labels.Begin(ctx, labels.Commit, k.c.o.Table, txn.Metadata)
	defer end()
	throttled, err := k.c.backlog.Wait(ctx, weightOf(txn))
	k.report.Throttled = throttled
	if err != nil {
		return nil, notCommitted(err)
	}
	arrived := k.c.o.Clock.Now()
	err = k.c.line.Admit(ctx)
	k.report.Queued = k.c.o.Clock.Now().Sub(arrived)
	if err != nil {
		return nil, notCommitted(err)
	}
	m, err := k.c.prepare(ctx, txn)
	if err != nil {
		return nil, err
	}
	k.c.noteOwnSnapshot(m)
	m.confirmation = m.candidate.txn.confirmation
	if m.confirmation == 0 {
		m.confirmation = k.c.confirmer.expect()
	}
	k.c.confirmer.renew()
	k.report.TxnID = m.candidate.info.TxnID()
	// All callers wait for their commit group, so a long search comes first. After an error, the group searches again.
	_ = k.c.findHazards(ctx, m)
	return m, nil
}

// weightOf returns what a transaction adds to the backlog.
func weightOf(txn *Transaction) int64 {
	var adds, removes int
	for _, a := range txn.Actions {
		switch a.(type) {
		case *action.Add:
			adds++
		case *action.Remove:
			removes++
		}
	}
	return backlog.Weight(adds, removes)
}

// finishWith is finish for a member that has its answer.
func (k *commitCall) finishWith(ctx context.Context, m *member) (Committed, error) {
	k.report.Attempts = m.spent.attempts
	k.report.Slept = m.spent.slept
	k.report.Writing = m.spent.writing
	k.report.Version = m.committed.Version
	k.report.Passed = m.committed.Passed
	err := k.c.confirmRefusal(ctx, m.candidate.txn, m.basis, m.err)
	if !k.c.o.owner.IsTable { // a table knows when its own calls began
		err = k.c.unlessOvertaken(ctx, k.arrival, m.candidate.txn.Actions, err)
	}
	return m.committed, k.finish(ctx, err)
}

// finish reports the end of the call, and returns its error.
func (k *commitCall) finish(ctx context.Context, err error) error {
	k.explain(&err)
	k.report.Err = err
	k.report.Duration = k.c.o.Clock.Now().Sub(k.began)
	k.c.checker.observe(ctx, k.report)
	return err
}
