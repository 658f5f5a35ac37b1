package transact

import (
	"cmp"
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
	"github.com/deltaskip/deltaskip/params"
)

// A write is one call of a transaction that changes rows.
type write interface {
	// InMemory works out the write, and returns its counts of rows. It changes nothing.
	InMemory(ctx context.Context, m change.Memory) (overlay.Edit, Result, error)
	InFiles(ctx context.Context, t change.Target) (Result, error)
}

// write makes a write in memory if it can, and otherwise in the sandbox.
func (tx *Tx) write(ctx context.Context, w write) (Result, error) {
	if !tx.changing.TryLock() { // waiting would never end if the running write has made this call
		return Result{}, change.ErrChangeRunning
	}
	defer tx.changing.Unlock()
	if err := tx.poll(ctx, nil); err != nil {
		return Result{}, err
	}
	var result Result
	err := host.Guard(func() (err error) {
		if err := cmp.Or(tx.stillInMemory(), ctx.Err()); err != nil {
			return err
		}
		var e overlay.Edit
		m := change.Memory{View: tx.snapshot.View, Room: &tx.room, Read: tx.readForWrite}
		if e, result, err = w.InMemory(ctx, m); err != nil {
			return err
		}
		return tx.inMemory(func() error { // a read may have moved the transaction meanwhile
			tx.own.Apply(e)
			change.AddRows(&tx.counts, result)
			return nil
		})
	})
	if err == nil {
		result.Version, result.Attempts = tx.snapshot.Txn.ReadVersion, 1
		return result, nil
	} else if !needsFiles(err) {
		return Result{Attempts: 1}, err
	}
	s, err := tx.toSandbox(ctx)
	if err != nil {
		return Result{}, err
	}
	return w.InFiles(ctx, s.Target())
}

// readForWrite records a read, and returns its rows.
func (tx *Tx) readForWrite(ctx context.Context, chosen *overlay.Selector) ([]*overlay.Row, error) {
	if _, _, err := tx.record(chosen); err != nil {
		return nil, err
	}
	return tx.rows(ctx, chosen)
}

// Append adds rows, and reads none.
func (tx *Tx) Append(ctx context.Context, batches []arrow.RecordBatch) error {
	_, err := tx.write(ctx, change.Appending{Batches: batches, Options: tx.options()})
	return err
}

// Delete deletes the rows for which a predicate is TRUE.
func (tx *Tx) Delete(ctx context.Context, where string, args []any) (Result, error) {
	return tx.write(ctx, change.Statement{Where: where, Options: tx.options(args...)})
}

// Update passes the rows for which a predicate is TRUE through a setter.
func (tx *Tx) Update(ctx context.Context, where string, set change.Setter, args []any) (Result, error) {
	return tx.write(ctx, change.Statement{Where: where, Set: set, Options: tx.options(args...)})
}

// Merge carries out a MERGE.
func (tx *Tx) Merge(ctx context.Context, c *change.MergeCall) (Result, error) {
	return tx.write(ctx, c)
}

// Upsert is like [Queue.Upsert].
func (tx *Tx) Upsert(ctx context.Context, o UpsertOptions, batch arrow.RecordBatch) (Result, error) {
	r, err := change.NewUpsert(o, batch)
	if err != nil {
		return Result{}, err
	}
	return tx.write(ctx, r)
}

// DeleteKeys is like [Queue.DeleteKeys].
func (tx *Tx) DeleteKeys(ctx context.Context, keys arrow.RecordBatch) (Result, error) {
	r, err := change.NewDeleteKeys(keys, tx.options())
	if err != nil {
		return Result{}, err
	}
	return tx.write(ctx, r)
}

// Overwrite is like [change.Overwrite].
func (tx *Tx) Overwrite(
	ctx context.Context, o params.OverwriteOptions, batches iter.Seq2[arrow.RecordBatch, error],
) (Result, error) {
	return tx.write(ctx, overwriting{o, batches})
}

// overwriting is a write that always needs files.
type overwriting struct {
	o       params.OverwriteOptions
	batches iter.Seq2[arrow.RecordBatch, error]
}

func (overwriting) InMemory(context.Context, change.Memory) (overlay.Edit, Result, error) {
	return overlay.Edit{}, Result{}, overlay.ErrNeedsFiles
}

func (w overwriting) InFiles(ctx context.Context, t change.Target) (Result, error) {
	return change.Overwrite(ctx, t, w.o, w.batches)
}
