package deltaskip

import (
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/table/assign"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/transact"
)

// Transact calls a function that reads the table, decides and writes, and commits its writes as one version. It is
// [Table.TransactWith] without options.
//
//	result, err := table.Transact(ctx, func(tx *deltaskip.Tx) error { … tx.Count(…) … tx.Append(…) … })
func (t *Table) Transact(ctx context.Context, f func(*Tx) error) (ChangeResult, error) {
	return t.TransactWith(ctx, ChangeOptions{}, f)
}

// TransactWith calls f with a transaction on the newest version, and commits all writes of f as one version. The commit
// succeeds only if no other writer has since added, changed or deleted a row that f read, or would have read. That
// holds even if the table's isolation level is WriteSerializable. After such a conflict, f is called again with a new
// transaction. So f should have no effects besides those on tx, and should set its results afresh in each call. The
// version may be chosen as late as the first use of tx.
//
// Small transactions that wait at the same time become one version, with the result of running them one after the
// other. So many goroutines may each transfer money between two rows. If they touch the same rows, f is called again,
// and then sees the writes of those before it. TransactWith returns only when these are committed. A transaction
// commits by itself if it reads keys and changes rows by the thousands, overwrites, or uses the clock in a predicate.
// So does one with OwnVersion, Progress or a negative Budget. Only transactions with equal options share a version.
// A transaction that only appends never shares one with a transaction that upserts, updates or deletes.
//
// Within f, change the table only through tx. A call on the Table commits by itself, and if it changes what f has read,
// TransactWith ends with an error that says so.
//
// If f returns an error, nothing is written, and TransactWith returns that error. But if the table has the numbered
// batch among o.Actions, the error matches [ErrAlreadyCommitted], even if f fails. Other errors are those of
// [Table.DeleteWith]. The counts of deleted, replaced, inserted and updated rows in the result are the sums over all
// writes. RowsCopied and the counts of changed files are those of the commit.
func (t *Table) TransactWith(ctx context.Context, o ChangeOptions, f func(*Tx) error) (ChangeResult, error) {
	return t.observeChange(ctx, opTransaction, func(ctx context.Context) (_ ChangeResult, err error) {
		ctx, explain := t.track(ctx)
		defer explain(&err)
		defer t.enter().Leave(ctx)
		defer t.beginCall().End()
		return t.changes.Transact(ctx, o, func(tx *transact.Tx) error {
			defer labels.Resume(ctx) // each call on the Tx leaves the labels of its own context
			return f(&Tx{t: t, tx: tx, o: o})
		})
	})
}

// A Tx reads one version of a table, together with its own earlier writes. Nobody else sees these before the commit.
// Its methods are like those of [Table]. A write that fails has no effect, and the transaction may go on. Make one
// write at a time, and none that adds columns. The history has the UserMetadata of [Table.TransactWith], and not that
// of a write. A Tx is valid only until the function of [Table.Transact] returns.
type Tx struct {
	t  *Table
	tx *transact.Tx
	o  ChangeOptions
}

// Version returns the version that the transaction reads. If the function is called again, it may also see the writes
// of other transactions that will share its commit, which that version lacks.
func (tx *Tx) Version() int64 { return tx.tx.Version().Number }

// Scan is like [Table.Scan]. The loop doesn't see writes that are made after it began. All rows of the query count as
// read, even if it has a Limit, or the loop ends early.
func (tx *Tx) Scan(ctx context.Context, q Query) iter.Seq2[arrow.RecordBatch, error] {
	read := func(ctx context.Context) iter.Seq2[arrow.RecordBatch, error] { return tx.tx.Scan(ctx, q) }
	open := func(ctx context.Context) iter.Seq2[arrow.RecordBatch, error] { return tx.t.labelLoop(ctx, read) }
	return observeLoop(ctx, tx.t, opScan, arrow.RecordBatch.NumRows, open)
}

// Count is like [Table.Count].
func (tx *Tx) Count(ctx context.Context, q Query) (int64, error) {
	return tx.t.observeCount(ctx, func(ctx context.Context) (int64, error) { return tx.tx.Count(ctx, q) })
}

// Append is like [Table.Append].
func (tx *Tx) Append(ctx context.Context, batches ...arrow.RecordBatch) error {
	if err := checkBatches(batches); err != nil {
		return err
	}
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	return tx.tx.Append(ctx, batches)
}

// Upsert is like [Table.Upsert].
func (tx *Tx) Upsert(ctx context.Context, batch arrow.RecordBatch, keys ...string) (ChangeResult, error) {
	o := ChangeOptions{Workers: tx.o.Workers, Files: tx.o.Files}
	return tx.UpsertWith(ctx, UpsertOptions{Keys: keys, Options: o}, batch)
}

// UpsertWith is like [Table.UpsertWith].
func (tx *Tx) UpsertWith(ctx context.Context, o UpsertOptions, batch arrow.RecordBatch) (ChangeResult, error) {
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	return tx.tx.Upsert(ctx, o, batch)
}

// DeleteKeys is like [Table.DeleteKeys].
func (tx *Tx) DeleteKeys(ctx context.Context, keys arrow.RecordBatch) (ChangeResult, error) {
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	return tx.tx.DeleteKeys(ctx, keys)
}

// Delete is like [Table.Delete]. Each ? in the predicate stands for the next of args.
func (tx *Tx) Delete(ctx context.Context, where string, args ...any) (ChangeResult, error) {
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	return tx.tx.Delete(ctx, where, args)
}

// Update is like [Table.Update]. Each ? in the predicate stands for the next of args.
func (tx *Tx) Update(
	ctx context.Context, where string, set func(arrow.RecordBatch) (arrow.RecordBatch, error), args ...any,
) (ChangeResult, error) {
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	return tx.tx.Update(ctx, where, change.ByFunction(set), args)
}

// UpdateExpr is like [Table.UpdateExpr]. Each ? in the predicate stands for the next of args.
func (tx *Tx) UpdateExpr(ctx context.Context, where string, set Assignments, args ...any) (ChangeResult, error) {
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	return tx.tx.Update(ctx, where, assign.New(set.SQL, set.Args), args)
}

// Overwrite is like [Table.Overwrite]. The stream may be a scan of the transaction. Any other stream has to be made
// again for each call of the transaction's function.
//
// After a conflict, the function is called again. If that call has scanned or counted rows through tx by the end of the
// stream, the overwrite replaces the rows that the call sees. Otherwise the error matches [ErrConflict] in these cases:
//
//   - Since the first call, others have changed rows that the overwrite replaces, and ReplaceConcurrent isn't set.
//   - Since the first call, others have renamed or dropped a column or field.
//   - The stream had rows in an earlier call, and has none now.
func (tx *Tx) Overwrite(
	ctx context.Context, o OverwriteOptions, batches iter.Seq2[arrow.RecordBatch, error],
) (ChangeResult, error) {
	ctx, end := tx.t.label(ctx, labels.Change)
	defer end()
	return tx.tx.Overwrite(ctx, o, batches)
}
