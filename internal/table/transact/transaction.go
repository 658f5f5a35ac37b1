package transact

import (
	"context"
	"slices"
	"time"
	"uuid"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// maxVersionsBehind is how far a transaction's version may be behind when it enters the queue. Finding the files of an
// older one may take long, so its caller does that.
const maxVersionsBehind = 8

const (
	// slowThinking is how long a function may compute or wait, apart from its reads, and still get a rerun in a bundle.
	slowThinking = 100 * time.Millisecond
	// A slow function reserves its rows after lossesToReserve losses, and commits alone after lossesToLeave.
	lossesToReserve = 2
	lossesToLeave   = 6
)

// A transaction is one call of Transact. Its function may run several times.
type transaction struct {
	*Transactor
	number    int64 // older transactions have smaller ones
	o         Options
	f         func(*Tx) error
	statement statement       // nil unless the call is one
	caller    context.Context // has the values for its events, also while a bundle works for it
	shared    change.Runs

	// While the call is in the queue, only bundles change these.
	now       txState
	tx        *Tx                   // the run that the state is about, which has ended
	checked   *conflict.Transaction // the newest version in which a valid run is known to hold
	overran   bool                  // a bundle has had to go on without its rerun
	conflicts []*conflict.Conflict
	id        string // names the call in the events of its conflicts; empty before the first
	budget    *retry.Budget

	// Only the caller's goroutine uses these.
	runs        int
	ownCalls    int           // runs in a row in which the function has called the table
	last        *Tx           // the newest run in memory; it differs from tx after a rerun that the bundle gave up
	preparing   time.Duration // from the poll of the log until the run entered the queue
	slowLosses  int           // how often it has lost as a slow function
	reservation *reservation  // for the current run; may be nil
	shielded    bool          // the reservation has covered the whole run
}

func (s *Transactor) newTransaction(o Options, f func(*Tx) error) *transaction {
	return &transaction{Transactor: s, number: s.begun.Add(1), o: o, f: f, budget: s.queue.target.NewBudget(o)}
}

// carryOut takes steps until one has the final answer. transaction_state.go has the picture.
func (t *transaction) carryOut(ctx context.Context) (Result, error) {
	t.caller = ctx
	defer t.replaceLast(nil)
	defer t.releaseRows()
	if !mayShare(t.o, t.o.Actions) || t.o.Budget < 0 { // the caller wants the engine's first conflict
		t.on(outgrew)
	}
	a := goOn
	for a.route != final {
		switch t.now {
		case running:
			a = t.runOnNewest(ctx)
		case valid, stale, stacked:
			a = t.awaitBundle(ctx)
		case lost:
			a = t.chooseNext(ctx)
		case reserving:
			a = t.reserveRows(ctx)
		case alone:
			return t.commitAlone(ctx)
		}
	}
	a.Conflicts = slices.Clip(t.conflicts)
	a.Attempts = len(a.Conflicts) + 1
	return a.Result, a.err
}

// runOnNewest runs the function on the newest version.
func (t *transaction) runOnNewest(ctx context.Context) answer {
	began := time.Now()
	tx, err := t.beginRun(ctx)
	if err != nil {
		return answer{err: err}
	}
	if !tx.snapshot.HoldsRows() {
		t.on(outgrew)
		return goOn
	}
	t.run(tx)
	t.tx = tx
	t.checked = tx.snapshot.Txn
	t.shielded = t.reservation != nil && t.reservation.keep() && t.reservation.reads.Covers(tx.reads)
	if tx.outgrown() {
		t.on(outgrew)
		return goOn
	}
	if tx.refusal != nil || !tx.writes() && len(t.o.Actions) == 0 { // the version was the newest during the call
		return answer{Result: tx.resultAt(t.checked.ReadVersion), err: tx.refusal}
	}
	t.on(wrote)
	if err := t.catchUp(ctx); err != nil {
		return answer{err: err}
	}
	t.preparing = time.Since(began)
	return goOn
}

// catchUp checks a run that is slow or far behind, so that the queue doesn't wait for that.
func (t *transaction) catchUp(ctx context.Context) error {
	if !t.isSlow() && t.state.Head().Version <= t.checked.ReadVersion+maxVersionsBehind {
		return nil
	}
	v, err := t.begin(ctx, false)
	if err != nil {
		return err
	}
	if err := t.checkUpTo(ctx, v, t); err != nil {
		return err
	}
	if t.now == stale && t.isSlow() {
		t.on(sentBack)
	}
	return nil
}

// awaitBundle waits in the queue, whose goroutine goes on with [Queue.commit] and [transactAll]. The transaction may
// lose several times within this step: the bundle then asks this goroutine for [transaction.runAgain].
func (t *transaction) awaitBundle(ctx context.Context) answer {
	c := t.queue.newCall(ctx, t.o, t.o.Actions, t.budget)
	c.t = t
	c.reruns = make(chan *rerun, 1)
	c.reservation = t.reservation
	c.slow = t.isSlow()
	c.preparing = t.preparing
	c.predicates = t.tx.reads.Predicates()
	c.rows, c.bytes = t.tx.room.Taken()
	a := t.queue.await(c)
	if a.route == held { // until its budget was spent
		return t.giveUp()
	}
	return a
}

// chooseNext chooses how a transaction goes on that was sent back. Fast functions seldom get here, because the bundle
// reruns them. If a run has lost although it was shielded, its rival heeds no reservation, and only a claim can help.
func (t *transaction) chooseNext(ctx context.Context) answer {
	t.releaseRows()
	if ctx.Err() != nil { // the next run needs no request to begin, and may take long to notice
		return answer{err: change.NotCommitted(ctx)}
	}
	if t.budget.Spent() {
		return t.giveUp()
	}
	if t.isSlow() {
		t.slowLosses++
	}
	switch {
	case t.shielded, t.slowLosses >= lossesToLeave:
		t.on(outrun)
	case t.slowLosses >= lossesToReserve:
		t.on(starving)
	default:
		t.on(tryAgain)
	}
	return goOn
}

// reserveRows reserves the rows of the last run. The next run is likely to read the same.
func (t *transaction) reserveRows(ctx context.Context) answer {
	t.reservation = t.queue.reservations.ask(t.tx.footprint())
	if err := t.reservation.await(ctx, t.budget); err != nil {
		return answer{err: err}
	}
	if t.budget.Spent() {
		return t.giveUp()
	}
	t.reservation.limitTo(t.last.took)
	t.on(granted)
	return goOn
}

func (t *transaction) releaseRows() {
	t.reservation.release()
	t.reservation = nil
}

// commitAlone commits the transaction by itself. It begins with the last run if that has moved to a sandbox.
func (t *transaction) commitAlone(ctx context.Context) (Result, error) {
	t.releaseRows()
	t.replaceLast(nil)
	if t.statement != nil {
		result, err := t.statement.InFiles(ctx, t.target())
		return afterConflicts(t.conflicts, result), err
	}
	again := func(s *change.Sandbox) error {
		tx := &Tx{t: t, sandbox: s}
		t.run(tx)
		return tx.refusal
	}
	if t.tx == nil || t.tx.sandbox == nil {
		result, err := change.Transact(ctx, t.target(), t.o, again)
		return afterConflicts(t.conflicts, result), err
	}
	if t.tx.refusal != nil {
		return afterConflicts(t.conflicts, t.tx.sandbox.Abandon(ctx)), t.tx.refusal
	}
	result, err := t.tx.sandbox.Commit(ctx, t.tx.took, again)
	return afterConflicts(t.conflicts, result), err
}

// target returns the target of the changes that the transaction makes by itself.
func (t *transaction) target() change.Target {
	target := t.queue.target.Within(t.budget)
	target.Runs = &t.shared
	return target
}

// isSlow reports whether a bundle would wait too long for a rerun of the function.
func (t *transaction) isSlow() bool { return t.overran || t.tx.thinking() > slowThinking }

// lose records that the run can't be committed. The committer never sees the run, so lose reports the conflict.
func (t *transaction) lose(ctx context.Context, reason *conflict.Conflict) {
	t.on(overtaken)
	t.conflicts = append(t.conflicts, reason)
	t.budget.Lose()
	if t.id == "" {
		t.id = uuid.NewV4().String()
	}
	t.state.ObserveConflict(host.OnBehalfOf(ctx, t.caller), t.id, t.tx.snapshot.Txn.ReadVersion+1, reason)
}

// giveUp returns the answer of a transaction that has spent its budget.
func (t *transaction) giveUp() answer {
	return answer{err: t.budget.GiveUp(t.runs, t.conflicts[len(t.conflicts)-1])}
}
