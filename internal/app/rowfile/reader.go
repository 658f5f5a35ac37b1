package rowfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/text/encoding"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
)

// Options control how rows are read. The zero value works.
type Options struct {
	Format Format // "" means that the first bytes of each source decide
	// IgnoreExtra leaves out the columns that the schema lacks. Otherwise they are an error.
	IgnoreExtra bool
	// Unchecked leaves NOT NULL and the lengths of strings to the table, because some rows may never be written.
	Unchecked bool
	// LiteralsAsText lets a string that isn't inferred take a number or a boolean of JSON, as it is written.
	LiteralsAsText bool
	// Deleted names the column that is true in rows that delete their key. In all formats, it takes the booleans of
	// CSV, such as 1 and yes.
	Deleted  string
	Zone     *time.Location    // of local times in columns of instants; nil means that they are an error
	Encoding encoding.Encoding // of text without a byte order mark; nil means UTF-8
	CSV      CSVOptions
	Declared []arrow.Field // the columns whose types the user has given

	MaxLineBytes  int   // of a row of text; 0 means 16 MiB
	MaxBatchBytes int64 // of a record batch in Arrow's formats; 0 means 1 GiB
	MaxColumns    int   // columns and fields that the input may have beyond those of the schema; 0 means 4,096
	Parquet       leaf.Limits
	// MaxUpsertBytes limits the [UpsertBytes] of all rows, for [Reader.Whole]; 0 means no limit. [Reader.Columns] also
	// stops at it, so that it doesn't read a long input only for Whole to refuse it.
	MaxUpsertBytes int64

	Allocator memory.Allocator // nil means memory.DefaultAllocator
	Progress  func(bytes int)  // is called as the sources are read; nil means never
	Note      func(string)     // is called with what the user should know about a source; nil means never

	// described is set once Columns has seen all JSON keys. Its result only lacks fields that are always null.
	described bool
	trial     *trial // nil outside the first attempt of [Reader.TryOnePass]
	// Tests set these, to cut text in other ways. 0 means the default.
	blockRows, readBytes, workers int
	savedBytes                    int64 // tests set it in place of maxSavedBytes
}

// A Reader reads the rows of several sources, one after the other. Close it when you are done.
type Reader struct {
	o      Options
	inputs []*input
	last   int64         // rows in the last batch
	keep   bool          // the sources will be read again
	saved  *savedBatches // see SaveBatches; may be nil

	unclear   error // see Unclear
	unrelated error // see Unrelated

	found   map[string]*column // the result of Columns, by name
	hasJSON bool
}

// NewReader returns a reader of sources. It opens them only while it reads them.
func NewReader(sources []Source, o Options) *Reader {
	o.MaxLineBytes = cmp.Or(o.MaxLineBytes, 16<<20)
	o.MaxBatchBytes = cmp.Or(o.MaxBatchBytes, 1<<30)
	o.MaxColumns = cmp.Or(o.MaxColumns, 4096)
	o.Allocator = zeroed.Allocator(o.Allocator)
	if o.Progress == nil {
		o.Progress = func(int) {}
	}
	if o.Note == nil {
		o.Note = func(string) {}
	}
	r := &Reader{o: o}
	for _, s := range sources {
		r.inputs = append(r.inputs, &input{Source: s, o: &r.o})
	}
	return r
}

// Keep makes it possible to read the rows again. From now on, pipes are copied to temporary files as they are read.
func (r *Reader) Keep() { r.keep = true }

// Close closes the pipes, and deletes the temporary files.
func (r *Reader) Close() {
	for _, in := range r.inputs {
		in.spool.close()
	}
	r.DropSavedBatches()
}

// A decoder reads one source in its format. It is used for one call.
type decoder interface {
	// describe adds the columns of the source to c.
	describe(c *columns) error
	// decode passes batches to emit, and returns emit's error. Text is converted to the types of the schema.
	decode(s *arrow.Schema, emit func(arrow.RecordBatch) error) error
}

// Columns returns the columns that the sources have, in order of appearance. A column in known, which may be nil, has
// the name and type given there. Other columns of text get a type that fits all their values. Columns implies Keep.
func (r *Reader) Columns(ctx context.Context, known *arrow.Schema) (*arrow.Schema, error) {
	r.Keep()
	c := &columns{known: namesOf(known), found: map[string]*column{}, o: &r.o}
	for i, in := range r.inputs {
		c.names = nil
		err := in.read(ctx, true, func(d decoder) error { return d.describe(c) })
		if err == nil && in.spool != nil && i < len(r.inputs)-1 { // the writer of this pipe may write the next one, too
			err = in.spool.copyAll()
		}
		if err == nil {
			err = r.o.checkColumnCount(len(c.list), c.known)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", in.Name, err)
		}
		if r.unrelated == nil && len(c.names) > 0 && !slices.ContainsFunc(c.names, c.known.has) {
			r.unrelated = fmt.Errorf("%s: %w, and begins with the column %.60q: if it is the right input, name a new "+
				"column with --schema, or add --no-header for CSV without a header", in.Name, errNoColumns, c.names[0])
		}
	}
	c.addFolders(r.inputs)
	r.o.described = true
	s, unclear := c.schema()
	if unclear != nil && !r.o.IgnoreExtra { // otherwise the caller will most likely skip these columns
		return nil, unclear
	}
	if r.o.trial.verifies() {
		if err := r.o.trial.presume(c, s); err != nil {
			return nil, err
		}
	}
	r.unclear = unclear
	r.keepOrigins(c)
	return s, nil
}

// Unclear returns the error about unclear types that Columns has withheld because of IgnoreExtra, or nil.
func (r *Reader) Unclear() error { return r.unclear }

// Unrelated returns an error if Columns has met a source without any known column, such as a server's error message.
func (r *Reader) Unrelated() error { return r.unrelated }

var errStopped = errors.New("the caller stopped the iteration")

// Rows returns the rows of all sources. Columns are found in s by their names, in any letter case. A batch may lack
// some. Text is converted to the types of s; Parquet and Arrow keep their own types.
func (r *Reader) Rows(ctx context.Context, s *arrow.Schema) Stream {
	return func(yield func(arrow.RecordBatch, error) bool) {
		for _, in := range r.inputs {
			in.rows = 0
		}
		for _, in := range r.inputs {
			emit := func(batch arrow.RecordBatch) error {
				r.last = batch.NumRows()
				in.rows += r.last
				if !yield(batch, nil) {
					return errStopped
				}
				return ctx.Err()
			}
			emit = in.withFolders(s, emit)
			isSaved, err := r.saved.replay(in, s, emit)
			if !isSaved {
				err = in.read(ctx, r.keep, func(d decoder) error { return r.saved.decode(in, d, s, emit) })
			}
			if errors.Is(err, errStopped) {
				return
			}
			if err != nil {
				yield(nil, fmt.Errorf("%s: %w", in.Name, err))
				return
			}
		}
	}
}

// Count returns the number of rows that the last stream has yielded.
func (r *Reader) Count() (rows int64) {
	for _, in := range r.inputs {
		rows += in.rows
	}
	return rows
}

// Before returns the number of rows that came before the last batch.
func (r *Reader) Before() int64 { return r.Count() - r.last }

// Place says where a row of the last stream came from, such as "a.csv: row 7". The stream's rows count from 0, and
// those of a source from 1.
func (r *Reader) Place(row int64) string {
	if in, number := r.locate(row); in != nil {
		return fmt.Sprintf("%s: row %d", in.Name, number)
	}
	return "the input"
}

// PlaceAfter is like Place, within a sentence about another row: "row 7", or "row 7 of b.csv" in another source.
func (r *Reader) PlaceAfter(row, other int64) string {
	in, number := r.locate(row)
	if first, _ := r.locate(other); in != nil && in != first {
		return fmt.Sprintf("row %d of %s", number, in.Name)
	}
	return fmt.Sprintf("row %d", number)
}

// locate returns the source of a row of the last stream, or nil, and the row's number in it.
func (r *Reader) locate(row int64) (_ *input, number int64) {
	for _, in := range r.inputs {
		if row < in.rows {
			return in, row + 1
		}
		row -= in.rows
	}
	return nil, row + 1
}

// names finds the fields of a schema by name.
type names struct {
	fields []arrow.Field
	index  rowbuild.Names
}

func namesOf(s *arrow.Schema) names {
	n := names{index: rowbuild.Names{}}
	if s != nil {
		for _, f := range s.Fields() {
			n.add(f)
		}
	}
	return n
}

func (n *names) add(f arrow.Field) {
	n.index.Add(f.Name, len(n.fields))
	n.fields = append(n.fields, f)
}

// key is short for [rowbuild.NameKey].
func key(name string) string { return rowbuild.NameKey(name) }

// identity is equal for names of the same column, which may be one of n or a new one. Two fields of n may have one key.
func (n names) identity(name string) string {
	if f, ok := n.find(name); ok {
		return f.Name
	}
	return key(name)
}

func (n names) find(name string) (arrow.Field, bool) {
	if i, ok := n.index.Find(name); ok {
		return n.fields[i], true
	}
	return arrow.Field{}, false
}

func (n names) has(name string) bool {
	_, ok := n.find(name)
	return ok
}

const extraAdvice = "add it with --add-columns, or skip it with --ignore-extra"

// ExtraColumn is the error for a column that the schema lacks.
func ExtraColumn(name string) error {
	return fmt.Errorf("the table has no column %.60q: %s", name, extraAdvice)
}

var errNoColumns = errors.New("it has none of the table's columns")

// emitKnown passes on the columns of a batch that the schema has.
func (n names) emitKnown(batch arrow.RecordBatch, o *Options, emit func(arrow.RecordBatch) error) error {
	var fields []arrow.Field
	var arrays []arrow.Array
	defer func() { datacolumn.Release(arrays) }()
	for i, f := range batch.Schema().Fields() {
		known, ok := n.find(f.Name)
		if !ok && o.IgnoreExtra {
			continue
		}
		if !ok {
			return ExtraColumn(f.Name)
		}
		a, err := o.forColumn(batch.Column(i), f, known)
		if err != nil {
			return fmt.Errorf("column %s: %w", f.Name, err)
		}
		if f.Type.ID() == arrow.NULL {
			f = known
		} else if a != batch.Column(i) {
			f.Metadata = arrow.Metadata{} // it described the type that the values had
		}
		f.Name, f.Type = known.Name, a.DataType()
		fields = append(fields, f)
		arrays = append(arrays, a)
	}
	if len(fields) == 0 {
		return errNoColumns
	}
	kept := array.NewRecordBatch(arrow.NewSchema(fields, nil), arrays, batch.NumRows())
	defer kept.Release()
	return emit(kept)
}
