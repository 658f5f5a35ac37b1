package deltaskip

import (
	"context"
	"iter"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/scan"
)

// Calls that read or write rows get their events and their profiler labels here. Only the function that the program
// has called reports an event. All retries and all sharing happen below it, so each call has exactly one.

// The operations of events.
const (
	opScan        = "scan"
	opCount       = "count"
	opChanges     = "changes"
	opAppend      = "append"
	opUpsert      = "upsert"
	opMerge       = "merge"
	opDelete      = "delete"
	opUpdate      = "update"
	opOverwrite   = "overwrite"
	opTransaction = "transaction"
)

// label is [labels.Begin] for the table.
func (t *Table) label(ctx context.Context, phase string) (_ context.Context, end func()) {
	return labels.Begin(ctx, phase, t.o.Commit.Table, t.Head().Metadata)
}

// labelLoop labels an iteration that works in the caller's goroutine. The body of the loop keeps the caller's labels.
func (t *Table) labelLoop(ctx context.Context, open openFunc[arrow.RecordBatch]) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		labelled, end := t.label(ctx, labels.Scan)
		defer end()
		for batch, err := range open(labelled) {
			end()
			if !yield(batch, err) {
				return
			}
			labels.Resume(labelled)
		}
	}
}

// observeChange labels a call that writes rows, runs it, and reports it.
func (t *Table) observeChange(
	ctx context.Context, operation string, call func(context.Context) (ChangeResult, error),
) (ChangeResult, error) {
	began := time.Now()
	labelled, end := t.label(ctx, labels.Change)
	defer end()
	result, err := call(labelled)
	if t.o.Commit.Observer == nil {
		return result, err
	}
	var e conflict.Changed
	if err == nil { // otherwise the result may count work that was never committed
		e = figuresOf(result)
	}
	e.Operation = operation
	e.Duration = time.Since(began)
	e.Failure = live.FailureOf(err)
	t.state.Notify(ctx, e)
	return result, err
}

// observeAppend is [Table.observeChange] for the calls that return only their commit.
func (t *Table) observeAppend(
	ctx context.Context, call func(context.Context) (ChangeResult, error),
) (Committed, error) {
	result, err := t.observeChange(ctx, opAppend, call)
	return result.Committed, err
}

// figuresOf returns the figures of a change that has succeeded.
func figuresOf(r ChangeResult) conflict.Changed {
	updated := r.RowsUpdated + r.RowsReplaced
	e := conflict.Changed{
		Version:      r.Version,
		RowsInserted: r.RowsInserted - r.RowsUpdated,
		RowsUpdated:  updated,
		RowsDeleted:  r.RowsDeleted - updated,
		Shared:       r.Shared,
		Attempts:     max(r.Attempts, 1),
	}
	if r.Position > 0 { // the results of a group all have the same files
		return e
	}
	e.FilesSearched = r.FilesSearched
	e.FilesAdded = r.FilesAdded
	e.FilesRemoved = r.FilesRemoved
	e.FilesRewritten = r.FilesRewritten
	e.FilesMarked = r.FilesMarked
	e.BytesAdded = r.BytesAdded
	e.BytesRemoved = r.BytesRemoved
	return e
}

// An observedQuery is a call that reads rows. It is nil if the table has no observer.
type observedQuery struct {
	t         *Table
	caller    context.Context
	operation string
	began     time.Time
	meter     scan.Meter
}

// beginQuery returns the context for the work of a call that reads rows. The caller calls report once.
func (t *Table) beginQuery(ctx context.Context, operation string) (context.Context, *observedQuery) {
	if t.o.Commit.Observer == nil {
		return ctx, nil
	}
	q := &observedQuery{t: t, caller: ctx, operation: operation, began: time.Now()}
	return q.meter.Attach(ctx), q
}

func (q *observedQuery) report(o scan.Outcome) {
	if q == nil {
		return
	}
	q.t.state.Notify(q.caller, conflict.Queried{
		Operation: q.operation,
		Rows:      o.Rows,
		Files:     q.meter.Files.Load(),
		Bytes:     q.meter.Bytes.Load(),
		Shared:    q.meter.Shared.Load(),
		Stopped:   o.Stopped,
		Duration:  time.Since(q.began),
		Failure:   live.FailureOf(o.Err),
	})
}

// observeCount labels a count, runs it, and reports it.
func (t *Table) observeCount(ctx context.Context, count func(context.Context) (int64, error)) (int64, error) {
	ctx, query := t.beginQuery(ctx, opCount)
	ctx, end := t.label(ctx, labels.Scan)
	defer end()
	n, err := count(ctx)
	query.report(scan.Outcome{Rows: n, Err: err})
	return n, err
}

// An openFunc returns an iteration over batches or structs, which stops at its first error.
type openFunc[T any] func(context.Context) iter.Seq2[T, error]

// observeLoop reports each loop over an iteration. rowsIn returns the number of rows in an element.
func observeLoop[T any](
	ctx context.Context, t *Table, operation string, rowsIn func(T) int64, open openFunc[T],
) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		ctx, query := t.beginQuery(ctx, operation)
		if query == nil { // a loop over structs would pay for each row
			open(ctx)(yield)
			return
		}
		outcome := scan.Outcome{Stopped: true} // also if the body of the loop panics
		defer func() { query.report(outcome) }()
		for element, err := range open(ctx) {
			if err != nil {
				outcome.Stopped = false
				outcome.Err = err
			} else {
				outcome.Rows += rowsIn(element)
			}
			if !yield(element, err) {
				return
			}
		}
		outcome.Stopped = false
	}
}

// oneRow is the number of rows in a struct.
func oneRow[T any](T) int64 { return 1 }
