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
	indexed := true
	for {
		got, err := c.readRows(ctx, p)
		switch { // both the page index and reading late are only optimizations
		case errors.Is(err, leaf.ErrIndex) && indexed:
			p.group = p.group.withoutIndex()
			indexed = false
		case errors.Is(err, errTooLate) && !p.eager:
			p.eager = true
		default:
			return got, err
		}
	}
}

func (c *Checkpoint) readRows(ctx context.Context, p piece) (got chunk, err error) {
	r := &pieceReader{
		c: c, scan: p.scan, g: p.group, file: p.group.file.with(p.planned), row: p.from,
		strips: map[*leaf.Node]*strip{}, levels: map[*leaf.Node]*leaf.Column{}, late: p.lateDemands(),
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
	late   []int        // see lateDemands
	strips map[*leaf.Node]*strip
	levels map[*leaf.Node]*leaf.Column
	stats  *statsTexts     // nil until needed
	texts  *partitionTexts // nil until needed
	vector []byte          // scratch: id of a deletion vector
	unseen []int           // scratch: the adds of a batch that Seen doesn't report
	paths  []*latePaths    // of the batches so far, unless Scan.Seen is set

	exactNulls *bool          // see typedNullsAreNULL; nil until needed
	pathPages  *ahead.Partial // of a remote file, which these batches share; nil until needed
}

func (r *pieceReader) close() {
	for _, s := range r.strips {
		s.close()
	}
	if r.stats != nil {
		r.stats.close()
	}
	for _, l := range r.levels {
		l.Close()
	}
	if r.texts != nil {
		r.texts.close()
	}
}

// allocator returns the memory for the arrays of a leaf. Callers may get strings of partitions without a copy. These
// must never change, so their memory isn't reused.
func (r *pieceReader) allocator(n *leaf.Node) memory.Allocator {
	if n.Physical == leaf.ByteArray && r.g.isPartition(n) {
		return &leaf.Allocators{Allocator: r.c.o.Allocator, Reused: r.scan.memory}
	}
	return r.scan.memory
}

// levelsOf returns the reader of a leaf's levels, and opens it if necessary.
func (r *pieceReader) levelsOf(n *leaf.Node) *leaf.Column {
	if r.levels[n] == nil {
		r.levels[n] = r.file.Levels(r.g.chunk(n))
	}
	return r.levels[n]
}

// strip returns the reader of a leaf, and opens it if necessary.
func (r *pieceReader) strip(n *leaf.Node) *strip {
	if r.strips[n] == nil {
		mem := r.allocator(n)
		r.strips[n] = &strip{g: r.g, node: n, col: r.file.Column(r.g.chunk(n), mem), mem: mem}
		r.strips[n].col.NarrowDecimals = !r.g.isPartition(n)
	}
	return r.strips[n]
}

// A batchReader holds the arrays of the batch being built. They have only the kept rows.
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
	nodes := b.g.flatReads(b.late)
	if err := b.read(nodes); err != nil {
		return nil, err
	}
	defer func() { r.row += int64(b.rows) }()
	if err := b.choose(nodes); err != nil || b.kept == 0 {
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

// read fills the strips of some leaves. It shortens the batch if one of them has fewer rows.
func (b *batchReader) read(nodes []*leaf.Node) (err error) {
	for _, n := range nodes {
		b.strip(n) // starts its stream, if any, before the first read waits
	}
	if w := b.g.witnessAmong(nodes); w != nil && !slices.Contains(nodes, w) {
		b.levelsOf(w) // likewise
	}
	for _, n := range nodes {
		if b.rows, err = b.strip(n).fill(b.row, b.rows); err != nil {
			return err
		}
	}
	return nil
}

// count returns the kept rows of numRecords or of a null count. If the least value can stand for all rows (see
// uniform), the array has only that value.
func (b *batchReader) count(n *leaf.Node) arrow.Array {
	if b.arrays[n] == nil && b.g.uniform(n) {
		b.arrays[n] = leaf.Bounds(n, [][]byte{b.g.chunk(n).Min}, b.c.o.Allocator)
	}
	return b.arrays[n]
}

// leaves returns the arrays of a demand.
func (b *batchReader) leaves(d *demandPlan) colstats.RawDemand {
	return colstats.RawDemand{
		Min: b.arrays[d.min], Max: b.arrays[d.max], NullCount: b.count(d.nulls), Value: b.arrays[d.parsed],
	}
}

// batch turns the arrays, which hold only kept rows, into facts.
func (b *batchReader) batch() (*colstats.Batch, error) {
	raw := &colstats.Raw{
		Len:        b.kept,
		NumRecords: b.count(b.g.numRecords),
		Demands:    make([]colstats.RawDemand, len(b.g.demands)),
		Recycler:   b.scan.memory,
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
		if len(b.late) > 0 && countBits(raw.HasStruct) < b.kept {
			return nil, errTooLate
		}
		b.offerTexts(raw)
	}
	for i := range b.g.demands {
		if slices.Contains(b.late, i) {
			raw.Demands[i].Pending = true
		} else {
			raw.Demands[i] = b.leaves(&b.g.demands[i])
		}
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
	if err == nil {
		batch, err = b.addLate(batch)
	}
	if l, late := raw.LatePaths.(*latePaths); late && err == nil {
		b.paths = append(b.paths, l)
	}
	return batch, b.g.file.fail(b.g.group, nil, err)
}
