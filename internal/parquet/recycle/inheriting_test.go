package recycle

import (
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"
)

func TestOneAllocatorInheritsOnlyFreeMemory(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	runtime.GC() // drops the leftovers of other tests
	const size = 1000
	first := Inheriting(memory.NewGoAllocator(), 1<<20)
	free := first.Allocate(size)
	used := first.Allocate(size)
	first.Free(free)
	first.Close()

	// Other allocators must get back exactly what they have allocated.
	checked := memory.NewCheckedAllocator(memory.NewGoAllocator())
	other := Inheriting(checked, 1<<20)
	other.Free(other.Allocate(size))
	other.Close()
	checked.AssertSize(t, 0)

	second := Inheriting(memory.NewGoAllocator(), 1<<20)
	defer second.Close()
	third := Inheriting(memory.NewGoAllocator(), 1<<20)
	defer third.Close()
	if b := second.Allocate(size); &b[0] != &free[0] || second.bytes != 0 {
		t.Errorf("the free memory was not reused, or %d bytes of it still count as free", second.bytes)
	}
	for i, s := range []*Allocator{first, second, third} {
		if b := s.Allocate(size); &b[0] == &free[0] || &b[0] == &used[0] {
			t.Errorf("allocator %d hands out memory that is in use", i)
		}
	}
}
