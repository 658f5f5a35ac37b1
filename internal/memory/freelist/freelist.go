// Package freelist reuses large values, and leaves idle ones to the garbage collector. [GetBytes] has the buffers of
// requests and pages. A long read then makes no garbage, which would let the heap grow to twice what is in use.
package freelist

import (
	"sync"
	"weak"
)

// A Pool is like a [sync.Pool], for large buffers. A sync.Pool hides one value on each processor from all others, so
// two busy goroutines on 64 processors end up with 64 buffers. A Pool has only as many values as were in use at once.
// The zero value is empty.
type Pool[T any] struct {
	mu    sync.Mutex
	free  []weak.Pointer[T] // the last one is the most likely to be in the processor's cache
	alive sync.Pool         // never read: it keeps an idle value alive for one garbage collection
}

// Get returns a value that was put into the pool, or a new one.
func (p *Pool[T]) Get() *T {
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.free) > 0 {
		last := len(p.free) - 1
		v := p.free[last].Value()
		p.free = p.free[:last]
		if v != nil {
			return v
		}
	}
	return new(T)
}

// Put makes a value available to Get.
func (p *Pool[T]) Put(v *T) {
	p.alive.Put(v)
	p.PutWeak(v)
}

// PutWeak is like Put, but the next garbage collection frees the value if it is idle. So idle values don't raise the
// size to which the heap grows.
func (p *Pool[T]) PutWeak(v *T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.free = append(p.free, weak.Make(v))
}
