package deltaskip

import (
	"context"
	"iter"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/table/feed"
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
	open := func(ctx context.Context) iter.Seq2[arrow.RecordBatch, error] { return t.batches(ctx, q, scan.Open) }
	return observeLoop(ctx, t, opScan, arrow.RecordBatch.NumRows, open)
}

// An openReader is like [scan.Open].
type openReader func(context.Context, scan.Version, Query) (*Reader, error)

// batches iterates over the batches of [Table.reader].
func (t *Table) batches(ctx context.Context, q Query, open openReader) iter.Seq2[arrow.RecordBatch, error] {
	return scan.Batches(func() (*Reader, error) { return t.reader(ctx, q, open) })
}

// Reader is like [Table.Scan], for code that takes an Arrow RecordReader. ctx covers the whole scan. Release the result
// before you close the table.
func (t *Table) Reader(ctx context.Context, q Query) (*Reader, error) {
	ctx, query := t.beginQuery(ctx, opScan)
	r, err := t.reader(ctx, q, scan.Open)
	if err != nil {
		query.report(scan.Outcome{Err: err})
		return nil, err
	}
	scan.AtEnd(r, query.report)
	return r, nil
}

// reader chooses the version by q, and passes it to open.
func (t *Table) reader(ctx context.Context, q Query, open openReader) (r *Reader, err error) {
	ctx, end := t.label(ctx, labels.Scan) // the goroutines of the scan keep the labels
	defer end()
	ctx, explain := t.track(ctx)
	defer explain(&err)
	reading := t.beginReading(q) // until it ends, this process deletes no file of the version
	// The scan starts on the known version. If the log has a newer one, the Reader is released unread, and the function
	// runs again. open must use ctx, because the Reader outlives the function's context.
	err = t.atVersion(ctx, q, func(_ context.Context, v scan.Version) (func(), error) {
		if r, err = open(ctx, v, q); err != nil {
			return nil, err
		}
		return r.Release, nil
	})
	if err != nil {
		reading.End()
		return nil, err
	}
	scan.AtEnd(r, func(scan.Outcome) { reading.End() })
	return r, nil
}

// Count returns the number of rows of a query. It takes a file's number from the log if there is no predicate, or if
// partition values prove it. It opens the other files that may match, and reads only the footer if that decides.
func (t *Table) Count(ctx context.Context, q Query) (int64, error) {
	return t.observeCount(ctx, func(ctx context.Context) (int64, error) { return t.countRows(ctx, q) })
}

func (t *Table) countRows(ctx context.Context, q Query) (n int64, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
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
			scan.MeterOf(ctx).Reset() // a read of an old version was dropped
			return read(ctx, scan.Shared(t.state, v))
		})
	}
	s, err := t.log.Snapshot(ctx, deltalog.SnapshotOptions{Version: q.Version, Time: q.Time})
	if err != nil {
		return err
	}
	defer s.Close()
	_, err = read(ctx, scan.AtSnapshot(t.state, s))
	return err
}

// These are the reasons in a [ChangesError] that callers handle, with [errors.Is].
var (
	// ErrChangesGone means that a clean-up or a vacuum deleted the changes, or that the table was deleted and created
	// again. Scan the table, and go on from there.
	ErrChangesGone = feed.ErrGone
	// ErrChangesNotRecorded means that the version rewrote rows without change data files, usually because
	// delta.enableChangeDataFeed was off.
	ErrChangesNotRecorded = feed.ErrNotRecorded
	// ErrSchemaChanged means that the version renamed or dropped a column, or the like. Start again from that version.
	ErrSchemaChanged = feed.ErrSchemaChanged
)

// Changes yields the rows that a range of versions inserted, deleted and updated, as Spark's table_changes does. A
// batch has the table's columns, and then _change_type, _commit_version and _commit_timestamp. The type is "insert",
// "delete", "update_preimage" or "update_postimage". A batch is valid until the next iteration; call Retain to keep it.
//
//	for batch, err := range table.Changes(ctx, deltaskip.ChangeQuery{From: 12, Follow: true}) { … }
//
// Versions come in order, and no batch has rows of two. Rows within a version have no order. All batches have the same
// schema, unless columns are added while the table is followed, or the range ends in [ErrSchemaChanged]. To resume
// without loss, save the version in [ChangeQuery].AfterVersion.
//
// Updates, upserts and deletes that rewrite files need the table property delta.enableChangeDataFeed. Appends, and
// deletes by deletion vectors, don't. Iteration stops at the first error.
func (t *Table) Changes(ctx context.Context, q ChangeQuery) iter.Seq2[arrow.RecordBatch, error] {
	read := func(ctx context.Context) iter.Seq2[arrow.RecordBatch, error] { return t.changedRows(ctx, q) }
	open := func(ctx context.Context) iter.Seq2[arrow.RecordBatch, error] { return t.labelLoop(ctx, read) }
	return observeLoop(ctx, t, opChanges, arrow.RecordBatch.NumRows, open)
}

func (t *Table) changedRows(ctx context.Context, q ChangeQuery) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		reading := t.state.Readers.Begin(q.From - 1) // deleted rows are in the files of the version before
		defer reading.End()
		tracked := q
		tracked.AfterVersion = func(version int64) error {
			reading.Advance(version)
			if q.AfterVersion == nil {
				return nil
			}
			return q.AfterVersion(version)
		}
		ctx, explain := t.track(ctx)
		yieldExplained(t.feed().Read(ctx, tracked), explain, yield)
	}
}

// ChangesSchema returns the schema of the batches of [Table.Changes], for callers that need it even if there are none.
func (t *Table) ChangesSchema(ctx context.Context, q ChangeQuery) (_ *arrow.Schema, err error) {
	ctx, explain := t.track(ctx)
	defer explain(&err)
	return t.feed().Schema(ctx, q)
}

func (t *Table) feed() feed.Table {
	table := feed.Table{
		Log:       t.log,
		Known:     t.Head(),
		Source:    t.state.Uncached(),
		Zone:      t.o.Commit.PartitionZone,
		Allocator: t.o.Commit.Memory,
	}
	return feed.InBudget(table, t.live.Cache.Work())
}

// History yields the commits that the log still has, from the newest to the oldest, as Spark's DESCRIBE HISTORY does.
// It reads only a few commits ahead of the loop. Iteration stops at the first error.
func (t *Table) History(ctx context.Context) iter.Seq2[HistoryEntry, error] {
	return func(yield func(HistoryEntry, error) bool) {
		ctx, explain := t.track(ctx)
		yieldExplained(t.log.History(ctx), explain, yield)
	}
}

// yieldExplained runs an iteration that stops at its first error. explain is from [Table.track].
func yieldExplained[T any](all iter.Seq2[T, error], explain func(*error), yield func(T, error) bool) {
	defer explain(new(error)) // ends the call
	for value, err := range all {
		if err != nil {
			explain(&err)
		}
		if !yield(value, err) {
			return
		}
	}
}
