package checkpoint

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file has the first step of a scan. It finds the rows with adds, and reads their partition values and the
// statistics that are stored as structs. A demand is a column whose facts the scan needs. A late demand is read only
// after the earlier ones have had the chance to exclude adds: see read_late.go.

// readColumns makes the selections of a piece.
func (c *Checkpoint) readColumns(ctx context.Context, p *piece) error {
	switch p.kind {
	case linesPiece:
		batches, err := c.text.batches(p.scan, p.lines)
		p.selectAll(batches)
		return err
	case countedPiece:
		batches, err := countedOnly(p.scan, p.adds)
		p.selectAll(batches)
		return err
	case givenPiece:
		return p.selectGiven()
	}
	located, err := p.group.located(p.file(), p.to)
	if err != nil {
		return err
	}
	p.group = located
	indexed, late := true, p.lateDemands()
	for {
		err := c.tryColumns(ctx, p, late)
		switch { // both the page index and reading late are only optimizations
		case errors.Is(err, leaf.ErrIndex) && indexed:
			p.group = p.group.withoutIndex()
			indexed = false
		case errors.Is(err, errLateTooLarge) && late != nil:
			late = nil
		default:
			p.endStep()
			return err
		}
		p.dropSelections()
		p.counts = counts{}
	}
}

// selectAll takes over batches that need no further step.
func (p *piece) selectAll(batches []*colstats.Batch) {
	for _, b := range batches {
		p.selections = append(p.selections, &selection{batch: b})
	}
}

// selectGiven makes the selections of a piece whose adds are given.
func (p *piece) selectGiven() error {
	for _, adds := range p.given {
		batch, err := colstats.NewBatch(p.scan.Layout, &colstats.Raw{Len: adds.n}, p.scan.Stats)
		if err != nil {
			return err
		}
		p.selections = append(p.selections, &selection{batch: batch, at: adds.at, kept: bitset.Range(0, adds.n)})
	}
	return nil
}

func (c *Checkpoint) tryColumns(ctx context.Context, p *piece, late []int) (err error) {
	r := &pieceReader{
		c: c, piece: p, scan: p.scan, g: p.group, file: p.file(), row: p.from, late: late,
		strips: map[*leaf.Node]*strip{}, levels: map[*leaf.Node]*leaf.Column{},
	}
	defer r.close()
	defer p.group.file.recovered(&err)
	for r.row < p.to {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := r.next(int(min(p.to-r.row, colstats.MaxBatchLen))); err != nil {
			return err
		}
	}
	return nil
}

// A pieceReader reads one batch after another from a row group.
type pieceReader struct {
	c      *Checkpoint
	piece  *piece
	scan   *Scan
	g      *groupPlan
	file   *parquetFile // of g, with the ranges that were read ahead
	row    int64        // first row of the next batch
	late   []int        // see lateDemands
	strips map[*leaf.Node]*strip
	levels map[*leaf.Node]*leaf.Column
	texts  *partitionTexts // nil until needed

	entries    leaf.Entries // buffer for the levels
	exactNulls *bool        // see typedNullsAreNULL; nil until needed
}

func (r *pieceReader) close() {
	for _, s := range r.strips {
		s.close()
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
		r.levels[n] = r.file.Column(r.g.chunk(n), leaf.Levels, nil)
	}
	return r.levels[n]
}

// strip returns the reader of a leaf, and opens it if necessary.
func (r *pieceReader) strip(n *leaf.Node) *strip {
	if r.strips[n] == nil {
		form := leaf.Values
		if r.g.isPartition(n) {
			form = leaf.Codes
		}
		mem := r.allocator(n)
		r.strips[n] = &strip{g: r.g, node: n, col: r.file.Column(r.g.chunk(n), form, mem), mem: mem}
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
}

// next adds a selection of the adds in the next n rows, or in fewer, unless these rows hold none.
func (r *pieceReader) next(n int) error {
	b := &batchReader{pieceReader: r, rows: n, arrays: map[*leaf.Node]arrow.Array{}}
	defer b.release()
	nodes := b.g.flatReads(b.late)
	if err := b.read(nodes); err != nil {
		return err
	}
	defer func() { r.row += int64(b.rows) }()
	if err := b.choose(nodes); err != nil || b.kept == 0 {
		return err
	}
	batch, err := b.batch()
	if err != nil {
		return b.g.file.fail(b.g.group, nil, err)
	}
	s := &selection{batch: batch, at: places{from: b.row}, kept: bitset.Range(0, b.kept), needsText: b.markNeedsText()}
	if b.kept < b.rows {
		s.at.marked = b.keep
	}
	r.piece.selections = append(r.piece.selections, s) // so that it is released if Prune panics
	return b.g.file.fail(b.g.group, nil, b.complete(s))
}

// complete reads the late demands, and excludes adds by what is known then.
func (b *batchReader) complete(s *selection) error {
	p := b.piece
	switch {
	case !b.g.readsTexts():
		if err := b.addLate(s); err != nil {
			return err
		}
		p.settle(s, b.lastStep())
	case p.scan.prunesPartitions():
		p.narrow(s, byPartitions)
	}
	return nil
}

// lastStep returns the step that has read the last demand.
func (b *batchReader) lastStep() step {
	if slices.ContainsFunc(b.g.demands, func(d demandPlan) bool { return !d.column.Partition }) {
		return byColumns
	}
	return byPartitions
}

// choose finds the rows with adds, and takes their values from the strips of some leaves.
func (b *batchReader) choose(nodes []*leaf.Node) (err error) {
	if b.keep, err = b.present(b.g.presenceLeafAmong(nodes)); err != nil {
		return err
	}
	b.kept = bitset.Count(b.keep)
	if b.kept == 0 {
		return nil
	}
	for _, n := range nodes {
		a, err := b.strips[n].take(b.row, b.rows, b.keep)
		if err != nil {
			return err
		}
		b.arrays[n] = a
	}
	return nil
}

// present marks the rows in which a leaf has a value, or all rows if it is nil. It decodes only the leaf's levels.
func (b *batchReader) present(n *leaf.Node) ([]uint64, error) {
	if n == nil {
		return bitset.Range(0, b.rows), nil
	}
	if s := b.strips[n]; s != nil {
		return s.present(b.row, b.rows), nil
	}
	levels := b.levelsOf(n)
	if err := levels.Skip(b.row - levels.Done()); err != nil {
		return nil, b.g.file.fail(b.g.group, n, err)
	}
	if err := levels.Read(&b.entries, leaf.Selection{Entries: b.rows}); err != nil {
		return nil, b.g.file.fail(b.g.group, n, err)
	}
	if b.entries.Len < b.rows {
		return nil, b.g.file.fail(b.g.group, n, corrupt("it ends before other columns do"))
	}
	return b.entries.Defined(0, b.rows, n.Def), nil
}

func (b *batchReader) release() {
	for _, a := range b.arrays {
		a.Release()
	}
}

// read fills the strips of some leaves. It shortens the batch if one of them has fewer rows.
func (b *batchReader) read(nodes []*leaf.Node) (err error) {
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

// leaves returns the arrays of a demand, which were read for n adds.
func (b *batchReader) leaves(d *demandPlan, n int) colstats.RawDemand {
	leaves := colstats.RawDemand{
		Min: b.arrays[d.min], Max: b.arrays[d.max], NullCount: b.count(d.nulls), Value: b.arrays[d.parsed],
	}
	if d.min == nil && b.g.mayLackBounds(d) {
		leaves.Min = array.NewNull(n) // nil would mean "not read"; this array has no buffer to release
	}
	return leaves
}

// batch turns the arrays, which hold only kept rows, into facts.
func (b *batchReader) batch() (*colstats.Batch, error) {
	raw := &colstats.Raw{
		Len:        b.kept,
		NumRecords: b.count(b.g.numRecords),
		Demands:    make([]colstats.RawDemand, len(b.g.demands)),
		Recycler:   b.scan.memory,
	}
	for i := range b.g.demands {
		if slices.Contains(b.late, i) {
			raw.Demands[i].Pending = true
		} else {
			raw.Demands[i] = b.leaves(&b.g.demands[i], raw.Len)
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
	return colstats.NewBatch(b.scan.Layout, raw, b.scan.Stats)
}
