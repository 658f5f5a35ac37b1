package change

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/clauses"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// InMemory is described at [Memory]. It works out a MERGE whose rows can be looked up by their keys.
func (c *MergeCall) InMemory(ctx context.Context, m Memory) (e overlay.Edit, _ Result, err error) {
	v := m.View
	if c.source.NumRows() > MaxMemoryRows || c.newColumns(v) != nil || c.DryRun || c.Confirm != nil {
		return e, Result{}, overlay.ErrNeedsFiles
	}
	if err := c.compile(v, v.Schema); err != nil {
		return e, Result{}, err
	}
	if c.compiled.Keys == nil || c.compiled.MayBeChanged != nil {
		return e, Result{}, overlay.ErrNeedsFiles
	}
	chosen, err := overlay.ByKeys(c.compiled.KeyColumns, c.compiled.KeyValues)
	if err != nil {
		return e, Result{}, err
	}
	old, err := m.Read(ctx, chosen)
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
	if e.New, err = c.updatedInMemory(m, old, d); err != nil {
		return e, Result{}, err
	}
	counts := Result{RowsDeleted: int64(len(e.Old)), RowsReplaced: int64(len(e.New))}
	err = c.eachInserted(v, slices.Values(d.Matches), func(inserted arrow.RecordBatch) error {
		rows, err := m.Room.Keep(inserted)
		e.New = append(e.New, rows...)
		counts.RowsInserted += inserted.NumRows()
		return err
	})
	return e, counts, err
}

// updatedInMemory returns the rows that take the places of old ones.
func (c *MergeCall) updatedInMemory(m Memory, old []*overlay.Row, d *clauses.Decision) ([]*overlay.Row, error) {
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
	return m.replace(replaced, func(batch arrow.RecordBatch) (arrow.RecordBatch, error) {
		return c.updatedRows(m.View, batch, updates)
	})
}
