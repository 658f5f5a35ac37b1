package change

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// InMemory is described at [Memory]. The rows that have its keys stand for the rows of one file.
func (r *Request) InMemory(ctx context.Context, m Memory) (e overlay.Edit, counts Result, err error) {
	if r.batch.NumRows() > MaxMemoryRows || r.o.AddColumns || len(r.o.Actions) > 0 || r.o.Progress != nil {
		return e, counts, overlay.ErrNeedsFiles
	}
	u := &upsert{view: m.View, mem: overlay.Memory}
	defer u.release()
	chosen, err := u.admitAlone(r)
	if err != nil {
		return e, counts, err
	}
	old, err := m.Read(ctx, chosen)
	if err != nil {
		return e, counts, err
	}
	found, err := u.findInMemory(old)
	if err != nil {
		return e, counts, err
	}
	settled, err := u.settleOn(found)
	if settled.refusesDuplicates && u.view.Txn.MayHaveStrays() { // see doubtDuplicates
		err = overlay.ErrNeedsFiles
	}
	if err != nil {
		return e, counts, err
	}
	if e, err = u.edit(chosen, old, m.Room); err != nil {
		return e, counts, err
	}
	c := u.outcome.counts[0]
	return e, Result{RowsDeleted: c.deleted, RowsInserted: c.inserted, RowsUpdated: c.updated}, nil
}

// admitAlone gives a new upsert its only request, and returns the selector of the request's keys.
func (u *upsert) admitAlone(r *Request) (*overlay.Selector, error) {
	if err := u.findKeyColumns(r); err != nil {
		return nil, err
	}
	if err := u.admit([]*Request{r}); err != nil {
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
			return found, overlay.ErrNeedsFiles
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
func (u *upsert) edit(chosen *overlay.Selector, old []*overlay.Row, room *overlay.Room) (e overlay.Edit, err error) {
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
	if e.New, err = room.Keep(batch); err != nil {
		return e, err
	}
	for i, s := range written {
		if row := u.outcome.replaced[s].origin; row != noRow {
			e.New[i].Origin = old[row].Origin
		}
	}
	return e, nil
}

// Writes returns the keys and the new rows of a request. The old rows would take a search.
func (r *Request) Writes(v *View) (_ *overlay.Selector, rows []*overlay.Row, _ error) {
	u := &upsert{view: v, mem: overlay.Memory}
	defer u.release()
	chosen, err := u.admitAlone(r)
	if err == nil && u.rows != nil {
		rows, err = overlay.Copy(u.rows)
	}
	return chosen, rows, err
}
