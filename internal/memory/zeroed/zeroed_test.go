package zeroed

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/testing/arrowtest"
)

func TestNewBytesAreZero(t *testing.T) {
	mem := Allocator(arrowtest.Allocator(t))
	b := mem.Allocate(2)
	b[0] = 'a'
	if b = mem.Reallocate(4, b); string(b) != "a\x00\x00\x00" {
		t.Errorf("after growing: %q", b)
	}
	if b = mem.Reallocate(1, b); string(b) != "a" {
		t.Errorf("after shrinking: %q", b)
	}
	mem.Free(b)
}

func TestNothingIsClearedTwice(t *testing.T) {
	if Allocator(nil) != memory.DefaultAllocator {
		t.Error("Go's allocator is wrapped")
	}
	if mem := Allocator(arrowtest.Allocator(t)); Allocator(mem) != mem {
		t.Error("an allocator is wrapped twice")
	}
}
