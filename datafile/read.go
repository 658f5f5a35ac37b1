package datafile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/bits"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// ReadOptions choose what [Table.Read] reads. The zero value reads all columns of all rows that aren't deleted.
type ReadOptions struct {
	Allocator memory.Allocator // allocates all Arrow buffers; nil means memory.DefaultAllocator
	// Columns are the names of the columns to read, in the order in which the batches have them; nil means all columns.
	Columns []string
	// Stored leaves out the partition columns, unless data files have them. [Table.NewMover] takes such rows. Columns
	// must be nil.
	Stored bool
	// Among restricts the result to these rows, by their position in the file; nil means all rows. Rows that the
	// deletion vector has are never read.
	Among *deletionvector.Vector
	// Positions asks for the position of each row.
	Positions bool
	// Tracking asks for the row ids and commit versions of row tracking.
	Tracking bool
	// Zone is the session time zone of the writers, as in [rows.Options]. It matters for partition values that are
	// timestamps without a time zone, and for timestamps before 1900 in files of Spark 2. nil means that of
	// [TableOptions].
	Zone *time.Location
}

// Rows are some rows of a data file.
type Rows struct {
	arrow.RecordBatch
	Positions *array.Int64 // in the file, from 0; nil unless asked for
	// IDs and CommitVersions are those of row tracking; nil unless asked for, or if the file has none.
	IDs, CommitVersions *array.Int64
}

// Release releases all arrays.
func (r *Rows) Release() {
	if r.RecordBatch != nil {
		r.RecordBatch.Release()
	}
	for _, a := range []*array.Int64{r.Positions, r.IDs, r.CommitVersions} {
		if a != nil {
			a.Release()
		}
	}
}

// Bytes returns the approximate size of the rows in memory.
func (r *Rows) Bytes() (n int64) {
	for _, c := range r.Columns() {
		n += datacolumn.SizeOf(c)
	}
	return n
}

// readRows is the number of rows that are read at once, unless they are large.
const readRows = datacolumn.BatchRows

// Read reads the rows of a data file as the table has them now: its batches have the schema of [Table.ArrowSchema], or
// the chosen columns. This holds for files of any age, and of any writer. Columns that the file lacks are NULL. A value
// that can't be read exactly is an error, which names the file and the column.
//
// Rows are in the order of the file. Each batch is valid until the next iteration; call Retain to keep it. Iteration
// stops at the first error.
func (t *Table) Read(ctx context.Context, source rows.Source, add *action.Add, o ReadOptions) iter.Seq2[*Rows, error] {
	return func(yield func(*Rows, error) bool) {
		err := t.read(ctx, source, add, o, func(r *fileReader, group int, all span) error {
			return r.readGroup(group, all, func(r *Rows) bool { return yield(r, nil) })
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, fmt.Errorf("datafile: reading %s: %w", add.Path, err))
		}
	}
}

// errStopped reports that the caller stopped the iteration.
var errStopped = errors.New("stopped")

// read opens a data file, and calls visit for each row group with its rows.
func (t *Table) read(
	ctx context.Context, source rows.Source, add *action.Add, o ReadOptions,
	visit func(r *fileReader, group int, all span) error,
) error {
	o.Allocator, o.Zone = orDefault(o.Allocator), cmp.Or(o.Zone, t.zone)
	file, closeFile, err := source.Open(ctx, add)
	if err != nil {
		return err
	}
	defer closeFile()
	r := &fileReader{t: t, ctx: ctx, o: o, add: add, file: file}
	defer r.release()
	if err := leaf.Guard(func() error { return r.open(source.Limits) }); err != nil {
		return err
	}
	defer func() { r.cursor.Close() }()
	var first int64
	for g := range r.parquet.RowGroups() {
		end := first + r.parquet.GroupRows(g)
		if err := visit(r, g, span{first, end}); err != nil {
			return err
		}
		first = end
	}
	return nil
}

// A fileReader reads one data file.
type fileReader struct {
	t       *Table
	ctx     context.Context
	o       ReadOptions
	add     *action.Add
	file    *rows.File
	parquet *datacolumn.File

	schema  *arrow.Schema        // of the result
	columns []*datacolumn.Column // those of the result, nil for partition columns; then those of row tracking
	// constants is parallel to the result. It has partition values, as arrays of length 1; nil for other columns.
	constants    []arrow.Array
	ids, commits *tracked // nil unless asked for, or if the file has none

	selected *rows.Selection // the wanted rows; nil means those of o.Among that aren't deleted
	// cursor is nil unless o.Among has few rows. Callers that read more have reserved memory for the whole file.
	cursor *datacolumn.Cursor

	group   *datacolumn.Group // nil until the current row group has a wanted row
	noIndex bool              // the file's page index is wrong
	wanted  []uint64          // buffer for live
	kept    []int             // buffer: the wanted rows among those that were read
}

func (r *fileReader) release() {
	r.closeGroup()
	datacolumn.Release(r.constants)
}

func (r *fileReader) closeGroup() {
	r.group.Close()
	r.group = nil
}

func (r *fileReader) open(l rows.Limits) (err error) {
	limits := leaf.Limits{MaxFooterBytes: l.MaxFooterBytes, MaxPageBytes: l.MaxPageBytes, MaxRows: l.MaxRows}
	if r.parquet, err = datacolumn.Open(r.file.Data, r.file.Data.Size(), limits, r.t.schema, r.o.Zone); err != nil {
		return err
	}
	if err := r.prepare(); err != nil {
		return err
	}
	if r.o.Among == nil || r.o.Among.Cardinality() > datacolumn.MaxSparse(r.parquet.Rows) {
		return nil
	}
	wanted := r.parquet.GroupsOf(datacolumn.RunsOf(r.o.Among))
	plans, err := r.parquet.Plan(r.ctx, r.columns, wanted, true)
	r.cursor = datacolumn.NewCursor(plans)
	return err
}

// prepare checks the vectors against the footer, and finds the columns.
func (r *fileReader) prepare() (err error) {
	for _, v := range []*deletionvector.Vector{r.file.Deleted, r.o.Among} {
		if last, ok := v.Max(); ok && last >= r.parquet.Rows {
			return fmt.Errorf("a vector names row %d of a file with %d rows", last, r.parquet.Rows)
		}
	}
	if r.o.Among != nil {
		r.o.Among = r.o.Among.AndNot(r.file.Deleted)
	}
	if err := r.chooseColumns(); err != nil {
		return err
	}
	if r.o.Tracking {
		if r.ids, err = r.tracked(propRowIDs, r.add.BaseRowID, 1); err != nil {
			return err
		}
		r.commits, err = r.tracked(propCommitVersions, r.add.DefaultRowCommitVersion, 0)
	}
	return err
}

// chooseColumns finds the columns of the result.
func (r *fileReader) chooseColumns() error {
	names := r.o.Columns
	if names == nil {
		for _, f := range r.t.schema.Fields {
			names = append(names, f.Name)
		}
	}
	var chosen []arrow.Field
	for _, name := range names {
		c, err := r.t.schema.Lookup(name)
		if err != nil {
			return err
		}
		i := indexOf(r.t.columns, name)
		if i < 0 { // as in ArrowSchema, the column is left out, unless that would lose values
			node, err := r.parquet.Child(r.parquet.Root, c.Field)
			if err == nil && (r.o.Columns != nil || node != nil && c.Type.Kind != schema.Void) {
				err = fmt.Errorf("the column has type %s, which Arrow lacks", c.Type)
			}
			if err != nil {
				return datacolumn.ColumnError(c.String(), err)
			}
			continue
		}
		if r.o.Stored && c.Partition && !slices.Contains(r.t.fileColumns, i) {
			continue
		}
		var column *datacolumn.Column
		var constant arrow.Array
		if c.Partition {
			constant, err = r.t.partitionValue(c, r.add.PartitionValues, r.o.Zone, r.o.Allocator)
		} else {
			column, err = r.t.fileColumn(r.parquet, c, i)
		}
		if err != nil {
			return err
		}
		r.columns = append(r.columns, column)
		r.constants = append(r.constants, constant)
		chosen = append(chosen, r.t.arrow.Field(i))
	}
	r.schema = arrow.NewSchema(chosen, nil)
	return nil
}

// partitionValue returns the value of a partition column as an array of length 1. The caller releases it.
func (t *Table) partitionValue(c *schema.Column, values map[string]*string, zone *time.Location, mem memory.Allocator,
) (arrow.Array, error) {
	value, upper, err := datacolumn.PartitionValue(t.schema, c, values, zone, mem)
	if upper != nil {
		upper.Release()
		value.Release()
		err = fmt.Errorf("the time zone of the partition value %s is unknown", *values[c.Physical[0]])
	}
	if err != nil {
		return nil, datacolumn.ColumnError(c.String(), err)
	}
	return value, nil
}

// fileColumn finds c, which is at position i of the table's columns, in a data file.
func (t *Table) fileColumn(f *datacolumn.File, c *schema.Column, i int) (*datacolumn.Column, error) {
	node, err := f.Locate(c)
	if err == nil && node == nil && !c.Nullable && !c.Partition {
		err = datacolumn.ErrRequired
	}
	if err != nil {
		return nil, datacolumn.ColumnError(c.String(), err)
	}
	return f.Values(node, t.columns[i].Type, t.arrow.Field(i).Type, c.String())
}

// readGroup reads row group g, which has the given rows of the file.
func (r *fileReader) readGroup(g int, all span, emit func(*Rows) bool) error {
	defer r.closeGroup()
	for at := all.from; ; {
		if err := r.ctx.Err(); err != nil {
			return err
		}
		var batch *Rows
		var spans []span
		err := leaf.Guard(func() (err error) {
			if spans, err = r.readSpans(g, all, at); err == nil && len(spans) > 0 {
				batch, err = r.rows(spans)
			}
			return err
		})
		// Some writers' page indexes are wrong, and their pages are right.
		if errors.Is(err, leaf.ErrIndex) && !r.noIndex {
			r.noIndex = true
			r.closeGroup()
			continue
		}
		if err != nil || batch == nil {
			return err
		}
		r.cursor.Detach()
		more := emit(batch)
		batch.Release()
		if !more {
			return errStopped
		}
		at = spans[len(spans)-1].to
	}
}

// readSpans reads the spans of the next batch, from row at on. It returns none if no other row of the row group is
// wanted.
func (r *fileReader) readSpans(g int, all span, at int64) (spans []span, err error) {
	for r.group == nil || r.group.Room() > 0 {
		next := r.next(at, all.to)
		if next.empty() {
			break
		}
		if r.group == nil {
			if r.group, err = r.openGroup(g); err != nil {
				return nil, err
			}
		}
		n, err := r.group.Read(next.from-all.from, min(int(next.to-next.from), r.group.Room()))
		if err != nil {
			return nil, err
		}
		at = next.from + int64(n)
		spans = append(spans, span{next.from, at})
		if at < next.to { // the rows are large
			break
		}
	}
	return spans, nil
}

// openGroup begins to read the wanted rows of row group g.
func (r *fileReader) openGroup(g int) (*datacolumn.Group, error) {
	skips := r.o.Among != nil || r.selected != nil && r.selected.Count() < r.selected.Len
	o := datacolumn.GroupOptions{Allocator: r.o.Allocator, UseIndex: skips && !r.noIndex}
	o.Codes = o.UseIndex
	if r.cursor != nil {
		return r.cursor.OpenGroup(r.ctx, g, r.columns, o)
	}
	return r.parquet.OpenGroup(r.ctx, g, r.columns, o)
}

// rows returns the wanted rows of the spans that were read.
func (r *fileReader) rows(spans []span) (_ *Rows, err error) {
	var positions []int64 // only if they are needed
	if r.o.Positions || r.o.Tracking {
		positions = make([]int64, 0, spans[0].to-spans[0].from)
	}
	read, wanted := 0, 0
	for _, s := range spans {
		read, wanted = read+int(s.to-s.from), wanted+int(r.live(s).Count())
	}
	kept, before := r.kept[:0], 0
	if wanted < read {
		kept = slices.Grow(kept, wanted+wanted/4)
	}
	for _, s := range spans {
		if wanted == read && positions == nil {
			break
		}
		for word, bitmap := range r.live(s) {
			for ; bitmap != 0; bitmap &= bitmap - 1 {
				i := 64*word + bits.TrailingZeros64(bitmap)
				kept = append(kept, before+i)
				if positions != nil {
					positions = append(positions, s.from+int64(i))
				}
			}
		}
		before += int(s.to - s.from)
	}
	r.kept = kept
	if wanted == read {
		kept = nil
	}
	arrays, err := r.group.Arrays(kept)
	if err != nil {
		return nil, err
	}
	defer datacolumn.Release(arrays)
	for i, a := range arrays {
		if a != nil {
			continue
		}
		if arrays[i], err = datacolumn.Repeat(r.constants[i], wanted, r.o.Allocator); err != nil {
			return nil, err
		}
	}
	result := &Rows{RecordBatch: array.NewRecordBatch(r.schema, arrays[:len(r.constants)], int64(wanted))}
	if result.IDs, err = r.ids.of(positions, arrays, r.o.Allocator); err == nil {
		result.CommitVersions, err = r.commits.of(positions, arrays, r.o.Allocator)
	}
	if err != nil {
		result.Release()
		return nil, err
	}
	if r.o.Positions {
		b := array.NewInt64Builder(r.o.Allocator)
		defer b.Release()
		b.AppendValues(positions, nil)
		result.Positions = b.NewInt64Array()
	}
	return result, nil
}
