package deltaskip

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/internal/table/live"
)

// Begin returns a transaction on the newest version that the table knows. Add the files that your program has written
// to its Actions, and call [Table.Commit]. A transaction that reads the table begins with [Table.BeginWhere].
// If one from Begin declares reads, blind appends conflict with it even at WriteSerializable: its version may be old.
func (t *Table) Begin(ctx context.Context) (_ *Transaction, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	return t.state.BeginOwn(ctx)
}

// BeginWhere returns a transaction that reads all rows for which one of the predicates is TRUE, and the files that may
// have such rows. These are all files that your program has to look at. The transaction says what was read, so it
// conflicts with others that add such rows, or that change these files.
//
//	txn, files, err := table.BeginWhere(ctx, deltaskip.Read{SQL: "id < 500"})
//
// [ReadKeys] makes the predicate of an upsert. The caller may change the transaction and the files.
//
// It polls the log, so the files include those of every commit that was acknowledged before the call.
func (t *Table) BeginWhere(ctx context.Context, reads ...Read) (_ *Transaction, _ []File, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	if len(reads) == 0 {
		return nil, nil, errors.New(`deltaskip: BeginWhere needs a predicate. Use "true" to read the whole table`)
	}
	defer t.beginCall().End()
	return t.state.BeginOwnWhere(ctx, reads...)
}

// Commit commits a transaction exactly once. Blind appends of several goroutines become one version. If the error
// matches [ErrConflict], begin again, and repeat the work, unless it also matches [ErrAlreadyCommitted]. If it matches
// [ErrOutcomeUnknown], call Resolve. After any other error nothing was written. [conflict.Committer.Commit] has the
// details.
func (t *Table) Commit(ctx context.Context, txn *Transaction) (committed Committed, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	batches := t.live.BatchesOf(txn)
	err = t.submit(ctx, txn, func(txn *Transaction) (err error) {
		committed, err = t.state.Commit(ctx, txn)
		return batches.UnlessOvertaken(ctx, txn.Actions, err)
	})
	return committed, err
}

// submit calls use with a transaction of the caller. A batch with Txn.After may be refused only because the version
// that was read lacks the batch before it. So after a refusal, submit polls the log. If nothing else ties the
// transaction to its version, it moves to the newest one. Otherwise the caller begins again, and now gets that version.
func (t *Table) submit(ctx context.Context, txn *Transaction, use func(*Transaction) error) error {
	if txn == nil {
		return errors.New("deltaskip: the transaction is nil: get one from Begin or BeginWhere")
	}
	if !slices.ContainsFunc(txn.Actions, continuesBatch) {
		return use(txn)
	}
	var refusal error
	return t.live.Do(ctx, func(c *live.Call) error {
		if refusal == nil {
			c.BeginAt(txn.ReadVersion, txn.Metadata)
			if refusal = use(txn); refusal == nil {
				c.PassOn()
			}
			return refusal
		}
		newest, err := c.Begin(ctx)
		if err != nil {
			return err
		}
		if !onlyContinuesBatches(txn) || !live.DefinitionOf(newest).Same(live.DefinitionOf(txn)) {
			return refusal
		}
		newest.Actions = txn.Actions
		newest.CommitInfo = txn.CommitInfo
		newest.OwnVersion = txn.OwnVersion
		newest.WrittenSince = txn.WrittenSince
		return use(newest)
	})
}

// continuesBatch reports whether an action is a batch that names the batch before it.
func continuesBatch(a Action) bool {
	batch, ok := a.(*Txn)
	return ok && batch != nil && batch.After != nil
}

// onlyContinuesBatches reports whether a transaction reads nothing, and has only such batches and new rows.
func onlyContinuesBatches(txn *Transaction) bool {
	if len(txn.Reads)+len(txn.ReadFiles)+len(txn.ReadAppIDs)+len(txn.ReadDomains) > 0 || txn.ReadWholeTable {
		return false
	}
	if info := txn.CommitInfo; info != nil {
		// Commit looks for an id in the versions after the one that was read. isBlindAppend false means unknown reads.
		if blind := info.IsBlindAppend(); info.TxnID() != "" || blind != nil && !*blind {
			return false
		}
	}
	return !slices.ContainsFunc(txn.Actions, func(a Action) bool {
		add, _ := a.(*Add)
		newRows := add != nil && add.DataChange && add.BaseRowID == nil // a later version may have taken given row ids
		return !newRows && !continuesBatch(a)
	})
}

// Validate returns the error with which [Table.Commit] would reject a transaction before its first attempt, as
// [conflict.Committer.Validate] does. It writes nothing, and doesn't look for conflicts.
func (t *Table) Validate(ctx context.Context, txn *Transaction) (err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	return t.submit(ctx, txn, func(txn *Transaction) error { return t.state.Validate(ctx, txn) })
}

// Resolve finds out what became of a transaction whose outcome was unknown.
func (t *Table) Resolve(ctx context.Context, e *OutcomeUnknownError) (_ Fate, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	return t.state.Resolve(ctx, e)
}

// LastBatch returns the last batch that an application has committed, or nil if there is none. A source that numbers
// its batches continues after this one when it restarts. See [AppendOptions].Actions.
func (t *Table) LastBatch(ctx context.Context, appID string) (_ *Txn, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	if err := t.Refresh(ctx); err != nil {
		return nil, err
	}
	head, err := t.state.HeadWithBatches(ctx, &appID)
	if err != nil {
		return nil, err
	}
	batch, _ := head.Txn(appID)
	return batch, nil
}

// LastBatches is [Table.LastBatch] for all applications, by their ids. The batches belong to one version of the table.
func (t *Table) LastBatches(ctx context.Context) (_ map[string]*Txn, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	if err := t.Refresh(ctx); err != nil {
		return nil, err
	}
	head, err := t.state.HeadWithBatches(ctx, nil)
	if err != nil {
		return nil, err
	}
	batches, _ := head.Txns()
	return maps.Collect(batches), nil
}
