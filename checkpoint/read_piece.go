package checkpoint

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// rowsWithPaths limits a batch that holds its paths, so that they stay in the processor's cache.
const rowsWithPaths = 4 << 10

// batchRows returns the most rows of a batch of the piece.
func (p *piece) batchRows() int64 {
	rows := int64(colstats.MaxBatchLen)
	if p.scan.Seen != nil {
		rows = rowsWithPaths
	}
	// Columns are read in turn, and no stream should use up its lead in one turn. But more batches must not cost more
	// requests for paths.
	if p.streams != nil && p.group.downloadsAllPaths() {
		rows = min(rows, max(firstPiece, streamBytes/2/p.group.rowBytes))
	}
	return rows
}

// readPiece reads the adds in a piece's rows into batches.
func (c *Checkpoint) readPiece(ctx context.Context, p piece) (chunk, error) {
	defer p.held.Release()
	if p.streams != nil {
		p.streams.eager = true
	}
	got, err := c.readRows(ctx, p)
	if errors.Is(err, leaf.ErrIndex) { // the page index is only an optimization
		p.group = p.group.withoutIndex()
		return c.readRows(ctx, p)
	}
	return got, err
}

func (c *Checkpoint) readRows(ctx context.Context, p piece) (got chunk, err error) {
	r := &pieceReader{
		c: c, scan: p.scan, g: p.group, file: p.group.file.with(p.planned), row: p.from,
		strips: map[*leaf.Node]*strip{},
	}
	defer func() {
		r.close()
		if err != nil {
			got.release()
			got = chunk{}
		}
	}()
	defer recovered(p.group.file.name, &err)
	most := p.batchRows()
	var dropped int64
	for r.row < p.to {
		if ctx.Err() != nil {
			return got, ctx.Err()
		}
		b, err := r.next(int(min(p.to-r.row, most)))
		if err != nil {
			return got, err
		}
		if b == nil {
			continue
		}
		got.batches = append(got.batches, b) // so that it is released if Prune panics

		if p.untried && !p.scan.hasSurvivor(b) { // such a scan has Seen, so r.paths has no entry for b
			got.batches = slices.Delete(got.batches, len(got.batches)-1, len(got.batches))
			dropped += int64(b.Len())
			b.Release()
		}
	}
	p.scan.Report.RowsPruned.Add(dropped)
	p.scan.Report.AddsLeft.Add(dropped)
	got.paths = r.paths
	for i, l := range got.paths {
		switch {
		case p.scan.Paths && l.pages != nil:
			l.want(p.scan.survivors(got.batches[i]))
		case p.scan.Paths:
			l.decode(p.scan.survivors(got.batches[i]))
		}
	}
	return got, nil
}

// A pieceReader reads one batch after another from a row group.
type pieceReader struct {
	c      *Checkpoint
	scan   *Scan
	g      *groupPlan
	file   *parquetFile // of g, with the ranges that were read ahead
	row    int64        // first row of the next batch
	strips map[*leaf.Node]*strip
	stats  *statsTexts     // nil until needed
	levels *leaf.Column    // of add.stats; nil until needed
	texts  *partitionTexts // nil until needed
	vector []byte          // scratch: id of a deletion vector
	picked []int           // scratch: the kept rows of a batch
	paths  []*latePaths    // of the batches so far, unless Scan.Seen is set

	pathPages *ahead.Partial // of a remote file, which these batches share; nil until needed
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

// allocator returns the memory for the arrays of a leaf. Strings that callers get without a copy must never change, so
// their memory isn't reused.
func (r *pieceReader) allocator(n *leaf.Node) memory.Allocator {
	if n.Physical == leaf.ByteArray && n != r.g.path {
		return r.c.o.Allocator
	}
	return r.scan.memory
}

// strip returns the reader of a leaf, and opens it if necessary.
func (r *pieceReader) strip(n *leaf.Node) *strip {
	if r.strips[n] == nil {
		r.strips[n] = &strip{g: r.g, node: n, col: r.file.Column(r.g.chunk(n), r.allocator(n))}
	}
	return r.strips[n]
}

// A batchReader holds the arrays of the batch being built. At first they have all rows of the range, later only the
// kept ones.
type batchReader struct {
	*pieceReader
	rows   int
	arrays map[*leaf.Node]arrow.Array
	keep   []uint64 // rows that go into the batch
	kept   int
	at     lateRows // of the kept rows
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
	b.at = b.lateRows()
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
		b.strip(n) // starts its stream, if any, before the first read waits
	}
	for _, n := range nodes {
		if b.rows, err = b.strip(n).fill(b.row, b.rows); err != nil {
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

// count returns the kept rows of numRecords or of a null count. If the footer shows one value for all rows, it makes
// the array from that value.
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
		b.offerTexts(raw)
	}
	for i := range b.g.demands {
		d, r := &b.g.demands[i], &raw.Demands[i]
		r.Min = b.arrays[d.min]
		r.Max = b.arrays[d.max]
		r.NullCount = b.count(d.nulls)
		r.Value = b.arrays[d.parsed]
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
	if b.scan.Seen != nil {
		raw.Path = b.arrays[b.g.path]
	} else {
		raw.LatePaths = b.latePaths()
	}
	if b.scan.Stats.Lines {
		raw.LateLines = b.lateLines()
	}
	batch, err := b.newBatch(raw)
	if l, late := raw.LatePaths.(*latePaths); late && err == nil {
		b.paths = append(b.paths, l)
	}
	return batch, b.g.file.fail(b.g.group, nil, err)
}
