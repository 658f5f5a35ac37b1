package leaf

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// smallFile is the size up to which the stores of module cloud read a whole file together with its footer.
const smallFile = 512 << 10

// SmallCachedFile is the size up to which a [Cache] reads a whole file for a call of ReadAt, and keeps it.
const SmallCachedFile = 1 << 20

// Small reports whether the file is read as a whole, so that planning its reads gains nothing.
func (f *File) Small() bool {
	size := f.dataEnd + int64(len(f.footer)) + trailerBytes
	return size <= smallFile || f.HasCache() && size <= SmallCachedFile
}

// ReadAhead starts reading chunks of a remote file, within about the given number of bytes of memory. With 0 bytes, it
// reads nothing ahead. It returns, for each chunk, the file through which to read it. The caller calls stop after the
// last read, also after an error.
func (f *File) ReadAhead(ctx context.Context, chunks []Chunk, bytes int64) (through []*File, stop func(), err error) {
	through = slices.Repeat([]*File{f}, len(chunks))
	if bytes == 0 || f.Small() {
		return through, func() {}, nil
	}
	ranges := make([]ahead.Range, len(chunks))
	for i, c := range chunks {
		ranges[i] = ahead.Range{Offset: c.Offset, Bytes: c.Bytes}
	}
	w := ahead.NewWindow(ctx, bytes)
	readers, err := w.Columns(f.r, ranges)
	if err != nil {
		return nil, w.Close, err
	}
	for i, r := range readers {
		through[i] = f.Through(r)
	}
	return through, w.Close, nil
}
