package ahead

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
)

// reach limits the bytes that a window has in flight or in memory, as a multiple of its size.
const reach = 8

// A Window limits how much is read ahead. It is safe for concurrent use.
type Window struct {
	ctx       context.Context
	cancel    context.CancelFunc
	size      int64
	planned   *semaphore.Weighted // bytes of all buffers, with or without memory
	requests  *semaphore.Weighted // of buffers
	streaming *semaphore.Weighted // requests of streams, which must not wait for later buffers
	running   sync.WaitGroup
	slow      atomic.Bool  // a response has waited long for memory
	progress  atomic.Int64 // counts the early responses that were read, and the buffers that were released

	mu      sync.Mutex
	used    int64     // weight of the buffers that are admitted
	waiting []*Buffer // for memory, oldest first
}

// NewWindow returns a window of the given size in bytes. The caller closes it.
func NewWindow(ctx context.Context, size int64) *Window {
	size = min(size, 1<<50) // so that multiples don't overflow
	w := &Window{size: size, planned: semaphore.NewWeighted(reach * size)}
	w.requests, w.streaming = semaphore.NewWeighted(Requests), semaphore.NewWeighted(Requests)
	w.ctx, w.cancel = context.WithCancel(ctx)
	return w
}

// Close cancels all requests and waits for their end.
func (w *Window) Close() {
	w.cancel()
	w.running.Wait()
}

// enter reserves memory for a buffer, now or after earlier buffers have left.
func (w *Window) enter(b *Buffer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.waiting = append(w.waiting, b)
	w.admit()
}

// leave removes a buffer that is released, and admits later ones.
func (w *Window) leave(b *Buffer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.waiting, b); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
		close(b.admitted) // a later buffer may share its blocks
	} else {
		w.used -= b.weight
	}
	w.planned.Release(b.weight)
	w.progress.Add(1)
	w.admit()
}

// admit reserves memory for the oldest waiting buffers. The caller holds w.mu.
func (w *Window) admit() {
	for len(w.waiting) > 0 && w.used+w.waiting[0].weight <= w.size {
		b := w.waiting[0]
		w.waiting, w.used = w.waiting[1:], w.used+b.weight
		close(b.admitted)
	}
}
