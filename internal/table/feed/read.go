package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/table/scan"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

// A Table is where changes are read from.
type Table struct {
	Log       *deltalog.Log
	Source    rows.Source
	Zone      *time.Location   // as in [datafile.ReadOptions]
	Allocator memory.Allocator // nil means memory.DefaultAllocator
	// Known is a version that the caller has read; it may be nil. A query that starts after version 0 fails if the log
	// is now that of another table, in which the query's version means something else.
	Known *deltalog.Head

	work *budget.Work // nil means that each query has a default budget to itself
}

// InBudget returns a table whose queries reserve their memory from the budget of an open table.
func InBudget(t Table, work *budget.Work) Table {
	t.work = work
	return t
}

// filesAhead limits the files whose first batch is read while the caller works on earlier ones.
const filesAhead = 8

// Read yields the changes of a range of versions. A batch has the table's columns, and then [TypeColumn],
// [VersionColumn] and [TimestampColumn]. It is valid until the next iteration; call Retain to keep it. Iteration stops
// at the first error.
func (t Table) Read(ctx context.Context, q Query) iter.Seq2[arrow.RecordBatch, error] {
	t.Allocator = zeroed.Allocator(t.Allocator)
	return func(yield func(arrow.RecordBatch, error) bool) {
		b, err := t.resolve(ctx, q)
		if err == nil && b.first <= b.last {
			err = t.read(ctx, q, b, func(batch arrow.RecordBatch) bool { return yield(batch, nil) })
		}
		if err != nil {
			yield(nil, err)
		}
	}
}

// Schema returns the schema of the batches of a query, for callers that need it even if there are none.
func (t Table) Schema(ctx context.Context, q Query) (*arrow.Schema, error) {
	b, err := t.resolve(ctx, q)
	if err != nil {
		return nil, err
	}
	b.end = cmp.Or(b.end, b.newest)
	s, err := newShape(b.target())
	if err != nil {
		return nil, err
	}
	return s.result, nil
}

func (t Table) read(ctx context.Context, q Query, b bounds, emit func(arrow.RecordBatch) bool) error {
	parts := func(ctx context.Context) iter.Seq2[part, error] {
		p := planner{log: t.Log, first: b.first, target: b.target(), head: b.start}
		if q.Follow {
			return p.parts(ctx, follow(ctx, t.Log, b, cmp.Or(q.Poll, time.Second)))
		}
		return p.parts(ctx, t.Log.WalkTable(ctx, b.newest, b.first, b.last, nil))
	}
	series := t.work.Series()
	reserved := func(ctx context.Context) iter.Seq2[*openPart, error] { return t.reserve(ctx, series, parts(ctx)) }
	lend := func(batch arrow.RecordBatch) (more bool) {
		series.CallProgram(func() { more = emit(batch) })
		return more
	}
	for p, err := range ordered.Map(ctx, filesAhead, reserved, t.open, (*openPart).close) {
		if err != nil {
			return err
		}
		if p.file != nil {
			scan.MeterOf(ctx).Add(scan.Stats{Files: scan.Tally{Kept: 1}, Bytes: p.file.Size})
		}
		if more, err := p.drain(ctx, lend); !more {
			return err
		}
		if p.file == nil && q.AfterVersion != nil {
			series.CallProgram(func() { err = q.AfterVersion(p.version) })
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// An openPart is a part whose first batch has been read.
type openPart struct {
	part
	need  budget.Need
	lease *budget.Lease
	batch arrow.RecordBatch // nil at the end
	err   error
	next  func() (arrow.RecordBatch, error, bool)
	stop  func()
}

func (t Table) open(ctx context.Context, p *openPart) (*openPart, error) {
	window := datacolumn.MaxReadAhead(t.work) // the files don't come from the table's cache, and so know no budget
	if granted := p.lease.Ahead(); granted < p.need.Ahead {
		window = granted
	}
	if p.file != nil {
		p.next, p.stop = iter.Pull2(t.batches(datacolumn.LimitReadAhead(ctx, window), p.part))
		p.batch, p.err, _ = p.next()
	}
	return p, nil
}

func (p *openPart) close() {
	if p != nil && p.stop != nil {
		p.stop()
		p.lease.Release()
	}
}

// drain emits all batches, and closes the part. It returns false after an error, or if emit does.
func (p *openPart) drain(ctx context.Context, emit func(arrow.RecordBatch) bool) (more bool, err error) {
	defer p.close()
	for ; p.batch != nil && ctx.Err() == nil; p.batch, p.err, _ = p.next() {
		if !emit(p.batch) {
			return false, nil
		}
	}
	switch {
	case ctx.Err() != nil:
		return false, ctx.Err()
	case errors.Is(p.err, logstore.ErrNotFound):
		return false, &Error{Version: p.version, Err: gone(fmt.Errorf("a file was vacuumed: %w", p.err))}
	case p.err != nil:
		return false, &Error{Version: p.version, Err: p.err}
	}
	return true, nil
}

// batches yields the changes of a part.
func (t Table) batches(ctx context.Context, p part) iter.Seq2[arrow.RecordBatch, error] {
	return func(yield func(arrow.RecordBatch, error) bool) {
		table, file := p.shape.data, *p.file
		o := datafile.ReadOptions{Allocator: t.Allocator, Zone: t.Zone}
		if p.changeType == "" {
			table = p.shape.changeData
		}
		if p.among != nil {
			among, err := t.Source.Vector(ctx, p.among, -1)
			if err != nil {
				yield(nil, err)
				return
			}
			deleted, err := t.Source.Vector(ctx, file.DeletionVector, -1)
			if err != nil {
				yield(nil, err)
				return
			}
			o.Among, file.DeletionVector = among.AndNot(deleted), nil
			if o.Among.Cardinality() == 0 {
				return
			}
		}
		for r, err := range table.Read(ctx, t.Source, &file, o) {
			if err == nil && p.changeType == "" && r.Column(int(r.NumCols())-1).NullN() > 0 {
				err = fmt.Errorf("change data file %s has rows without %s", file.Path, TypeColumn)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if !t.lend(p, r.RecordBatch, yield) {
				return
			}
		}
	}
}

// lend yields rows with the columns that describe their change.
func (t Table) lend(p part, r arrow.RecordBatch, yield func(arrow.RecordBatch, error) bool) bool {
	b := array.NewRecordBuilder(t.Allocator, arrow.NewSchema(addedFields, nil))
	defer b.Release()
	b.Reserve(int(r.NumRows()))
	types, versions := b.Field(0).(*array.StringBuilder), b.Field(1).(*array.Int64Builder)
	times, micros := b.Field(2).(*array.TimestampBuilder), arrow.Timestamp(p.time.UnixMicro())
	for range r.NumRows() {
		types.Append(p.changeType)
		versions.UnsafeAppend(p.version)
		times.UnsafeAppend(micros)
	}
	added := b.NewRecordBatch()
	defer added.Release()
	own := int(r.NumCols()) - p.shape.data.ArrowSchema().NumFields() // change data files have the type
	batch := array.NewRecordBatch(p.shape.result, slices.Concat(r.Columns(), added.Columns()[own:]), r.NumRows())
	defer batch.Release()
	return yield(batch, nil)
}
