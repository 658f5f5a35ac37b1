package change

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/datafile"
)

// Replacements are the rows that take the places of marked ones. They have passed the table's rules, as for a
// [batchSink]. An update of a few rows in each of many files should write one file, so replacements wait in memory, up
// to these limits.
const (
	maxBufferedByFile = 8 << 20  // beyond it, the replacements of a file get data files of their own
	maxBufferedByAll  = 32 << 20 // beyond it, those of all files so far are written together
)

// A replacementBuffer collects the replacements for one file.
type replacementBuffer struct {
	x      *execution
	ctx    context.Context
	rows   []*datafile.Rows
	bytes  int64
	writer *datafile.Writer // nil while the rows fit into memory
	count  int64
	leave  func() // gives up the room that awaitRoom took; may be nil
}

// awaitRoom waits until the replacements of a file may stay in memory for the rest of its edit. The file's lease
// doesn't cover them, because its stored size says little about them. An update calls it once, at the end of its turn
// to decode, so that no further rows are decoded meanwhile. The holders of room need no such turn, so the wait ends.
func (b *replacementBuffer) awaitRoom(ctx context.Context) (err error) {
	bytes := b.bytes
	if b.writer != nil {
		bytes = maxBufferedByFile // its pages in flight
	}
	b.leave, err = b.x.replacing.Enter(ctx, bytes)
	return err
}

// add adds rows, and retains them.
func (b *replacementBuffer) add(rows *datafile.Rows) error {
	b.count += rows.NumRows()
	if b.writer != nil {
		return b.writer.WriteRows(rows)
	}
	rows.RecordBatch.Retain()
	kept := &datafile.Rows{RecordBatch: rows.RecordBatch, IDs: copyNumbers(rows.IDs, b.x.o.Files.Allocator)}
	b.rows = append(b.rows, kept)
	if b.bytes += kept.Bytes(); b.bytes <= maxBufferedByFile {
		return nil
	}
	b.writer = b.x.view.Files.NewWriter(b.ctx, b.x.store, b.x.o.Files)
	err := writeAll(b.writer, b.rows)
	releaseRows(b.rows)
	b.rows, b.bytes = nil, 0
	return err
}

// moveTo hands the replacements over to the edit of their file.
func (b *replacementBuffer) moveTo(e *fileEdit) (err error) {
	e.replacedRows = b.count
	e.rows = b.rows
	e.bytes = b.bytes
	b.rows = nil
	if b.writer != nil {
		e.ownFiles, err = b.writer.Close()
	}
	return err
}

// abort drops what moveTo has not handed over, and makes room for the next file.
func (b *replacementBuffer) abort() {
	releaseRows(b.rows)
	if b.writer != nil {
		b.writer.Abort()
	}
	if b.leave != nil {
		b.leave()
	}
}

func writeAll(w *datafile.Writer, list []*datafile.Rows) error {
	for _, rows := range list {
		if err := w.WriteRows(rows); err != nil {
			return err
		}
	}
	return nil
}

func releaseRows(list []*datafile.Rows) {
	for _, rows := range list {
		rows.Release()
	}
}

func (e *fileEdit) releaseRows() {
	releaseRows(e.rows)
	e.rows, e.bytes = nil, 0
}

// commonFiles are data files with the replacements of several edits.
type commonFiles struct {
	files     []*action.Add
	edits     []*fileEdit
	discarded bool
}

// addEdit records the edit of a file. If too many replacements wait in memory then, it writes them. From then on, a
// conflict over one of their files undoes the work on all of them.
func (x *execution) addEdit(ctx context.Context, e *fileEdit) error {
	x.mu.Lock()
	x.edits[e.key] = e
	if e.rows != nil {
		x.buffered = append(x.buffered, e)
		x.bufferedBytes += e.bytes
	}
	full := x.bufferIsFull()
	x.mu.Unlock()
	if !full {
		return nil
	}
	return x.flushReplacements(ctx)
}

// bufferIsFull reports whether too many replacements wait in memory. They leave most of the write's memory to those
// that are being written. The caller holds mu.
func (x *execution) bufferIsFull() bool {
	return x.bufferedBytes > min(max(x.writeBytes()/4, maxBufferedByFile), maxBufferedByAll)
}

// flushReplacements writes the replacements in memory, unless another goroutine takes them first. Its wait is the
// backpressure on a search that finds rows faster than they are written.
func (x *execution) flushReplacements(ctx context.Context) error {
	leave, err := x.rewriting.Enter(ctx, 2*maxBufferedByAll) // the rows, and their pages
	if err != nil {
		return err
	}
	defer leave()
	common := &commonFiles{}
	x.mu.Lock()
	if x.bufferIsFull() {
		common.edits = x.buffered
		x.buffered = nil
		x.bufferedBytes = 0
	}
	x.mu.Unlock()
	if common.files, err = x.writeCommon(ctx, common.edits); err != nil {
		return err
	}
	for _, e := range common.edits {
		e.common = common
		e.releaseRows()
	}
	return nil
}

// writeCommon writes the replacements of some edits to common data files.
func (x *execution) writeCommon(ctx context.Context, edits []*fileEdit) ([]*action.Add, error) {
	if len(edits) == 0 {
		return nil, nil
	}
	w := x.view.Files.NewWriter(ctx, x.store, x.o.Files)
	defer w.Abort()
	for _, e := range edits {
		if err := writeAll(w, e.rows); err != nil {
			return nil, err
		}
	}
	return w.Close()
}

// writeReplacements writes the replacements that are still in memory, for the coming commit.
func (x *execution) writeReplacements(ctx context.Context) error {
	if slices.Equal(x.replacements.edits, x.buffered) {
		return nil
	}
	files, err := x.writeCommon(ctx, x.buffered)
	if err == nil {
		x.discard(x.replacements.files)
		x.replacements = commonFiles{files: files, edits: slices.Clone(x.buffered)}
	}
	return err
}

// replacementFiles returns all data files with replacements.
func (x *execution) replacementFiles(files []File) (adds []*action.Add) {
	seen := map[*commonFiles]bool{}
	for _, f := range files {
		e := x.edits[f.Key()]
		adds = append(adds, e.ownFiles...)
		if e.common != nil && !seen[e.common] {
			seen[e.common] = true
			adds = append(adds, e.common.files...)
		}
	}
	return append(adds, x.replacements.files...)
}
