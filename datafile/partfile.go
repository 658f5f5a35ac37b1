package datafile

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/store/sink"
)

// A partFile is a data file being written.
type partFile struct {
	w      *Writer
	number int
	key    string // of its partition
	name   string // relative to the table's root
	values map[string]*string
	began  time.Time // the date of its add, because S3 dates an upload by its beginning, and vacuums go by that

	upload  upload
	format  *encoder.Format
	parquet *encoder.Writer

	stats  *statistics      // counts rows and NULLs
	bounds map[*node]bounds // taken from stats until the file is closed, because the encoder finds the bounds anyway
}

// An upload passes the encoder's bytes to a sink. The encoder's goroutines use the sink until the encoder is closed.
type upload struct {
	sink  *sink.Sink
	held  atomic.Int64 // the sink's memory after the last write
	limit atomic.Int64 // for that memory
}

func (u *upload) Write(p []byte) (int, error) {
	u.sink.Limit(u.limit.Load())
	n, _ := u.sink.Write(p)
	u.held.Store(int64(u.sink.Held()))
	return n, u.sink.Err
}

// newName returns a name for a new file, given the folder of its partition.
func (t *Table) newName(dir string, number int) string {
	dir = asciiFolder(dir, t.schema.PartitionColumns)
	if prefix := t.newPrefix(); prefix != "" { // as in Spark, it takes the place of the partition's folder
		dir = prefix + "/"
	}
	return filename.New(t.id, dir, number)
}

// MovedName returns a name that a mover could choose for the rows of a file.
func (t *Table) MovedName(like *action.Add) string { return t.newName(folderOf(like), 0) }

// begin begins the file of a group's partition.
func (w *Writer) begin(r *records, g *partitionRows) (*partFile, error) {
	values, dir, err := w.t.partition(r, g.from)
	if err != nil {
		return nil, err
	}
	if w.into != nil {
		values = datacolumn.WithNulls(w.t.schema, w.into.PartitionValues)
		dir = folderOf(w.into)
	}
	f := &partFile{
		w: w, number: w.files, key: g.key, values: values, stats: w.t.newStatistics(), bounds: map[*node]bounds{},
	}
	types := w.t.fileTypes
	if len(r.tracked) > 0 {
		types = w.t.trackedTypes
	}
	if f.format, err = w.t.formats.of(types, w.t.sorted, w.o.Parquet); err != nil {
		return nil, err
	}
	for _, n := range f.stats.leaves() {
		if n.bounds != nil {
			f.bounds[n], n.bounds = n.bounds, nil
		}
	}
	w.files++
	f.began = time.Now()
	f.name = w.t.newName(dir, f.number)
	if f.upload.sink, err = sink.Create(w.ctx, w.store, f.name); err != nil {
		return nil, err
	}
	f.upload.sink.Limit(w.o.MemoryBytes / 4)
	f.upload.sink.Expect(w.expected)
	f.parquet = f.format.NewWriter(&f.upload)
	f.parquet.Cores = w.cores
	w.open[f.key] = f
	for _, open := range w.open { // the parts that wait for a distant store share a quarter of the memory
		open.upload.limit.Store(w.o.MemoryBytes / 4 / int64(len(w.open)))
	}
	return f, nil
}

// folderOf returns the folder of a file, with a slash at its end, or nothing if the file is outside the table.
func folderOf(add *action.Add) string {
	name, err := action.FileName(add.Path)
	if err != nil {
		return ""
	}
	return name[:strings.LastIndexByte(name, '/')+1]
}

// write appends the rows at some positions, given the columns of the data file. nil means all rows.
func (f *partFile) write(columns []arrow.Array, positions []int) error {
	n := columns[0].Len()
	f.stats.add(columns[:len(f.w.t.files)], n, positions)
	if err := f.parquet.WriteSome(columns, n, positions); err != nil {
		return f.failed(err)
	}
	return nil
}

func (f *partFile) failed(err error) error {
	return filename.Wrap("writing", f.name, err)
}

// written returns the approximate size of the file.
func (f *partFile) written() int64 { return f.parquet.Size() }

// held returns the approximate number of bytes that the file takes in memory.
func (f *partFile) held() int64 { return f.parquet.Held() + f.upload.held.Load() }

// close completes the file and returns its add action. It also returns one if the file may exist in spite of an error.
func (f *partFile) close() (*action.Add, error) {
	file := f.upload.sink
	if err := f.parquet.Close(); err != nil {
		file.Discard()
		return nil, f.failed(err)
	}
	for n, b := range f.bounds {
		if leaf := f.format.Leaf(n.column.Physical); leaf >= 0 { // a column that the file lacks has only NULLs
			extremes := f.parquet.Extremes(leaf)
			b.add(extremes, nil)
			extremes.Release()
		}
		n.bounds = b
	}
	add := f.w.t.add(f.name, file.Size, f.began, f.values, f.stats)
	f.tagKeyBounds(add)
	if err := file.Commit(); err != nil {
		file.Discard()
		return add, err
	}
	return add, nil
}

// tagKeyBounds records the bounds of a declared key that statistics can't tell. Without them, a search for a key would
// open every file of the table.
func (f *partFile) tagKeyBounds(add *action.Add) {
	for _, c := range f.w.t.keys {
		leaf := f.format.Leaf(c.Physical)
		if !declared.NeedsBoundsTag(c) || leaf < 0 {
			continue
		}
		extremes := f.parquet.Extremes(leaf)
		switch a := extremes.(type) {
		case *array.Binary:
			if a.Len() == 2 {
				declared.TagBounds(add, c, a.ValueString(0), a.ValueString(1))
			}
		case *array.String:
			if a.Len() == 2 {
				declared.TagBounds(add, c, a.Value(0), a.Value(1))
			}
		}
		extremes.Release()
	}
}

// discard drops the file.
func (f *partFile) discard() {
	f.parquet.Abort()
	f.upload.sink.Discard()
}

func (t *Table) add(name string, size int64, modified time.Time, values map[string]*string, s *statistics) *action.Add {
	return &action.Add{
		Path: filename.Escape(name), PartitionValues: values, Size: size, ModificationTime: modified.UnixMilli(),
		DataChange: true, Stats: s.json(),
	}
}
