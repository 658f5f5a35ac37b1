package datafile

import (
	"cmp"
	"errors"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/rows"
)

// A row group stays one of its own if it has one of these sizes. Smaller ones are merged, which suits readers better.
const (
	largeGroupBytes = datacolumn.LargeGroupBytes
	largeGroupRows  = 1 << 19
)

// maxCopiedBytes limits the memory for a row group that is copied.
const maxCopiedBytes = 128 << 20

// CopyRows writes the rows that [Table.Read] returns for a data file with [ReadOptions].Stored, and returns their
// number. The writer must come from [Table.NewMover], and its allocator replaces that of o.
//
// Two faster ways apply to row groups that this package wrote with the table's current columns and codec. A large one
// is copied as bytes if all its rows are wanted. Any other is filtered column by column, without Arrow arrays. Neither
// applies if rows need row ids, or if the writer's options set Parquet or RowGroupBytes.
func (w *Writer) CopyRows(source rows.Source, add *action.Add, o ReadOptions) (n int64, err error) {
	if w.closed {
		return 0, cmp.Or(w.failed, errClosed)
	}
	if w.into == nil || o.Columns != nil {
		return 0, w.fail(errors.New("CopyRows needs a writer from NewMover, and all columns"))
	}
	o.Stored, o.Allocator = true, &w.brief
	var failed error // of writing
	write := func(r *Rows) bool {
		n, failed = n+r.NumRows(), w.write(r)
		return failed == nil
	}
	err = w.t.read(w.ctx, source, add, o, func(r *fileReader, group int, all datacolumn.Run) error {
		size, err := w.copiedBytes(r, group)
		if err != nil {
			return err
		}
		if size == 0 {
			return w.decodeGroup(r, group, all, write)
		}
		live := r.Wanted.In(all, nil)
		wanted := int64(live.Count())
		if wanted == 0 {
			return nil
		}
		g, err := encoder.Load(r.File.File, group)
		if err != nil {
			return err
		}
		n, failed = n+wanted, w.copyLive(g, r.File.Root, size, live)
		return failed
	})
	switch {
	case failed != nil:
		return 0, w.fail(failed)
	case err != nil:
		return 0, w.fail(filename.Wrap("reading", add.Path, err))
	}
	return n, nil
}

// decodeGroup reads a row group that isn't copied as bytes. If its only checksum is that of the whole row group,
// decodeGroup verifies that first, because the new file would give damaged values a right checksum.
func (w *Writer) decodeGroup(r *fileReader, group int, all datacolumn.Run, emit func(*Rows) bool) error {
	if !encoder.OnlyLoadVerifies(r.File.File) {
		return r.readGroup(group, all, emit)
	}
	chunks, err := r.File.Chunks(group, r.File.Leaves...)
	if err != nil {
		return err
	}
	if bytesOfChunks(chunks) > min(maxCopiedBytes, w.o.MemoryBytes) {
		if _, err := encoder.Verify(r.File.File, group); err != nil {
			return err
		}
		return r.readGroup(group, all, emit)
	}
	stored, err := encoder.Load(r.File.File, group)
	if err != nil {
		return err
	}
	return r.through(stored).readGroup(group, all, emit)
}

// through returns a reader that takes the pages of a row group from memory.
func (r *fileReader) through(stored *leaf.StoredGroup) *fileReader {
	held := *r
	held.File = r.File.Through(stored)
	held.Cursor = nil
	return &held
}

func bytesOfChunks(chunks []leaf.Chunk) (size int64) {
	for _, c := range chunks {
		size += c.Bytes
	}
	return size
}

// copyLive appends the live rows of a row group of the given size.
func (w *Writer) copyLive(g *leaf.StoredGroup, root *leaf.Node, size int64, live datacolumn.RowSet) error {
	wanted := int64(live.Count())
	var drop []bool
	if wanted < g.Rows {
		drop = make([]bool, g.Rows)
		for i := range drop {
			drop[i] = live[i/64]>>(i%64)&1 == 0
		}
	}
	large := wanted >= largeGroupRows || size*wanted/g.Rows >= largeGroupBytes
	return w.copyGroup(g, root, drop, nil, func(f *partFile) error {
		f.stats.rows += wanted
		switch {
		case !large:
			return f.parquet.CopyRows(g, drop)
		case drop != nil:
			return f.parquet.FilterRowGroup(g, drop)
		}
		return f.parquet.CopyRowGroup(g, nil)
	})
}

// copiedBytes returns the size of a row group, or 0 if its bytes can't be copied.
func (w *Writer) copiedBytes(r *fileReader, group int) (size int64, _ error) {
	if r.o.Tracking || len(w.o.Parquet) > 0 || w.o.RowGroupBytes != defaultRowGroupBytes {
		return 0, nil
	}
	format, err := w.t.formats.of(w.t.fileTypes, w.t.sorted, nil)
	if err = cmp.Or(err, w.ctx.Err()); err != nil || !format.CanCopy(r.File.File) ||
		r.File.GroupRows(group) > format.Options().RowGroupRows { // it limits the memory that marks rows
		return 0, err
	}
	chunks, err := r.File.Chunks(group, r.File.Leaves...)
	if err != nil {
		return 0, err
	}
	for _, c := range chunks {
		if c.Min == nil && c.Nulls != c.Entries { // only the values can give the log its bounds
			return 0, nil
		}
	}
	size = bytesOfChunks(chunks)
	if size > min(maxCopiedBytes, w.o.MemoryBytes, w.o.FileBytes) {
		return 0, nil
	}
	return size, nil
}

// copyGroup calls write to append a row group to the mover's file, and counts its NULLs. root is the schema of the row
// group. The rows that drop marks don't count, and neither do the columns of the data file at the positions replaced.
func (w *Writer) copyGroup(
	g *leaf.StoredGroup, root *leaf.Node, drop []bool, replaced []int, write func(*partFile) error,
) (err error) {
	f := w.open[""]
	if f == nil {
		if f, err = w.begin(&records{}, &partitionRows{}); err != nil {
			return err
		}
	}
	copied := statistics{nodes: slices.Clone(f.stats.nodes)}
	copied.nodes = slices.DeleteFunc(copied.nodes, func(n *node) bool { return slices.Contains(replaced, n.field) })
	for _, n := range copied.leaves() {
		nulls, err := g.Nulls(root.Find(n.column.Physical...), drop)
		if err != nil {
			return f.failed(err)
		}
		n.nulls += nulls
	}
	if err := write(f); err != nil {
		return f.failed(err)
	}
	return w.keepLimits(f)
}
