package transact

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
	"github.com/deltaskip/deltaskip/internal/table/scan"
)

// A query of a transaction is answered in the first way that works:
//
//	from memory      if writes have touched its rows, if they are in the cache, or if it looks up whole rows by keys,
//	                 which a write is likely to replace next
//	by a plain scan  if no write has touched its rows
//	by the sandbox   which also reports the errors of unusual queries

// Scan iterates over the rows of a query.
func (tx *Tx) Scan(ctx context.Context, q scan.Query) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		r, err := tx.read(ctx, q, false)
		switch {
		case err != nil:
			yield(nil, err)
		case r.files != nil:
			tx.scanFiles(ctx, *r.files, q, yield)
		case len(r.rows) > 0:
			batch, err := overlay.Batch(r.columns, r.rows, cmp.Or(q.Allocator, overlay.Memory))
			if err == nil {
				defer batch.Release()
			}
			yield(batch, err)
		}
	}
}

// scanFiles yields the rows of a plain scan. The time in yield is the function's own, and no wait for stored rows.
func (tx *Tx) scanFiles(ctx context.Context, v scan.Version, q scan.Query, yield func(arrow.RecordBatch, error) bool) {
	began := time.Now()
	for batch, err := range scan.Batches(func() (*scan.Reader, error) { return scan.Open(ctx, v, q) }) {
		tx.noteWait(began)
		if !yield(batch, err) {
			return
		}
		began = time.Now()
	}
	tx.noteWait(began)
}

// Count returns the number of rows of a query.
func (tx *Tx) Count(ctx context.Context, q scan.Query) (int64, error) {
	r, err := tx.read(ctx, q, true)
	if err != nil || r.files == nil {
		return int64(len(r.rows)), err
	}
	defer tx.noteWait(time.Now())
	if r.surplus == 0 {
		return scan.Count(ctx, *r.files, q)
	}
	limit := q.Limit
	q.Limit = 0
	n, err := scan.Count(ctx, *r.files, q)
	if err != nil {
		return 0, err
	}
	return min(n+r.surplus, cmp.Or(limit, n+r.surplus)), nil
}

// A reply is the rows of a query, or says where they are.
type reply struct {
	files   *scan.Version // nil if the rows are in memory
	surplus int64         // of a count: how many more rows match than in files

	rows    []*overlay.Row
	columns *arrow.Schema
}

// read records a query, and chooses how to answer it.
func (tx *Tx) read(ctx context.Context, q scan.Query, counts bool) (r reply, err error) {
	if q.Version != nil || !q.Time.IsZero() {
		return r, errors.New("a transaction reads its own version: use Table.Scan for others")
	}
	next := func(live.Version) scan.Query { return q }
	if counts {
		next = nil // it needs no rows
	}
	if err := tx.poll(ctx, next); err != nil {
		return r, err
	}
	err = host.Guard(func() (err error) {
		r, err = tx.readInMemory(ctx, q, counts)
		return err
	})
	if err == nil {
		tx.t.shared.NoteRead()
		return r, nil
	} else if !needsFiles(err) {
		return reply{}, err
	}
	s, err := tx.toSandbox(ctx)
	if err != nil {
		return reply{}, err
	}
	v := scan.At(tx.t.state, live.VersionOf(s.Txn()))
	v.FileCount = nil
	v.Files = s.Files
	return reply{files: &v}, nil
}

func (tx *Tx) readInMemory(ctx context.Context, q scan.Query, counts bool) (r reply, err error) {
	if err := cmp.Or(tx.stillInMemory(), ctx.Err()); err != nil {
		return r, err
	}
	b, err := bindQuery(tx.snapshot.View, q)
	if err != nil {
		return r, overlay.ErrNeedsFiles
	}
	touched, surplus, err := tx.record(b.chosen)
	if err != nil {
		return r, err
	}
	_, missing := tx.snapshot.cache.Get(b.chosen)
	cached := missing.Len() == 0
	wholeRows := b.wholeRows && !counts
	plain := reply{files: new(tx.snapshot.scanned())}
	switch {
	case !touched && (q.Ordered || !cached && !wholeRows):
		return plain, nil
	case counts && !cached && q.Keys == nil:
		plain.surplus = surplus
		return plain, nil
	case q.Ordered: // rows in memory have lost the order of their files
		return r, overlay.ErrNeedsFiles
	}
	rows, err := tx.rows(ctx, b.chosen)
	if needsFiles(err) && !touched {
		return plain, nil
	} else if err != nil {
		return r, err
	}
	if b.filter != nil {
		if rows, err = b.filter.Filter(rows); err != nil {
			return r, overlay.ErrNeedsFiles
		}
	}
	if q.Limit > 0 && q.Limit < int64(len(rows)) {
		rows = rows[:q.Limit]
	}
	return reply{rows: rows, columns: b.columns}, nil
}

// record notes a read. It reports whether writes have touched its rows, and by how many rows they have grown.
func (tx *Tx) record(chosen *overlay.Selector) (touched bool, surplus int64, err error) {
	err = tx.inMemory(func() error {
		unread := chosen.Without(tx.reads)
		if err := tx.room.Take(int64(unread.Len()), unread.Bytes()); err != nil {
			return err
		}
		tx.reads.Add(chosen)
		if tx.reads.Predicates() > maxCallPredicates {
			return overlay.ErrNeedsFiles
		}
		for _, o := range tx.layers() {
			removed, added, err := o.NetOf(chosen)
			if err != nil {
				return overlay.ErrNeedsFiles
			}
			touched = touched || len(removed)+len(added) > 0
			surplus += int64(len(added) - len(removed))
		}
		return nil
	})
	return touched, surplus, err
}

// rows returns the rows that the transaction sees for some keys, or for one predicate. They must have been recorded.
func (tx *Tx) rows(ctx context.Context, chosen *overlay.Selector) (rows []*overlay.Row, err error) {
	needed := chosen
	err = tx.inMemory(func() error {
		for _, o := range tx.layers() {
			needed = needed.Without(o.Removes) // no stored row of these is left
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	began := time.Now()
	rows, err = tx.snapshot.rows(ctx, needed, &tx.room)
	tx.noteWait(began)
	if err != nil {
		return nil, err
	}
	err = tx.inMemory(func() (err error) {
		for _, o := range tx.layers() {
			if rows, err = o.View(chosen, rows); err != nil {
				return overlay.ErrNeedsFiles
			}
		}
		return nil
	})
	return rows, err
}

// A boundQuery is a query in the terms of package overlay.
type boundQuery struct {
	chosen  *overlay.Selector // what counts as read: the keys if there are any, and otherwise the predicate
	filter  *overlay.Selector // the predicate beside keys; may be nil
	columns *arrow.Schema

	wholeRows bool // it asks for all rows of some keys, with all columns
}

// bindQuery returns an error for every query that is wrong or unusual.
func bindQuery(v *change.View, q scan.Query) (b boundQuery, err error) {
	if q.Limit < 0 || q.Workers < 0 {
		return b, overlay.ErrNeedsFiles
	}
	if b.columns, err = columnsNamed(v, q.Columns); err != nil {
		return b, err
	}
	if q.Where != "" || len(q.Args) > 0 || q.Keys == nil {
		if b.chosen, err = v.SelectWhere(cmp.Or(q.Where, "true"), q.Args); err != nil {
			return b, err
		}
	}
	if q.Keys != nil {
		b.filter = b.chosen
		if b.chosen, err = v.SelectKeys(q.Keys); err != nil {
			return b, err
		}
	}
	b.wholeRows = b.chosen.Columns != nil && q.Limit == 0 && b.columns.NumFields() >= len(v.Schema.Fields)
	return b, nil
}

// columnsNamed returns the schema of a query's result.
func columnsNamed(v *change.View, names []string) (*arrow.Schema, error) {
	all := v.Files.ArrowSchema()
	if len(names) == 0 {
		return all, nil
	}
	fields := make([]arrow.Field, len(names))
	for i, name := range names {
		c, err := v.Schema.Lookup(name)
		if err != nil {
			return nil, err
		}
		fields[i] = all.Field(all.FieldIndices(c.Field.Name)[0])
	}
	return arrow.NewSchema(fields, nil), nil
}
