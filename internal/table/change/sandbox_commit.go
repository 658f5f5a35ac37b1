package change

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// Transact calls f with a sandbox of the newest version, and commits all that f changed in it as one version. After a
// conflict, it calls f again.
func Transact(ctx context.Context, t Target, o Options, f func(*Sandbox) error) (Result, error) {
	return newExecution(t, o).transact(ctx, nil, f)
}

// Commit is like [Transact] if f has run in this sandbox already, and took some time.
func (s *Sandbox) Commit(ctx context.Context, took time.Duration, f func(*Sandbox) error) (Result, error) {
	s.x.began = time.Now().Add(-took)
	return s.x.transact(ctx, s, f)
}

// Abandon deletes the files of the sandbox, and returns what was done.
func (s *Sandbox) Abandon(ctx context.Context) Result {
	s.x.cleanUp(ctx)
	s.x.result.Attempts = 1
	return s.x.result
}

// transact carries out a transaction. first is a sandbox of x in which f has run already, or nil.
func (x *execution) transact(ctx context.Context, first *Sandbox, f func(*Sandbox) error) (Result, error) {
	var refusal error // of f, which is final even if it is a conflict in another table
	result, err := x.run(ctx, func(ctx context.Context) error {
		if s := first; s != nil {
			first = nil
			x.result.Attempts = len(x.result.Conflicts) + 1
			return s.commit(ctx)
		}
		x.discardAll()
		x.resetResult(len(x.result.Conflicts) + 1)
		txn, err := x.beginNewest(ctx)
		if err == nil {
			x.view, err = NewView(x.Target, txn)
		}
		if err != nil {
			return err
		}
		s := newSandbox(x)
		refusal = host.Guard(func() error { return f(s) })
		s.Close()
		if refusal != nil {
			return nil
		}
		return s.commit(ctx)
	})
	if refusal != nil {
		return result, refusal
	}
	return result, err
}

// commit commits the net effect of the changes.
func (s *Sandbox) commit(ctx context.Context) error {
	x, txn := s.x, s.txn
	x.setWork(s)
	if err := x.writeChangeData(ctx, nil); err != nil {
		return err
	}
	s.countNewFiles()
	var err error
	own := slices.Concat(s.fileActions(), cdcActions(s.changeFiles), cdcActions(x.changeData), s.others)
	if txn.Actions, err = x.withGiven(own); err != nil {
		return err
	} else if len(txn.Actions) == 0 {
		x.result.Version = txn.ReadVersion
		return nil
	}
	txn.Reads, txn.ReadFiles = s.reads, s.readFiles
	return x.commitTransaction(ctx, &txn)
}

func (s *Sandbox) history() history {
	h := transactionHistory(s.txn.Metadata, len(s.removed) > 0, s.x.result.RowsInserted)
	return h.with(map[string]int64{"numOutputRows": s.outputRows})
}

// Serializable is the level of all transactions. Under WriteSerializable, the rows of a blind append would be phantoms.
var Serializable = conflict.Isolation{Level: conflict.Serializable, Source: "a transaction that scans"}

// commitTransaction describes and commits the net effect of transactions.
func (x *execution) commitTransaction(ctx context.Context, txn *conflict.Transaction) error {
	txn.Isolation = new(Serializable)
	txn.CommitInfo = x.describe(txn)
	return x.commit(ctx, txn)
}

// fileActions returns the actions that lead from the version that was read to the sandbox's files, and counts these.
func (s *Sandbox) fileActions() (actions []action.Action) {
	r := &s.x.result
	for _, f := range s.touched {
		if remove := s.removed[f]; remove != nil {
			actions = append(actions, remove)
		}
		switch add := s.added[f]; {
		case add != nil && s.removed[f] != nil:
			actions, r.FilesMarked = append(actions, add), r.FilesMarked+1
		case add != nil:
			actions, r.FilesAdded = append(actions, add), r.FilesAdded+1
			r.BytesAdded += add.Size
		case s.removed[f] != nil:
			r.FilesRemoved++
			if size := s.removed[f].Size; size != nil {
				r.BytesRemoved += *size
			}
		}
	}
	r.FilesRemoved -= r.FilesRewritten
	return actions
}

// changeData writes the change data that the changes haven't written themselves. Readers can't order the changes of one
// version. So if a row was changed twice, it writes the net effect instead, as deletes and inserts.
func (s *Sandbox) changeData(ctx context.Context, _ []File, feed *feedWriter) error {
	if !s.changedTwice {
		return feed.copy(ctx, s.unwritten)
	}
	sources := s.deleted
	for _, f := range s.touched {
		if add := s.added[f]; add != nil && s.hasNewRows[f] {
			sources = append(sources, feedSource{add, nil, typeInsert})
		}
	}
	return feed.copy(ctx, sources)
}

// These errors are about the use of a transaction by its function.
var (
	ErrTransactionOver = errors.New("the transaction is over: use it only within its function")
	ErrChangeRunning   = errors.New("another change of the transaction is running: make one at a time")
	errDefinition      = errors.New("a transaction can't change the table's definition: add columns before it")
)

// resetResult begins an attempt that keeps no work of the earlier ones. The figures that cover all attempts stay.
func (x *execution) resetResult(attempt int) {
	x.result = Result{Attempts: attempt, Conflicts: x.result.Conflicts, FilesSearched: x.result.FilesSearched}
}
