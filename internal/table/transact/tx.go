package transact

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// A Tx is one run of a transaction's function. It keeps its writes in memory, and records the keys and predicates that
// it reads. If a read or a write needs files, the Tx moves to a [change.Sandbox], and stays there.
type Tx struct {
	t        *transaction
	snapshot *snapshot        // nil if the run began in a sandbox
	late     *latePoll        // may still replace the snapshot; nil if the run began after a poll of the log
	below    *overlay.Overlay // the writes of earlier members of a bundle; nil unless this is a rerun
	moving   func()           // is called before the Tx moves to a sandbox; may be nil
	room     overlay.Room
	waited   atomic.Int64 // nanoseconds spent on reading stored rows
	changing sync.Mutex   // held during a write

	mu      sync.Mutex // guards the rest, and below, until the function has returned
	closed  bool
	sandbox *change.Sandbox // nil while the Tx is in memory
	own     overlay.Overlay
	reads   overlay.Selection // includes what the edits remove
	counts  Result            // the sums of the rows of all writes

	refusal error         // what the function returned
	took    time.Duration // of the function
	moved   bool          // rows that it has read are at other places by now
}

// Version returns the version that the transaction reads.
func (tx *Tx) Version() live.Version {
	_ = tx.poll(context.Background(), nil) // an error ends the transaction
	return live.VersionOf(tx.version())
}

// version is like Version, for callers that have polled.
func (tx *Tx) version() *conflict.Transaction {
	if tx.snapshot == nil {
		return tx.sandbox.Txn()
	}
	return tx.snapshot.Txn
}

// options returns those options of the transaction that apply to each of its writes.
func (tx *Tx) options(args ...any) Options {
	return Options{Workers: tx.t.o.Workers, Files: tx.t.o.Files, Args: args}
}

// layers returns the overlays that the transaction sees, the lowest first. The caller holds mu.
func (tx *Tx) layers() []*overlay.Overlay {
	if tx.below == nil {
		return []*overlay.Overlay{&tx.own}
	}
	return []*overlay.Overlay{tx.below, &tx.own}
}

// inMemory calls f with mu held. It returns overlay.ErrNeedsFiles instead if the transaction has moved to a sandbox.
func (tx *Tx) inMemory(f func() error) error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.closed:
		return change.ErrTransactionOver
	case tx.sandbox != nil:
		return overlay.ErrNeedsFiles
	}
	return f()
}

// stillInMemory is like inMemory, with nothing to do.
func (tx *Tx) stillInMemory() error { return tx.inMemory(func() error { return nil }) }

// noteWait counts the time since a read of stored rows began.
func (tx *Tx) noteWait(began time.Time) { tx.waited.Add(int64(time.Since(began))) }

// thinking returns how long the function took apart from reading stored rows.
func (tx *Tx) thinking() time.Duration { return tx.took - time.Duration(tx.waited.Load()) }

// writes reports whether a function that has returned changes any row.
func (tx *Tx) writes() bool {
	removed, added := tx.own.Net()
	return tx.refusal == nil && len(removed)+len(added) > 0
}

// noteMove records that the places of the rows that the run has read are out of date.
func (tx *Tx) noteMove() {
	tx.moved = true
	for i := range tx.own.Edits {
		tx.own.Edits[i].Moved = true
	}
}

// toSandbox moves the transaction to a sandbox, unless it is there already. After an error it is still in memory.
func (tx *Tx) toSandbox(ctx context.Context) (*change.Sandbox, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.closed:
		return nil, change.ErrTransactionOver
	case tx.sandbox != nil:
		return tx.sandbox, nil
	case tx.t.statement != nil:
		return nil, overlay.ErrNeedsFiles
	case tx.moving != nil:
		tx.moving()
	}
	var all overlay.Overlay
	var reads overlay.Selection
	reads.Add(tx.reads...)
	for _, o := range tx.layers() {
		all.Apply(o.Edits...)
		reads.Add(o.Removes...)
	}
	s := change.NewSandbox(tx.t.target(), tx.t.o, tx.snapshot.View)
	if err := s.TakeOver(ctx, &all, reads, tx.counts); err != nil {
		return nil, err
	}
	tx.sandbox = s
	return s, nil
}

// close ends the use of the transaction. It waits for a write that another goroutine is making.
func (tx *Tx) close() {
	tx.changing.Lock()
	defer tx.changing.Unlock()
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.closed = true
	if tx.snapshot != nil && tx.sandbox != nil {
		tx.sandbox.Close()
	}
}

// needsFiles reports whether an operation has to be done in the sandbox.
func needsFiles(err error) bool {
	return errors.Is(err, overlay.ErrNeedsFiles) || errors.Is(err, live.ErrNotReserved)
}
