package rowfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/table/rowbuild"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/records"
	"github.com/deltaskip/deltaskip/schema"
)

// A jsonDecoder reads JSON lines.
type jsonDecoder struct {
	reading
	source  *Source
	in      io.Reader
	isArray bool // the lines are the elements of an array
	o       *Options
}

// records returns the options for package records.
func (o *Options) records() records.JSONOptions {
	return records.JSONOptions{
		Zone: o.Zone, MaxLineBytes: o.MaxLineBytes, MaxColumns: o.MaxColumns,
		BatchRows: batchRows, Allocator: o.Allocator, CheckZeros: o.checkZeros, Unchecked: o.Unchecked,
	}
}

// withFlags puts the command's flags in place of the advice that package records gives to programs.
var withFlags = strings.NewReplacer(
	"add one, or set a time zone", "add one, or add --zone NAME, such as --zone UTC",
	": convert the text, or use a binary column", "",
	"begin and end on one line", "begin and end on one line: convert indented JSON with jq -c .",
	"add it to the table, or leave it out", extraAdvice,
	"a map or variant column", "a map or variant column with --schema, or else "+columnsAdvice,
	"give the column a type", "give the column a type with --schema",
	"or the type double to round it", "or the type double to round it, with --schema",
)

// lineError returns the error for a bad line without the name of its package. Other errors stay as they are.
func lineError(err error) error {
	if bad, ok := errors.AsType[*records.LineError](err); ok {
		if strings.HasPrefix(bad.Reason, "the line is longer than the limit") {
			bad.Reason += ": " + limitAdvice
		}
		return errors.New(withFlags.Replace(bad.Error()))
	}
	return err
}

// explain is like lineError, but counts the elements of an array instead of lines.
func (d *jsonDecoder) explain(err error) error {
	if bad, ok := errors.AsType[arrayError](err); ok {
		return bad
	}
	if _, ok := errors.AsType[*records.LineError](err); ok && d.isArray {
		return errors.New(strings.Replace(lineError(err).Error(), "line", "element", 1))
	}
	return lineError(err)
}

func (d *jsonDecoder) decode(s *arrow.Schema, emit func(arrow.RecordBatch) error) error {
	if !d.o.IgnoreExtra {
		return d.decodeWatching(s, nil, emit)
	}
	// A batch has a column even if no line has it, so only the keys show whether the source has any.
	known := namesOf(s)
	var hasKey, hasKnown atomic.Bool
	watch := func(key []byte) {
		if !hasKnown.Load() {
			hasKey.Store(true)
			if known.has(string(key)) {
				hasKnown.Store(true)
			}
		}
	}
	if err := d.decodeWatching(s, watch, emit); err != nil {
		return err
	}
	if hasKey.Load() && !hasKnown.Load() {
		return errNoColumns
	}
	return nil
}

// newJSONBuilder is like [records.NewJSONBuilder]. Batches lack the columns that their lines leave to folders.
func (o *Options) newJSONBuilder(
	s *arrow.Schema, options records.JSONOptions, folders []FolderValue,
) (*records.JSONBuilder, error) {
	b, err := records.NewJSONBuilder(s, options)
	if err != nil {
		return nil, err
	}
	rows := b.Rows()
	rows.Options.LiteralsAsText = o.LiteralsAsText
	for _, c := range rows.Root.Children {
		c.IsFlag = o.isFlag(c.Field)
		if hasFolder(folders, c.Field.Name) {
			rows.MakeOptional(c)
		}
	}
	return b, nil
}

// decodeWatching is like decode. Its goroutines report keys to watch, which may be nil.
func (d *jsonDecoder) decodeWatching(s *arrow.Schema, watch func([]byte), emit func(arrow.RecordBatch) error) error {
	o := d.o.records()
	verifies := d.o.trial.verifies()
	o.IgnoreUnknown = d.o.IgnoreExtra || d.o.described && !verifies
	newBuilder := func() (*records.JSONBuilder, error) {
		b, err := d.o.newJSONBuilder(s, o, d.source.Folders)
		if err != nil {
			return nil, err
		}
		b.Rows().WatchKeys(watch)
		if verifies {
			d.o.trial.restrictJSON(b.Rows())
		}
		return b, nil
	}
	first, err := newBuilder()
	if err != nil {
		return err
	}
	builders := sync.Pool{New: func() any { b, _ := newBuilder(); return b }} // it has succeeded once
	builders.Put(first)
	var parse func(*block) part
	parse = func(from *block) (p part) {
		b := builders.Get().(*records.JSONBuilder)
		err := addLines(b, from)
		p.settle = func() error { return d.explain(err) }
		if err != nil {
			return p
		}
		if b.Len() > 0 {
			p.batch = b.NewBatch()
		}
		builders.Put(b)
		if from.text != "" {
			p.rest = func() part { return parse(from) }
		}
		return p
	}
	return d.inBlocks(d.cutter(), parse, emit)
}

func (d *jsonDecoder) cutter() *cutter {
	return &cutter{in: d.in, rows: cmp.Or(d.o.blockRows, batchRows), measure: measureLines, o: d.o}
}

// measureLines is [cutter.measure] for JSON lines.
func measureLines(text string, most int) (records, bytes, lines int) {
	for ; lines < most; lines++ {
		end := strings.IndexByte(text[bytes:], '\n')
		if end < 0 {
			break
		}
		bytes += end + 1
	}
	return lines, bytes, lines
}

// addLines moves lines from a block to a builder, until the block is empty or the builder is full.
func addLines(b *records.JSONBuilder, from *block) error {
	for {
		line, rest, ended := strings.Cut(from.text, "\n")
		if !ended && from.err != nil && from.err != io.EOF && from.err != errLongRecord {
			return fmt.Errorf("reading line %d: %w", from.lines+1, from.err)
		}
		line = strings.TrimSuffix(line, "\r")
		err := b.Add(unsafe.Slice(unsafe.StringData(line), len(line))) // Add doesn't change the line
		if err == records.ErrFull {
			return nil
		} else if bad, ok := err.(*records.LineError); ok {
			bad.Line = int64(from.lines + 1)
			return bad
		}
		from.text, from.lines = rest, from.lines+1
		if !ended || rest != "" && b.Len()%64 == 0 && b.Size() >= batchBytes {
			return nil
		}
	}
}

// inferRows is the number of rows after which inference drops them. It is small, so that they stay in the processor's
// cache.
const inferRows = 256

// jsonBuilder returns the one builder that infers the types of all JSON lines. With a builder for each source, the
// types of the first would count as declared in the second, and would convert its values.
func (c *columns) jsonBuilder() (_ *records.JSONBuilder, err error) {
	if c.json != nil {
		return c.json, nil
	}
	var known []arrow.Field
	for _, found := range c.list {
		if found.Type.ID() != arrow.NULL {
			known = append(known, found.Field)
		}
	}
	for _, f := range c.known.fields {
		if c.found[c.known.identity(f.Name)] == nil {
			known = append(known, f)
		}
	}
	o := c.o.records()
	o.AddColumns = true
	o.BatchRows = inferRows
	c.json, err = c.o.newJSONBuilder(arrow.NewSchema(known, nil), o, nil)
	return c.json, err
}

func (d *jsonDecoder) describe(c *columns) error {
	b, err := c.jsonBuilder()
	if err != nil {
		return err
	}
	var keys []string
	b.Rows().WatchKeys(func(key []byte) { keys = append(keys, string(key)) })
	sizes := &sizeWatcher{rows: b.Rows(), columns: c, last: b.Rows().Discarded}
	lines := d.in
	if d.o.trial != nil {
		first := d.cutter().next()
		d.o.trial.sample(first)
		lines = strings.NewReader(first.text)
	}
	if err := b.Infer(io.TeeReader(lines, sizes)); err != nil {
		adviseVariant(err, c.known)
		return cmp.Or(sizes.err, d.explain(err))
	}
	for _, name := range keys {
		found := c.add(arrow.Field{Name: name, Type: arrow.Null, Nullable: true})
		found.inJSON = true
		found.isText = true
	}
	return nil
}

// adviseVariant adds the remedy to an error about a new column whose values have different types.
func adviseVariant(err error, known names) {
	bad, ok := errors.AsType[*records.LineError](err)
	if !ok || bad.Column == "" || !strings.HasPrefix(bad.Reason, "expected ") {
		return
	}
	column := sqltext.SplitNames(bad.Column)[0][0]
	if _, isKnown := known.find(column); !isKnown {
		bad.Reason += ": to store any JSON value, give " + SchemaFlag(schema.QuoteName(column)+" variant")
	}
}

// A sizeWatcher counts how much a builder has grown whenever it reads more text.
type sizeWatcher struct {
	rows    *rowbuild.Builder
	columns *columns
	last    int64 // size of all rows that the builder has had
	err     error // the rows are too large
}

// Write implements [io.Writer].
func (w *sizeWatcher) Write(p []byte) (int, error) {
	size := w.rows.Discarded + int64(w.rows.Root.Size())
	w.err = w.columns.count(size - w.last)
	w.last = size
	return len(p), w.err
}
