package datacolumn

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// GroupOptions control how a row group is read.
type GroupOptions struct {
	Allocator memory.Allocator
	// UseIndex finds pages by the page index, which is faster if most of them are skipped. Reading then fails with
	// [leaf.ErrIndex] if the index is wrong.
	UseIndex bool
	// Codes reads columns that are [File.Coded] as codes, which is faster if many rows are left out. Reading then fails
	// with [leaf.ErrIndex] if the footer is wrong.
	Codes bool

	checksIndex bool          // instead of UseIndex: see [leaf.Chunk.Expect]
	planned     []*leaf.Chunk // need not be parsed and located again
}

// BatchRows is the number of rows that are decoded at once, unless they are large.
const BatchRows = 8192

// batchBytes returns the size at which a batch ends early. Each array has a fixed cost, so wide tables get more.
func batchBytes(leaves int) int64 { return max(1<<20, int64(leaves)*(128<<10)) }

// A Group reads columns of one row group, from front to back.
type Group struct {
	columns []*Column
	mem     memory.Allocator
	readers []*leafReader
	stop    func() // stops reading ahead
	next    int64  // the next row of the readers, counted in the row group

	pending      [][]leafBlock // by reader: the rows that were read since the last call of arrays
	pendingRows  int
	pendingBytes int64 // of the values; codes count as the longest value of their dictionary
	rowBytes     int64 // of a decoded row: at first by the footer, and then by the last call of arrays
}

// OpenGroup prepares reading columns of row group g. Columns may be nil. The caller closes the result.
func (f *File) OpenGroup(ctx context.Context, g int, columns []*Column, o GroupOptions) (*Group, error) {
	leaves := leavesOf(columns)
	chunks := make([]leaf.Chunk, len(leaves))
	for i, l := range leaves {
		chunk, err := f.chunk(g, i, l, o)
		if err != nil {
			return nil, err
		}
		chunks[i] = *chunk
		if o.checksIndex {
			chunks[i].Expect()
		}
		if l.decodeAs != nil {
			chunks[i].Node = l.decodeAs
		}
	}
	files, stop, err := f.ReadAhead(ctx, chunks, f.window(ctx))
	if err != nil {
		stop()
		return nil, err
	}
	group := &Group{columns: columns, mem: o.Allocator, stop: stop, pending: make([][]leafBlock, len(leaves))}
	for i, c := range chunks {
		r := &leafReader{
			leafColumn: leaves[i], entries: c.Entries, column: files[i].Column(c, o.Allocator), mem: o.Allocator,
		}
		r.coded = o.Codes && c.Coded() &&
			slices.ContainsFunc(columns, func(c *Column) bool { return c.isLeaf(leaves[i]) })
		group.readers = append(group.readers, r)
		usual, _ := c.RowBytes(f.GroupRows(g))
		group.rowBytes += usual
	}
	return group, nil
}

// chunk returns the chunk of a leaf in row group g. The leaf is at position i among those that are read.
func (f *File) chunk(g, i int, l *leafColumn, o GroupOptions) (*leaf.Chunk, error) {
	if i < len(o.planned) && o.planned[i].Node == l.node {
		return o.planned[i], nil
	}
	chunk, err := f.chunkOf(g, l)
	switch {
	case err != nil:
		return nil, err
	case o.checksIndex:
		f.Recall(chunk)
	case o.UseIndex:
		if err := f.File.Locate(chunk); err != nil {
			return nil, ColumnError(l.name, err)
		}
	}
	return chunk, nil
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

// Close releases everything. It does nothing on a nil Group.
func (g *Group) Close() {
	if g == nil {
		return
	}
	g.dropPending()
	for _, r := range g.readers {
		r.close()
	}
	g.stop()
}

func (g *Group) dropPending() {
	for i, blocks := range g.pending {
		for j := range blocks {
			blocks[j].release()
		}
		g.pending[i] = blocks[:0]
	}
	g.pendingRows = 0
	g.pendingBytes = 0
}

// room returns how many more rows fit into the batch that the next call of arrays returns. The first row always fits.
func (g *Group) room() int {
	most := batchBytes(len(g.readers))
	if g.pendingBytes >= most {
		return 0
	}
	rows := min(max(most/max(g.rowBytes, 1), 1), BatchRows)
	return max(int(rows)-g.pendingRows, 0)
}

// read reads n rows for the next call of arrays, or fewer if they are large, and returns their number. from is the
// first row, counted in the row group. It must not precede the rows of an earlier call.
func (g *Group) read(from int64, n int) (int, error) {
	var codedBytes int64 // of a row
	for _, r := range g.readers {
		if r.coded {
			_, longest, err := r.column.Dictionary()
			if err != nil {
				return 0, ColumnError(r.name, err)
			}
			n = min(n, max(1, maxAheadBytes/max(1, longest)))
			codedBytes += int64(longest)
			continue
		}
		err := r.skip(g.next, from)
		if err == nil {
			err = r.fill(n)
		}
		if err != nil {
			return 0, ColumnError(r.name, err)
		}
		n = min(n, r.rows())
	}
	for i, r := range g.readers {
		if r.coded {
			if err := r.appendCodes(from, n); err != nil {
				return 0, ColumnError(r.name, err)
			}
			continue
		}
		b, err := r.take(n)
		if err != nil {
			return 0, ColumnError(r.name, err)
		}
		g.pending[i] = append(g.pending[i], b)
		if b.values != nil {
			g.pendingBytes += SizeOf(b.values)
		}
	}
	g.next = from + int64(n)
	g.pendingRows += n
	g.pendingBytes += int64(n) * codedBytes
	return n, nil
}

// arrays returns the rows that were read since its last call, in the stored form. If kept is not nil, it returns only
// the rows at these ascending positions among them. The result is parallel to the columns, and nil where they are. The
// caller releases the arrays.
func (g *Group) arrays(kept []int) (_ []arrow.Array, err error) {
	defer g.dropPending()
	g.rowBytes = g.pendingBytes / int64(max(g.pendingRows, 1))
	blocks := make(map[*leafColumn]*leafBlock, len(g.readers))
	for i, r := range g.readers {
		var joined leafBlock
		joined.final = r.coded
		if r.coded {
			joined.values, err = r.takeCodes(kept)
		} else {
			joined, err = r.join(g.pending[i], g.mem)
		}
		if err != nil {
			return nil, ColumnError(r.name, err)
		}
		defer joined.release()
		blocks[r.leafColumn] = &joined
	}
	arrays := make([]arrow.Array, len(g.columns))
	for i, c := range g.columns {
		if c == nil {
			continue
		}
		if arrays[i], err = g.array(c, blocks, kept); err != nil {
			Release(arrays)
			return nil, err
		}
	}
	return arrays, nil
}

func (g *Group) array(c *Column, blocks map[*leafColumn]*leafBlock, kept []int) (arrow.Array, error) {
	if b := blocks[c.leaf]; b != nil && b.final {
		b.values.Retain()
		return b.values, nil
	}
	all, err := c.array(blocks, g.pendingRows, g.mem)
	if err != nil || kept == nil {
		return all, err
	}
	defer all.Release()
	return Take(all, kept, g.mem)
}
