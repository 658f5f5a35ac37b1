package budget

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
)

// A Kind is a use of memory. A caller only ever waits for the leases of its own kind.
type Kind int

// The holder of a lease may reserve a kind that is listed before its own, and no other.
const (
	Lookup  Kind = iota // the pages of a few rows, or of a small file
	Scan                // the columns of a row group
	Rewrite             // a file that a change copies
	Feed                // a file of a loop over changes
	Merge               // the rows of a call of Compact
	Opened              // files that a scan has opened before their turn; only for a [Series], and never awaited

	detached // see [Lease.Detach]
	kinds
)

// Work is the memory of the calls that are under way. It is safe for concurrent use. A nil Work has the default size,
// counts nothing, and lets nobody wait.
type Work struct {
	least, most int64
	caches      *Account // between these sizes, the work gets what the caches leave
	total       atomic.Int64

	mu      sync.Mutex
	used    [kinds]int64
	waiting [kinds][]*Lease // the oldest first
	wanted  [kinds]chan struct{}
}

// A Lease is memory that one goroutine at a time uses. The methods do nothing on a nil Lease.
type Lease struct {
	work    *Work
	kind    Kind // work.mu protects it, and bytes
	bytes   int64
	granted chan struct{} // nil unless the lease had to wait
	series  *Series       // may be nil
}

const shares = 4

// Share returns the bytes that each kind can count on, whatever the others hold. Callers size their buffers by it.
func (w *Work) Share() int64 {
	if w == nil {
		return Default / 2 / shares
	}
	return w.most / shares
}

// Used returns the bytes of all leases.
func (w *Work) Used() int64 { return w.total.Load() }

func (w *Work) limit() int64 { return min(max(w.caches.Limit()-w.caches.Used(), w.least), w.most) }

// Reserve waits until the bytes fit, or until no other lease of the kind is left. Callers are served in order.
func (w *Work) Reserve(ctx context.Context, kind Kind, bytes int64) (*Lease, error) {
	if w == nil || bytes <= 0 {
		return nil, ctx.Err()
	}
	l := &Lease{work: w, kind: kind, bytes: bytes}
	if w.enter(l) {
		return l, nil
	}
	return w.await(ctx, l)
}

// Charge returns a detached lease at once, for a caller that bounds its memory by [Work.Share].
func (w *Work) Charge(bytes int64) *Lease {
	if w == nil {
		return nil
	}
	l := &Lease{work: w, kind: detached}
	l.Resize(bytes)
	return l
}

// enter grants a lease, or puts it into the queue and returns false.
func (w *Work) enter(l *Lease) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.waiting[l.kind]) == 0 && w.admits(l) {
		w.count(l, l.bytes)
		return true
	}
	l.granted = make(chan struct{})
	w.waiting[l.kind] = append(w.waiting[l.kind], l)
	if wanted := w.wanted[l.kind]; wanted != nil {
		close(wanted)
		w.wanted[l.kind] = nil
	}
	return false
}

// await waits for a lease that is in the queue.
func (w *Work) await(ctx context.Context, l *Lease) (*Lease, error) {
	select {
	case <-l.granted:
		return l, nil
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.waiting[l.kind], l); i >= 0 {
		w.waiting[l.kind] = slices.Delete(w.waiting[l.kind], i, i+1)
	} else { // it was granted meanwhile
		w.count(l, -l.bytes)
	}
	w.grant()
	return nil, ctx.Err()
}

// Wanted returns a channel that is closed as soon as a caller waits for a kind.
func (w *Work) Wanted(kind Kind) <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.waiting[kind]) > 0 {
		now := make(chan struct{})
		close(now)
		return now
	}
	if w.wanted[kind] == nil {
		w.wanted[kind] = make(chan struct{})
	}
	return w.wanted[kind]
}

// Resize corrects an estimate. It never waits: if the lease grows, later callers wait longer.
func (l *Lease) Resize(bytes int64) {
	if l != nil {
		l.work.mu.Lock()
		defer l.work.mu.Unlock()
		l.change(l.kind, bytes)
	}
}

// Release gives the memory back. It may be called several times.
func (l *Lease) Release() { l.Resize(0) }

// Detach is for a holder that may wait for another call of the table. The bytes still count, but nobody waits for their
// release.
func (l *Lease) Detach() {
	if l != nil {
		l.work.mu.Lock()
		defer l.work.mu.Unlock()
		l.change(detached, l.bytes)
	}
}

// The caller of the following methods holds mu.

func (l *Lease) change(kind Kind, bytes int64) {
	w := l.work
	w.count(l, -l.bytes)
	l.kind = kind
	l.bytes = bytes
	w.count(l, bytes)
	w.grant()
	if l.series != nil {
		l.series.wake()
	}
}

func (w *Work) admits(l *Lease) bool {
	own := w.used[l.kind]
	return l.kind == Opened || own == 0 || own+l.bytes <= w.Share() || w.Used()+l.bytes <= w.limit()
}

func (w *Work) count(l *Lease, bytes int64) {
	w.used[l.kind] += bytes
	w.total.Add(bytes)
	if l.series != nil {
		l.series.bytes += bytes
	}
}

// grant serves the callers whose turn has come.
func (w *Work) grant() {
	for kind, queue := range w.waiting {
		for len(queue) > 0 && w.admits(queue[0]) {
			w.count(queue[0], queue[0].bytes)
			close(queue[0].granted)
			queue = queue[1:]
		}
		w.waiting[kind] = queue
	}
}
