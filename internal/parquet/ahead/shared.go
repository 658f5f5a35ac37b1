package ahead

import (
	"context"
	"io"
)

// Many buffers of one Parquet file need the same few kilobytes: a dictionary, or a column that compresses well. A
// window requests such a range once, and keeps it until the window is closed.

const (
	sharedBytes = 16 << 10 // maximum size of a shared range
	sharedPart  = 16       // all shared ranges take at most this part of the window's size, in addition to it
)

type sharedKey struct {
	file *Partial // other readers may not be comparable
	Range
}

// share returns the block of a range that belongs to the window, and requests it if it is new. It returns nil if the
// range isn't shared.
func (w *Window) share(ctx context.Context, file io.ReaderAt, r Range) *block {
	p, ok := file.(*Partial)
	if !ok || r.Bytes > sharedBytes || w.requests.Acquire(ctx, 1) != nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	key := sharedKey{p, r}
	if b := w.shared[key]; b != nil || w.sharedTotal+r.Bytes > w.size/sharedPart {
		w.requests.Release(1)
		return b
	}
	b := newBlock(r)
	w.shared[key] = b
	w.sharedTotal += r.Bytes
	w.running.Go(func() {
		defer w.requests.Release(1)
		b.finish(readPooled(w.ctx, file, r))
	})
	return b
}
