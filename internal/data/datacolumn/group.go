package datacolumn

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// BatchRows is the number of rows that are decoded at once, unless they are large.
const BatchRows = 8192

// batchBytes returns the size at which a batch ends early. Each array has a fixed cost, so wide tables get more.
func batchBytes(leaves int) int64 { return max(1<<20, int64(leaves)*(128<<10)) }

// A Group reads columns of one row group, from front to back. Its methods name a column by its position among those of
// the [Sieve], and take rows that are counted in the row group. They return an error instead of a panic.
//
// A column decodes the rows that are passed to Load, and holds them. Until a call passes later rows, all calls must
// pass some of the held ones, none before the first row of the call before, and the list of Load must not change.
type Group struct {
	First int64 // position of the row group's first row in the file
	// Left is about how many wanted rows the row group has from the current window on.
	Left int64

	columns []groupColumn // those of the sieve, and then those of the result
	readers []*leafReader
	mem     memory.Allocator
	stop    func() // stops reading ahead
	blocks  map[*leafColumn]*leafBlock
}

// A groupColumn is a column with the readers of its leaves. Column may be nil.
type groupColumn struct {
	*Column
	readers []*leafReader

	storedBytes float64 // of a row in its pages, after decompression
	rowBytes    int64   // of a decoded row: at first by the footer, and then by the last array
}

// groupOptions say how the pages of a row group are found.
type groupOptions struct {
	tested, result indexUse      // for the columns of the sieve, and for the others
	planned        []*leaf.Chunk // need not be parsed and located again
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
	var chunks []leaf.Chunk
	var own []*leafReader // parallel to chunks
	var sources []*leafReader
	for i, c := range slices.Concat(tested, result) {
		if i == len(tested) {
			sources = own
		}
		column := groupColumn{Column: c}
		for _, l := range leavesOf([]*Column{c}) {
			chunk, err := f.plannedChunk(number, len(g.readers), l, o.planned)
			if err != nil {
				return nil, err
			}
			r := &leafReader{leafColumn: l, mem: mem, valuesMem: mem}
			g.readers = append(g.readers, r)
			column.add(r, &chunk, f.GroupRows(number))
			use := o.result
			if i < len(tested) {
				use = o.tested
				r.valuesMem = leaf.Reused(mem)
				r.coded = chunk.Coded() && c.isLeaf(l)
			} else if r.feedFrom(sources) {
				continue
			}
			if err := f.prepare(&chunk, l, use); err != nil {
				return nil, err
			}
			chunks, own = append(chunks, chunk), append(own, r)
		}
		g.columns = append(g.columns, column)
	}
	files, stop, err := f.ReadAhead(ctx, chunks, f.window(ctx))
	if err != nil {
		stop()
		return nil, err
	}
	g.stop = stop
	for i, r := range own {
		r.column = files[i].Column(chunks[i], r.form(), r.valuesMem)
	}
	return g, nil
}

// add adds the reader of a chunk, whose row group has the given number of rows.
func (c *groupColumn) add(r *leafReader, chunk *leaf.Chunk, rows int64) {
	usual, _ := chunk.RowBytes(rows)
	c.readers = append(c.readers, r)
	c.rowBytes += usual
	c.storedBytes += float64(chunk.UnpackedBytes()) / float64(max(rows, 1))
}

// plannedChunk returns the chunk of a leaf in row group g. The leaf is at position i among those that are read.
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

// prepare makes a chunk ready for its reader.
func (f *File) prepare(chunk *leaf.Chunk, l *leafColumn, use indexUse) error {
	switch use {
	case checksIndex:
		f.Recall(chunk)
		chunk.Expect()
	case jumpsByIndex:
		if err := f.File.Locate(chunk); err != nil {
			return ColumnError(l.name, err)
		}
	}
	if l.decodeAs != nil {
		chunk.Node = l.decodeAs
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

// close releases everything, and returns the size in the file of the pages that were decoded.
func (g *Group) close() (bytes int64) {
	for _, r := range g.readers {
		if r.column != nil {
			bytes += r.column.Bytes()
		}
		r.close()
	}
	g.stop()
	return bytes
}

// StoredBytes returns the usual size of a row of a column in its pages, after decompression.
func (g *Group) StoredBytes(column int) float64 { return g.columns[column].storedBytes }

// Load decodes some columns for the first of some rows, unless they hold these. It returns how many rows they all hold.
// That is at least one, and all unless they are large.
func (g *Group) Load(columns []int, rows []int64) (n int, err error) {
	var rowBytes int64
	leaves := 0
	for _, i := range columns {
		rowBytes += g.columns[i].rowBytes
		leaves += len(g.columns[i].readers)
	}
	n = int(min(max(batchBytes(leaves)/max(rowBytes, 1), 1), BatchRows, int64(len(rows))))
	err = leaf.Guard(func() (err error) {
		for _, i := range columns {
			for _, r := range g.columns[i].readers {
				if n, err = r.load(rows[:n]); err != nil {
					return ColumnError(r.name, err)
				}
			}
		}
		return nil
	})
	return n, err
}

// Array returns some held rows of a column in the stored form, or nil if the column is nil. The caller releases it.
func (g *Group) Array(column int, rows []int64) (a arrow.Array, err error) {
	c := &g.columns[column]
	if c.Column == nil {
		return nil, nil
	}
	defer clear(g.blocks)
	err = leaf.Guard(func() (err error) {
		var size int64
		for _, r := range c.readers {
			b, err := r.take(rows)
			if err != nil {
				return ColumnError(r.name, err)
			}
			defer b.release()
			g.blocks[r.leafColumn] = &b
			if b.values != nil {
				size += SizeOf(b.values)
			}
		}
		c.rowBytes = size / int64(len(rows))
		a, err = c.array(g.blocks, len(rows), g.mem)
		return err
	})
	return a, err
}

// feed passes the first of some rows from the readers of the sieve to those of the result. It returns how many, and
// the size of their values.
func (g *Group) feed(rows []int64) (n int, bytes int64, err error) {
	n = len(rows)
	err = g.eachFed(func(r *leafReader) (err error) {
		n, err = r.source.load(rows[:n]) // a dictionary may have spared the sieve these rows
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	err = g.eachFed(func(r *leafReader) error {
		size, err := r.feed(rows[:n])
		bytes += size
		return err
	})
	return n, bytes, err
}

// eachFed calls f for each reader that has a source, until it fails.
func (g *Group) eachFed(f func(*leafReader) error) error {
	return leaf.Guard(func() error {
		for _, r := range g.readers {
			if r.source == nil {
				continue
			}
			if err := f(r); err != nil {
				return ColumnError(r.name, err)
			}
		}
		return nil
	})
}
