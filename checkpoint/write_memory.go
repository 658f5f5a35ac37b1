package checkpoint

import "github.com/apache/arrow-go/v18/arrow/memory"

// reusedBytes is the size from which a buffer is reused. Usually only the statistics of a row group are that large.
const reusedBytes = 4 << 20

// A reusingAllocator keeps one large buffer from row group to row group. The garbage collector would otherwise count both the old
// and the new buffer as live, and let the heap grow to twice their sum. It isn't safe for concurrent use.
type reusingAllocator struct {
	mem   memory.Allocator
	kept  []byte
	inUse bool
}

// Allocate implements [memory.Allocator].
func (a *reusingAllocator) Allocate(size int) []byte {
	if size < reusedBytes || a.inUse {
		return a.mem.Allocate(size)
	}
	if len(a.kept) < size {
		a.release()
		a.kept = a.mem.Allocate(size + size/32) // row groups differ a little
	}
	clear(a.kept)
	a.inUse = true
	return a.kept[:size]
}

// Reallocate implements [memory.Allocator].
func (a *reusingAllocator) Reallocate(size int, b []byte) []byte {
	if !a.owns(b) {
		return a.mem.Reallocate(size, b)
	}
	if len(a.kept) < size {
		a.kept = a.mem.Reallocate(size, a.kept)
	}
	return a.kept[:size]
}

// Free implements [memory.Allocator].
func (a *reusingAllocator) Free(b []byte) {
	if a.owns(b) {
		a.inUse = false
	} else {
		a.mem.Free(b)
	}
}

func (a *reusingAllocator) owns(b []byte) bool { return a.inUse && len(b) > 0 && &b[0] == &a.kept[0] }

// release frees the kept buffer, which must not be in use.
func (a *reusingAllocator) release() {
	if a.kept != nil {
		a.mem.Free(a.kept)
		a.kept = nil
	}
}
