package colstats

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/logline"
)

// ErrFull is returned by a Builder that holds MaxBatchLen files. Flush it first.
var ErrFull = errors.New("batch is full")

// A File is a decoded add action.
type File struct {
	Path            string
	PartitionValues map[string]*string // by physical name; nil is NULL, a missing key means unknown
	Stats           string             // JSON text; empty if there are none
	WroteItself     bool               // Options.OwnTrust applies to this file
}

// A Builder collects adds into batches with one layout. It reuses its memory from batch to batch. It isn't safe for
// concurrent use.
type Builder struct {
	layout  *Layout
	o       Options
	reader  *reader
	demands []Demand // the demands for which reader was made
	n       int
	paths   text
	lines   [][]byte // if Options.Lines is set; nil for files that were not appended as a line
	stats   []byte   // scratch
	skips   int      // how often NewBuilder has skipped the idle builder
	foreign bool     // Options.OwnTrust doesn't apply to the next lines
}

// idle holds closed builders for reuse. For a commit of a hundred files, creating a reader and learning the shape of
// its statistics costs more than decoding.
var idle sync.Pool

// One check needs builders for several layouts. So NewBuilder tries up to maxTries idle builders, and returns the
// unsuitable ones to the pool. It drops the last one that it tries, so that the pool doesn't grow with each new layout.
// It also drops a builder after maxSkips, because each return to the pool delays its garbage collection.
const (
	maxTries = 4
	maxSkips = 16
)

// NewBuilder returns an empty builder, often a reused one.
func NewBuilder(layout *Layout, o Options) *Builder {
	for tries := 1; tries <= maxTries; tries++ {
		b, ok := idle.Get().(*Builder)
		if !ok {
			break
		}
		if b.serves(layout, o) {
			b.layout = layout
			b.o = o
			b.skips = 0
			b.foreign = false
			return b
		}
		b.skips++
		if tries < maxTries && b.skips < maxSkips {
			defer idle.Put(b)
		}
	}
	b := &Builder{layout: layout, o: o}
	b.open()
	return b
}

// serves reports whether the reader of b is as good as a new one for the layout and options.
func (b *Builder) serves(layout *Layout, o Options) bool {
	return b.layout.Table == layout.Table && slices.Equal(b.demands, layout.Demands) &&
		b.o.maxStatsBytes() == o.maxStatsBytes() && b.o.Zone == o.Zone && b.o.Lines == o.Lines &&
		b.o.NaN == o.NaN && b.o.Trust == o.Trust && b.o.OwnTrust == o.OwnTrust
}

// Close makes the builder's memory available to later calls of NewBuilder. Flush it first.
func (b *Builder) Close() {
	if b.n > 0 || b.reader == nil { // a reader that has begun rows can't be reused
		return
	}
	// The pool gets a copy, so that a further call of b can't reach the builder of another caller.
	idle.Put(new(*b))
	*b = Builder{layout: b.layout, o: b.o, foreign: b.foreign}
}

// open gives a new or closed builder its reader.
func (b *Builder) open() {
	if b.reader == nil {
		b.reader = newReader(b.layout, b.o)
		b.demands = slices.Clone(b.layout.Demands)
	}
}

// Len returns the number of files since the last Flush.
func (b *Builder) Len() int { return b.n }

// begin starts a row.
func (b *Builder) begin() error {
	b.open()
	if b.n == MaxBatchLen {
		return ErrFull
	}
	if b.n == len(b.paths.ends) {
		n := min(max(64, 2*b.n), MaxBatchLen)
		b.reader.own = grown(b.reader.own, n/64)
		b.paths.ends = grown(b.paths.ends, n)
		b.reader.grow(n)
	}
	b.reader.begin(b.n)
	return nil
}

// commit ends a row.
func (b *Builder) commit(path []byte, own bool) {
	b.paths.bytes = append(b.paths.bytes[:b.paths.start(b.n)], path...)
	b.paths.ends[b.n] = int32(len(b.paths.bytes))
	b.reader.own[b.n/64] &^= 1 << (b.n % 64)
	bitset.SetIf(b.reader.own, b.n, own)
	b.n++
}

// Append adds one file. The error is ErrFull, or reports a path longer than any store allows.
func (b *Builder) Append(f *File) error {
	if len(f.Path) > logpath.MaxBytes {
		return fmt.Errorf("a path of %d bytes is too long", len(f.Path))
	}
	if err := b.begin(); err != nil {
		return err
	}
	b.reader.statisticsText(withRoom(asBytes(f.Stats), &b.stats))
	for name, id := range b.reader.values.ids {
		p := &b.reader.partitions[id]
		v, ok := f.PartitionValues[name]
		switch {
		case ok && v == nil:
			b.reader.partitionNull(p)
		case ok:
			b.reader.partitionValue(p, asBytes(*v))
		}
	}
	b.commit(asBytes(f.Path), f.WroteItself)
	b.keepLine(nil)
	return nil
}

// withRoom returns a text with the spare capacity that [shapes] need. If it lacks that, the result is a copy in
// scratch. Copying a text costs less than parsing it.
func withRoom(text []byte, scratch *[]byte) []byte {
	if !shaped || len(text) > maxShapedBytes || cap(text)-len(text) >= overread {
		return text
	}
	*scratch = append(slices.Grow((*scratch)[:0], len(text)+overread), text...)
	return *scratch
}

// SetTrust sets the trust in statistics that were computed by the commit of the next lines. If own lacks part of
// Options.OwnTrust, then OwnTrust doesn't apply to these lines.
func (b *Builder) SetTrust(own Trust) { b.foreign = b.o.OwnTrust&^own != 0 }

// AppendLine parses one line of a commit into l. If the line is an add, AppendLine appends it: path, partition values
// and demanded statistics in a single pass. Other kinds of lines append nothing. The error is a *logline.SyntaxError or
// ErrFull, and then nothing is appended.
//
// If a replay learns from l that a later commit removed the file, it calls DropLast.
func (b *Builder) AppendLine(text []byte, l *logline.Line) error {
	if err := b.begin(); err != nil {
		return err
	}
	if err := l.ScanWith(withRoom(text, &l.Scratch), b.reader); err != nil || l.Kind != logline.Add {
		return err
	}
	b.commit(l.Path, !b.foreign && l.DataChange && len(l.DeletionVector) == 0)
	b.keepLine(text)
	return nil
}

// keepLine keeps a copy of the line that was appended last, if Options.Lines is set.
func (b *Builder) keepLine(text []byte) {
	if b.o.Lines {
		b.lines = append(b.lines[:b.n-1], bytes.Clone(text))
	}
}

// DropLast removes the file that was appended last. It can't be called twice in a row.
func (b *Builder) DropLast() { b.n-- }

// Flush returns the files appended so far as a batch, and empties the builder. The caller releases the batch.
func (b *Builder) Flush() *Batch {
	b.open()
	mem := b.o.allocator()
	batch := &Batch{
		layout: b.layout,
		n:      b.n,
		paths:  b.paths.array(mem, arrow.BinaryTypes.String, b.n),
		facts:  b.reader.facts(mem, b.n),
		mem:    mem,
	}
	if b.o.Lines {
		batch.lines, b.lines = keptLines(b.lines[:b.n:b.n]), nil
	}
	batch.refs.Store(1)
	b.n = 0
	return batch
}
