package checkpoint

import (
	"context"
	"hash"

	"github.com/deltaskip/deltaskip/internal/parquet/encoder"
	"github.com/deltaskip/deltaskip/internal/store/sink"
)

// A fileWriter writes one Parquet file of a checkpoint. Adds, removes and other actions share no row group, so readers
// need not search for them.
type fileWriter struct {
	name       string
	sink       *sink.Sink // belongs to the encoder until that is closed
	parquet    *encoder.Writer
	kind       rowKind // of the last rows
	rows, adds int
	groupRows  func(rowKind) int
	isSidecar  bool
	checksum   hash.Hash32 // of the bytes that were written since it was set; may be nil
}

// groupRows returns the size of a full row group, which is also the least size of a full sidecar.
func (w *writer) groupRows(kind rowKind) int {
	switch {
	case w.o.V2 && w.o.SidecarRows > 0:
		return w.o.SidecarRows
	case kind == removeRows:
		return w.removeGroupRows
	}
	return w.o.RowGroupRows
}

// begin starts a Parquet file.
func (w *writer) begin(ctx context.Context, name string) error {
	create := sink.Create
	if w.o.IfAbsent {
		create = sink.CreateIfAbsent
	}
	file, err := create(ctx, w.store, name)
	if err != nil {
		return err
	}
	f := &fileWriter{name: name, sink: file, groupRows: w.groupRows, isSidecar: w.o.V2}
	f.parquet = w.format.NewWriter(f)
	w.files = append(w.files, f)
	return nil
}

// Write passes the encoder's bytes to the sink.
func (f *fileWriter) Write(p []byte) (int, error) {
	if f.checksum != nil {
		f.checksum.Write(p)
	}
	n, _ := f.sink.Write(p)
	return n, f.sink.Err
}

// append writes some rows of a block. A block from the previous checkpoint can only be written whole.
func (f *fileWriter) append(b *block, from, to int) error {
	if b.kind != f.kind {
		if err := f.parquet.ResizeRowGroups(int64(f.groupRows(b.kind))); err != nil {
			return err
		}
	}
	mayBeginGroup := !f.isSidecar || f.rows == 0
	f.kind, f.rows = b.kind, f.rows+to-from
	if b.kind == addRows {
		f.adds += to - from
	}
	switch {
	case b.stored == nil:
		some := b.record.NewSlice(int64(from), int64(to))
		defer some.Release()
		return f.parquet.Write(some.Columns(), to-from)
	case mayBeginGroup && b.reused.drop == nil && isLarge(int64(b.rows), f.groupRows(b.kind)):
		return f.parquet.CopyRowGroup(b.stored, nil)
	}
	return f.parquet.CopyRows(b.stored, b.reused.drop)
}

// isLarge reports whether some rows fill at least half of a row group. Fewer are merged with their neighbors.
func isLarge(rows int64, groupRows int) bool { return 2*rows >= int64(groupRows) }

// end writes the footer of a file. The caller then commits or discards the file.
func (w *writer) end(f *fileWriter) error {
	if err := f.parquet.Close(); err != nil {
		return err
	}
	w.last.Size += int64(f.rows)
	w.last.NumAdds += int64(f.adds)
	w.last.SizeInBytes += f.sink.Size
	return nil
}

// commit makes a file that has ended visible.
func (f *fileWriter) commit() error {
	defer f.discard()
	return f.sink.Commit()
}

// discard drops the file, unless it is complete.
func (f *fileWriter) discard() {
	f.parquet.Abort()
	f.sink.Discard()
}
