package leaf

import (
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
)

// Allocators is an allocator with a second one for buffers that a column overwrites completely, and that Go strings
// never refer to. These needn't be zero, and may be reused as soon as they are released.
type Allocators struct {
	memory.Allocator
	Reused memory.Allocator
}

// ReturnsZeros is for [zeroed.Is].
func (a *Allocators) ReturnsZeros() bool { return zeroed.Is(a.Allocator) }

// Reused returns the allocator for numbers and offsets.
func Reused(mem memory.Allocator) memory.Allocator {
	if both, ok := mem.(*Allocators); ok {
		return both.Reused
	}
	return mem
}
