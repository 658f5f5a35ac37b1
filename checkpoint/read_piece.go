package checkpoint

import (
	"context"
	"errors"
	"math/bits"
	"strconv"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/leaf"
)

// readPiece reads the adds in a piece's rows into batches.
func (c *Checkpoint) readPiece(ctx context.Context, p piece) (chunk, error) {
	defer p.held.Release()
	got, err := c.readRows(ctx, p)
	if errors.Is(err, leaf.ErrIndex) { // the page index is only an optimization
		p.group = p.group.withoutIndex()
		return c.readRows(ctx, p)
	}
	return got, err
}

func (c *Checkpoint) readRows(ctx context.Context, p piece) (got chunk, err error) {
	r := &pieceReader{c: c, scan: p.scan, g: p.group, part: p.group.part.with(p.planned), row: p.from, strips: map[*leaf.Node]*strip{}}
	defer func() {
		r.close()
		if err != nil {
			got.release()
			got = chunk{}
		}
	}()
	defer recovered(p.group.part.name, &err)
	for r.row < p.to {
		if ctx.Err() != nil {
			return got, ctx.Err()
		}
		b, err := r.next(int(min(p.to-r.row, colstats.MaxBatchLen)))
		if err != nil {
			return got, err
		}
		if b != nil {
			got.batches = append(got.batches, b)
		}
	}
	got.paths = r.paths
	return got, nil
}

// A pieceReader reads one batch after another from a row group.
type pieceReader struct {
	c      *Checkpoint
	scan   *Scan
	g      *groupPlan
	part   *part // of g, with the ranges that were read ahead
	row    int64 // first row of the next batch
	strips map[*leaf.Node]*strip
	stats  *statsTexts     // nil until needed
	levels *leaf.Column    // of add.stats; nil until needed
	texts  *partitionTexts // nil until needed
	vector []byte          // scratch: id of a deletion vector
	paths  []*latePaths    // of the batches so far, if they are to be read ahead
}

func (r *pieceReader) close() {
	for _, s := range r.strips {
		s.close()
	}
	if r.stats != nil {
		r.stats.close()
	}
	if r.levels != nil {
		r.levels.Close()
	}
	if r.texts != nil {
		r.texts.close()
	}
}

// fill makes up to the given number of rows of a leaf available, and returns how many.
func (r *pieceReader) fill(n *leaf.Node, rows int) (int, error) {
	s := r.strips[n]
	if s == nil {
		s = &strip{g: r.g, part: r.part, node: n, mem: r.c.o.Allocator}
		if n.Physical != leaf.ByteArray {
			s.mem = r.scan.numbers
		}
		r.strips[n] = s
	}
	return s.fill(r.row, rows)
}

// A batchReader holds the arrays of the batch being built. At first they have all rows of the range, later only the kept
// ones.
type batchReader struct {
	*pieceReader
	rows   int
	arrays map[*leaf.Node]arrow.Array
	keep   []uint64 // rows that go into the batch
	kept   int
}

// next builds a batch from the adds in the next n rows, or in fewer. It returns nil if these rows hold none.
func (r *pieceReader) next(n int) (*colstats.Batch, error) {
	b := &batchReader{pieceReader: r, rows: n, arrays: map[*leaf.Node]arrow.Array{}}
	defer b.release()
	if err := b.read(); err != nil {
		return nil, err
	}
	defer func() { r.row += int64(b.rows) }()
	if err := b.choose(); err != nil || b.kept == 0 {
		return nil, err
	}
	return b.batch()
}

func (b *batchReader) release() {
	for _, a := range b.arrays {
		a.Release()
	}
}

// read reads the leaves that every batch needs, except texts that are read row by row.
func (b *batchReader) read() (err error) {
	nodes := b.g.flatReads()
	for _, n := range nodes {
		if b.rows, err = b.fill(n, b.rows); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if b.arrays[n] == nil {
			b.arrays[n] = b.strips[n].peek(b.row, b.rows)
		}
	}
	return nil
}

// choose finds the rows with adds that Seen doesn't report, and reduces the arrays to them.
func (b *batchReader) choose() error {
	b.keep = valid(b.arrays[b.g.witness], b.rows)
	if b.scan.Seen != nil {
		if err := b.dropSeen(); err != nil {
			return err
		}
	}
	for _, w := range b.keep {
		b.kept += bits.OnesCount64(w)
	}
	if b.kept == 0 || b.kept == b.rows {
		return nil
	}
	for n, a := range b.arrays {
		chosen, err := b.pick(a)
		if err != nil {
			return b.g.part.fail(b.g.group, n, err)
		}
		a.Release()
		b.arrays[n] = chosen
	}
	return nil
}

// valid marks the rows in which an array has a value. A nil array counts as having a value in every row.
func valid(a arrow.Array, n int) []uint64 {
	words := make([]uint64, (n+63)/64)
	if a == nil || a.NullN() == 0 {
		setBits(words, n)
		return words
	}
	for i := range n {
		if a.IsValid(i) {
			words[i/64] |= 1 << (i % 64)
		}
	}
	return words
}

// setBits sets the first n bits.
func setBits(words []uint64, n int) {
	for i := range words {
		words[i] = ^uint64(0) >> (64 - min(64, n-64*i))
	}
}

// dropSeen removes the adds that Seen reports from keep.
func (b *batchReader) dropSeen() error {
	path := b.arrays[b.g.path]
	storage, inline, offset := b.arrays[b.g.storageType], b.arrays[b.g.pathOrInlineDV], b.arrays[b.g.offset]
	for i := range b.rows {
		if !colstats.IsSet(b.keep, i) {
			continue
		}
		if path.IsNull(i) { // the footer is wrong: it says that all rows hold adds
			return b.g.part.fail(b.g.group, b.g.path, corrupt("row %d has an add without a path", b.row+int64(i)))
		}
		if err := action.CheckInside(text(path, i)); err != nil {
			return b.g.part.fail(b.g.group, b.g.path, err)
		}
		b.vector = append(append(b.vector[:0], text(storage, i)...), text(inline, i)...)
		if v, ok := integer(offset, i); ok {
			b.vector = strconv.AppendInt(append(b.vector, '@'), v, 10)
		}
		if b.scan.Seen(text(path, i), b.vector) {
			b.keep[i/64] &^= 1 << (i % 64)
			b.scan.Report.Dead.Add(1)
		}
	}
	return nil
}

// text returns a string from an array without copying it. It returns nil for null, and for an array of another type.
func text(a arrow.Array, i int) []byte {
	switch a := a.(type) {
	case *array.String:
		if a.IsValid(i) {
			v := a.Value(i)
			return unsafe.Slice(unsafe.StringData(v), len(v))
		}
	case *array.Binary:
		if a.IsValid(i) {
			return a.Value(i)
		}
	}
	return nil
}

// integer returns a number from an array, and false for null or an array of another type.
func integer(a arrow.Array, i int) (int64, bool) {
	switch a := a.(type) {
	case *array.Int32:
		return int64(a.Value(i)), a.IsValid(i)
	case *array.Int64:
		return a.Value(i), a.IsValid(i)
	}
	return 0, false
}

// pick returns the kept rows of an array.
func (b *batchReader) pick(a arrow.Array) (arrow.Array, error) {
	var runs []arrow.Array
	defer func() {
		for _, r := range runs {
			r.Release()
		}
	}()
	for i := 0; i < b.rows; {
		if !colstats.IsSet(b.keep, i) {
			i++
			continue
		}
		from := i
		for i < b.rows && colstats.IsSet(b.keep, i) {
			i++
		}
		runs = append(runs, array.NewSlice(a, int64(from), int64(i)))
	}
	if len(runs) == 1 {
		runs[0].Retain()
		return runs[0], nil
	}
	return array.Concatenate(runs, b.c.o.Allocator)
}

// count returns the kept rows of numRecords or of a null count. If the footer shows one value for all rows, it makes the
// array from that value.
func (b *batchReader) count(n *leaf.Node) arrow.Array {
	if b.arrays[n] == nil && b.g.uniform(n) {
		b.arrays[n] = leaf.Bounds(n, [][]byte{b.g.chunk(n).Min}, b.c.o.Allocator)
	}
	return b.arrays[n]
}

// batch turns the arrays, which hold only kept rows, into facts.
func (b *batchReader) batch() (*colstats.Batch, error) {
	raw := &colstats.Raw{
		Len:        b.kept,
		NumRecords: b.count(b.g.numRecords),
		Demands:    make([]colstats.RawDemand, len(b.g.demands)),
	}
	// Without numRecords a struct proves next to nothing, and some writers fill a struct with nulls when there are no
	// statistics.
	hasText := b.g.stats != nil && b.g.nulls(b.g.stats) != b.g.rows
	if hasText && (raw.NumRecords == nil || raw.NumRecords.NullN() > 0 || b.g.footerBounds) {
		raw.HasStruct = make([]uint64, (b.kept+63)/64)
		if raw.NumRecords != nil {
			raw.HasStruct = valid(raw.NumRecords, b.kept)
			if b.g.footerBounds {
				dropVectors(raw.HasStruct, b.arrays[b.g.storageType])
			}
			if err := b.markTextless(raw.HasStruct); err != nil {
				return nil, err
			}
		}
		raw.StatsText = b.statsTexts()
	}
	for i := range b.g.demands {
		d, r := &b.g.demands[i], &raw.Demands[i]
		r.Min, r.Max, r.NullCount, r.Value = b.arrays[d.min], b.arrays[d.max], b.count(d.nulls), b.arrays[d.parsed]
	}
	defer func() {
		for i := range raw.Demands {
			if t := raw.Demands[i].ValueText; t != nil {
				t.Release()
			}
		}
	}()
	if err := b.readPartitionTexts(raw); err != nil {
		return nil, err
	}
	if raw.StatsText != nil && raw.NumRecords == nil {
		if err := b.omitTexts(raw); err != nil {
			return nil, b.g.part.fail(b.g.group, nil, err)
		}
	}
	if b.scan.Seen != nil {
		raw.Path = b.arrays[b.g.path]
	} else {
		raw.LatePaths = b.latePaths()
	}
	if b.scan.Stats.Lines {
		raw.LateLines = &lateLines{c: b.c, g: b.g, at: b.lateRows()}
	}
	batch, err := colstats.NewBatch(b.scan.Layout, raw, b.scan.Stats)
	if l, late := raw.LatePaths.(*latePaths); late && err == nil && b.scan.Paths && l.pages != nil {
		l.want(b.scan.Prune(batch), batch.Len())
		b.paths = append(b.paths, l)
	}
	return batch, b.g.part.fail(b.g.group, nil, err)
}
