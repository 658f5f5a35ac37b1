package datafile

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// Options control how data files are written. The zero value works.
type Options struct {
	Allocator memory.Allocator // allocates all Arrow buffers; nil means memory.DefaultAllocator
	// MemoryBytes limits the memory for rows that are not written yet, with any number of partitions; 0 means 256 MiB.
	// When it is used up, files are finished, and their partitions get new ones. So sort large inputs by partition.
	MemoryBytes int64
	// FileBytes is the size at which a file is closed and another one is begun; 0 means 1 GiB.
	FileBytes int64
	// RowGroupBytes is the size of a row group before it is encoded; 0 means 64 MiB.
	RowGroupBytes int64
	// Parquet changes how files are encoded, by the properties of Arrow's Parquet writer: compression, encodings, Bloom
	// filters and so on. They override the table's properties. Encryption and the encoding ALP are refused.
	Parquet []parquet.WriterProperty
}

const defaultRowGroupBytes = 64 << 20

func (o Options) withDefaults() Options {
	o.Allocator = zeroed.Allocator(o.Allocator)
	o.MemoryBytes = cmp.Or(o.MemoryBytes, budget.DefaultWrite)
	o.FileBytes = cmp.Or(o.FileBytes, 1<<30)
	o.RowGroupBytes = cmp.Or(o.RowGroupBytes, defaultRowGroupBytes)
	return o
}

// Write writes rows to new data files, one for each partition, and returns the add actions to commit. If it fails, it
// leaves no file behind.
func (t *Table) Write(
	ctx context.Context, store logstore.Store, o Options, batches iter.Seq2[arrow.RecordBatch, error],
) ([]*action.Add, error) {
	w := t.NewWriter(ctx, store, o)
	defer w.Abort()
	for batch, err := range batches {
		if err != nil {
			return nil, err
		}
		if err := w.Write(batch); err != nil {
			return nil, err
		}
	}
	return w.Close()
}

// A Writer writes rows to new data files of a table. It is not safe for concurrent use. After an error, all its files
// are gone, and every later call returns the same error.
type Writer struct {
	t     *Table
	ctx   context.Context
	store logstore.Store
	o     Options

	into     *action.Add          // for a mover: a file of the partition that gets all rows
	expected int64                // for a sorted mover: about the most bytes of a file; 0 if unknown
	open     map[string]*partFile // by partition, see appendKey
	waiting  waiting
	brief    recycle.Allocator // for rows that are released as soon as the encoder has copied them
	cores    encoder.Cores     // of all open files together
	files    int               // number of files begun
	done     []*action.Add
	failed   error
	closed   bool
}

// NewWriter returns a writer for a store that has the table's files. Call Close to get the add actions, or Abort to
// delete what was written. All work ends with an error once ctx is done.
func (t *Table) NewWriter(ctx context.Context, store logstore.Store, o Options) *Writer {
	store = hedge.Store(store)
	w := &Writer{
		t: t, ctx: ctx, store: store, o: o.withDefaults(), open: map[string]*partFile{}, closed: t.unwritable != nil,
		failed: t.unwritable,
	}
	w.cores = encoder.NewCores(w.o.MemoryBytes / 8)
	w.brief = recycle.Allocator{
		Allocator: w.o.Allocator, MaxFreeBytes: int(min(w.o.MemoryBytes/32, 8<<20)), Clear: true,
	}
	return w
}

// NewMover is like NewWriter, but writes rows that the table has already: those of data files that were read with
// [ReadOptions].Stored, and that are in the same partition as the given one. It takes over the partition values as they
// are in the log, with NULL for a missing one. It doesn't check the table's constraints again.
func (t *Table) NewMover(ctx context.Context, store logstore.Store, o Options, like *action.Add) *Writer {
	moved := *t
	moved.partitions = nil
	moved.rules = nil
	moved.moves = true
	w := moved.NewWriter(ctx, store, o)
	w.into = like
	return w
}

// NewSortedMover is like NewMover, and declares in its files that they are sorted. The caller must write the rows in
// the order of the table's declared key (property deltaskip.keys): ascending, with NULL first. The Size of like is
// about the most that a file will have, or 0 if that is unknown. It saves memory with stores that can't stream.
func (t *Table) NewSortedMover(ctx context.Context, store logstore.Store, o Options, like *action.Add) *Writer {
	sorted := *t
	sorted.sorted = true
	w := sorted.NewMover(ctx, store, o, like)
	w.expected = like.Size
	return w
}

// Size returns the approximate size of all files so far, in bytes.
func (w *Writer) Size() (bytes int64) {
	for _, add := range w.done {
		bytes += add.Size
	}
	for _, f := range w.open {
		f.parquet.Settle()
		bytes += f.written()
	}
	return bytes
}

var errClosed = errors.New("the writer is closed")

// Write writes the rows of a batch, which it doesn't keep. An error about the rows is a [*RowError].
func (w *Writer) Write(batch arrow.RecordBatch) error { return w.WriteRows(&Rows{RecordBatch: batch}) }

// WriteRows is like Write, but also stores the row ids and commit versions that rows have, so that they keep them.
// Where one is NULL, the row gets a new one when it is committed: leave out the commit versions of rows that you have
// changed.
func (w *Writer) WriteRows(rows *Rows) error {
	if w.closed {
		return cmp.Or(w.failed, errClosed)
	}
	if err := w.write(rows); err != nil {
		return w.fail(err)
	}
	return nil
}

func (w *Writer) write(rows *Rows) error {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	stored, err := w.t.conform(rows.RecordBatch, w.o.Allocator)
	if err != nil {
		return err
	}
	defer stored.release()
	r := w.t.records(stored)
	defer r.release()
	if r.tracked, err = w.t.tracking(rows, w.o.Allocator); err != nil {
		return err
	}
	return w.distribute(r)
}

// turnRows is the mean number of rows that a partition writes before the next one has its turn.
const turnRows = 512

// distribute writes rows to the files of their partitions, or lets them wait. Partitions whose rows are mixed go
// through the batch together, so that the first one loads a stretch of it into the processor's cache for all.
func (w *Writer) distribute(r *records) error {
	queue := r.groups()
	stretch := turnRows * min(len(queue), maxOpenFiles)
	var later []*partitionRows
	for ; len(queue) > 0; queue = queue[1:] {
		g := queue[0]
		if w.open[g.key] == nil && (!w.hasRoom() || w.waiting.has(g.key)) {
			later = append(later, g)
			continue
		}
		// When memory gets short, a file may soon be finished, and should have all its rows by then.
		if g.rows != nil && w.held() < w.o.MemoryBytes/2 {
			if rest := g.cut(stretch); rest != nil {
				queue = append(queue, rest)
			}
		}
		if err := w.append(r, g); err != nil {
			return err
		}
		if err := w.shrink(); err != nil {
			return err
		}
	}
	if len(later) > 0 {
		return w.wait(r, later)
	}
	return nil
}

// append writes the rows of a group to the file of their partition. It begins the file if none is open.
func (w *Writer) append(r *records, g *partitionRows) (err error) {
	f := w.open[g.key]
	if f == nil {
		if f, err = w.begin(r, g); err != nil {
			return err
		}
	}
	columns := slices.Concat(r.columns, r.tracked)
	if g.rows == nil {
		for i, a := range columns {
			columns[i] = array.NewSlice(a, int64(g.from), int64(g.to))
		}
		defer datacolumn.Release(columns)
	}
	if err := f.write(columns, g.rows); err != nil {
		return err
	}
	return w.keepLimits(f)
}

// keepLimits ends a row group or the file if the rows that were just written to a file have filled it.
func (w *Writer) keepLimits(f *partFile) error {
	full := f
	if f.parquet.GroupBytes() < w.o.RowGroupBytes {
		full = w.crowding()
	}
	if full != nil {
		if err := full.parquet.EndRowGroup(); err != nil {
			return full.failed(err)
		}
	}
	if f.written() >= w.o.FileBytes {
		return w.finish(f)
	}
	return nil
}

// crowding returns the file with the largest row group if those of several files together take an eighth of the memory,
// and if that row group is large enough to end. Otherwise it returns nil. So memory doesn't grow with the input.
func (w *Writer) crowding() (largest *partFile) {
	var total, most int64
	for _, f := range w.open {
		memory := f.parquet.GroupMemory()
		total += memory
		if memory > most {
			largest, most = f, memory
		}
	}
	if len(w.open) == 1 || total < w.o.MemoryBytes/8 || most < 2*largeGroupBytes {
		return nil
	}
	return largest
}

// held returns the approximate number of bytes that the writer has in memory.
func (w *Writer) held() int64 {
	total := w.waiting.bytes
	for _, f := range w.open {
		total += f.held()
	}
	return total
}

// drain frees the memory that it can without finishing a file. More cores have more pages in flight, which crowding
// doesn't see until they are waited for.
func (w *Writer) drain() error {
	for _, f := range w.open {
		f.parquet.Wait()
	}
	for f := w.crowding(); f != nil; f = w.crowding() {
		if err := f.parquet.EndRowGroup(); err != nil {
			return f.failed(err)
		}
		f.parquet.Wait()
	}
	return nil
}

// shrink finishes files until the writer is within its limit of memory.
func (w *Writer) shrink() error {
	if w.held() <= w.o.MemoryBytes {
		return nil
	}
	if err := w.drain(); err != nil {
		return err
	}
	for w.held() > w.o.MemoryBytes && len(w.open)+len(w.waiting.partitions) > 0 {
		if len(w.waiting.partitions) > 0 {
			// Writing only the rows that wait would leave them less memory each time, and so ever smaller files.
			return w.flush()
		}
		var largest *partFile
		for _, f := range w.open {
			if largest == nil || f.held() > largest.held() {
				largest = f
			}
		}
		if err := w.finish(largest); err != nil {
			return err
		}
	}
	return nil
}

// finish completes files at the same time, and keeps their add actions.
func (w *Writer) finish(files ...*partFile) error {
	adds := make([]*action.Add, len(files))
	var closing errgroup.Group
	for i, f := range files {
		delete(w.open, f.key)
		closing.Go(func() (err error) {
			adds[i], err = f.close()
			return err
		})
	}
	err := closing.Wait()
	for _, add := range adds {
		if add != nil { // even if the outcome is unknown, so that the file is deleted
			w.done = append(w.done, add)
		}
	}
	return err
}

// finishOpen completes all open files.
func (w *Writer) finishOpen() error {
	return w.finish(slices.SortedFunc(maps.Values(w.open), func(a, b *partFile) int {
		return cmp.Compare(a.number, b.number)
	})...)
}

// Close completes all files and returns their add actions.
func (w *Writer) Close() ([]*action.Add, error) {
	if w.closed {
		return nil, cmp.Or(w.failed, errClosed)
	}
	if err := w.flush(); err != nil {
		return nil, w.fail(err)
	}
	w.closed = true
	w.brief.Close()
	return w.done, nil
}

// Abort deletes everything that was written. It does nothing after Close has returned the add actions.
func (w *Writer) Abort() {
	if !w.closed {
		w.fail(errClosed)
	}
}

// fail deletes all files, and makes err the result of all later calls.
func (w *Writer) fail(err error) error {
	w.closed, w.failed = true, err
	for _, f := range w.open {
		f.discard()
	}
	clear(w.open)
	w.waiting.release()
	w.brief.Close()
	if written := w.done; len(written) > 0 {
		cleanup.Run(w.ctx, func(ctx context.Context) { _ = Delete(ctx, w.store, written...) })
	}
	w.done = nil
	return err
}

// deletesAtOnce is how many files Delete deletes at a time. So a request that hangs doesn't keep the other files.
const deletesAtOnce = 16

// Delete deletes data files that were written but not committed. Call it only if a commit is known to have failed:
// never after an error that matches conflict.ErrOutcomeUnknown.
func Delete(ctx context.Context, store logstore.Store, adds ...*action.Add) error {
	store = hedge.Store(store)
	ctx, cancel := alarm.WithTimeout(ctx, cleanup.Limit)
	defer cancel()
	failed := make([]error, len(adds))
	var deleting errgroup.Group
	deleting.SetLimit(deletesAtOnce)
	for i, a := range adds {
		deleting.Go(func() error {
			failed[i] = host.Guard(func() error { return deleteFile(ctx, store, a) })
			return nil
		})
	}
	_ = deleting.Wait()
	return errors.Join(failed...)
}

func deleteFile(ctx context.Context, store logstore.Store, a *action.Add) error {
	name, err := action.FileName(a.Path)
	if err == nil {
		err = store.Delete(ctx, name)
	}
	if errors.Is(err, logstore.ErrNotFound) {
		return nil
	}
	return err
}
