package transact

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// A transaction that needs more memory than this moves to a sandbox.
const (
	maxTxRows         = change.MaxMemoryRows // each: keys and predicates that it reads, rows fetched, rows written
	maxCallPredicates = 100
)

// A Transactor runs the transactions of an open table, and lets those that wait together share a version.
type Transactor struct {
	queue  *Queue
	state  *live.State
	view   atomic.Pointer[change.View] // for the newest definition that a transaction has seen
	room   overlay.Room                // for the rows of all runs
	active atomic.Int64                // transactions, updates and deletes that are under way
	begun  atomic.Int64                // numbers the transactions

	comparing overlay.Room // for the rows in which versions differ
	pollTook  atomic.Int64 // nanoseconds of the last poll of the log
}

// tableRoom returns a room that is a share of the table's budget. Transactions never wait for it, because their
// functions may wait for each other: those that find no room move to files.
func tableRoom(work *budget.Work) overlay.Room {
	return overlay.Room{MaxBytes: work.Share(), Lease: work.Charge(0)}
}

// groupRoom returns the room for the rows that a bundle reads for its members.
func groupRoom() *overlay.Room { return &overlay.Room{MaxRows: maxGroupRows, MaxBytes: maxGroupBytes} }

// NewTransactor returns the transactor of a table, which commits through the table's queue.
func NewTransactor(q *Queue, s *live.State) *Transactor {
	work := s.Table().Cache.Work()
	return &Transactor{queue: q, state: s, room: tableRoom(work), comparing: tableRoom(work)}
}

// Transact calls f with a transaction on the newest version, and commits all its writes in one version. Later reads of
// the transaction see the effect of its writes. If another writer changes what was read, Transact calls f again. This
// holds at any isolation level of the table. If f returns an error, nothing is written. Errors are otherwise those of
// [change.Run]. Small transactions write no files of their own, and share versions.
func (s *Transactor) Transact(ctx context.Context, o Options, f func(*Tx) error) (Result, error) {
	if len(o.Args) > 0 {
		return Result{}, change.ErrNoPredicate
	}
	s.active.Add(1)
	defer s.active.Add(-1)
	reply := s.queue.target.BeginAnswer()
	result, err := s.newTransaction(o, f).carryOut(ctx)
	return result, reply(ctx, o.Actions, err)
}

// A statement is a call of Delete, Update or Merge. It may run as a transaction, to share a version.
type statement interface {
	write
	change.Described
}

// Delete deletes the rows for which a predicate is TRUE. A small delete shares a version with the transactions that are
// under way.
func (s *Transactor) Delete(ctx context.Context, where string, o Options) (Result, error) {
	return s.change(ctx, change.Statement{Where: where, Options: o}, o)
}

// Update is like [Transactor.Delete] for an update.
func (s *Transactor) Update(ctx context.Context, where string, set change.Setter, o Options) (Result, error) {
	return s.change(ctx, change.Statement{Where: where, Set: set, Options: o}, o)
}

// Merge is like [Transactor.Delete] for a MERGE.
func (s *Transactor) Merge(ctx context.Context, c *change.MergeCall) (Result, error) {
	return s.change(ctx, c, c.Options())
}

// change runs a statement as a transaction, if that may gain something. By itself it takes a round trip less, and under
// WriteSerializable it may ignore appends that a transaction would conflict with.
func (s *Transactor) change(ctx context.Context, st statement, o Options) (result Result, err error) {
	reply := s.queue.target.BeginAnswer()
	defer func() { err = reply(ctx, o.Actions, err) }()
	others := s.active.Add(1) - 1
	defer s.active.Add(-1)
	if others == 0 || conflict.TableIsolation(s.state.Head().Metadata).Level != conflict.Serializable {
		return st.InFiles(ctx, s.queue.target)
	}
	o.Args = nil
	t := s.newTransaction(o, func(tx *Tx) error {
		_, err := tx.write(ctx, st)
		return err
	})
	t.statement = st
	return t.carryOut(ctx)
}

// begin returns the newest version that is known, after a poll of the log if that is asked for.
func (s *Transactor) begin(ctx context.Context, poll bool) (*change.View, error) {
	var txn *conflict.Transaction
	err := s.queue.target.Table.Do(ctx, func(c *live.Call) (err error) {
		c.PassOn() // the first attempt polls, so later versions were the newest during the call, too
		if poll {
			began := time.Now()
			if err := c.Poll(ctx); err != nil {
				return err
			}
			s.pollTook.Store(int64(time.Since(began)))
		}
		txn, _, err = c.BeginChangeFor(ctx, nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	v := s.view.Load()
	if v == nil || v.Definition() != live.DefinitionOf(txn) {
		if v, err = change.NewView(s.queue.target, txn); err != nil {
			return nil, err
		}
		s.view.Store(v)
	}
	return v.At(txn), nil
}
