package encoder

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A Writer writes one file. It is not safe for concurrent use. After an error, all calls return that error. The caller
// must call Close or Abort.
type Writer struct {
	Cores Cores // may be set before the first rows

	format  *Format
	sources []source // per node
	spans   []span   // the rows that are being written
	step    [1]span  // buffer of someRows
	group   *rowGroup
	running []*page // pages that goroutines encode, oldest first
	err     error

	groupRows int64 // maximum rows of a row group

	// While flushing is not nil, its goroutine owns out and footer.
	flushing *rowGroup
	out      output
	footer   footer

	pooled bool // a page has been full, so the file is large enough for pooled buffers

	// Sizes in bytes. A page counts as raw until the writer has waited for it, so that they don't depend on timing.
	raw        int64 // pages that are being filled
	rawRunning int64 // pages in running
	rawDone    int64 // all other pages, before they were encoded
	encoded    int64 // the same pages after they were encoded
	dictionary int64 // all dictionaries, before compression
	copied     int64 // row groups that were copied as bytes
	buffers    int64 // memory of the pages that are being filled
}

// A rowGroup has the pages of a row group until they are written.
type rowGroup struct {
	chunks []chunk
	stored *leaf.StoredGroup // has the bytes of the chunks without pages; see CopyRowGroup
	rows   int64
	raw    int64 // of its pages that are full, before they are encoded
	memory int64 // of its encoded pages and its dictionaries

	section section

	written chan struct{} // closed when its goroutine has ended
	err     error
}

func (w *Writer) newGroup() *rowGroup { return &rowGroup{chunks: make([]chunk, len(w.format.leaves))} }

// inlineBytes is the size up to which the last pages of a row group are encoded faster than goroutines start.
const inlineBytes = 16 << 10

var errClosed = errors.New("the file is closed")

// NewWriter begins a file. Until Close or Abort returns, other goroutines may call out, one at a time.
func (f *Format) NewWriter(out io.Writer) *Writer {
	return &Writer{
		format: f, sources: make([]source, f.nodes), out: output{w: out}, groupRows: f.o.RowGroupRows,
		footer: footer{bounds: make([]bounds, len(f.leaves))},
	}
}

// Write appends rows. It takes an array for each field, and copies what it needs.
func (w *Writer) Write(columns []arrow.Array, rows int) error { return w.WriteSome(columns, rows, nil) }

// WriteSome is like Write, but appends only the rows at the given positions. nil means all rows.
func (w *Writer) WriteSome(columns []arrow.Array, rows int, positions []int) error {
	if w.err == nil {
		w.fail(w.write(columns, rows, positions))
	}
	return w.err
}

// scatteredRows is how many rows at given positions are written to one column before the next column has its turn.
const scatteredRows = 1 << 10

func (w *Writer) write(columns []arrow.Array, rows int, positions []int) (err error) {
	defer catch(&err)
	defer w.unbind()
	fields := w.format.fields
	if len(columns) != len(fields) {
		return fmt.Errorf("%d columns, but the file has %d", len(columns), len(fields))
	}
	for i, n := range fields {
		if columns[i] == nil && w.group != nil && w.group.stored != nil {
			continue
		}
		if columns[i].Len() != rows {
			return fmt.Errorf("column %s has %d rows, not %d", n.path, columns[i].Len(), rows)
		}
		if err := w.bind(n, columns[i].Data(), 0); err != nil {
			return err
		}
	}
	turn := maxPageRows // the columns take turns, because pages of different columns don't wait for each other
	if positions != nil {
		rows, turn = len(positions), scatteredRows
	}
	for from := 0; from < rows; {
		if w.group == nil {
			w.group = w.newGroup()
		}
		room := w.room()
		if room == 0 {
			if err := w.EndRowGroup(); err != nil {
				return err
			}
			continue
		}
		to := from + int(min(int64(min(rows-from, turn)), room))
		w.spans = append(w.spans[:0], span{from, to})
		if positions != nil {
			// Neighbors are not joined, because the processor predicts spans of equal length better.
			w.spans, _ = extend(w.spans[:0], to-from)
			for i, at := range positions[from:to] {
				w.spans[i] = span{at, at + 1}
			}
		}
		for i, n := range fields {
			if columns[i] == nil {
				continue
			}
			if err := w.writeField(n, to-from); err != nil {
				return err
			}
		}
		w.group.rows += int64(to - from)
		w.fillSection(to - from)
		from = to
	}
	w.measure()
	return w.err
}

// room returns how many rows the current row group takes in the next turn; 0 if it is full.
func (w *Writer) room() int64 {
	o, g := &w.format.o, w.group
	room := w.groupRows - g.rows
	switch {
	case g.stored != nil: // flush checks the number of rows
		room = maxPageRows
	case o.PageRows > 0 && int64(g.section.number)*int64(o.PageRows) >= w.groupRows:
		return 0
	}
	if o.PageRows > 0 {
		return min(room, int64(g.section.room(o)))
	}
	return room
}

// writeField appends the rows of w.spans to one field, in steps that add at most about a page to each leaf.
func (w *Writer) writeField(n *node, rows int) error {
	o := &w.format.o
	for from, step := 0, o.StepRows; from < rows && w.err == nil; step = min(2*step, o.StepRows) {
		step = min(step, rows-from)
		for step > 1 && w.widest(n, w.someRows(from, step), step) > o.PageBytes {
			step /= 2
		}
		if err := w.shred(n, entries{n: step, spans: w.someRows(from, step)}, step); err != nil {
			return err
		}
		from += step
	}
	return w.err
}

// someRows returns n of the rows in w.spans, which has either one span, or one for each row. The result is valid until
// the next call.
func (w *Writer) someRows(from, n int) []span {
	if len(w.spans) > 1 {
		return w.spans[from : from+n]
	}
	w.step[0] = span{w.spans[0].from + from, w.spans[0].from + from + n}
	return w.step[:]
}

// unbind drops the references to the caller's arrays.
func (w *Writer) unbind() {
	for i := range w.sources {
		s := &w.sources[i]
		s.valid = nil
		s.values = nil
		s.offsets = nil
	}
}

// pageOf returns the page of a leaf to which the next rows go. A full page ends only now, so no page is empty.
func (w *Writer) pageOf(c *leafColumn, rows int) *page {
	k := &w.group.chunks[c.number]
	var turn <-chan struct{}
	var previous values
	pageBytes := cmp.Or(min(c.PageBytes, w.format.o.PageBytes), w.format.o.PageBytes)
	if len(k.pages) > 0 {
		p := k.pages[len(k.pages)-1]
		if !p.full && p.rawBytes() < pageBytes && p.rows+rows <= c.pageRows {
			return p
		}
		previous = p.values
		w.start(p)
		turn, w.pooled = p.passed, true
	}
	p := &page{chunk: k, column: c, turn: turn}
	if w.pooled {
		p.buffers = c.pool().Get()
		p.reserveLike(&previous, pageBytes)
	} else {
		p.buffers = new(buffers)
	}
	k.column, k.pages = c, append(k.pages, p)
	return p
}

// start encodes a page in a goroutine. It first waits for older pages if enough are running to keep all cores busy.
func (w *Writer) start(p *page) {
	most := min(8*runtime.GOMAXPROCS(0), maxRunningPages)
	for len(w.running) >= most || len(w.running) > 1 && w.rawRunning > maxRunningBytes {
		w.awaitOldest()
	}
	p.raw = p.rawBytes()
	p.group = w.group
	p.passed = make(chan struct{})
	p.done = make(chan struct{})
	w.running = append(w.running, p)
	w.rawRunning += int64(p.raw)
	w.group.raw += int64(p.raw)
	go func() {
		defer close(p.done)
		p.encode(&w.format.o, w.Cores)
	}()
}

// These limit the pages that are being encoded.
const (
	maxRunningPages = 32       // one goroutine fills the pages, and can't keep more cores busy
	maxRunningBytes = 16 << 20 // for huge values
)

func (w *Writer) awaitOldest() {
	p := w.running[0]
	<-p.done
	w.running[0], w.running = nil, w.running[1:]
	w.rawRunning -= int64(p.raw)
	w.count(p)
}

// count adds a page that has been encoded to the sizes.
func (w *Writer) count(p *page) {
	w.rawDone += int64(p.raw)
	w.encoded += int64(len(p.bytes))
	w.dictionary += int64(p.growth)
	p.group.memory += int64(len(p.bytes) + p.memory)
	w.fail(p.err)
}

// measure sums up the pages that are being filled.
func (w *Writer) measure() {
	w.raw, w.buffers = 0, int64(16*cap(w.spans))
	if w.group == nil {
		return
	}
	for i := range w.group.chunks {
		if p := w.group.chunks[i].open(); p != nil {
			w.raw += int64(p.rawBytes())
			w.buffers += int64(p.buffers.memory()) + leafOverhead
		}
	}
}

// leafOverhead is the approximate memory of a leaf column besides its buffers.
const leafOverhead = 1 << 10

func (w *Writer) fail(err error) { w.err = cmp.Or(w.err, err) }

// Size estimates the size that the file would have if it were closed now, without its footer.
func (w *Writer) Size() int64 {
	// Pages that aren't encoded yet are expected to shrink like earlier pages.
	ratio := float64(w.encoded+w.dictionary/2+1<<10) / float64(w.rawDone+2<<10)
	return int64(len(leaf.Magic)) + w.copied + int64(ratio*float64(w.rawDone+w.rawRunning+w.raw))
}

// Settle waits for pages until at least half of the full ones are encoded, so that Size knows how they shrink.
func (w *Writer) Settle() {
	for w.rawRunning > w.rawDone {
		w.awaitOldest()
	}
}

// Wait waits until all full pages are encoded, and all ended row groups are written. A later call reports a failure.
func (w *Writer) Wait() {
	for len(w.running) > 0 {
		w.awaitOldest()
	}
	w.awaitFlush()
}

// InRowGroup reports whether a row group has begun and hasn't ended.
func (w *Writer) InRowGroup() bool { return w.group != nil }

// GroupBytes returns the size of the current row group before it is encoded.
func (w *Writer) GroupBytes() int64 {
	if w.group == nil {
		return 0
	}
	return w.group.raw + w.raw
}

// GroupMemory returns the memory of the encoded pages and the dictionaries of the current row group.
func (w *Writer) GroupMemory() int64 {
	if w.group == nil {
		return 0
	}
	return w.group.memory
}

// Held estimates the memory that the writer holds, in bytes.
func (w *Writer) Held() int64 {
	held := w.buffers + w.rawRunning + w.GroupMemory()
	if g := w.flushing; g != nil {
		select {
		case <-g.written:
		default:
			held += g.memory
		}
	}
	return held
}

// EndRowGroup ends the current row group, if it has rows. The row group is written in the background, and a later
// call reports if that fails.
func (w *Writer) EndRowGroup() error {
	if g := w.endGroup(); g != nil {
		g.written, w.flushing = make(chan struct{}), g
		go func() {
			defer close(g.written)
			g.err = w.flush(g)
		}()
	}
	return w.err
}

// ResizeRowGroups ends the current row group, and replaces Options.RowGroupRows for the following ones.
func (w *Writer) ResizeRowGroups(rows int64) error {
	w.groupRows = rows
	return w.EndRowGroup()
}

// Flush ends the current row group, and waits until the output has all bytes so far.
func (w *Writer) Flush() error {
	w.EndRowGroup()
	w.awaitFlush()
	if w.err == nil {
		w.out.begin()
		w.out.flush()
		w.fail(w.out.err)
	}
	return w.err
}

// WriteUnlisted ends the current row group, and appends bytes that the footer doesn't refer to. Readers ignore them.
func (w *Writer) WriteUnlisted(b []byte) error {
	if w.Flush() == nil {
		w.out.write(b)
		w.fail(w.out.err)
	}
	return w.err
}

// endGroup starts the last pages of the current row group, and waits until the previous row group is written. It
// returns the row group, or nil if there is none or the writer has failed.
func (w *Writer) endGroup() *rowGroup {
	g := w.group
	if g == nil || w.err != nil {
		return nil
	}
	w.measure()
	for i := range g.chunks {
		p := g.chunks[i].open()
		if p == nil {
			continue
		}
		p.last = true
		if w.raw > inlineBytes || len(p.chunk.pages) > 1 {
			w.start(p)
			continue
		}
		p.raw, p.group = p.rawBytes(), g
		p.encode(&w.format.o, w.Cores)
		w.count(p)
	}
	w.group = nil
	w.raw = 0
	w.buffers = 0
	w.awaitFlush()
	if w.err != nil {
		return nil
	}
	return g
}

func (w *Writer) awaitFlush() {
	if g := w.flushing; g != nil {
		<-g.written
		w.flushing = nil
		w.fail(g.err)
	}
}

// Close writes the remaining rows and the footer.
func (w *Writer) Close() error {
	defer w.Abort()
	if g := w.endGroup(); g != nil {
		w.fail(w.flush(g))
	}
	w.awaitFlush()
	if w.err == nil {
		w.fail(w.writeFooter())
	}
	return w.err
}

// Abort stops writing, and leaves the file incomplete. It does nothing after Close.
func (w *Writer) Abort() {
	w.fail(errClosed)
	w.Wait()
	w.group = nil
	w.sources = nil
	w.raw = 0
	w.buffers = 0
}

// An output collects small writes, and counts bytes.
type output struct {
	w       io.Writer
	offset  int64 // in the file, of the next byte
	pending []byte
	err     error
}

const pendingBytes = 256 << 10

// begin writes the start of the file, unless that has been done.
func (o *output) begin() {
	if o.offset == 0 {
		o.write([]byte(leaf.Magic))
	}
}

func (o *output) write(b []byte) {
	o.offset += int64(len(b))
	if len(o.pending)+len(b) > pendingBytes {
		o.flush()
	}
	if len(b) < pendingBytes {
		o.pending = append(o.pending, b...)
	} else if o.err == nil {
		_, o.err = o.w.Write(b)
	}
}

func (o *output) flush() {
	if len(o.pending) > 0 && o.err == nil {
		_, o.err = o.w.Write(o.pending)
	}
	o.pending = o.pending[:0]
}
