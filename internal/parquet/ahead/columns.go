package ahead

import (
	"io"
	"slices"
)

// Columns starts reading ranges of a file that the caller reads side by side, each from front to back. It returns a
// reader for each range. Ranges that are larger than the window together are read as streams. The window must have no
// other use.
func (w *Window) Columns(file io.ReaderAt, ranges []Range) ([]io.ReaderAt, error) {
	total := Total(ranges)
	if total <= w.size {
		b, err := w.Fetch(w.ctx, file, ranges)
		return slices.Repeat([]io.ReaderAt{b}, len(ranges)), err
	}
	readers := make([]io.ReaderAt, len(ranges))
	for i, r := range ranges {
		readers[i] = w.Stream(file, r, int64(float64(w.size/2)*float64(r.Bytes)/float64(total)))
	}
	return readers, nil
}

// Total returns the sum of the ranges' sizes.
func Total(ranges []Range) (bytes int64) {
	for _, r := range ranges {
		bytes += r.Bytes
	}
	return bytes
}
