package datafile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/encoder"
	"github.com/deltaskip/deltaskip/internal/leaf"
	"github.com/deltaskip/deltaskip/rows"
)

// A row group is copied as bytes if it has one of these sizes. Smaller ones are merged, which suits readers better.
const (
	largeGroupBytes = 2 << 20
	largeGroupRows  = 1 << 19
)

// maxCopiedBytes limits the memory for a row group that is copied.
const maxCopiedBytes = 128 << 20

// CopyRows writes the rows that [Table.Read] returns for a data file with [ReadOptions].Stored, and returns their
// number. The writer must come from [Table.NewMover], and its allocator replaces that of o.
//
// A large row group is copied as bytes if all its rows are wanted, and if this package wrote it with the table's
// current columns and codec. Rows are encoded again if they need row ids, or if the writer's options set Parquet or
// RowGroupBytes.
func (w *Writer) CopyRows(source rows.Source, add *action.Add, o ReadOptions) (n int64, err error) {
	if w.closed {
		return 0, cmp.Or(w.failed, errClosed)
	}
	if w.into == nil || o.Columns != nil {
		return 0, w.fail(errors.New("datafile: CopyRows needs a writer from NewMover, and all columns"))
	}
	o.Stored, o.Allocator = true, &w.brief
	var failed error // of writing
	write := func(r *Rows) bool {
		n, failed = n+r.NumRows(), w.write(r)
		return failed == nil
	}
	err = w.t.read(w.ctx, source, add, o, func(r *fileReader, group int, all span) error {
		g, err := w.load(r, group, all)
		if err != nil {
			return err
		}
		if g == nil {
			return r.readGroup(group, all, write)
		}
		n, failed = n+g.Rows, w.copyGroup(g, r.parquet.Root, nil, nil)
		return failed
	})
	switch {
	case failed != nil:
		return 0, w.fail(failed)
	case err != nil:
		return 0, w.fail(fmt.Errorf("datafile: reading %s: %w", add.Path, err))
	}
	return n, nil
}

// load reads a row group that can be copied as bytes. It returns nil for any other.
func (w *Writer) load(r *fileReader, group int, all span) (*leaf.StoredGroup, error) {
	count := all.to - all.from
	wanted := count - (r.file.Deleted.Rank(all.to) - r.file.Deleted.Rank(all.from))
	if r.o.Among != nil {
		wanted = r.o.Among.Rank(all.to) - r.o.Among.Rank(all.from)
	}
	if wanted < count {
		return nil, nil
	}
	size, err := w.copiedBytes(r, group)
	if size == 0 || size < largeGroupBytes && count < largeGroupRows {
		return nil, err
	}
	return encoder.Load(r.parquet.File, group)
}

// copiedBytes returns the size of a row group, or 0 if its bytes can't be copied.
func (w *Writer) copiedBytes(r *fileReader, group int) (size int64, _ error) {
	if r.o.Tracking || len(w.o.Parquet) > 0 || w.o.RowGroupBytes != defaultRowGroupBytes {
		return 0, nil
	}
	format, err := w.t.formats.of(w.t.fileTypes, nil)
	if err = cmp.Or(err, w.ctx.Err()); err != nil || !format.CanCopy(r.parquet.File) {
		return 0, err
	}
	chunks, err := r.parquet.Chunks(group, r.parquet.Leaves...)
	if err != nil {
		return 0, err
	}
	for _, c := range chunks {
		if size += c.Bytes; c.Min == nil && c.Nulls != c.Entries { // only the values can give the log its bounds
			return 0, nil
		}
	}
	if size > min(maxCopiedBytes, w.o.MemoryBytes, w.o.FileBytes) {
		return 0, nil
	}
	return size, nil
}

// copyGroup appends a row group to the mover's file. root is the schema of the row group. Unless replace is nil, it
// writes new values for the columns of the data file at the given positions.
func (w *Writer) copyGroup(
	g *leaf.StoredGroup, root *leaf.Node, replaced []int, replace func(*partFile) error,
) (err error) {
	f := w.open[""]
	if f == nil {
		if f, err = w.begin(&records{}, &group{}); err != nil {
			return err
		}
	}
	f.stats.rows += g.Rows
	copied := statistics{nodes: slices.Clone(f.stats.nodes)}
	copied.nodes = slices.DeleteFunc(copied.nodes, func(n *node) bool { return slices.Contains(replaced, n.field) })
	for _, n := range copied.leaves() {
		nulls, err := g.Nulls(root.Find(n.column.Physical...))
		if err != nil {
			return f.failed(err)
		}
		n.nulls += nulls
	}
	var write func() error
	if replace != nil {
		write = func() error { return replace(f) }
	}
	if err := f.parquet.CopyRowGroup(g, write); err != nil {
		return f.failed(err)
	}
	if f.written() >= w.o.FileBytes {
		return w.finish(f)
	}
	return nil
}
