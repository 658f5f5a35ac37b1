package change

import (
	"cmp"
	"context"
	"fmt"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/data/confirm"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// An editor works out a write in memory, and returns its counts of rows. It changes nothing.
type editor func() (overlay.Edit, Result, error)

// write makes a write in memory if it can, and otherwise in the sandbox.
func (tx *Tx) write(ctx context.Context, edit editor, inFiles func(Target) (Result, error)) (Result, error) {
	if !tx.changing.TryLock() { // waiting would never end if the running write has made this call
		return Result{}, errChangeRunning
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
		if e, result, err = edit(); err != nil {
			return err
		}
		return tx.inMemory(func() error { // a read may have moved the transaction meanwhile
			tx.own.Apply(e)
			addRows(&tx.counts, result)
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
	return inFiles(s.Target())
}

// Append adds rows, and reads none.
func (tx *Tx) Append(ctx context.Context, batches []arrow.RecordBatch) error {
	edit := func() (e overlay.Edit, _ Result, err error) {
		for _, batch := range batches {
			rows, err := tx.newRows(batch)
			if err != nil {
				return e, Result{}, err
			}
			e.New = append(e.New, rows...)
		}
		return e, Result{RowsInserted: int64(len(e.New))}, nil
	}
	_, err := tx.write(ctx, edit, func(t Target) (Result, error) {
		return Result{}, t.sandbox.Append(ctx, batches, tx.options())
	})
	return err
}

// newRows checks the rows of an append against the table's rules, and copies them.
func (tx *Tx) newRows(batch arrow.RecordBatch) ([]*overlay.Row, error) {
	if batch.NumRows() > maxTxRows {
		return nil, errNeedsFiles
	}
	table, err := tx.snapshot.forInserts()
	if err != nil {
		return nil, err
	}
	stored, err := table.Conform(batch, overlay.Memory)
	if err != nil {
		return nil, err
	}
	defer stored.Release()
	return keepRows(stored, &tx.room)
}

// Delete is like the function [Delete].
func (tx *Tx) Delete(ctx context.Context, where string, args []any) (Result, error) {
	edit := func() (overlay.Edit, Result, error) {
		e, err := tx.removing(ctx, where, args)
		if confirm.IsLoss(err) { // a sandbox may not need the rows, and reports the error if it does
			err = errNeedsFiles
		}
		return e, Result{RowsDeleted: int64(len(e.Old))}, err
	}
	return tx.write(ctx, edit, func(t Target) (Result, error) {
		return Run(ctx, t, &Deletion{Where: conflict.Read{SQL: where}}, tx.options(args...))
	})
}

// Update is like the function [Update].
func (tx *Tx) Update(ctx context.Context, where string, set Setter, args []any) (Result, error) {
	edit := func() (e overlay.Edit, _ Result, err error) {
		if err := set.Prepare(tx.snapshot.Schema, tx.snapshot.Txn.Env); err != nil {
			return e, Result{}, err
		}
		if e, err = tx.removing(ctx, where, args); err != nil || len(e.Old) == 0 {
			return e, Result{}, err
		}
		u := &Updating{Set: set}
		apply := func(old arrow.RecordBatch) (arrow.RecordBatch, error) { return u.Apply(ctx, tx.snapshot.View, old) }
		if e.New, err = tx.replacements(e.Old, apply); err != nil {
			return e, Result{}, fmt.Errorf("updating rows: %w", err)
		}
		return e, Result{RowsDeleted: int64(len(e.Old)), RowsReplaced: int64(len(e.New))}, nil
	}
	return tx.write(ctx, edit, func(t Target) (Result, error) {
		u := &Updating{Where: conflict.Read{SQL: where}, Set: set, Allocator: tx.t.o.Files.Allocator}
		return Run(ctx, t, u, tx.options(args...))
	})
}

// removing returns the edit that removes the rows of a predicate.
func (tx *Tx) removing(ctx context.Context, where string, args []any) (e overlay.Edit, err error) {
	if tx.snapshot.appendOnly() {
		return e, ErrAppendOnly
	}
	if e.Removes, err = tx.snapshot.selectWhere(where, args, tx.snapshot.Bind); err != nil {
		return e, errNeedsFiles
	}
	e.Old, err = tx.readForWrite(ctx, e.Removes)
	return e, err
}

// readForWrite records a read, and returns its rows.
func (tx *Tx) readForWrite(ctx context.Context, chosen *overlay.Selector) ([]*overlay.Row, error) {
	if _, _, err := tx.record(chosen); err != nil {
		return nil, err
	}
	return tx.rows(ctx, chosen)
}

// replacements returns the rows that take the places of old ones. apply is as for replaceRows.
func (tx *Tx) replacements(
	old []*overlay.Row, apply func(arrow.RecordBatch) (arrow.RecordBatch, error),
) ([]*overlay.Row, error) {
	batch, err := overlay.Batch(tx.snapshot.Files.ArrowSchema(), old, overlay.Memory)
	if err != nil {
		return nil, err
	}
	changed, err := apply(batch)
	if err != nil {
		return nil, err
	}
	defer changed.Release()
	rows, err := keepRows(changed, &tx.room)
	for i, r := range rows {
		r.Origin = old[i].Origin
	}
	return rows, err
}

// Overwrite is like the function [Overwrite]. It always needs files.
func (tx *Tx) Overwrite(
	ctx context.Context, o OverwriteOptions, batches iter.Seq2[arrow.RecordBatch, error],
) (Result, error) {
	never := func() (overlay.Edit, Result, error) { return overlay.Edit{}, Result{}, errNeedsFiles }
	return tx.write(ctx, never, func(t Target) (Result, error) { return Overwrite(ctx, t, o, batches) })
}

// Upsert is like [Queue.Upsert].
func (tx *Tx) Upsert(ctx context.Context, o UpsertOptions, batch arrow.RecordBatch) (Result, error) {
	r, err := upsertRequest(o, batch)
	if err != nil {
		return Result{}, err
	}
	return tx.writeByKeys(ctx, r)
}

// DeleteKeys is like [Queue.DeleteKeys].
func (tx *Tx) DeleteKeys(ctx context.Context, keys arrow.RecordBatch) (Result, error) {
	r, err := deleteRequest(keys, tx.options())
	if err != nil {
		return Result{}, err
	}
	return tx.writeByKeys(ctx, r)
}

func (tx *Tx) writeByKeys(ctx context.Context, r *request) (Result, error) {
	edit := func() (overlay.Edit, Result, error) { return tx.upserted(ctx, r) }
	return tx.write(ctx, edit, func(t Target) (Result, error) { return upsertAlone(ctx, t, r) })
}

// upserted works out a request without files. The rows that have its keys stand for the rows of one file.
func (tx *Tx) upserted(ctx context.Context, r *request) (e overlay.Edit, counts Result, err error) {
	if r.batch.NumRows() > maxTxRows || r.o.AddColumns || len(r.o.Actions) > 0 || r.o.Progress != nil {
		return e, counts, errNeedsFiles
	}
	u := &upsert{view: tx.snapshot.View, mem: overlay.Memory}
	defer u.release()
	chosen, err := u.admitAlone(r)
	if err != nil {
		return e, counts, err
	}
	old, err := tx.readForWrite(ctx, chosen)
	if err != nil {
		return e, counts, err
	}
	found, err := u.findInMemory(old)
	if err != nil {
		return e, counts, err
	}
	settled, err := u.settleOn(found)
	if settled.refusesDuplicates && u.view.Txn.MayHaveStrays() { // see doubtDuplicates
		err = errNeedsFiles
	}
	if err != nil {
		return e, counts, err
	}
	if e, err = u.edit(chosen, old, &tx.room); err != nil {
		return e, counts, err
	}
	c := u.outcome.counts[0]
	return e, Result{RowsDeleted: c.deleted, RowsInserted: c.inserted, RowsUpdated: c.updated}, nil
}

// admitAlone gives a new upsert its only request, and returns the selector of the request's keys.
func (u *upsert) admitAlone(r *request) (*overlay.Selector, error) {
	if err := u.findKeyColumns(r); err != nil {
		return nil, err
	}
	if err := u.admit([]*request{r}); err != nil {
		return nil, err
	}
	if err := u.members[0].refused; err != nil {
		return nil, err
	}
	return overlay.ByKeys(u.keyColumns, u.members[0].keys)
}

// findInMemory does for rows in memory what find does for those of a file.
func (u *upsert) findInMemory(old []*overlay.Row) (found foundRows, err error) {
	if len(old) == 0 {
		return found, nil
	}
	batch, err := overlay.Batch(u.view.Files.ArrowSchema(), old, overlay.Memory)
	if err != nil {
		return found, err
	}
	values, err := u.members[0].keyValues(batch)
	if err != nil {
		return found, err
	}
	file := oldRows{batches: [][]arrow.Array{batch.Columns()}}
	for i, key := range u.keys.Find(values) {
		if key == keys.None { // the stored form of its key differs, so only a search can decide
			return found, errNeedsFiles
		}
		file.rows = append(file.rows, oldRow{Row: int64(i), Key: key})
	}
	if err := u.findDeleters(file.rows, batch.Columns()); err != nil {
		return found, err
	}
	err = found.add(file)
	return found, err
}

// edit returns the outcome for rows in memory as an edit.
func (u *upsert) edit(chosen *overlay.Selector, old []*overlay.Row, room *room) (e overlay.Edit, err error) {
	stays := func(i int) bool { return u.outcome.old.files[0].rows[i].deletedBy == noStep }
	if e, err = removal(u.view, chosen, old, stays); err != nil {
		return e, err
	}
	written := u.outcome.newRows
	if len(written) == 0 {
		return e, nil
	}
	batch, err := u.take(u.outcome, written)
	if err != nil {
		return e, err
	}
	defer batch.Release()
	if e.New, err = keepRows(batch, room); err != nil {
		return e, err
	}
	for i, s := range written {
		if row := u.outcome.replaced[s].origin; row != noRow {
			e.New[i].Origin = old[row].Origin
		}
	}
	return e, nil
}
