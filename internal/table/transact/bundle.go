package transact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// These limit for how long transactions that have lost hold up a bundle.
const (
	rerunsTime   = 250 * time.Millisecond // after this time, no further rerun begins
	rerunTimeout = 500 * time.Millisecond // the bundle goes on without a function that takes longer
)

// A bundle is the transactions that become one version. The package comment says why the result is serializable.
//
//	check     which transactions would read the same rows in the newest version?     (bundle_check.go)
//	admit     in order of arrival, those whose rows no earlier member has touched
//	reruns    the fast ones among the others run again, one after the other, on the writes of the members so far
//	write     the net effect of all members, and commit it with all their reads    (package change)
//
// These steps are [bundle.attempt]. If the commit loses, [change.CommitEffects] repeats them, and makes a claim by the
// second loss. If the bundle keeps losing, it goes on without the cause (bundle_lost.go).
type bundle struct {
	*Transactor
	calls  []*call
	run    *groupRun
	budget *retry.Budget
	losses []*conflict.Conflict // of its commits, once it has ended

	// These are of the current attempt.
	snapshot  *snapshot
	members   []*call // in the order in which they take effect
	writes    *overlay.Overlay
	reads     overlay.Selection
	operation string // of the members that write
}

// transactAll commits transactions as one version. The error is that of the commit as a whole, which is also in the
// answers of its members.
func transactAll(ctx context.Context, t change.Target, run *groupRun, calls []*call) (answers []answer, err error) {
	b := &bundle{Transactor: calls[0].t.Transactor, calls: calls, run: run, budget: t.Budget}
	run.answersAfter = func(err error) []answer { return b.answers(Result{}, err) }
	defer func() {
		if v := recover(); v != nil { // it may have come from a callback of the commit
			err = fmt.Errorf("%w: %w", conflict.ErrOutcomeUnknown, host.Recovered(v))
			answers = slices.Repeat([]answer{{err: err}}, len(calls))
		}
	}()
	run.queue.lastBundle.overtake(ctx, calls)
	run.queue.lastBundle = nil
	result, err := change.CommitEffects(ctx, t, calls[0].options, b.attempt)
	b.losses = result.Conflicts
	if err == nil && b.active.Load() > int64(len(calls)) {
		run.queue.lastBundle = &committedBundle{result.Version, b.snapshot.Definition(), b.writes}
	}
	if ctx.Err() == nil && b.endedByLosing(err) {
		return b.sendBackCauses(ctx)
	}
	return b.answers(result, err), err
}

// attempt returns the net effect of the transactions on a version. It returns nil if there is nothing to commit.
func (b *bundle) attempt(ctx context.Context, v *change.View) (*change.Effect, error) {
	b.members, b.writes, b.reads = nil, &overlay.Overlay{}, nil
	b.operation = ""
	b.snapshot = &snapshot{View: v, state: b.state, ofBundle: true}
	if err := b.check(ctx); err != nil {
		return nil, err
	}
	if err := b.rerunAll(ctx, b.admit(ctx)); err != nil {
		return nil, err
	}
	return b.effect(), nil
}

// check brings the transactions up to the bundle's version, or finds them stale.
func (b *bundle) check(ctx context.Context) error {
	byVersion := map[versionID][]*transaction{}
	for _, c := range b.calls {
		switch t := c.t; t.now {
		case stacked: // on the writes of an attempt that wasn't committed
			t.lose(ctx, t.conflictWithVersion(b.snapshot.Txn.ReadVersion, &overlay.Overlay{}))
		case valid:
			id := versionID{t.checked.ReadVersion, live.DefinitionOf(t.checked)}
			byVersion[id] = append(byVersion[id], t)
		}
	}
	var checks []func(context.Context) error
	for _, same := range byVersion {
		checks = append(checks, func(ctx context.Context) error { return b.checkUpTo(ctx, b.snapshot.View, same...) })
	}
	return host.Together(ctx, checks...)
}

type versionID struct {
	number     int64
	definition retry.Definition
}

// admit makes members of the transactions whose runs still hold, and returns those that are to get a rerun.
func (b *bundle) admit(ctx context.Context) (losers []*call) {
	for _, c := range b.calls {
		t := c.t
		if t.now == valid && b.writes.Touches(t.tx.reads...) {
			t.lose(ctx, b.conflictWithMembers(t))
		}
		switch {
		case !t.now.inQueue(): // an earlier attempt has sent it back
		case t.now == stale && (t.isSlow() || t.budget.Spent() || !b.snapshot.HoldsRows()):
			t.on(sentBack)
		case b.holdsBack(c):
		case t.now == valid:
			b.add(c)
		default:
			losers = append(losers, c)
		}
	}
	return losers
}

// fits reports whether the last run of a transaction may share a version with the members. A rerun may be of another
// kind than the run by which the call has joined the group. A run that writes nothing fits all.
func (b *bundle) fits(c *call) bool {
	differs := func(member *call) bool { return member.kind() != c.kind() && member.t.tx.writes() }
	return !c.t.tx.writes() || !slices.ContainsFunc(b.members, differs)
}

// holdsBack reports whether the last run of a transaction changes rows that are reserved.
func (b *bundle) holdsBack(c *call) bool {
	writes := func(*change.View) *footprint { return c.t.tx.writePrint() }
	return c.heldBy != nil || b.queue.reservations.holdBack(c, writes)
}

// add makes a transaction the next member. A function that has returned an error has read, too: the error is only right
// if these reads hold.
func (b *bundle) add(c *call) {
	b.members = append(b.members, c)
	b.reads.Add(c.t.tx.reads...)
	if c.t.tx.refusal == nil {
		b.writes.Apply(c.t.tx.own.Edits...)
		b.noteOperation(c)
	}
}

// rerunAll runs stale transactions again, the oldest first. If time runs out, the rest wait for another bundle.
func (b *bundle) rerunAll(ctx context.Context, losers []*call) error {
	slices.SortStableFunc(losers, func(x, y *call) int { return byAge(x.t, y.t) })
	b.prefetch(ctx, losers)
	began := time.Now()
	var rows, bytes int64 // a rerun may keep more than the run before it
	for _, c := range losers {
		if time.Since(began) >= rerunsTime || rows > maxGroupRows || bytes > maxGroupBytes {
			break
		}
		if c.ctx.Err() != nil {
			continue
		}
		b.rerun(ctx, c)
		if ctx.Err() != nil {
			return change.NotCommitted(ctx)
		}
		if c.t.now == stacked && !b.fits(c) { // it waits for a bundle of its new kind
			c.t.lose(ctx, b.conflictWithMembers(c.t))
		}
		if c.t.now == stacked && !b.holdsBack(c) {
			b.add(c)
			keptRows, keptBytes := c.t.tx.room.Taken()
			rows += keptRows
			bytes += keptBytes
		}
	}
	return nil
}

func byAge(x, y *transaction) int { return cmp.Compare(x.number, y.number) }

// prefetch reads the rows that some transactions have read before, because most will read them again. Otherwise each
// rerun would wait for the store by itself. After an error, it does.
func (b *bundle) prefetch(ctx context.Context, losers []*call) {
	if len(losers) < 2 {
		return
	}
	var reads overlay.Selection
	for _, c := range losers {
		if c.t.tx.snapshot.Definition() == b.snapshot.Definition() {
			reads.Add(c.t.tx.reads...)
		}
	}
	room := groupRoom()
	for _, s := range reads {
		limited, cancel := ctx, func() {}
		if s.Columns == nil { // a predicate may read much of the table
			limited, cancel = alarm.WithTimeout(ctx, rerunTimeout)
		}
		if needed := s.Without(b.writes.Removes); needed.Len() > 0 {
			_, _ = b.snapshot.fetch(limited, needed, room)
		}
		cancel()
	}
}

// rerun lets a caller run its function on the writes of the members so far. Afterwards the transaction is stacked, or
// has left the queue.
func (b *bundle) rerun(ctx context.Context, c *call) {
	t := c.t
	r := &rerun{snapshot: b.snapshot, below: b.writes, done: make(chan *Tx, 1), outgrown: make(chan struct{})}
	edits := b.writes.Edits
	c.reruns <- r
	event := sentBack
	select {
	case t.tx = <-r.done:
		t.on(wrote)
		return
	case <-r.outgrown:
		event = outgrew
	case <-time.After(rerunTimeout):
		t.overran = true
	case <-ctx.Done():
	}
	b.writes = &overlay.Overlay{} // the function goes on with the old one, so what it sees never changes
	b.writes.Apply(edits...)
	t.lose(ctx, b.conflictWithMembers(t))
	t.on(event)
}

// effect returns the net effect of the members, or nil if none writes. If they undo each other, the version has no
// files. It still has to exist, because they saw each other's rows.
func (b *bundle) effect() *change.Effect {
	e := &change.Effect{Writes: b.writes, Reads: b.reads}
	writes := false
	for _, c := range b.members {
		if c.t.tx.refusal != nil {
			continue
		}
		e.Members++
		e.Actions = append(e.Actions, c.actions...)
		writes = writes || c.t.tx.writes()
		if c.t.statement != nil {
			e.Statements = append(e.Statements, c.t.statement)
		}
	}
	if !writes && len(e.Actions) == 0 {
		return nil
	}
	e.Caller = b.members[0].ctx // the bundle's first call may have been sent back
	return e
}

// answers returns the answers to all calls, given the result of the bundle.
func (b *bundle) answers(result Result, err error) []answer {
	positions := map[*call]int{}
	for _, c := range b.members {
		if c.t.tx.refusal == nil {
			positions[c] = len(positions)
		}
	}
	unknown := errors.Is(err, conflict.ErrOutcomeUnknown)
	answers := make([]answer, len(b.calls))
	for i, c := range b.calls {
		a := &answers[i]
		position, takesEffect := positions[c]
		switch {
		case !c.t.now.inQueue():
			a.route = backToCaller
		case c.heldBy != nil:
			a.route = held
		case c.t.now == stale && err == nil: // there was no time for its rerun, or that run is of another kind
			a.route = nextGroup
		case unknown && !takesEffect: // its error may be about rows that were never committed
			a.route = nextGroup
		case err != nil:
			a.err = err
		case !takesEffect:
			a.err = c.t.tx.refusal
		default:
			a.Result = result
			change.SetRows(&a.Result, c.t.tx.counts)
			if result.Committed.TxnID != "" {
				a.Position, a.Shared = position, len(positions)-1
			}
		}
	}
	return answers
}
