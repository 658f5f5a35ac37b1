package gather

import (
	"context"
	"slices"
	"sync"
)

// A Relay is a lock for work that one caller does for all who wait, such as filling a cache. Callers get it in order of
// arrival, but a holder whose context has ended passes it to the youngest. After a stall, the oldest caller is always
// about to leave, so the work would begin again and again, and never end. The zero Relay works.
type Relay struct {
	mu      sync.Mutex
	holder  *runner   // nil if the lock is free
	waiting []*runner // the oldest first
}

type runner struct {
	ctx     context.Context
	granted chan struct{}
}

// Acquire waits for the lock. It fails only if ctx ends.
func (r *Relay) Acquire(ctx context.Context) error {
	own := &runner{ctx: ctx, granted: make(chan struct{})}
	r.mu.Lock()
	r.waiting = append(r.waiting, own)
	if r.holder == nil {
		r.pass()
	}
	r.mu.Unlock()
	select {
	case <-own.granted:
	case <-ctx.Done():
	}
	if ctx.Err() == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = slices.DeleteFunc(r.waiting, func(other *runner) bool { return other == own })
	if r.holder == own {
		r.pass()
	}
	return ctx.Err()
}

// Release ends the hold that Acquire has granted.
func (r *Relay) Release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pass()
}

// pass chooses the next holder. The caller holds mu.
func (r *Relay) pass() {
	if len(r.waiting) == 0 {
		r.holder = nil
		return
	}
	next := 0
	if r.holder != nil && r.holder.ctx.Err() != nil {
		next = len(r.waiting) - 1
	}
	r.holder = r.waiting[next]
	r.waiting = slices.Delete(r.waiting, next, next+1)
	close(r.holder.granted)
}
