package checkpoint

import (
	"context"
	"io"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A reader of all actions passes whole row groups in one goroutine. So it needs no pages, only each chunk in order.

// streamBytes is the total lead of all streams of one task.
const streamBytes = 8 << 20

// planned is what was read ahead of a distant file for one task. The zero planned is for near files.
type planned struct {
	held    *ahead.Buffer
	streams *streams // set instead of held if the ranges are too large to be held
}

// streams read the ranges of one task, with a stream for each column chunk.
type streams struct {
	window *ahead.Window
	bytes  int64 // of all chunks
}

// open returns the stream of a chunk. Its share of the total lead is its share of the bytes.
func (s *streams) open(file io.ReaderAt, c leaf.Chunk) *ahead.Stream {
	share := min(float64(c.Bytes)/float64(s.bytes), 1)
	return s.window.Stream(file, ahead.Range{Offset: c.Offset, Bytes: c.Bytes}, int64(share*streamBytes))
}

// fetch starts reading ranges of a distant file. It does nothing for near files. Unlike [ahead.Window.Columns],
// it shares the window with other tasks: the task releases what is held, and streams begin only when it runs.
func (p *parquetFile) fetch(ctx context.Context, w *ahead.Window, ranges []ahead.Range) (got planned, err error) {
	if p.far == nil {
		return got, nil
	}
	if bytes := ahead.Total(ranges); bytes > heldBytes {
		got.streams = &streams{window: w, bytes: bytes}
		return got, nil
	}
	got.held, err = w.Fetch(ctx, p.far, ranges)
	return got, err
}

// with returns the file, but uses what was read ahead.
func (p *parquetFile) with(got planned) *parquetFile {
	if got.held == nil && got.streams == nil {
		return p
	}
	with := *p
	with.streams = got.streams
	if got.held != nil {
		with.File = p.File.Through(got.held)
	}
	return &with
}

// Column is like [leaf.File.Column], but uses what was read ahead.
func (p *parquetFile) Column(c leaf.Chunk, mem memory.Allocator) *leaf.Column {
	if p.streams == nil {
		return p.File.Column(c, mem)
	}
	return p.File.Through(p.streams.open(p.far, c)).Column(c, mem)
}
