package budget

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// A Kind is a use of memory. A caller only ever waits for the leases of its own kind.
type Kind int

// The holder of a lease may reserve a kind that is listed before its own, and no other.
const (
	Lookup Kind = iota // the pages of a few rows, or of a small file; they must not queue behind scans
	Scan               // the columns of a row group
	File               // a file that a change copies, or that a loop over changes reads
	Spare              // has no pool, and never waits for other calls

	kinds
)

// Work is the memory of the calls in flight. It is safe for concurrent use. A nil Work has the default size, counts
// nothing, and makes no caller wait.
type Work struct {
	least, most int64
	caches      *Account // between these sizes, the work gets what the caches leave
	total       atomic.Int64

	mu        sync.Mutex
	used      [kinds]int64    // of each pool, and of the spare memory
	holders   [kinds]int64    // the number of series that have leases
	readBound [kinds]int64    // the number of these that are read-bound: see [Series.judge]
	waiting   [kinds][]*Lease // the oldest first
}

// Share returns a quarter of the memory. Callers size their buffers by it.
func (w *Work) Share() int64 {
	if w == nil {
		return Default / 2 / 4
	}
	return w.most / 4
}

// Pool returns the bytes that each kind can count on, whatever the others hold.
func (w *Work) Pool() int64 { return w.Share() / 2 }

// Spare returns the bytes outside the pools. One call gets them all if the table is idle.
func (w *Work) Spare() int64 { return 4*w.Share() - int64(Spare)*w.Pool() }

// Used returns the bytes of all leases.
func (w *Work) Used() int64 { return w.total.Load() }

func (w *Work) limit() int64 { return min(max(w.caches.Limit()-w.caches.Used(), w.least), w.most) }

// Reserve waits until the bytes fit, or until the pool of the kind is empty. Callers are served in order.
func (w *Work) Reserve(ctx context.Context, kind Kind, bytes int64) (*Lease, error) {
	if w == nil || bytes <= 0 {
		return nil, ctx.Err()
	}
	l := &Lease{work: w, need: Need{Kind: kind, Bytes: bytes}}
	if w.enter(l) {
		return l, nil
	}
	return w.await(ctx, l)
}

// Charge returns a lease immediately, for a caller that bounds its own memory.
func (w *Work) Charge(bytes int64) *Lease {
	if w == nil {
		return nil
	}
	l := &Lease{work: w, from: Spare}
	l.Resize(bytes)
	return l
}

// Borrow is like Charge for a caller that can do with less than it wants. It grants what is spare, and no less than the
// size of a pool.
func (w *Work) Borrow(wanted int64) (_ *Lease, granted int64) {
	if w == nil {
		return nil, wanted
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &Lease{work: w}
	l.set(Spare, min(wanted, max(w.unusedSpare(), w.Pool())))
	return l, l.bytes
}

// enter grants a lease, or puts it into the queue and returns false.
func (w *Work) enter(l *Lease) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	kind := l.need.Kind
	if len(w.waiting[kind]) == 0 && w.admit(l) {
		return true
	}
	l.granted = make(chan struct{})
	w.waiting[kind] = append(w.waiting[kind], l)
	return false
}

var forMemory = holdup.Cause{Kind: holdup.Memory, Text: "memory (other work has all that MaxCacheBytes allows)"}

// await waits for a lease that is in the queue.
func (w *Work) await(ctx context.Context, l *Lease) (*Lease, error) {
	defer holdup.For(ctx, forMemory).End()
	select {
	case <-l.granted:
		return l, nil
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	kind := l.need.Kind
	w.waiting[kind] = slices.DeleteFunc(w.waiting[kind], func(other *Lease) bool { return other == l })
	l.set(l.from, 0) // it may have been granted meanwhile
	w.serve()
	return nil, ctx.Err()
}

// The caller of the following methods holds mu.

// serve grants the leases whose turn has come.
func (w *Work) serve() {
	for kind, queue := range w.waiting {
		for len(queue) > 0 && w.admit(queue[0]) {
			close(queue[0].granted)
			queue = queue[1:]
		}
		w.waiting[kind] = queue
	}
}

// admit tries to grant a lease without which its call can't go on.
func (w *Work) admit(l *Lease) bool {
	n := l.need
	// With less read-ahead than the decoder holds, each page would take several round trips.
	n.Ahead = min(n.Ahead, max(w.spareLeft()-n.Bytes, w.fairShare(l)-n.Bytes, n.Bytes))
	switch {
	case w.fitsSpare(n):
		l.set(Spare, n.total())
	case w.fitsPool(n), w.used[n.Kind] == 0:
		l.set(n.Kind, n.total())
	default:
		return false
	}
	l.need = n
	return true
}

// admitAhead tries to grant a further lease to a call that holds some bytes.
func (w *Work) admitAhead(l *Lease, held int64) bool {
	n := l.need
	n.Bytes -= n.Deferred
	wanted := held + n.total()
	available := w.limit() - w.Used() + held
	switch {
	case len(w.waiting[n.Kind]) > 0:
		return false
	case n.Kind == Spare && wanted > w.Share(): // open files must leave memory for reading them
		return false
	case w.fitsSpare(n) && wanted <= available-available/4: // the next call can then read ahead too
		l.set(Spare, n.total())
	case w.fitsPool(n) && wanted <= w.fairShare(l):
		l.set(n.Kind, n.total())
	default:
		return false
	}
	return true
}

// unusedSpare returns the spare memory that no call has, of this table or of another with the same limit. Pools aren't
// shared, so no table waits for another.
func (w *Work) unusedSpare() int64 {
	unused := w.Spare() - w.used[Spare]
	if shared := w.caches.Shared(); shared != nil {
		unused = min(unused, max(shared.Bytes()/2, LeastWork)-shared.work.Load())
	}
	return unused
}

func (w *Work) spareLeft() int64 { return min(w.unusedSpare(), w.limit()-w.Used()) }

func (w *Work) fitsSpare(n Need) bool { return n.total() <= w.spareLeft() }

func (w *Work) fitsPool(n Need) bool { return n.Kind == Spare || w.used[n.Kind]+n.total() <= w.Pool() }

// fairShare returns how much the call that asks for a lease may hold when no memory is spare. Read-bound calls share
// only with each other, so any number of slow consumers leave them their speed.
func (w *Work) fairShare(l *Lease) int64 {
	s := l.series
	if s == nil {
		return w.Pool()
	}
	kind := l.need.Kind
	calls := w.holders[kind]
	if s.readBound {
		calls = w.readBound[kind]
	}
	if s.byKind[kind] == 0 {
		calls++
	}
	return min(w.Share()/calls, w.Pool())
}
