package datacolumn

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// groupOptions say how the pages of a row group are found.
type groupOptions struct {
	tested, result indexUse      // for the columns of the sieve, and for the others
	planned        []*leaf.Chunk // need not be parsed and located again
	// watched are the rows that the page indexes of the sieve's columns may have chosen: see [leaf.Chunk.Watch].
	watched Runs
	// codedAlone lets each coded reader request its pages by itself. That costs round trips, but one dictionary may
	// exclude the whole row group.
	codedAlone bool
}

// An indexUse says what a reader does with the page index. If it uses a wrong one, it fails with [leaf.ErrIndex].
type indexUse uint8

const (
	ignoresIndex indexUse = iota
	checksIndex           // see [leaf.Chunk.Expect]
	jumpsByIndex          // which is faster if most pages are skipped
)

// openGroup prepares reading the columns of a sieve and of a result in row group number. The caller closes the result.
func (f *File) openGroup(
	ctx context.Context, number int, tested, result []*Column, mem memory.Allocator, o groupOptions,
) (*Group, error) {
	g := &Group{mem: mem, blocks: map[*leafColumn]*leafBlock{}}
	for _, c := range slices.Concat(tested, result) {
		column := groupColumn{Column: c}
		for _, l := range leavesOf([]*Column{c}) {
			chunk, err := f.plannedChunk(number, len(g.readers), l, o.planned)
			if err != nil {
				return nil, err
			}
			r := &leafReader{leafColumn: l, chunk: chunk, mem: mem, valuesMem: mem}
			g.readers = append(g.readers, r)
			column.add(r, f.GroupRows(number))
		}
		g.columns = append(g.columns, column)
	}
	for _, c := range g.columns[:len(tested)] {
		for _, r := range c.readers {
			r.serveSieve(c.Column, o)
			g.tested = append(g.tested, r)
		}
	}
	own := slices.Clone(g.tested) // the readers without a source
	for _, r := range g.readers[len(g.tested):] {
		if !r.feedFrom(g.tested) {
			r.index = o.result
			own = append(own, r)
		}
	}
	g.prepareOpening(ctx, f, own, o.codedAlone)
	return g, nil
}

// serveSieve prepares a reader of a sieve's column. No caller keeps its values, so their memory is reused.
func (r *leafReader) serveSieve(c *Column, o groupOptions) {
	r.valuesMem = leaf.Reused(r.mem)
	r.coded = r.chunk.Coded() && c.isLeaf(r.leafColumn)
	r.index = o.tested
	if r.index == ignoresIndex {
		return
	}
	for _, run := range o.watched {
		r.chunk.Watch(run.From, run.To)
	}
}

// prepareOpening lets readers request their pages when they are first used. They share a round trip, apart from
// those of [groupOptions].codedAlone.
func (g *Group) prepareOpening(ctx context.Context, f *File, readers []*leafReader, codedAlone bool) {
	windowShare := float64(f.window(ctx)) / float64(max(1, bytesOfReaders(readers)))
	together := func(some []*leafReader) {
		window := int64(math.Ceil(windowShare * float64(bytesOfReaders(some))))
		open := sync.OnceValue(func() error { return g.open(ctx, f, some, window) })
		for _, r := range some {
			r.open = open
		}
	}
	var others []*leafReader
	for i, r := range readers {
		if r.coded && codedAlone {
			together(readers[i : i+1])
		} else {
			others = append(others, r)
		}
	}
	together(others)
}

func bytesOfReaders(readers []*leafReader) (bytes int64) {
	for _, r := range readers {
		bytes += r.chunk.Bytes
	}
	return bytes
}

// open gives some readers their columns, which read ahead by the given number of bytes together.
func (g *Group) open(ctx context.Context, f *File, readers []*leafReader, window int64) error {
	chunks := make([]leaf.Chunk, len(readers))
	for i, r := range readers {
		if err := f.prepare(r); err != nil {
			return err
		}
		chunks[i] = r.chunk
	}
	files, stop, err := f.ReadAhead(ctx, chunks, window)
	g.stops = append(g.stops, stop)
	if err != nil {
		return err
	}
	for i, r := range readers {
		r.column = files[i].Column(r.chunk, r.form(), r.valuesMem)
	}
	return nil
}

// add adds a reader, whose row group has the given number of rows.
func (c *groupColumn) add(r *leafReader, rows int64) {
	usual, _ := r.chunk.RowBytes(rows)
	c.readers = append(c.readers, r)
	c.rowBytes += usual
	c.storedBytes += float64(r.chunk.UnpackedBytes()) / float64(max(rows, 1))
}

// plannedChunk returns the chunk of a leaf in row group g. i is the position of the leaf's reader.
func (f *File) plannedChunk(g, i int, l *leafColumn, planned []*leaf.Chunk) (leaf.Chunk, error) {
	if i < len(planned) && planned[i].Node == l.node {
		return *planned[i], nil
	}
	chunk, err := f.chunkOf(g, l)
	if err != nil {
		return leaf.Chunk{}, err
	}
	return *chunk, nil
}

// prepare makes the chunk of a reader ready for its column.
func (f *File) prepare(r *leafReader) error {
	switch r.index {
	case checksIndex:
		f.Recall(&r.chunk)
		r.chunk.Expect()
	case jumpsByIndex:
		if err := f.File.Locate(&r.chunk); err != nil {
			return err
		}
	}
	if r.decodeAs != nil {
		r.chunk.Node = r.decodeAs
	}
	return nil
}

// chunkOf returns what the footer says about a leaf in row group g.
func (f *File) chunkOf(g int, l *leafColumn) (*leaf.Chunk, error) {
	found, err := f.Chunks(g, l.node)
	if err != nil {
		return nil, ColumnError(l.name, err)
	}
	return &found[0], nil
}

func leavesOf(columns []*Column) (leaves []*leafColumn) {
	for _, c := range columns {
		if c != nil {
			leaves = c.appendLeaves(leaves)
		}
	}
	return leaves
}
