// Package recycle reuses memory that is needed only briefly, such as the Arrow buffers of batches.
package recycle

import (
	"math"
	"math/bits"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
)

// An Allocator keeps the memory of a released batch for the next one. The memory causes no page faults and no garbage
// collection, and is still in the processor's cache. An Allocator is safe for concurrent use.
//
// Its creator closes it. Memory that is still in use then, such as that of retained batches, goes back to the
// underlying allocator when it is freed.
type Allocator struct {
	memory.Allocator
	MaxFreeBytes int  // how much free memory is kept
	Clear        bool // fill reused memory with zeros, which some of Arrow's functions rely on

	mu     sync.Mutex
	free   [][]byte // in the order in which they were freed
	bytes  int      // total size of free
	closed bool

	inherits bool
}

// leftovers has the free memory of closed allocators, until the next garbage collection.
var leftovers freelist.Pool[[][]byte]

// Inheriting returns an allocator that starts with the free memory of an earlier one, and passes its own on when it is
// closed. So short scans in a row cause no page faults. That only works with Go's allocator, which needs no Free.
func Inheriting(mem memory.Allocator, maxFreeBytes int) *Allocator {
	s := &Allocator{Allocator: mem, MaxFreeBytes: maxFreeBytes}
	if _, s.inherits = mem.(*memory.GoAllocator); s.inherits {
		s.free = *leftovers.Get()
		for _, b := range s.free {
			s.bytes += len(b)
		}
	}
	return s
}

// rounded returns the size of the memory for n bytes. There are four sizes for each power of two, so that the memory of
// one array usually suits the next.
func rounded(n int) int {
	step := 1 << max(bits.Len(uint(n))-3, 6)
	return max(n, (n+step-1)&-step) // the sum may overflow 32 bits
}

// Allocate implements [memory.Allocator].
func (s *Allocator) Allocate(size int) []byte {
	whole := rounded(size)
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, b := range slices.Backward(s.free) {
		if len(b) == whole {
			s.free = slices.Delete(s.free, i, i+1)
			s.bytes -= len(b)
			if s.Clear {
				clear(b)
			}
			return b[:size]
		}
	}
	return s.Allocator.Allocate(whole)[:size]
}

// ReturnsZeros is for [zeroed.Is].
func (s *Allocator) ReturnsZeros() bool { return s.Clear && zeroed.Is(s.Allocator) }

// Reallocate implements [memory.Allocator].
func (s *Allocator) Reallocate(size int, b []byte) []byte {
	if rounded(size) == rounded(len(b)) {
		return b[:size]
	}
	other := s.Allocate(size)
	copy(other, b)
	s.Free(b)
	return other
}

// Free implements [memory.Allocator].
func (s *Allocator) Free(b []byte) {
	if b = b[:rounded(len(b))]; len(b) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free = append(s.free, b)
	s.bytes += len(b)
	s.shrink(s.MaxFreeBytes)
}

// SetMaxFreeBytes changes MaxFreeBytes while other goroutines may free memory.
func (s *Allocator) SetMaxFreeBytes(most int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.MaxFreeBytes = int(min(most, math.MaxInt))
	s.shrink(s.MaxFreeBytes)
}

// shrink frees the oldest buffers until at most the given number of bytes are kept, or none if s is closed.
func (s *Allocator) shrink(most int) {
	for len(s.free) > 0 && (s.closed || s.bytes > most) {
		s.Allocator.Free(s.free[0])
		s.bytes -= len(s.free[0])
		s.free[0] = nil
		s.free = s.free[1:] // a batch may have thousands of buffers, so the others must not be moved
	}
}

// Close frees the memory that is kept.
func (s *Allocator) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.inherits {
		leftovers.PutWeak(new(slices.Clone(s.free)))
	}
	s.shrink(0)
}
