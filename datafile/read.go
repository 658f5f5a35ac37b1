package datafile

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

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filecache"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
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
	// Keys restricts the result to the rows that have one of these keys; nil means all rows. The batch has the key
	// columns, by their names. A key with a NULL equals no row.
	//
	// Only the pages whose bounds include a key are read. If the source is the DataFiles of a committer, a file
	// whose bounds don't help gets an index in its cache.
	Keys arrow.RecordBatch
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

// Read reads the rows of a data file as the table has them now: its batches have the schema of [Table.ArrowSchema], or
// the chosen columns. This holds for files of any age, and of any writer. Columns that the file lacks are NULL. A value
// that can't be read exactly is an error, which names the file and the column.
//
// Rows are in the order of the file. Each batch is valid until the next iteration; call Retain to keep it. Iteration
// stops at the first error.
func (t *Table) Read(ctx context.Context, source rows.Source, add *action.Add, o ReadOptions) iter.Seq2[*Rows, error] {
	return func(yield func(*Rows, error) bool) {
		err := t.read(ctx, source, add, o, func(r *fileReader, group int, all datacolumn.Run) error {
			return r.readGroup(group, all, func(r *Rows) bool { return yield(r, nil) })
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, filename.Wrap("reading", add.Path, err))
		}
	}
}

// errStopped reports that the caller stopped the iteration.
var errStopped = errors.New("stopped")

// read opens a data file, and calls visit for each row group with its rows.
func (t *Table) read(
	ctx context.Context, source rows.Source, add *action.Add, o ReadOptions,
	visit func(r *fileReader, group int, all datacolumn.Run) error,
) (err error) {
	o.Allocator, o.Zone = zeroed.Allocator(o.Allocator), cmp.Or(o.Zone, t.zone)
	if o.Keys != nil {
		found, err := t.findKeys(ctx, source, add, o)
		if err != nil || found.Cardinality() == 0 {
			return err
		}
		o.Among = found
	}
	file, closeFile, err := source.Open(ctx, add)
	if err != nil {
		return err
	}
	defer closeFile()
	defer func() {
		if !errors.Is(err, errStopped) && !errors.Is(err, errNotCopied) {
			filecache.Doubt(ctx, source.Table, file.Data, err)
		}
	}()
	r := &fileReader{t: t, ctx: ctx, o: o, add: add}
	defer func() { r.Cursor.Close() }()
	if err := leaf.Guard(func() error { return r.open(file, source.Limits) }); err != nil {
		return err
	}
	var first int64
	for g := range r.File.RowGroups() {
		end := first + r.File.GroupRows(g)
		if err := visit(r, g, datacolumn.Run{From: first, To: end}); err != nil {
			return err
		}
		first = end
	}
	return nil
}

// A fileReader reads one data file.
type fileReader struct {
	t   *Table
	ctx context.Context
	o   ReadOptions
	add *action.Add

	// Decoder has the columns of the result, and then those of row tracking. It has a cursor only if o.Among has few
	// rows. Callers that read more have reserved memory for the whole file.
	datacolumn.Decoder
	schema       *arrow.Schema // of the result
	ids, commits *tracked      // nil unless asked for, or if the file has none
}

func (r *fileReader) open(file *rows.File, l rows.Limits) (err error) {
	limits := leaf.Limits{MaxFooterBytes: l.MaxFooterBytes, MaxPageBytes: l.MaxPageBytes, MaxRows: l.MaxRows}
	if r.File, err = datacolumn.Open(file.Data, file.Data.Size(), limits, r.t.schema, r.o.Zone); err != nil {
		return err
	}
	if err := r.prepare(file.Deleted); err != nil {
		return err
	}
	among := r.Wanted.Among
	if among == nil || among.Cardinality() > datacolumn.MaxSparse(r.File.Rows) {
		return nil
	}
	wanted := r.File.GroupsOf(datacolumn.RunsOf(among))
	plans, err := r.File.Plan(r.ctx, r.Columns, wanted, true)
	r.Cursor = datacolumn.NewCursor(plans)
	return err
}

// prepare checks the vectors against the footer, and finds the columns.
func (r *fileReader) prepare(deleted *deletionvector.Vector) (err error) {
	r.Allocator = r.o.Allocator
	r.Wanted = datacolumn.Mask{Among: r.o.Among, Deleted: deleted}
	if err := r.Wanted.Check(r.File); err != nil {
		return err
	}
	if r.o.Among != nil {
		r.Wanted = datacolumn.Mask{Among: r.o.Among.AndNot(deleted)}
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
		positions := r.t.arrow.FieldIndices(c.Field.Name)
		if len(positions) == 0 { // as in ArrowSchema, the column is left out, unless that would lose values
			node, err := r.File.Child(r.File.Root, c.Field)
			if err == nil && (r.o.Columns != nil || node != nil && c.Type.Kind != schema.Void) {
				err = fmt.Errorf("the column has type %s, which Arrow lacks", c.Type)
			}
			if err != nil {
				return datacolumn.ColumnError(c.String(), err)
			}
			continue
		}
		i := positions[0]
		if r.o.Stored && c.Partition && !slices.Contains(r.t.fileColumns, i) {
			continue
		}
		var column *datacolumn.Column
		var constant arrow.Array
		if c.Partition {
			mem := memory.NewGoAllocator() // the value needs no release, so it outlasts every use of a [Reader]
			constant, err = datacolumn.ExactPartitionValue(r.t.schema, c, r.add.PartitionValues, r.o.Zone, mem)
		} else {
			column, err = r.t.fileColumn(r.File, c, i)
		}
		if err != nil {
			return err
		}
		r.Columns = append(r.Columns, column)
		r.Constants = append(r.Constants, constant)
		chosen = append(chosen, r.t.arrow.Field(i))
	}
	r.schema = arrow.NewSchema(chosen, nil)
	return nil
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
func (r *fileReader) readGroup(g int, all datacolumn.Run, emit func(*Rows) bool) error {
	return r.Decode(r.ctx, datacolumn.WholeGroup(g, all), func(b *datacolumn.Batch) error {
		var some *Rows
		err := leaf.Guard(func() (err error) {
			some, err = r.rows(b)
			return err
		})
		if err != nil {
			return err
		}
		defer some.Release()
		r.Cursor.Detach()
		if !emit(some) {
			return errStopped
		}
		return nil
	})
}

// rows returns a batch as the caller gets it.
func (r *fileReader) rows(b *datacolumn.Batch) (_ *Rows, err error) {
	var positions []int64
	if r.o.Positions || r.o.Tracking {
		positions = b.Positions()
	}
	arrays := b.Arrays
	result := &Rows{RecordBatch: array.NewRecordBatch(r.schema, arrays[:len(r.Constants)], int64(b.Len))}
	if result.IDs, err = r.ids.of(positions, arrays, r.o.Allocator); err == nil {
		result.CommitVersions, err = r.commits.of(positions, arrays, r.o.Allocator)
	}
	if err != nil {
		result.Release()
		return nil, err
	}
	if r.o.Positions {
		builder := array.NewInt64Builder(r.o.Allocator)
		defer builder.Release()
		builder.AppendValues(positions, nil)
		result.Positions = builder.NewInt64Array()
	}
	return result, nil
}
