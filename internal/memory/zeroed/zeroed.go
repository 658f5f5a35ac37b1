// Package zeroed makes allocators return zeros.
//
// Arrow's interface doesn't promise zeros, and pools and CgoArrowAllocator return used memory. But some of Arrow's
// functions rely on zeros: array.MakeArrayOfNull would return values instead of NULLs. So each package passes the
// allocator of its options through [Allocator], where it fills in the default.
package zeroed

import "github.com/apache/arrow-go/v18/arrow/memory"

// Allocator returns an allocator that takes its memory from mem, and returns zeros. nil means memory.DefaultAllocator.
// If mem is known to return zeros, the result is mem itself.
func Allocator(mem memory.Allocator) memory.Allocator {
	if mem == nil {
		mem = memory.DefaultAllocator
	}
	if Is(mem) {
		return mem
	}
	return clearing{mem}
}

// Is reports whether an allocator is known to return zeros. Our own allocators report it by a method.
func Is(mem memory.Allocator) bool {
	switch mem := mem.(type) {
	case *memory.GoAllocator, clearing:
		return true
	case interface{ ReturnsZeros() bool }:
		return mem.ReturnsZeros()
	}
	return false
}

type clearing struct{ memory.Allocator }

func (c clearing) Allocate(size int) []byte {
	b := c.Allocator.Allocate(size)
	clear(b)
	return b
}

func (c clearing) Reallocate(size int, b []byte) []byte {
	kept := min(size, len(b))
	b = c.Allocator.Reallocate(size, b)
	clear(b[kept:])
	return b
}
