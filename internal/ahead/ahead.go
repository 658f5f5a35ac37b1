package ahead

import (
	"context"
	"errors"
	"io"
	"math/bits"
	"slices"
	"sync"

	"golang.org/x/sync/semaphore"
)

const (
	// RequestBytes is the maximum size of a request. Its transfer takes about as long as the latency.
	RequestBytes = 2 << 20
	// gap is the maximum number of unneeded bytes between two ranges that share a request.
	gap = 128 << 10
	// Requests is the maximum number of requests at once. Small requests cost nothing but latency.
	Requests = 512
)

// A Range is a part of a file.
type Range struct{ Offset, Bytes int64 }

func (r Range) end() int64 { return r.Offset + r.Bytes }

// A contextReader is a file whose reads can be canceled: see logstore.ContextReaderAt.
type contextReader interface {
	ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error)
}

// A holder is a reader that has parts of the file in memory: see [Partial].
type holder interface {
	View(offset int64, n int) ([]byte, error)
}

// A Window limits how much is read ahead. It is safe for concurrent use.
type Window struct {
	ctx      context.Context
	cancel   context.CancelFunc
	size     int64
	memory   *semaphore.Weighted // bytes
	requests *semaphore.Weighted
	running  sync.WaitGroup

	mu   sync.Mutex
	free [][]byte // memory of released buffers
}

// NewWindow returns a window of the given size in bytes. The caller closes it.
func NewWindow(ctx context.Context, size int64) *Window {
	w := &Window{size: size, memory: semaphore.NewWeighted(size), requests: semaphore.NewWeighted(Requests)}
	w.ctx, w.cancel = context.WithCancel(ctx)
	return w
}

// Close cancels all requests and waits for their end.
func (w *Window) Close() {
	w.cancel()
	w.running.Wait()
}

// Fetch starts reading ranges of a file. If the window is full, it waits until earlier buffers are released, or ctx is
// done. The requests outlast ctx. The caller releases the result.
func (w *Window) Fetch(ctx context.Context, file io.ReaderAt, ranges []Range) (*Buffer, error) {
	b := &Buffer{window: w, file: file}
	total := int64(0)
	for _, r := range Merge(ranges) {
		if h, ok := file.(holder); ok {
			if v, _ := h.View(r.Offset, int(r.Bytes)); v != nil {
				continue
			}
		}
		b.extents = append(b.extents, &extent{Range: r})
		total += r.Bytes
	}
	b.weight = min(total, w.size)
	if err := w.memory.Acquire(ctx, b.weight); err != nil {
		return nil, err
	}
	for _, e := range b.extents {
		e.data = w.allocate(e.Bytes)
		e.parts = make([]part, (e.Bytes+RequestBytes-1)/RequestBytes)
		for i := range e.parts {
			e.parts[i].done = make(chan struct{})
		}
	}
	for _, e := range b.extents {
		for i := range e.parts {
			if err := w.requests.Acquire(w.ctx, 1); err != nil {
				return nil, err // Window.Close waits for the requests that have begun
			}
			w.running.Go(func() {
				defer w.requests.Release(1)
				e.read(w.ctx, file, i)
			})
		}
	}
	return b, nil
}

// Merge returns the ranges in order, with those that lie close joined.
func Merge(ranges []Range) []Range {
	ranges = slices.Clone(ranges)
	slices.SortFunc(ranges, func(a, b Range) int { return int(min(1, max(-1, a.Offset-b.Offset))) })
	merged := ranges[:0]
	for _, r := range ranges {
		switch last := len(merged) - 1; {
		case r.Bytes <= 0:
		case last >= 0 && r.Offset <= merged[last].end()+gap:
			merged[last].Bytes = max(merged[last].end(), r.end()) - merged[last].Offset
		default:
			merged = append(merged, r)
		}
	}
	return merged
}

// allocate returns n bytes with arbitrary contents. Sizes are rounded up to an eighth of a power of two, so that the memory of
// one range usually suits the next.
func (w *Window) allocate(n int64) []byte {
	step := int64(1) << max(bits.Len64(uint64(n))-4, 12)
	size := (n + step - 1) / step * step
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, b := range slices.Backward(w.free) {
		if int64(cap(b)) >= n && int64(cap(b)) <= size+size/4 {
			w.free = slices.Delete(w.free, i, i+1)
			return b[:n]
		}
	}
	for drop := size; drop > 0 && len(w.free) > 0; w.free = w.free[1:] { // so that the total doesn't grow
		drop -= int64(cap(w.free[0]))
		w.free[0] = nil
	}
	return make([]byte, n, size)
}

// recycle keeps memory for later buffers.
func (w *Window) recycle(b []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.free = append(w.free, b)
}

// A Buffer holds ranges of a file. Its reads wait until a range has arrived. It is safe for concurrent use.
type Buffer struct {
	window  *Window
	file    io.ReaderAt
	extents []*extent // in order, apart from each other
	weight  int64
}

// An extent is a range that is read with one or more requests.
type extent struct {
	Range
	data  []byte
	parts []part
}

// A part is the result of one request.
type part struct {
	done chan struct{} // closed when the part has been read
	err  error
}

func (e *extent) read(ctx context.Context, file io.ReaderAt, i int) {
	p := &e.parts[i]
	defer close(p.done)
	from := int64(i) * RequestBytes
	data := e.data[from:min(from+RequestBytes, e.Bytes)]
	if p.err = ctx.Err(); p.err != nil {
		return
	}
	n, err := readAt(ctx, file, data, e.Offset+from)
	if n < len(data) {
		if p.err = err; err == nil {
			p.err = io.ErrNoProgress
		}
	}
}

// View returns n bytes of the file, which stay valid until Release. It returns nil if they weren't planned.
func (b *Buffer) View(offset int64, n int) ([]byte, error) {
	for _, e := range b.extents {
		from := offset - e.Offset
		if from < 0 || from+int64(n) > e.Bytes {
			continue
		}
		for i := from / RequestBytes; i*RequestBytes < from+int64(n); i++ {
			if <-e.parts[i].done; e.parts[i].err != nil {
				return nil, e.parts[i].err
			}
		}
		return e.data[from : from+int64(n) : from+int64(n)], nil
	}
	if h, ok := b.file.(holder); ok {
		return h.View(offset, n)
	}
	return nil, nil
}

// ReadAt implements [io.ReaderAt].
func (b *Buffer) ReadAt(p []byte, offset int64) (int, error) {
	v, err := b.View(offset, len(p))
	if v == nil && err == nil {
		return b.file.ReadAt(p, offset)
	}
	if errors.Is(err, io.EOF) { // the file has become shorter, and its reader can say at which byte
		return b.file.ReadAt(p, offset)
	}
	return copy(p, v), err
}

// Release frees the memory. Views become invalid. Release does nothing for a nil Buffer.
func (b *Buffer) Release() {
	if b == nil {
		return
	}
	for _, e := range b.extents {
		for i := range e.parts {
			<-e.parts[i].done
		}
		b.window.recycle(e.data)
		e.data = nil
	}
	b.extents = nil
	b.window.memory.Release(b.weight)
	b.weight = 0
}
