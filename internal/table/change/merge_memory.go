package change

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// Merge carries out a MERGE within the transaction.
func (tx *Tx) Merge(ctx context.Context, c *MergeCall) (Result, error) {
	edit := func() (overlay.Edit, Result, error) { return c.inMemory(ctx, tx) }
	return tx.write(ctx, edit, func(t Target) (Result, error) { return c.inFiles(ctx, t) })
}

// inMemory works out a MERGE whose rows a transaction can look up by their keys.
func (c *MergeCall) inMemory(ctx context.Context, tx *Tx) (e overlay.Edit, _ Result, err error) {
	v := tx.snapshot.View
	if c.source.NumRows() > maxTxRows || c.newColumns(v) != nil || c.DryRun || c.Confirm != nil {
		return e, Result{}, errNeedsFiles
	}
	if err := c.compile(v, v.Schema); err != nil {
		return e, Result{}, err
	}
	if c.compiled.Keys == nil || c.compiled.MayBeChanged != nil {
		return e, Result{}, errNeedsFiles
	}
	chosen, err := overlay.ByKeys(c.compiled.KeyColumns, c.compiled.KeyValues)
	if err != nil {
		return e, Result{}, err
	}
	old, err := tx.readForWrite(ctx, chosen)
	if err != nil {
		return e, Result{}, err
	}
	batch, err := overlay.Batch(v.Files.ArrowSchema(), old, overlay.Memory)
	if err != nil {
		return e, Result{}, err
	}
	d, err := c.compiled.Decide(ctx, batch, nil, func(int) {})
	if err != nil {
		return e, Result{}, err
	}
	if e, err = removal(v, chosen, old, func(i int) bool { return d.Clauses[i] == nil }); err != nil {
		return e, Result{}, err
	}
	if e.New, err = c.updatedInMemory(tx, old, d); err != nil {
		return e, Result{}, err
	}
	counts := Result{RowsDeleted: int64(len(e.Old)), RowsReplaced: int64(len(e.New))}
	err = c.eachInserted(v, slices.Values(d.Matches), func(inserted arrow.RecordBatch) error {
		rows, err := keepRows(inserted, &tx.room)
		e.New = append(e.New, rows...)
		counts.RowsInserted += inserted.NumRows()
		return err
	})
	return e, counts, err
}

// removal returns the edit that removes the old rows of a selector, except those that stay.
func removal(v *View, chosen *overlay.Selector, old []*overlay.Row, stays func(int) bool) (e overlay.Edit, err error) {
	var staying []*overlay.Row
	for i, row := range old {
		if stays(i) {
			staying = append(staying, row)
		}
	}
	if len(staying) < len(old) && v.appendOnly() {
		return e, ErrAppendOnly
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
	return e, nil
}

// updatedInMemory returns the rows that take the places of old ones.
func (c *MergeCall) updatedInMemory(tx *Tx, old []*overlay.Row, d *clauses.Decision) ([]*overlay.Row, error) {
	var replaced []*overlay.Row
	var updates rowUpdates
	for i, clause := range d.Clauses {
		if clause != nil && clause.Action == clauses.Update {
			replaced = append(replaced, old[i])
			updates.add(clause, d.Sources[i])
		}
	}
	if len(replaced) == 0 {
		return nil, nil
	}
	return tx.replacements(replaced, func(batch arrow.RecordBatch) (arrow.RecordBatch, error) {
		return c.updatedRows(tx.snapshot.View, batch, updates)
	})
}
