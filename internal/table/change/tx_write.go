package change

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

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
		return Delete(ctx, t, conflict.Read{SQL: where}, tx.options(args...))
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
		u := &update{set: set}
		apply := func(old arrow.RecordBatch) (arrow.RecordBatch, error) { return u.apply(ctx, tx.snapshot.View, old) }
		if e.New, err = tx.replacements(e.Old, apply); err != nil {
			return e, Result{}, fmt.Errorf("updating rows: %w", err)
		}
		return e, Result{RowsDeleted: int64(len(e.Old)), RowsReplaced: int64(len(e.New))}, nil
	}
	return tx.write(ctx, edit, func(t Target) (Result, error) {
		return Update(ctx, t, conflict.Read{SQL: where}, set, tx.options(args...))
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

// upserted works out a request without files. The rows that have its keys enter the upsert as a member before the
// request, so all options mean what they mean for rows of the table.
func (tx *Tx) upserted(ctx context.Context, r *request) (e overlay.Edit, counts Result, err error) {
	if r.batch.NumRows() > maxTxRows || r.o.AddColumns || len(r.o.Actions) > 0 || r.o.Progress != nil {
		return e, counts, errNeedsFiles
	}
	u := &upsert{view: tx.snapshot.View, mem: overlay.Memory}
	defer u.release()
	one, err := u.admitAlone(r)
	if err != nil {
		return e, counts, err
	}
	chosen, err := overlay.ByKeys(u.keyColumns, one.keys)
	if err != nil {
		return e, counts, err
	}
	old, err := tx.readForWrite(ctx, chosen)
	if err != nil {
		return e, counts, err
	}
	if err := u.playOn(old, one); err != nil {
		return e, counts, err
	}
	if e, err = u.edit(chosen, old, &tx.room); err != nil {
		return e, counts, err
	}
	c := u.outcome.counts[slices.Index(u.members, one)]
	return e, Result{RowsDeleted: c.deleted, RowsInserted: c.inserted, RowsUpdated: c.updated}, nil
}

// admitAlone gives a new upsert the keys of its only request, and returns the request as a member for playOn.
func (u *upsert) admitAlone(r *request) (*member, error) {
	if err := u.findKeyColumns(r); err != nil {
		return nil, err
	}
	u.keys = keys.NewSet(u.keyColumns, int(r.batch.NumRows()))
	one := &member{request: r, upsert: u}
	return one, one.admit()
}

// playOn computes the outcome of one member on rows in memory. These rows become a member before it.
func (u *upsert) playOn(old []*overlay.Row, one *member) error {
	if len(old) > 0 {
		batch, err := overlay.Batch(u.view.Files.ArrowSchema(), old, overlay.Memory)
		if err != nil {
			return err
		}
		before := &member{request: &request{kind: existingRows, batch: batch}, upsert: u, stored: batch}
		if err := before.chooseRows(); err != nil {
			return err
		}
		u.members = append(u.members, before)
	}
	u.members = append(u.members, one)
	if err := u.chainSteps(); err != nil {
		return err
	}
	if err := u.joinRows(); err != nil {
		return err
	}
	settled, err := u.settle(nil)
	if settled.refusesDuplicates && u.view.Txn.MayHaveStrays() { // see doubtDuplicates
		return errNeedsFiles
	}
	return err
}

// oldRowOf returns the row in memory that a step of playOn stands for, or nil if the step belongs to the request.
func (u *upsert) oldRowOf(step int32, old []*overlay.Row) *overlay.Row {
	s := u.steps[step]
	if u.members[s.member].kind != existingRows {
		return nil
	}
	return old[s.row]
}

// oldRowReplacedBy returns the row in memory whose place a step takes, directly or through earlier steps, or nil.
func (u *upsert) oldRowReplacedBy(step int32, old []*overlay.Row) *overlay.Row {
	for s := step; s != noStep; s = u.outcome.replaced[s].step {
		if row := u.oldRowOf(s, old); row != nil {
			return row
		}
	}
	return nil
}

// edit returns the outcome of playOn as an edit.
func (u *upsert) edit(chosen *overlay.Selector, old []*overlay.Row, room *room) (e overlay.Edit, err error) {
	var staying []*overlay.Row
	var written []newRow // by the request
	for _, r := range u.outcome.newRows {
		if row := u.oldRowOf(r.step, old); row != nil {
			staying = append(staying, row)
		} else {
			written = append(written, r)
		}
	}
	if e.Removes, err = chosen.WithoutKeysOf(staying); err != nil {
		return e, err
	}
	if e.Old, err = e.Removes.Filter(old); err != nil {
		return e, err
	}
	if len(e.Old)+len(staying) != len(old) { // a key has several rows, and only some of them stay
		return e, errNeedsFiles
	}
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
	for i, r := range written {
		if row := u.oldRowReplacedBy(r.step, old); row != nil {
			e.New[i].Origin = row.Origin
		}
	}
	return e, nil
}
