package change

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
	"github.com/deltaskip/deltaskip/predicate"
)

// MaxMemoryRows limits the keys, predicates and rows that a transaction keeps in memory.
const MaxMemoryRows = 5000

// A Memory is a transaction that has its rows in memory. Each kind of write has a method InMemory, which returns an
// edit of these rows, or [overlay.ErrNeedsFiles].
type Memory struct {
	*View
	Room *overlay.Room
	// Read records a read, and returns its rows as the transaction sees them.
	Read func(ctx context.Context, chosen *overlay.Selector) ([]*overlay.Row, error)
}

// HoldsRows reports whether transactions can keep rows of the table in memory, and write them later.
func (v *View) HoldsRows() bool {
	_, err := v.forInserts()
	return err == nil && v.Files.ArrowSchema().NumFields() == len(v.Schema.Fields)
}

// SelectWhere is selectWhere for the predicate of a scan.
func (v *View) SelectWhere(sql string, args []any) (*overlay.Selector, error) {
	return v.selectWhere(sql, args, v.bindRead)
}

// selectWhere returns the selector of a predicate. A bundle evaluates it again later, so it must always mean the same.
func (v *View) selectWhere(
	sql string, args []any, bind func(conflict.Read) (*predicate.Predicate, error),
) (*overlay.Selector, error) {
	read, err := v.parse(sql, args)
	if err != nil {
		return nil, err
	}
	bound, err := bind(read)
	if err != nil {
		return nil, err
	}
	if predicate.ReadsClock(read.Expr) || !bound.Deterministic() {
		return nil, overlay.ErrNeedsFiles
	}
	// With a further condition, the keys would count more rows as read, and cause needless conflicts.
	listed := keys.ListedBy(bound, v.table.Cache)
	if listed != nil && listed.Exact && listed.Values[0].Len() <= MaxMemoryRows {
		return overlay.ByKeys(listed.Columns, listed.Values)
	}
	return overlay.ByPredicate(read.Expr, bound), nil
}

// SelectKeys returns the selector of a batch of keys. It converts them as a delete by keys does.
func (v *View) SelectKeys(batch arrow.RecordBatch) (*overlay.Selector, error) {
	r, err := NewDeleteKeys(batch, Options{})
	if err != nil {
		return nil, err
	}
	if batch.NumRows() > MaxMemoryRows {
		return nil, overlay.ErrNeedsFiles
	}
	u := &upsert{view: v, mem: overlay.Memory}
	defer u.release()
	if err := u.findKeyColumns(r); err != nil {
		return nil, err
	}
	values, err := (&member{Request: r, upsert: u}).keyValues(batch)
	if err != nil {
		return nil, err
	}
	return overlay.ByKeys(u.keyColumns, values)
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
		return e, overlay.ErrNeedsFiles
	}
	return e, nil
}

// replace returns the rows that take the places of old ones. apply is as for replaceRows.
func (m Memory) replace(
	old []*overlay.Row, apply func(arrow.RecordBatch) (arrow.RecordBatch, error),
) ([]*overlay.Row, error) {
	batch, err := overlay.Batch(m.Files.ArrowSchema(), old, overlay.Memory)
	if err != nil {
		return nil, err
	}
	changed, err := apply(batch)
	if err != nil {
		return nil, err
	}
	defer changed.Release()
	rows, err := m.Room.Keep(changed)
	for i, r := range rows {
		r.Origin = old[i].Origin
	}
	return rows, err
}

// SetRows sets the counts of the rows that a caller has changed.
func SetRows(r *Result, counts Result) {
	r.RowsDeleted = counts.RowsDeleted
	r.RowsReplaced = counts.RowsReplaced
	r.RowsInserted = counts.RowsInserted
	r.RowsUpdated = counts.RowsUpdated
}

// AddRows adds the counts of the rows that a write has changed.
func AddRows(sum *Result, r Result) {
	sum.RowsDeleted += r.RowsDeleted
	sum.RowsReplaced += r.RowsReplaced
	sum.RowsInserted += r.RowsInserted
	sum.RowsUpdated += r.RowsUpdated
}

// RowConflict returns a conflict that was found by comparing rows: with a version, or with one before it.
func RowConflict(kind conflict.Kind, version int64) *conflict.Conflict {
	return &conflict.Conflict{
		Kind: kind, Reason: conflict.RowsMatch, Isolation: Serializable, Read: -1,
		Winner: conflict.WinnerInfo{Version: version},
	}
}
