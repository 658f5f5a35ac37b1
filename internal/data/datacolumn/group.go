package datacolumn

import (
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
	readers []*leafReader // of all columns
	tested  []*leafReader // of those of the sieve
	mem     memory.Allocator
	stops   []func() // these end reading ahead
	blocks  map[*leafColumn]*leafBlock
}

// A groupColumn is a column with the readers of its leaves. Column may be nil.
type groupColumn struct {
	*Column
	readers []*leafReader

	storedBytes float64 // of a row in its pages, after decompression
	rowBytes    int64   // of a decoded row: at first by the footer, and then by the last array
}

// close releases everything, and returns the size in the file of the pages that were decoded.
func (g *Group) close() (bytes int64) {
	for _, r := range g.readers {
		if r.column != nil {
			bytes += r.column.Bytes()
		}
		r.close()
	}
	for _, stop := range g.stops {
		stop()
	}
	return bytes
}

// StoredBytes returns the usual size of a row of a column in its pages, after decompression.
func (g *Group) StoredBytes(column int) float64 { return g.columns[column].storedBytes }

// Load decodes some columns for the first of some rows, unless they hold these. It returns how many rows they all hold.
// That is at least one, and all unless they are large.
func (g *Group) Load(columns []int, rows []int64) (n int, err error) {
	if n, err = g.LoadCodes(columns, rows); err != nil {
		return 0, err
	}
	for _, i := range columns {
		for _, r := range g.columns[i].readers {
			n = r.fit(rows[:n])
		}
	}
	return n, nil
}

// LoadCodes is like Load, for a caller that needs only [Dictionary.CodesOf]. So large values don't limit it.
func (g *Group) LoadCodes(columns []int, rows []int64) (n int, err error) {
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
		if n, err = r.source.load(rows[:n]); err == nil { // the sieve may not have needed the leaf
			n = r.source.fit(rows[:n])
		}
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

// passWatched compares the pages that the sieve hasn't needed with the index: see [leaf.Chunk.Watch].
func (g *Group) passWatched() error {
	for _, r := range g.tested {
		if !r.chunk.Watched() {
			continue
		}
		err := r.open()
		if err == nil {
			err = r.column.PassWatched()
		}
		if err != nil {
			return ColumnError(r.name, err)
		}
	}
	return nil
}
