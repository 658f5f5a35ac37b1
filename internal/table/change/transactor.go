package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/base/gather"
	"github.com/deltaskip/deltaskip/internal/base/retry"
	"github.com/deltaskip/deltaskip/internal/engine/guard"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// A transaction that needs more memory than this moves to a sandbox.
const (
	maxTxRows         = 5000 // keys and predicates that it reads, rows that it fetches, and rows that it writes
	maxCallPredicates = 100
)

// maxVersionsBehind is how far a transaction's version may be behind when it enters the queue. Finding the files of an
// older one may take long, so its caller does that.
const maxVersionsBehind = 8

// A Transactor runs the transactions of an open table, and lets those that wait together share a version.
type Transactor struct {
	queue  *Queue
	state  *live.State
	view   atomic.Pointer[View] // for the newest definition that a transaction has seen
	room   room                 // for the rows of all runs
	active atomic.Int64         // transactions, updates and deletes that are under way
	begun  atomic.Int64         // numbers the transactions

	comparing room         // for the rows in which versions differ
	lookTook  atomic.Int64 // nanoseconds of the last look at the log
}

// NewTransactor returns the transactor of a table, which commits through the table's queue.
func NewTransactor(q *Queue, s *live.State) *Transactor {
	work := s.Table().Cache.Work()
	return &Transactor{queue: q, state: s, room: tableRoom(work), comparing: tableRoom(work)}
}

// Transact calls f with a transaction on the newest version, and commits its writes. It is like the function
// [Transact], but small transactions write no files of their own, and share versions.
func (s *Transactor) Transact(ctx context.Context, o Options, f func(*Tx) error) (Result, error) {
	if len(o.Args) > 0 {
		return Result{}, errNoPredicate
	}
	s.active.Add(1)
	defer s.active.Add(-1)
	t := &transaction{Transactor: s, o: o, f: f}
	result, err := t.runInMemory(ctx)
	if err == errNeedsFiles {
		result, err = t.runInSandbox(ctx, nil)
	}
	return result, s.queue.target.unlessResent(ctx, o.Actions, err)
}

// Delete is like the function [Delete]. A small delete shares a version with the transactions that are under way.
func (s *Transactor) Delete(ctx context.Context, where string, o Options) (Result, error) {
	shared := func(tx *Tx) (Result, error) { return tx.Delete(ctx, where, o.Args) }
	return s.change(ctx, o, shared, func(o Options) (Result, error) {
		return Delete(ctx, s.queue.target, conflict.Read{SQL: where}, o)
	})
}

// Update is like [Transactor.Delete] for the function [Update].
func (s *Transactor) Update(
	ctx context.Context, where string, set func(arrow.RecordBatch) (arrow.RecordBatch, error), o Options,
) (Result, error) {
	shared := func(tx *Tx) (Result, error) { return tx.Update(ctx, where, set, o.Args) }
	return s.change(ctx, o, shared, func(o Options) (Result, error) {
		return Update(ctx, s.queue.target, conflict.Read{SQL: where}, set, o)
	})
}

// change runs a change by a predicate as a transaction, if that may gain something. By itself it takes a round trip
// less, and under WriteSerializable it may ignore appends that a transaction would conflict with.
func (s *Transactor) change(
	ctx context.Context, o Options, shared func(*Tx) (Result, error), alone func(Options) (Result, error),
) (result Result, err error) {
	defer func() { err = s.queue.target.unlessResent(ctx, o.Actions, err) }()
	others := s.active.Add(1) - 1
	defer s.active.Add(-1)
	if others == 0 || conflict.TableIsolation(s.state.Head().Metadata).Level != conflict.Serializable {
		return alone(o)
	}
	t := &transaction{Transactor: s, o: o, onlyInMemory: true, f: func(tx *Tx) error {
		_, err := shared(tx)
		return err
	}}
	t.o.Args = nil
	result, err = t.runInMemory(ctx)
	if needsFiles(err) {
		o.Budget = budgetLeft(o, t.firstLoss)
		return alone(o)
	}
	return result, err
}

// A transaction is one call of Transact. Its function may run several times.
type transaction struct {
	*Transactor
	number       int64 // older transactions have smaller ones
	o            Options
	f            func(*Tx) error
	onlyInMemory bool // the function returns errNeedsFiles instead of moving to a sandbox

	// Only the caller's goroutine uses these.
	runs      int
	ownCalls  int  // runs in a row in which the function has called the table
	last      *Tx  // the newest run in memory
	needsMore bool // it must commit by itself: a turn had to move to a sandbox, or it keeps losing to other writers
	firstLoss time.Time
	conflicts []*conflict.Conflict
}

// runInMemory runs the function and commits it in a batch. It returns errNeedsFiles, unwrapped, if the function has yet
// to be run in a sandbox.
func (t *transaction) runInMemory(ctx context.Context) (Result, error) {
	if !mayShare(t.o, t.o.Actions) || t.o.Budget < 0 { // the caller wants the engine's first conflict
		return Result{}, errNeedsFiles
	}
	t.number = t.begun.Add(1)
	defer t.replaceLast(nil)
	for losses := 0; !t.needsMore; losses++ {
		result, err := t.attempt(ctx, losses)
		if err != errRunAgain {
			return result, err
		}
		t.firstLoss = cmp.Or(t.firstLoss, time.Now())
		if spent := time.Since(t.firstLoss); spent >= cmp.Or(t.o.Budget, retry.DefaultBudget) {
			return result, fmt.Errorf("change: gave up after %d attempts in %s: %w",
				t.runs, spent.Round(time.Millisecond), t.conflicts[len(t.conflicts)-1])
		}
	}
	return Result{}, errNeedsFiles
}

// errRunAgain says that a transaction has lost, and that its caller must run it again. It never reaches a user.
var errRunAgain = errors.New("change: the transaction must run again")

// attempt runs the function on the newest version, and then waits for a batch.
func (t *transaction) attempt(ctx context.Context, losses int) (Result, error) {
	began := time.Now()
	tx, err := t.beginRun(ctx, losses == 0)
	if err != nil {
		return Result{}, err
	}
	t.run(tx)
	if tx.sandbox != nil {
		return t.runInSandbox(ctx, tx)
	}
	v := tx.snapshot.View
	if tx.refusal != nil || !tx.writes() && len(t.o.Actions) == 0 { // the version was the newest during the call
		return t.withAttempts(tx.resultAt(v.Txn.ReadVersion)), tx.refusal
	}
	c := &candidate{tx: tx, checked: v.Txn, losses: losses, turns: make(chan *turn, 1)}
	if t.state.Head().Version > v.Txn.ReadVersion+maxVersionsBehind {
		if v, err = t.begin(ctx, false); err != nil {
			return Result{}, err
		}
		if lost := t.changedFor(ctx, c.checked, v, c)[0]; lost != nil {
			c.lose(lost)
		}
		c.checked = v.Txn
	}
	c.preparing = time.Since(began)
	a := t.await(ctx, c)
	t.conflicts = append(t.conflicts, a.Conflicts...)
	t.firstLoss = cmp.Or(t.firstLoss, c.firstLoss)
	t.needsMore = t.needsMore || c.goesAlone
	return t.withAttempts(a.Result), a.err
}

// beginRun returns a Tx on the newest version. The first run of a transaction looks at the log.
func (t *transaction) beginRun(ctx context.Context, first bool) (*Tx, error) {
	if first && ctx.Err() == nil && t.looksLate() {
		if known, err := t.begin(ctx, false); err == nil && known.holdsRows() { // an old version refuses nothing
			tx := t.newTx(&snapshot{View: known, state: t.state})
			tx.late = newLateLook(ctx, known)
			return tx, nil
		}
	}
	v, err := t.begin(ctx, first)
	if err != nil {
		return nil, err
	}
	if !v.holdsRows() {
		return nil, errNeedsFiles
	}
	return t.newTx(&snapshot{View: v, state: t.state, crowded: t.crowded()}), nil
}

// withAttempts adds the transaction's conflicts to a result.
func (t *transaction) withAttempts(r Result) Result {
	r.Conflicts = slices.Clip(t.conflicts)
	r.Attempts = len(r.Conflicts) + 1
	return r
}

// resultAt returns the result of a run that commits nothing.
func (tx *Tx) resultAt(version int64) (r Result) {
	if tx.refusal == nil {
		r.Version = version
		setRows(&r, tx.counts)
	}
	return r
}

// begin returns the newest version that is known, after a look at the log if that is asked for.
func (s *Transactor) begin(ctx context.Context, look bool) (*View, error) {
	var txn *conflict.Transaction
	err := s.queue.target.table.Do(ctx, func(c *live.Call) (err error) {
		c.PassOn() // the first attempt looks, so later versions were the newest during the call, too
		if look {
			began := time.Now()
			if err := c.Look(ctx); err != nil {
				return err
			}
			s.lookTook.Store(int64(time.Since(began)))
		}
		txn, _, err = c.BeginChange(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	v := s.view.Load()
	if v == nil || v.definition != live.DefinitionOf(txn) {
		if v, err = newView(s.queue.target, txn); err != nil {
			return nil, err
		}
		s.view.Store(v)
	}
	return v.at(txn), nil
}

func (t *transaction) newTx(s *snapshot) *Tx {
	tx := &Tx{t: t, snapshot: s, room: room{maxRows: maxTxRows, maxBytes: maxCallBytes, within: &t.room}}
	t.replaceLast(tx)
	return tx
}

// replaceLast frees the room of the last run.
func (t *transaction) replaceLast(tx *Tx) {
	if t.last != nil {
		t.last.room.free()
	}
	t.last = tx
}

// A function that changes its own table by a call on the Table conflicts with that change each time. From watchedRun
// on, calls by the function's goroutine are noticed. After maxOwnCalls such runs in a row have lost, the transaction
// ends.
const (
	watchedRun  = 3
	maxOwnCalls = 3
)

var errOwnCalls = errors.New("change: the transaction keeps conflicting, and its function changes the same table by " +
	"calls on the Table, which commit by themselves: make these changes with the Tx, or after Transact has returned")

// run calls the function.
func (t *transaction) run(tx *Tx) {
	defer tx.close()
	if t.ownCalls == maxOwnCalls {
		tx.refusal = errOwnCalls
		return
	}
	t.runs++
	if t.runs >= watchedRun {
		stop := t.queue.target.table.WatchCalls()
		defer func() {
			t.ownCalls++
			if called := stop(); !called {
				t.ownCalls = 0
			}
		}()
	}
	began := time.Now()
	tx.refusal = guard.Call(func() error { return t.f(tx) })
	if err := tx.look(context.Background(), nil); err != nil { // the function may have ignored it, or never used tx
		tx.refusal = err
	}
	tx.took = time.Since(began)
}

// await waits for the answer of a batch. Meanwhile it runs the function whenever a batch gives it a turn.
func (t *transaction) await(ctx context.Context, c *candidate) answer {
	waiting := &call{candidate: c, ctx: ctx, options: t.o, actions: t.o.Actions, done: make(chan struct{})}
	waiting.rows, waiting.bytes = c.tx.room.taken()
	waiting.options.Actions = nil
	if !t.queue.calls.Join(waiting) {
		return answer{err: conflict.ErrClosed}
	}
	ended := ctx.Done()
	var again <-chan time.Time
	for {
		select {
		case <-waiting.done:
			return waiting.answer
		case turn := <-c.turns:
			t.takeTurn(ctx, turn)
			continue
		case <-ended:
			ended = nil
		case <-again:
		}
		if t.queue.calls.Leave(waiting) {
			return waiting.canceled()
		}
		again = time.After(gather.LeaveDelay) // its batch has begun, but may put it back behind other groups
	}
}

// takeTurn runs the function on top of the uncommitted writes of a batch.
func (t *transaction) takeTurn(ctx context.Context, turn *turn) {
	tx := t.newTx(turn.snapshot)
	tx.below = turn.below
	var gaveUp bool
	tx.moving = sync.OnceFunc(func() {
		gaveUp = true
		turn.done <- nil
	})
	t.run(tx)
	if !gaveUp {
		turn.done <- tx
		return
	}
	// The sandbox has the writes of others, so it can't be committed. It only let the function end in peace.
	t.needsMore = true
	if tx.sandbox != nil {
		tx.sandbox.x.cleanUp(ctx)
	}
}

// runInSandbox commits the transaction by itself. first is a run that has moved to a sandbox; it may be nil.
func (t *transaction) runInSandbox(ctx context.Context, first *Tx) (Result, error) {
	x := newExecution(t.queue.target, t.o)
	var done *Sandbox
	if first != nil {
		done = first.sandbox
		x = done.x
	}
	x.result.Conflicts = t.conflicts
	x.firstLoss = t.firstLoss
	if first != nil && first.refusal != nil {
		x.cleanUp(ctx)
		return t.withAttempts(x.result), first.refusal
	}
	return x.transact(ctx, done, func(s *Sandbox) error {
		tx := &Tx{t: t, sandbox: s}
		t.run(tx)
		return tx.refusal
	})
}

// A turn lets a transaction run on top of the members of a batch before it.
type turn struct {
	snapshot *snapshot
	below    *overlay.Overlay // the batch doesn't use it during the turn, nor ever again if the turn takes too long
	done     chan *Tx         // has room for the run; nil means that it needs files
}
