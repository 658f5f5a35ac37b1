package rowfile

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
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

// Whole is like [Reader.Rows], but returns all rows as one batch, for an upsert. A column that a source or a line
// lacks is missing in its rows ([datacolumn.Missing]). Whole fails if the rows' [UpsertBytes] exceed MaxUpsertBytes.
// The caller releases the result.
//
// A refusal must not cost the memory that the limit is there to save. So the rows of a large input are only counted at
// first, and are read again if they fit. Whole implies Keep.
func (r *Reader) Whole(ctx context.Context, s *arrow.Schema) (arrow.RecordBatch, error) {
	r.Keep()
	s = withoutExpressions(s)
	w := &whole{r: r, positions: map[string]int{}}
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
		if columns[i], err = datacolumn.Concatenate(parts, r.o.Allocator); err != nil {
			return nil, fmt.Errorf("column %s: %w", w.fields[i].Name, err)
		}
		datacolumn.Release(parts)
		w.parts[i] = nil
	}
	return array.NewRecordBatch(arrow.NewSchema(w.fields, nil), columns, r.Count()), nil
}

// withoutExpressions returns a schema in which no column is generated, or has a default. Lines that lack such a column
// then stay in the batch of the others.
func withoutExpressions(s *arrow.Schema) *arrow.Schema {
	fields := s.Fields()
	for i, f := range fields {
		metadata := f.Metadata.ToMap()
		delete(metadata, "delta.generationExpression")
		delete(metadata, "CURRENT_DEFAULT")
		fields[i].Metadata = arrow.MetadataFrom(metadata)
	}
	return arrow.NewSchema(fields, nil)
}

// whole collects the arrays of batches.
type whole struct {
	r         *Reader
	fields    []arrow.Field
	positions map[string]int  // in fields, by name
	parts     [][]arrow.Array // by column; each has all rows so far, unless they were dropped
	rows      int64
	bytes     int64 // of the values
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
	given := make([]bool, len(w.fields), len(w.fields)+int(batch.NumCols()))
	for c, column := range batch.Columns() {
		f := batch.Schema().Field(c)
		a, err := datacolumn.Plain(column, w.r.o.Allocator)
		if err != nil {
			return fmt.Errorf("column %s: %w", f.Name, err)
		}
		f.Type = a.DataType()
		i, known := w.positions[f.Name]
		if !known {
			i = w.addColumn(f)
			given = append(given, false)
		}
		w.append(i, a)
		switch earlier := w.fields[i].Type; {
		case given[i]:
			return fmt.Errorf("the column %s must occur once", f.Name)
		case !arrow.TypeEqual(earlier, f.Type):
			return fmt.Errorf("column %s has the type %s, and in earlier rows %s", f.Name, f.Type, earlier)
		}
		given[i] = true
	}
	for i := range given {
		if !given[i] {
			w.appendMissing(i, int(batch.NumRows()))
		}
	}
	return nil
}

// addColumn adds a column that the earlier rows lack, and returns its position.
func (w *whole) addColumn(f arrow.Field) int {
	i := len(w.fields)
	w.positions[f.Name] = i
	w.fields = append(w.fields, f)
	w.parts = append(w.parts, nil)
	if w.rows > 0 {
		w.appendMissing(i, int(w.rows))
	}
	return i
}

// append takes over an array for column i.
func (w *whole) append(i int, a arrow.Array) {
	w.parts[i] = append(w.parts[i], a)
	w.bytes += datacolumn.SizeOf(a)
}

func (w *whole) appendMissing(i, rows int) {
	nulls := array.MakeArrayOfNull(w.r.o.Allocator, w.fields[i].Type, rows)
	defer nulls.Release()
	w.append(i, datacolumn.MarkMissing(nulls, bitset.Range(0, rows)))
}
