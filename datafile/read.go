package datafile

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/compute"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/arrow/scalar"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/datacolumn"
	"github.com/deltaskip/deltaskip/internal/leaf"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
	"github.com/deltaskip/deltaskip/schema"
)

// ReadOptions choose what [Table.Read] reads. The zero value reads all columns of all rows that aren't deleted.
type ReadOptions struct {
	Allocator memory.Allocator // allocates all Arrow buffers; nil means memory.DefaultAllocator
	// Columns are the names of the columns to read, in the order in which the batches have them; nil means all columns.
	Columns []string
	// Stored leaves out the partition columns, unless data files have them. [Table.NewMover] takes such rows. Columns must be nil.
	Stored bool
	// Among restricts the result to these rows, by their position in the file; nil means all rows. Rows that the deletion vector
	// has are never read.
	Among *deletionvector.Vector
	// Positions asks for the position of each row.
	Positions bool
	// Tracking asks for the row ids and commit versions of row tracking.
	Tracking bool
	// Zone is the session time zone of the writers, as in [rows.Options]. It only matters for partition values that are timestamps
	// without a time zone, which can't be read if it is nil.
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
		n += sizeOf(c)
	}
	return n
}

// readRows is the number of rows that are read at once, unless they are large.
const readRows = 8192

// Read reads the rows of a data file as the table has them now: its batches have the schema of [Table.ArrowSchema], or the chosen
// columns. This holds for files of any age, and of any writer. Columns that the file lacks are NULL. A value that can't be read
// exactly is an error, which names the file and the column.
//
// Rows are in the order of the file. Each batch is valid until the next iteration; call Retain to keep it. Iteration stops at the
// first error.
func (t *Table) Read(ctx context.Context, source rows.Source, add *action.Add, o ReadOptions) iter.Seq2[*Rows, error] {
	return func(yield func(*Rows, error) bool) {
		if err := t.read(ctx, source, add, o, func(r *Rows) bool { return yield(r, nil) }); err != nil && !errors.Is(err, errStopped) {
			yield(nil, fmt.Errorf("datafile: reading %s: %w", add.Path, err))
		}
	}
}

// errStopped reports that the caller stopped the iteration.
var errStopped = errors.New("stopped")

func (t *Table) read(ctx context.Context, source rows.Source, add *action.Add, o ReadOptions, emit func(*Rows) bool) error {
	if o.Allocator == nil {
		o.Allocator = memory.DefaultAllocator
	}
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
	var first int64
	for g := range r.parquet.RowGroups() {
		end := first + r.parquet.GroupRows(g)
		if err := r.group(g, first, end, emit); err != nil {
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
	parquet *leaf.File

	schema  *arrow.Schema // of the result
	columns []readColumn
	ids     *tracked // nil unless asked for, or if the file has none
	commits *tracked
	fileColumns

	noIndex bool // the file's page index is wrong

	// The rest belongs to the current row group.
	readers []*leafReader // parallel to leaves
	at      int64         // the next row that they read, counted in the file
	stop    func()        // stops reading ahead; may be nil
}

// A readColumn is a column of the result.
type readColumn struct {
	constant arrow.Array // the partition value, as an array of length 1; nil for others
	*part                // nil for partition columns
}

func (r *fileReader) release() {
	r.closeGroup()
	for _, c := range r.columns {
		if c.constant != nil {
			c.constant.Release()
		}
	}
}

func (r *fileReader) open(l rows.Limits) (err error) {
	limits := leaf.Limits{MaxFooterBytes: l.MaxFooterBytes, MaxPageBytes: l.MaxPageBytes, MaxRows: l.MaxRows, RunBytes: maxAheadBytes}
	if r.parquet, err = leaf.Open(r.file.Data, r.file.Data.Size(), limits); err != nil {
		return err
	}
	for _, v := range []*deletionvector.Vector{r.file.Deleted, r.o.Among} {
		if last, ok := v.Max(); ok && last >= r.parquet.Rows {
			return fmt.Errorf("a vector names row %d of a file with %d rows", last, r.parquet.Rows)
		}
	}
	if r.o.Among != nil {
		r.o.Among = r.o.Among.AndNot(r.file.Deleted)
	}
	r.byID = r.t.schema.Configuration["delta.columnMapping.mode"] == "id"
	if r.byID && !datacolumn.HasIDs(r.parquet.Root) {
		return errors.New("the table's columns are found by field id, but the file has none")
	}
	if err := r.choose(); err != nil {
		return err
	}
	if r.o.Tracking {
		if r.ids, err = r.tracked(propRowIDs, r.add.BaseRowID, true); err != nil {
			return err
		}
		r.commits, err = r.tracked(propCommitVersions, r.add.DefaultRowCommitVersion, false)
	}
	return err
}

// choose finds the columns of the result.
func (r *fileReader) choose() error {
	fields := r.t.schema.Fields
	if r.o.Columns != nil {
		fields = make([]*schema.Field, len(r.o.Columns))
		for i, name := range r.o.Columns {
			c, err := r.t.schema.Lookup(name)
			if err != nil {
				return err
			}
			fields[i] = c.Field
		}
	}
	var chosen []arrow.Field
	for _, f := range fields {
		name := schema.QuoteName(f.Name)
		c, err := r.t.schema.Lookup(f.Name)
		if err != nil {
			return err
		}
		i, ok := r.t.arrow.FieldIndices(f.Name), true
		if ok = len(i) == 1; !ok { // Arrow has no type for the column
			node, err := datacolumn.Find(r.parquet.Root, f, r.byID)
			if err != nil {
				return columnError(name, err)
			}
			if r.o.Columns != nil || node != nil && f.Type.Kind != schema.Void {
				return columnError(name, fmt.Errorf("the column has type %s, which Arrow lacks", f.Type))
			}
			continue // as in ArrowSchema
		}
		if r.o.Stored && c.Partition && !slices.Contains(r.t.files, f) {
			continue
		}
		field := r.t.arrow.Field(i[0])
		column := readColumn{}
		if c.Partition {
			var upper arrow.Array
			column.constant, upper, err = datacolumn.PartitionValue(r.t.schema, c, r.add.PartitionValues, r.o.Zone, r.o.Allocator)
			if upper != nil {
				upper.Release()
				column.constant.Release()
				err = fmt.Errorf("the time zone of the partition value %s is unknown", *r.add.PartitionValues[c.Physical[0]])
			}
			if err != nil {
				return columnError(name, err)
			}
		} else if column.part, err = r.field(f, field.Type, r.parquet.Root, name, 0, 0); err != nil {
			return err
		}
		r.columns = append(r.columns, column)
		chosen = append(chosen, field)
	}
	r.schema = arrow.NewSchema(chosen, nil)
	return nil
}

// group reads a row group, which has the given rows of the file.
func (r *fileReader) group(g int, first, end int64, emit func(*Rows) bool) error {
	defer r.closeGroup()
	at := first // the next row of the readers
	for {
		var batch *Rows
		err := r.ctx.Err()
		if err == nil {
			err = leaf.Guard(func() (err error) {
				batch, err = r.batch(g, &at, end)
				return err
			})
		}
		if err != nil || batch == nil {
			return err
		}
		more := emit(batch)
		batch.Release()
		if !more {
			return errStopped
		}
	}
}

// batch reads the next rows of a row group, and moves at on. It returns nil if no other row is wanted.
func (r *fileReader) batch(g int, at *int64, end int64) (*Rows, error) {
	from := *at
	rows, err := r.located(g, at, end)
	if errors.Is(err, leaf.ErrIndex) && !r.noIndex { // some writers' page indexes are wrong, and their pages are right
		r.noIndex, *at = true, from
		r.closeGroup()
		return r.located(g, at, end)
	}
	return rows, err
}

// located is batch, which relies on the page index if there is one.
func (r *fileReader) located(g int, at *int64, end int64) (*Rows, error) {
	var spans []span
	blocks := make([][]leafBlock, len(r.leaves))
	defer func() {
		for _, b := range slices.Concat(blocks...) {
			b.release()
		}
	}()
	for read := int64(0); read < readRows; {
		next := r.next(*at, end)
		if next.empty() {
			break
		}
		if r.readers == nil {
			if err := r.openGroup(g); err != nil {
				return nil, err
			}
			r.at = end - r.parquet.GroupRows(g)
		}
		n := int(next.to - next.from)
		for _, l := range r.readers {
			err := l.skip(next.from - r.at)
			if err == nil {
				err = l.fill(n)
			}
			if err != nil {
				return nil, columnError(l.name, err)
			}
		}
		whole := true
		for _, l := range r.readers {
			if have := l.rows(); have < n {
				n, whole = have, false
			}
		}
		for i, l := range r.readers {
			b, err := l.take(n)
			if err != nil {
				return nil, columnError(l.name, err)
			}
			blocks[i] = append(blocks[i], b)
		}
		next.to = next.from + int64(n)
		r.at = next.to
		spans, *at, read = append(spans, next), next.to, read+int64(n)
		if !whole { // the rows are large
			break
		}
	}
	if len(spans) == 0 {
		return nil, nil
	}
	joined := make([]leafBlock, len(r.leaves))
	defer func() {
		for _, b := range joined {
			b.release()
		}
	}()
	for i, l := range r.leaves {
		var err error
		if joined[i], err = l.join(blocks[i], r.o.Allocator); err != nil {
			return nil, columnError(l.name, err)
		}
	}
	return r.rows(spans, joined)
}

func (r *fileReader) openGroup(g int) error {
	nodes := make([]*leaf.Node, len(r.leaves))
	for i, l := range r.leaves {
		nodes[i] = l.node
	}
	chunks, err := r.parquet.Chunks(g, nodes...)
	if err != nil {
		return err
	}
	var files []*leaf.File
	if files, r.stop, err = r.parquet.ReadAhead(r.ctx, chunks, r.aheadBytes()); err != nil {
		return err
	}
	r.readers = make([]*leafReader, 0, len(chunks))
	for i, c := range chunks {
		if r.o.Among != nil && !r.noIndex { // most pages are skipped
			if err := r.parquet.Locate(&c); err != nil {
				return err
			}
		}
		r.readers = append(r.readers, &leafReader{leafColumn: r.leaves[i], entries: c.Entries, column: files[i].Column(c, r.o.Allocator), mem: r.o.Allocator})
	}
	return nil
}

// aheadBytes returns how much of a row group is read ahead. If only some rows are wanted, each page is requested when it is
// needed.
func (r *fileReader) aheadBytes() int64 {
	if file, ok := r.file.Data.(logstore.File); !ok || logstore.Near(file) || r.o.Among != nil {
		return 0
	}
	return 64 << 20
}

func (r *fileReader) closeGroup() {
	for _, l := range r.readers {
		l.close()
	}
	r.readers = nil
	if r.stop != nil {
		r.stop()
		r.stop = nil
	}
}

// rows returns the wanted rows of some spans, given their entries.
func (r *fileReader) rows(spans []span, blocks []leafBlock) (_ *Rows, err error) {
	n := 0
	positions, indexes := array.NewInt64Builder(r.o.Allocator), array.NewInt64Builder(r.o.Allocator)
	defer positions.Release()
	defer indexes.Release()
	for _, s := range spans {
		live := r.live(s)
		for i := range int(s.to - s.from) {
			if live[i/64]>>(i%64)&1 != 0 {
				positions.Append(s.from + int64(i))
				indexes.Append(int64(n))
			}
			n++
		}
	}
	result := &Rows{Positions: positions.NewInt64Array()}
	kept := indexes.NewArray()
	defer kept.Release()
	defer func() {
		if err != nil {
			result.Release()
		}
	}()
	take := func(p *part) (arrow.Array, error) {
		all, err := p.array(blocks, n, r.o.Allocator)
		if err != nil || kept.Len() == n {
			return all, err
		}
		defer all.Release()
		return compute.TakeArray(compute.WithAllocator(r.ctx, r.o.Allocator), all, kept)
	}
	columns := make([]arrow.Array, 0, len(r.columns))
	defer func() {
		for _, c := range columns {
			c.Release()
		}
	}()
	for _, c := range r.columns {
		var a arrow.Array
		if c.part != nil {
			a, err = take(c.part)
		} else {
			a, err = repeat(c.constant, kept.Len(), r.o.Allocator)
		}
		if err != nil {
			return nil, err
		}
		columns = append(columns, a)
	}
	if result.IDs, err = r.ids.of(result.Positions, take, r.o.Allocator); err != nil {
		return nil, err
	}
	if result.CommitVersions, err = r.commits.of(result.Positions, take, r.o.Allocator); err != nil {
		return nil, err
	}
	result.RecordBatch = array.NewRecordBatch(r.schema, columns, int64(kept.Len()))
	if !r.o.Positions {
		result.Positions.Release()
		result.Positions = nil
	}
	return result, nil
}

// repeat returns an array with n copies of the value in one.
func repeat(one arrow.Array, n int, mem memory.Allocator) (arrow.Array, error) {
	value, err := scalar.GetScalar(one, 0)
	if err != nil {
		return nil, err
	}
	if value, ok := value.(scalar.Releasable); ok {
		defer value.Release()
	}
	return scalar.MakeArrayFromScalar(value, n, mem)
}
