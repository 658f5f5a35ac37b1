package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// A Tally counts what a scan kept and what it skipped at one level.
type Tally struct{ Kept, Skipped int64 }

func (t *Tally) add(kept, skipped int64) {
	t.Kept += kept
	t.Skipped += skipped
}

// Stats tell what a scan has read so far, and why. Each level counts only within what the level above it has kept.
type Stats struct {
	// Files are skipped by their statistics in the log, or by the index of keys. Files.Skipped is -1 if the log would
	// have to be read to count them, as for earlier versions, or after a Limit has ended the listing.
	Files     Tally
	RowGroups Tally // skipped by the footer, the page index and deletion vectors
	Pages     Tally // of the predicate's columns, skipped by the page index
	Rows      Tally // Kept rows match. The others were deleted, skipped with their pages, or evaluated

	// Bytes is the size in the files of the pages that were filtered or decoded, whether or not a cache had them. It
	// lacks footers, page indexes, and the search for keys.
	Bytes int64
	// ByKeys is set if rows were selected by keys: those of Query.Keys, or those that the predicate lists.
	ByKeys bool
	// Shared is set if one search has answered this lookup and others. Only files and kept rows are counted then.
	Shared bool
}

func (s Stats) String() string {
	of := func(t Tally) string {
		if t.Skipped < 0 {
			return fmt.Sprint(t.Kept)
		}
		return fmt.Sprintf("%d of %d", t.Kept, t.Kept+t.Skipped)
	}
	return fmt.Sprintf("kept %s files, %s row groups, %s pages, %s rows",
		of(s.Files), of(s.RowGroups), of(s.Pages), of(s.Rows))
}

// A Reader returns the rows of a query as Arrow's [array.RecordReader] does. It reads ahead until it has reached the
// end, or is released. One goroutine at a time may call Next.
type Reader struct {
	run   *execution
	refs  atomic.Int64
	batch arrow.RecordBatch
	rows  int64 // returned so far
	ended bool
	err   error
	atEnd []func(Outcome)
}

// An Outcome tells how a query has ended.
type Outcome struct {
	Rows    int64 // that the caller got
	Stopped bool  // the caller has left before the end
	Err     error
}

var _ array.RecordReader = (*Reader)(nil)

// Open checks a query, finds its files and starts reading them. ctx covers the whole scan. The caller releases the
// result. A lookup that joins a group finds its files later, so an error of that step comes from [Reader.Err].
func Open(ctx context.Context, v Version, q Query) (*Reader, error) {
	p, err := newPlan(ctx, v, q, false)
	if err != nil {
		return nil, err
	}
	return newReader(ctx, p), nil
}

func newReader(ctx context.Context, p *plan) *Reader {
	r := &Reader{run: start(ctx, p)}
	r.refs.Store(1)
	return r
}

// Schema returns the schema of all batches.
func (r *Reader) Schema() *arrow.Schema { return r.run.schema }

// Version returns the number of the version that is read.
func (r *Reader) Version() int64 { return r.run.version.Number }

// Stats returns what has been read and skipped so far. It is complete when Next has returned false.
func (r *Reader) Stats() Stats { return r.run.count(func(*Stats) {}) }

// Next moves on to the next batch, which has at least one row. It returns false at the end and after an error: see Err.
// Calling it on a released reader is an error.
func (r *Reader) Next() bool {
	r.drop()
	if r.refs.Load() <= 0 { // a rerun of the caller's loop must not take this for a result without rows
		r.err = cmp.Or(r.err, errReleased)
	}
	if r.ended {
		return false
	}
	if r.batch, r.err = r.run.next(); r.batch == nil {
		r.end(Outcome{Rows: r.rows, Err: r.err})
		return false
	}
	r.rows += r.batch.NumRows()
	if limit := r.run.Limit; limit > 0 && r.rows >= limit {
		whole := r.batch
		defer whole.Release()
		r.batch = whole.NewSlice(0, whole.NumRows()-(r.rows-limit))
		r.end(Outcome{Rows: limit})
	}
	return true
}

var errReleased = errors.New("the reader has been released: to read its rows again, open a new one")

// RecordBatch returns the current batch. It is valid until the next call of Next; call its Retain to keep it.
func (r *Reader) RecordBatch() arrow.RecordBatch { return r.batch }

// Record is the same as RecordBatch. Arrow's interface requires this method.
func (r *Reader) Record() arrow.RecordBatch { return r.batch }

// Err returns the error that ended the scan, or nil.
func (r *Reader) Err() error { return r.err }

// Retain adds a reference.
func (r *Reader) Retain() { r.refs.Add(1) }

// Release removes a reference. Without references, the scan stops and frees its memory.
func (r *Reader) Release() {
	if r.refs.Add(-1) == 0 {
		r.drop()
		r.end(Outcome{Rows: r.rows, Stopped: true})
	}
}

func (r *Reader) drop() {
	if r.batch != nil {
		r.run.giveBack(r.batch)
		r.batch = nil
	}
}

// end stops the scan, unless it has ended before. Only then are its statistics complete.
func (r *Reader) end(o Outcome) {
	if r.ended {
		return
	}
	r.ended = true
	r.run.stop()
	MeterOf(r.run.caller).Add(r.Stats())
	for _, f := range r.atEnd {
		f(o)
	}
}

// AtEnd adds a function that a reader calls once, when it needs no more files.
func AtEnd(r *Reader, f func(Outcome)) { r.atEnd = append(r.atEnd, f) }

// Batches iterates over the batches of the reader that open returns, and releases it. A batch is valid only until the
// next iteration; call Retain to keep it. Iteration stops at the first error.
func Batches(open func() (*Reader, error)) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		r, err := open()
		if err != nil {
			yield(nil, err)
			return
		}
		defer r.Release()
		for r.Next() {
			if !yield(r.batch, nil) {
				return
			}
		}
		if r.err != nil {
			yield(nil, r.err)
		}
	}
}
