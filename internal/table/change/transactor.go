package change

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// A transaction that needs more memory than this moves to a sandbox.
const (
	maxTxRows         = 5000 // keys and predicates that it reads, rows that it fetches, and rows that it writes
	maxCallPredicates = 100
)

// A Transactor runs the transactions of an open table, and lets those that wait together share a version.
type Transactor struct {
	queue  *Queue
	state  *live.State
	view   atomic.Pointer[View] // for the newest definition that a transaction has seen
	room   room                 // for the rows of all runs
	active atomic.Int64         // transactions, updates and deletes that are under way
	begun  atomic.Int64         // numbers the transactions

	comparing room         // for the rows in which versions differ
	pollTook  atomic.Int64 // nanoseconds of the last poll of the log
}

// NewTransactor returns the transactor of a table, which commits through the table's queue.
func NewTransactor(q *Queue, s *live.State) *Transactor {
	work := s.Table().Cache.Work()
	return &Transactor{queue: q, state: s, room: tableRoom(work), comparing: tableRoom(work)}
}

// Transact calls f with a transaction on the newest version, and commits all its writes in one version. Later reads of
// the transaction see the effect of its writes. If another writer changes what was read, Transact calls f again. This
// holds at any isolation level of the table. If f returns an error, nothing is written. Errors are otherwise those of
// [Run]. Small transactions write no files of their own, and share versions.
func (s *Transactor) Transact(ctx context.Context, o Options, f func(*Tx) error) (Result, error) {
	if len(o.Args) > 0 {
		return Result{}, errNoPredicate
	}
	s.active.Add(1)
	defer s.active.Add(-1)
	reply := s.queue.target.beginAnswer()
	result, err := s.newTransaction(o, f).carryOut(ctx)
	return result, reply(ctx, o.Actions, err)
}

// Delete is like the function [Delete]. A small delete shares a version with the transactions that are under way.
func (s *Transactor) Delete(ctx context.Context, where string, o Options) (Result, error) {
	shared := func(tx *Tx) (Result, error) { return tx.Delete(ctx, where, o.Args) }
	alone := func(t Target) (Result, error) { return Run(ctx, t, &Deletion{Where: conflict.Read{SQL: where}}, o) }
	return s.change(ctx, o, shared, &statement{operation: "DELETE", where: where, args: o.Args, alone: alone})
}

// Update is like [Transactor.Delete] for the function [Update].
func (s *Transactor) Update(ctx context.Context, where string, set Setter, o Options) (Result, error) {
	shared := func(tx *Tx) (Result, error) { return tx.Update(ctx, where, set, o.Args) }
	u := &Updating{Where: conflict.Read{SQL: where}, Set: set, Allocator: o.Files.Allocator}
	alone := func(t Target) (Result, error) { return Run(ctx, t, u, o) }
	return s.change(ctx, o, shared, &statement{operation: "UPDATE", where: where, args: o.Args, alone: alone})
}

// change runs a change by a predicate as a transaction, if that may gain something. By itself it takes a round trip
// less, and under WriteSerializable it may ignore appends that a transaction would conflict with.
func (s *Transactor) change(
	ctx context.Context, o Options, shared func(*Tx) (Result, error), st *statement,
) (result Result, err error) {
	reply := s.queue.target.beginAnswer()
	defer func() { err = reply(ctx, o.Actions, err) }()
	others := s.active.Add(1) - 1
	defer s.active.Add(-1)
	if others == 0 || conflict.TableIsolation(s.state.Head().Metadata).Level != conflict.Serializable {
		return st.alone(s.queue.target)
	}
	o.Args = nil
	t := s.newTransaction(o, func(tx *Tx) error {
		_, err := shared(tx)
		return err
	})
	t.statement = st
	return t.carryOut(ctx)
}

// begin returns the newest version that is known, after a poll of the log if that is asked for.
func (s *Transactor) begin(ctx context.Context, poll bool) (*View, error) {
	var txn *conflict.Transaction
	err := s.queue.target.table.Do(ctx, func(c *live.Call) (err error) {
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
	if v == nil || v.definition != live.DefinitionOf(txn) {
		if v, err = newView(s.queue.target, txn); err != nil {
			return nil, err
		}
		s.view.Store(v)
	}
	return v.at(txn), nil
}
