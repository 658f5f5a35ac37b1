package rowfile

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/fielduse"
)

// These bound the memory of an upsert. They are measured, with keys of each type and with the collector's garbage.
const (
	upsertCopies   = 3   // of the values: the batch, the set of its keys, and the rows in the order of their files
	upsertRowBytes = 160 // the hash table, the sort, and the lists of the merge
)

// UpsertBytes returns the memory that an upsert takes for some rows, whose values have the given size.
func UpsertBytes(rows, valueBytes int64) int64 { return upsertCopies*valueBytes + upsertRowBytes*rows }

// keptShare is the part of MaxUpsertBytes that [Reader.Whole] fills before it knows that the rows fit.
const keptShare = 24

// Whole is like [Reader.Rows], but returns all rows as one batch, for an upsert. All sources must have the same
// columns, in any order. It fails if their [UpsertBytes] exceed MaxUpsertBytes. The caller releases the result.
//
// A refusal must not cost the memory that the limit is there to save. So the rows of a large input are only counted at
// first, and are read again if they fit. Whole implies Keep.
func (r *Reader) Whole(ctx context.Context, s *arrow.Schema) (arrow.RecordBatch, error) {
	r.Keep()
	w := &whole{r: r}
	defer w.drop()
	kept, err := w.read(ctx, s, cmp.Or(r.o.MaxUpsertBytes, math.MaxInt64)/keptShare)
	if err == nil && !kept {
		_, err = w.read(ctx, s, math.MaxInt64)
	}
	if err != nil {
		return nil, err
	}
	columns := make([]arrow.Array, len(w.parts))
	defer datacolumn.Release(columns)
	for i, parts := range w.parts {
		if columns[i], err = array.Concatenate(parts, r.o.Allocator); err != nil {
			return nil, fmt.Errorf("column %s: %w", w.fields[i].Name, err)
		}
		datacolumn.Release(parts)
		w.parts[i] = nil
	}
	batch := array.NewRecordBatch(arrow.NewSchema(w.fields, nil), columns, r.Count())
	defer batch.Release()
	return fielduse.Narrow(batch, r.uses.of), nil
}

// whole collects the arrays of batches.
type whole struct {
	r      *Reader
	fields []arrow.Field
	parts  [][]arrow.Array // by column
	rows   int64
	bytes  int64 // of the values
}

// read reads all rows, and reports whether it has kept them. It keeps none if they take more than keepBytes.
func (w *whole) read(ctx context.Context, s *arrow.Schema, keepBytes int64) (kept bool, err error) {
	w.rows, w.bytes = 0, 0
	err = each(w.r.Rows(ctx, s), func(batch arrow.RecordBatch) error {
		if err := leaf.Guard(func() error { return w.add(batch) }); err != nil {
			return fmt.Errorf("%s: %w", w.r.Place(w.r.Before()), err)
		}
		w.rows += batch.NumRows()
		if w.bytes > keepBytes {
			w.drop()
		}
		return w.r.o.checkUpsertBytes(w.rows, w.bytes)
	})
	return w.bytes <= keepBytes, err
}

func (o *Options) checkUpsertBytes(rows, valueBytes int64) error {
	if o.MaxUpsertBytes > 0 && UpsertBytes(rows, valueBytes) > o.MaxUpsertBytes {
		return fmt.Errorf("the first %d rows need more memory than the limit MaxUpsertBytes, %d bytes: split the "+
			"input, or raise the limit with --limit MaxUpsertBytes=N", rows, o.MaxUpsertBytes)
	}
	return nil
}

// drop releases the arrays so far.
func (w *whole) drop() {
	for i, parts := range w.parts {
		datacolumn.Release(parts)
		w.parts[i] = nil
	}
}

func (w *whole) add(batch arrow.RecordBatch) error {
	if w.fields == nil {
		w.fields = batch.Schema().Fields()
		w.parts = make([][]arrow.Array, batch.NumCols())
	}
	if int(batch.NumCols()) != len(w.fields) {
		return fmt.Errorf("it has %d columns, and earlier rows have %d", batch.NumCols(), len(w.fields))
	}
	for i := range w.fields {
		f := &w.fields[i]
		found := batch.Schema().FieldIndices(f.Name)
		if len(found) == 0 {
			return fmt.Errorf("it lacks the column %s, which earlier rows have: upsert the files one by one", f.Name)
		}
		if len(found) > 1 {
			return fmt.Errorf("the column %s must occur once, as in earlier rows", f.Name)
		}
		a, err := datacolumn.Plain(batch.Column(found[0]), w.r.o.Allocator)
		if err != nil {
			return fmt.Errorf("column %s: %w", f.Name, err)
		}
		w.parts[i] = append(w.parts[i], a)
		w.bytes = w.bytes + datacolumn.SizeOf(a)
		if f.Type = w.parts[i][0].DataType(); !arrow.TypeEqual(f.Type, a.DataType()) {
			return fmt.Errorf("column %s has the type %s, and in earlier rows %s", f.Name, a.DataType(), f.Type)
		}
	}
	return nil
}
