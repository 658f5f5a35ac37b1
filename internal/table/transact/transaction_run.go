package transact

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// beginRun returns a Tx on the newest version. The first run of a transaction polls the log, and so does one that
// has waited for its rows.
func (t *transaction) beginRun(ctx context.Context) (*Tx, error) {
	first := t.runs == 0
	if first && ctx.Err() == nil && t.pollsLate() {
		if known, err := t.begin(ctx, false); err == nil && known.HoldsRows() { // an old version refuses nothing
			tx := t.newTx(&snapshot{View: known, state: t.state})
			tx.late = newLatePoll(ctx, known)
			return tx, nil
		}
	}
	v, err := t.begin(ctx, first || t.reservation != nil)
	if err != nil {
		return nil, err
	}
	return t.newTx(&snapshot{View: v, state: t.state, crowded: t.crowded()}), nil
}

func (t *transaction) newTx(s *snapshot) *Tx {
	tx := &Tx{t: t, snapshot: s, room: overlay.Room{MaxRows: maxTxRows, MaxBytes: maxCallBytes, Within: &t.room}}
	t.replaceLast(tx)
	return tx
}

// replaceLast frees the room of the last run.
func (t *transaction) replaceLast(tx *Tx) {
	if t.last != nil {
		t.last.room.Free()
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

var errOwnCalls = errors.New("the transaction keeps conflicting, and its function changes the same table by " +
	"calls on the Table, which commit by themselves: make these changes with the Tx, or after Transact has returned")

// run calls the function.
func (t *transaction) run(tx *Tx) {
	defer func() {
		tx.close()
		t.shared.EndRun(tx.version())
	}()
	if t.ownCalls == maxOwnCalls {
		tx.refusal = errOwnCalls
		return
	}
	t.runs++
	if t.runs >= watchedRun {
		stop := t.queue.target.Table.WatchCalls()
		defer func() {
			t.ownCalls++
			if called := stop(); !called {
				t.ownCalls = 0
			}
		}()
	}
	began := time.Now()
	tx.refusal = host.Guard(func() error { return t.f(tx) })
	if err := tx.poll(context.Background(), nil); err != nil { // the function may have ignored it, or never used tx
		tx.refusal = err
	}
	tx.took = time.Since(began)
}

// resultAt returns the result of a run that commits nothing.
func (tx *Tx) resultAt(version int64) (r Result) {
	if tx.refusal == nil {
		r.Version = version
		change.SetRows(&r, tx.counts)
	}
	return r
}

// outgrown reports whether a run has needed files. A statement stops then, and any other run goes on in a sandbox.
func (tx *Tx) outgrown() bool {
	return tx.sandbox != nil || tx.t.statement != nil && needsFiles(tx.refusal)
}

// A rerun asks a caller to run its function on top of the members of a bundle.
type rerun struct {
	snapshot *snapshot
	below    *overlay.Overlay // the bundle doesn't use it meanwhile, nor ever again unless it gets the run in time
	done     chan *Tx         // has room for the run
	outgrown chan struct{}    // is closed instead, as soon as the run needs files
}

// runAgain carries out a rerun. The bundle may have gone on, so runAgain doesn't touch the transaction's state.
func (t *transaction) runAgain(ctx context.Context, r *rerun) {
	tx := t.newTx(r.snapshot)
	tx.below = r.below
	tx.moving = sync.OnceFunc(func() { close(r.outgrown) })
	t.run(tx)
	if !tx.outgrown() {
		r.done <- tx
		return
	}
	tx.moving()
	if tx.sandbox != nil { // it has the writes of others, so it can't be committed. It only let the function end
		tx.sandbox.Abandon(ctx)
	}
}
