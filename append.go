package deltaskip

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/change"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/definition"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/operation"
	"github.com/deltaskip/deltaskip/internal/retry"
	"github.com/deltaskip/deltaskip/logstore"
)

// Create opens the table in a store, and creates it before if there is none. If several programs create it at the same
// time, one definition counts, and all of them get the same table.
//
// Create never changes an existing table. If that table contradicts the definition, for example in the type of a column
// or in its partition columns, the error matches [definition.ErrMismatch]. Either side may have more columns.
// [definition.Check] has the rules.
func Create(
	ctx context.Context, store logstore.Store, s *arrow.Schema, d definition.Options, o Options,
) (*Table, error) {
	if store == nil {
		return Open(ctx, store, o)
	}
	if _, err := definition.Create(ctx, deltalog.Open(store, o.Log), s, d); err != nil {
		return nil, fmt.Errorf("deltaskip: creating the table: %w", err)
	}
	t, err := Open(ctx, store, o)
	if err != nil {
		return nil, err
	}
	err = definition.Check(t.Head().Metadata, s, d)
	if unwritable := t.untested.Load(); unwritable != nil { // callers of Create want to write
		err = *unwritable
	}
	if err != nil {
		t.Close()
		return nil, fmt.Errorf("deltaskip: %w", err)
	}
	return t, nil
}

// AppendOptions control how rows are appended. The zero value works.
type AppendOptions struct {
	// AddColumns adds the columns that the batches have and the table lacks. Otherwise such columns are an error.
	AddColumns bool
	// Actions are committed together with the rows, such as an [action.Txn] that makes the append happen once.
	Actions []action.Action
	Files   datafile.Options
	// OwnVersion keeps the rows out of the versions of upserts and deletes by keys: see [Table.UpsertWith]. Set it if
	// readers of the table skip commits that change rows, as Spark's skipChangeCommits does.
	OwnVersion bool
}

// Append writes rows to new data files and commits them. It is [Table.AppendWith] without options.
func (t *Table) Append(ctx context.Context, batches ...arrow.RecordBatch) (conflict.Committed, error) {
	return t.AppendWith(ctx, AppendOptions{}, batches...)
}

// AppendWith writes rows to new data files, one for each partition, and commits them. All batches have the same schema.
// If rows don't fit the table, the error is a [*datafile.RowError], and nothing is written. After an error that matches
// [conflict.ErrOutcomeUnknown], the rows may be in the table: call [Table.Resolve]. After any other error they are not.
//
// Each call makes a file, and small files make a table slow to read. So collect rows for some seconds before you append
// them. A [Collector] does this for many callers.
func (t *Table) AppendWith(
	ctx context.Context, o AppendOptions, batches ...arrow.RecordBatch,
) (conflict.Committed, error) {
	if err := checkBatches(batches); err != nil {
		return conflict.Committed{}, err
	}
	if len(batches) == 1 && batches[0].NumRows() > 0 && !o.AddColumns && !o.OwnVersion &&
		reflect.ValueOf(o.Files).IsZero() {
		if result, err := t.writing.queue.Append(ctx, batches[0], o.Actions...); !errors.Is(err, change.ErrNotShared) {
			return result.Committed, err
		}
	}
	a := &blindAppend{t: t, o: o, batches: batches}
	policy := retry.Policy{Clock: t.o.Commit.Clock, Random: t.o.Commit.Random}
	err := policy.Do(ctx, func() error { return a.attempt(ctx) }, func(err error) bool {
		// The rows were checked against the old definition, and their files have its columns, so write them again.
		return errors.Is(err, conflict.MetadataChanged) || errors.Is(err, conflict.ProtocolChanged)
	})
	return a.committed, err
}

// checkBatches refuses record batches that are nil or released.
func checkBatches(batches []arrow.RecordBatch) error {
	for i, batch := range batches {
		if err := datafile.CheckBatch(batch); err != nil {
			return fmt.Errorf("deltaskip: record batch %d: %w", i, err)
		}
	}
	return nil
}

// A blindAppend is an append that reads nothing of the table.
type blindAppend struct {
	t         *Table
	o         AppendOptions
	batches   []arrow.RecordBatch
	attempts  int
	committed conflict.Committed
}

// attempt writes and commits the rows. The definition that the table knows may be a minute old, so it looks at the log
// before it refuses rows, or finds that there are no columns to add.
func (a *blindAppend) attempt(ctx context.Context) error {
	if a.attempts++; a.attempts > 1 {
		if err := a.t.Refresh(ctx); err != nil {
			return err
		}
	}
	known := a.t.definition()
	err := a.writeAndCommit(ctx)
	refused := err != nil && !errors.Is(err, conflict.ErrConflict) && !errors.Is(err, conflict.ErrOutcomeUnknown)
	addedNothing := err == nil && a.o.AddColumns && a.committed.TxnID == ""
	if (refused || addedNothing) && a.attempts == 1 && a.t.Refresh(ctx) == nil && !known.Same(a.t.definition()) {
		return a.writeAndCommit(ctx)
	}
	return err
}

func (a *blindAppend) writeAndCommit(ctx context.Context) error {
	txn, err := a.t.Begin(ctx)
	if err != nil {
		return err
	}
	adds, err := a.write(ctx, txn)
	if err != nil {
		return fmt.Errorf("deltaskip: %w", err)
	}
	if len(txn.Actions) == 0 { // there are no rows
		a.committed = conflict.Committed{Version: txn.ReadVersion}
		return nil
	}
	a.committed, err = a.t.Commit(ctx, txn)
	if err != nil && !errors.Is(err, conflict.ErrOutcomeUnknown) {
		if failed := datafile.Delete(context.WithoutCancel(ctx), a.t.writing.store, adds...); failed != nil {
			a.t.report(fmt.Errorf("deleting data files that were not committed: %w", failed))
		}
	}
	return err
}

// write writes the data files, and fills in the transaction.
func (a *blindAppend) write(ctx context.Context, txn *conflict.Transaction) (adds []*action.Add, err error) {
	defer func() {
		if v := recover(); v != nil { // arrays can be made whose buffers are too short
			err = &conflict.PanicError{Value: v}
		}
	}()
	d := retry.Definition{Protocol: txn.Protocol, Metadata: txn.Metadata}
	txn.Actions = slices.Clone(a.o.Actions)
	if a.o.AddColumns && len(a.batches) > 0 {
		added, err := definition.AddColumns(d.Protocol, d.Metadata, a.batches[0].Schema())
		if err != nil {
			return nil, err
		}
		for _, changed := range added {
			switch changed := changed.(type) {
			case *action.Protocol:
				d.Protocol = changed
			case *action.Metadata:
				d.Metadata = changed
			}
		}
		txn.Actions = append(txn.Actions, added...)
	}
	table, err := changeTable{a.t}.Definition(d.Protocol, d.Metadata)
	if err != nil {
		return nil, err
	}
	w := table.NewWriter(ctx, a.t.writing.storeForAppends(), a.o.Files)
	defer w.Abort()
	metrics := map[string]int64{"numFiles": 0, "numOutputRows": 0, "numOutputBytes": 0}
	for _, batch := range a.batches {
		if err := w.Write(batch); err != nil {
			return nil, err
		}
		metrics["numOutputRows"] += batch.NumRows()
	}
	if adds, err = w.Close(); err != nil {
		return nil, err
	}
	for _, add := range adds {
		txn.Actions = append(txn.Actions, add)
		metrics["numFiles"]++
		metrics["numOutputBytes"] += add.Size
	}
	parameters := map[string]string{"mode": "Append", "partitionBy": operation.List(d.Metadata.PartitionColumns...)}
	txn.CommitInfo = operation.Info("WRITE", parameters, metrics)
	return adds, nil
}
