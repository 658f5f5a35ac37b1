//go:build unix

package fence

import (
	"iter"
	"os"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A Room is memory between two pages that fault. It holds one slice at a time.
type Room struct{ memory []byte }

// New returns a room for at least size bytes. The room is valid until the test ends.
func New(t testing.TB, size int) Room {
	t.Helper()
	page := os.Getpagesize()
	size = (size/page + 1) * page
	mapped, err := unix.Mmap(-1, 0, page+size+page, unix.PROT_NONE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Munmap(mapped); err != nil {
			t.Error(err)
		}
	})
	memory := mapped[page : page+size : page+size]
	if err := unix.Mprotect(memory, unix.PROT_READ|unix.PROT_WRITE); err != nil {
		t.Fatal(err)
	}
	return Room{memory}
}

// A Side is the end of a slice that touches a fence. A slice can't touch both, unless it fills whole pages.
type Side string

const (
	Start Side = "start" // the byte before the slice faults
	End   Side = "end"   // the byte after the slice faults
)

// Rounds yields each side n times, or ten times as often if all cases are wanted.
func Rounds(n int) iter.Seq[Side] {
	if allcases.Wanted() {
		n *= 10
	}
	return func(yield func(Side) bool) {
		for range n {
			if !yield(Start) || !yield(End) {
				return
			}
		}
	}
}

// Make returns n values at one side of a room, without spare capacity. All their bytes are 0xCC, so that a routine
// can't rely on zeros. T must have no pointers, because the garbage collector doesn't scan a room.
func Make[T any](r Room, side Side, n int) []T {
	size := n * int(unsafe.Sizeof(*new(T)))
	at := 0
	if side == End {
		at = len(r.memory) - size
	}
	for i := range size {
		r.memory[at+i] = 0xcc
	}
	first := unsafe.Add(unsafe.Pointer(&r.memory[0]), at)
	return unsafe.Slice((*T)(first), n)
}

// Clone is like [Make], but returns a copy of values. They must be outside the room.
func Clone[T any](r Room, side Side, values []T) []T {
	clone := Make[T](r, side, len(values))
	copy(clone, values)
	return clone
}
