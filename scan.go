package deltaskip

import (
	"context"
	"fmt"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/scan"
)

// Where returns a query for the rows for which a predicate is TRUE. Each ? stands for the next of args.
//
//	deltaskip.Where("day >= ? AND status IN (?)", monday, []string{"new", "paid"})
func Where(sql string, args ...any) Query { return Query{Where: sql, Args: args} }

// Scan iterates over the rows of a query, in no particular order. It sees every commit that was acknowledged before the
// loop began, by any writer. A batch is valid only until the next iteration; call Retain to keep it. Iteration stops at
// the first error. A row for which the predicate can't be evaluated is an error.
//
//	for batch, err := range table.Scan(ctx, deltaskip.Where("id < ?", 500)) { … }
func (t *Table) Scan(ctx context.Context, q Query) iter.Seq2[arrow.RecordBatch, error] {
	return scan.Batches(func() (*Reader, error) { return t.Reader(ctx, q) })
}

// Reader is like [Table.Scan], for code that takes an Arrow RecordReader. ctx covers the whole scan. Release the result
// before you close the table.
func (t *Table) Reader(ctx context.Context, q Query) (*Reader, error) {
	return t.reader(ctx, q, func(scan.Version) Query { return q })
}

// reader chooses the version by q, and reads it by the query that complete returns for it.
func (t *Table) reader(ctx context.Context, q Query, complete func(scan.Version) Query) (r *Reader, err error) {
	reading := t.beginReading(q) // until it ends, this process deletes no file of the version
	// The scan starts on the known version. If the log has a newer one, the Reader is released unread, and the function
	// runs again. It uses ctx, because the Reader outlives the function's context.
	err = t.atVersion(ctx, q, func(_ context.Context, v scan.Version) (func(), error) {
		if r, err = scan.Open(ctx, v, complete(v)); err != nil {
			return nil, err
		}
		return r.Release, nil
	})
	if err != nil {
		reading.End()
		return nil, err
	}
	scan.AtEnd(r, reading.End)
	return r, nil
}

// Count returns the number of rows of a query. It opens only the files whose statistics don't decide.
func (t *Table) Count(ctx context.Context, q Query) (n int64, err error) {
	defer t.beginReading(q).End()
	err = t.atVersion(ctx, q, func(ctx context.Context, v scan.Version) (_ func(), err error) {
		n, err = scan.Count(ctx, v, q)
		return nil, err
	})
	if err != nil {
		return 0, err
	}
	return n, nil
}

// A readFunc is a [live.ReadFunc] for scans.
type readFunc func(context.Context, scan.Version) (discard func(), err error)

// atVersion calls read with the version of a query.
func (t *Table) atVersion(ctx context.Context, q Query, read readFunc) error {
	if q.Version == nil && q.Time.IsZero() {
		return t.state.Read(ctx, func(ctx context.Context, v live.Version) (func(), error) {
			return read(ctx, scan.Shared(t.state, v))
		})
	}
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: q.Version, Time: q.Time})
	if err != nil {
		return fmt.Errorf("deltaskip: %w", err)
	}
	defer s.Close()
	_, err = read(ctx, scan.AtSnapshot(t.state, s))
	return err
}
