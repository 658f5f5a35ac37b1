package rowfile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/internal/store/tempfile"
)

// maxSavedBytes limits the file of saved batches. The file only saves time, so it must not fill the disk.
const maxSavedBytes = 1 << 30

var errSavedEnough = errors.New("the saved batches exceed their limit")

// SaveBatches makes [Reader.Rows] save the batches of CSV and JSON lines in a temporary file, so that a later call with
// the same schema needn't parse the text again. That call yields the same rows, but repeats no notes, and its NULLs
// aren't marked as missing. If saving fails, the text is parsed again.
func (r *Reader) SaveBatches() {
	r.DropSavedBatches()
	if file, err := tempfile.Create(""); err == nil {
		limit := cmp.Or(r.o.savedBytes, maxSavedBytes)
		r.saved = &savedBatches{file: file, limit: limit, streams: map[*input]*savedStream{}}
	}
}

// DropSavedBatches undoes SaveBatches.
func (r *Reader) DropSavedBatches() {
	if r.saved != nil {
		_ = r.saved.file.Close() // its contents are no longer needed
		r.saved = nil
	}
}

// savedBatches is a file with one stream of Arrow for each input that was converted to its end.
type savedBatches struct {
	file    *tempfile.File
	size    int64 // size <= limit
	limit   int64
	failed  bool // a stream couldn't be saved, and later ones would most likely waste time, too
	streams map[*input]*savedStream
}

// A savedStream describes the batches of an input.
type savedStream struct {
	asked     *arrow.Schema // to which the text was converted
	schema    *arrow.Schema // of all its batches
	start     int64         // in the file
	rows      int64
	textBytes int64 // the progress that reading the input has reported
}

// Write implements [io.Writer].
func (b *savedBatches) Write(p []byte) (int, error) {
	if int64(len(p)) > b.limit-b.size {
		return 0, errSavedEnough
	}
	n, err := b.file.Write(p)
	b.size += int64(n)
	return n, err
}

// decode is like [decoder.decode], and also saves the batches if they come from text. b may be nil.
func (b *savedBatches) decode(in *input, d decoder, s *arrow.Schema, emit func(arrow.RecordBatch) error) error {
	if b == nil || b.failed || !isTextDecoder(d) {
		return d.decode(s, emit)
	}
	stream := &savedStream{asked: s, start: b.size}
	out := bufio.NewWriter(b)
	w := ipc.NewWriter(out)
	err := d.decode(s, func(batch arrow.RecordBatch) error {
		stream.schema = batch.Schema()
		stream.rows += batch.NumRows()
		if !b.failed && w.Write(batch) != nil { // it also fails if the batch has other columns than the first
			b.giveUp(stream)
		}
		return emit(batch)
	})
	switch {
	case b.failed, stream.rows == 0:
	case err != nil, w.Close() != nil, out.Flush() != nil:
		b.giveUp(stream)
	default:
		stream.textBytes = in.bytesRead.Load()
		b.streams[in] = stream
	}
	return err
}

// isTextDecoder reports whether a decoder parses text. Other formats are read about as fast as saved batches.
func isTextDecoder(d decoder) bool {
	switch d.(type) {
	case *csvDecoder, *jsonDecoder:
		return true
	}
	return false
}

// giveUp frees the space of an incomplete stream, and ends the saving. Earlier streams stay.
func (b *savedBatches) giveUp(stream *savedStream) {
	b.failed = true
	_ = b.file.Truncate(stream.start) // closing the file frees the space anyway
}

// replay passes the saved batches of an input to emit. It reports false if it has none for the schema. b may be nil.
func (b *savedBatches) replay(in *input, s *arrow.Schema, emit func(arrow.RecordBatch) error) (isSaved bool, _ error) {
	if b == nil || b.streams[in] == nil || b.streams[in].asked != s {
		return false, nil
	}
	stream := b.streams[in]
	mem := &recycle.Allocator{Allocator: in.o.Allocator, MaxFreeBytes: batchBytes}
	defer mem.Close()
	from := io.NewSectionReader(b.file, stream.start, b.size-stream.start)
	r, err := ipc.NewReader(from, ipc.WithAllocator(mem), ipc.WithBodySizeLimit(b.limit))
	if err != nil {
		return false, nil
	}
	defer r.Release()
	if !r.Schema().Equal(stream.schema) { // Arrow's reader turns some metadata into extension types
		return false, nil
	}
	bytesPerRow := float64(stream.textBytes) / float64(stream.rows)
	var rows int64
	for r.Next() {
		batch := r.RecordBatch()
		rows += batch.NumRows()
		in.o.Progress(int(bytesPerRow * float64(batch.NumRows())))
		if err := emit(batch); err != nil {
			return true, err
		}
	}
	if rows < stream.rows { // Arrow's reader takes the end of the file for the end of the stream
		return true, fmt.Errorf("reading its rows from a temporary file: %w", cmp.Or(r.Err(), io.ErrUnexpectedEOF))
	}
	return true, nil
}
