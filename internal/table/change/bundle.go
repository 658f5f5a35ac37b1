package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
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
//	write     the net effect of all members, and commit it with all their reads    (tx_effect.go)
//
// These steps are [bundle.attempt]. If the commit loses, [execution.run] repeats them by its [retry.Policy], which
// makes a claim by the second loss. If the bundle keeps losing, it goes on without the cause (bundle_lost.go).
type bundle struct {
	*Transactor
	calls []*call
	x     *execution

	// These are of the current attempt.
	snapshot  *snapshot
	members   []*call // in the order in which they take effect
	writes    *overlay.Overlay
	reads     overlay.Selection
	operation string // of the members that write
}

// transactAll commits transactions as one version. The error is that of the commit as a whole, which is also in the
// answers of its members.
func transactAll(ctx context.Context, t Target, calls []*call) (answers []answer, err error) {
	b := &bundle{Transactor: calls[0].t.Transactor, calls: calls, x: newExecution(t, calls[0].options)}
	b.x.small = true
	t.group.answersAfter = func(err error) []answer { return b.answers(Result{}, err) }
	defer func() {
		if v := recover(); v != nil { // it may have come from a callback of the commit
			err = fmt.Errorf("%w: %w", conflict.ErrOutcomeUnknown, host.Recovered(v))
			answers = slices.Repeat([]answer{{err: err}}, len(calls))
		}
	}()
	t.group.queue.lastBundle.overtake(ctx, calls)
	t.group.queue.lastBundle = nil
	result, err := b.x.run(ctx, b.attempt)
	if err == nil && b.active.Load() > int64(len(calls)) {
		t.group.queue.lastBundle = &committedBundle{result.Version, b.snapshot.definition, b.writes}
	}
	if ctx.Err() == nil && b.endedByLosing(err) {
		return b.sendBackCauses(ctx)
	}
	return b.answers(result, err), err
}

func (b *bundle) attempt(ctx context.Context) error {
	x := b.x
	x.call.PassOn() // each member has polled the log during its call
	x.discardAll()
	x.resetResult(x.result.Attempts + 1)
	b.members, b.writes, b.reads = nil, &overlay.Overlay{}, nil
	b.operation = ""
	txn, _, err := x.beginReading(ctx)
	if err == nil && x.needsNewest(txn) {
		txn, err = x.beginNewest(ctx)
	}
	if err == nil {
		x.view, err = newView(x.Target, txn)
	}
	if err != nil {
		return err
	}
	b.snapshot = &snapshot{View: x.view, state: b.state, ofBundle: true}
	if err := b.check(ctx); err != nil {
		return err
	}
	if err := b.rerunAll(ctx, b.admit(ctx)); err != nil {
		return err
	}
	return b.write(ctx)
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
		case t.now == stale && (t.isSlow() || t.budget.Spent() || !b.snapshot.holdsRows()):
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
	return c.heldBy != nil || b.x.reservations.holdBack(c, func(*View) *footprint { return c.t.tx.writePrint() })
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
			return notCommitted(ctx)
		}
		if c.t.now == stacked && !b.fits(c) { // it waits for a bundle of its new kind
			c.t.lose(ctx, b.conflictWithMembers(c.t))
		}
		if c.t.now == stacked && !b.holdsBack(c) {
			b.add(c)
			keptRows, keptBytes := c.t.tx.room.taken()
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
		if c.t.tx.snapshot.definition == b.snapshot.definition {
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

// work returns the net effect of the members, and what the table's history says about it.
func (b *bundle) work(ctx context.Context) (*effect, error) {
	x := b.x
	w, err := newEffect(ctx, x.view, b.writes, b.reads)
	if err != nil {
		return nil, err
	}
	var statements []*statement
	members := 0
	for _, c := range b.members {
		if c.t.tx.refusal != nil {
			continue
		}
		members++
		if c.t.statement != nil {
			statements = append(statements, c.t.statement)
		}
	}
	return w, w.describe(members, statements)
}

// write writes and commits the net effect of the members. If they undo each other, the version has no files. It still
// has to exist, because they saw each other's rows.
func (b *bundle) write(ctx context.Context) (err error) {
	x, txn := b.x, b.snapshot.Txn
	var actions []action.Action
	writes := false
	for _, c := range b.members {
		if c.t.tx.refusal == nil {
			actions = append(actions, c.actions...)
			writes = writes || c.t.tx.writes()
		}
	}
	if !writes && len(actions) == 0 {
		x.result.Version = txn.ReadVersion
		return nil
	}
	ctx = host.OnBehalfOf(ctx, b.members[0].ctx) // the bundle's first call may have been sent back
	w, err := b.work(ctx)
	if err != nil {
		return err
	}
	x.setWork(w)
	var files []File
	if len(x.plan.reads) > 0 {
		if files, err = x.table.FilesAt(ctx, txn, x.plan.reads...); err != nil {
			return err
		}
	}
	if err := x.writeFiles(ctx, files); err != nil {
		return err
	}
	if err := x.work.confirm(x.result, files); err != nil {
		return err
	}
	own := *txn // functions that take too long still read txn
	own.Actions = append(x.actions(files), actions...)
	own.Reads, own.FindRow, own.MarksRowsRead = x.plan.reads, x.plan.findRow, x.plan.marksRowsRead
	for _, f := range files {
		own.ReadFiles = append(own.ReadFiles, readFileOf(f))
	}
	return x.commitTransaction(ctx, &own)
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
			setRows(&a.Result, c.t.tx.counts)
			if result.Committed.TxnID != "" {
				a.Position, a.Shared = position, len(positions)-1
			}
		}
	}
	return answers
}
