//go:build unix

package fence

import (
	"runtime/debug"
	"testing"
	"unsafe"
)

// faults reports whether the byte at an offset from the start of s is unreadable.
func faults(s []uint32, offset int) (faulted bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { faulted = recover() != nil }()
	lastRead = *(*byte)(unsafe.Add(unsafe.Pointer(&s[0]), offset))
	return false
}

// lastRead keeps the compiler from dropping the read.
var lastRead byte

func TestOnlyTheByteBeyondFaults(t *testing.T) {
	values := []uint32{1, 2, 3}
	const size = 12
	tests := []struct {
		name   string
		side   Side
		offset int
		faults bool
	}{
		{name: "byte before the start faults", side: Start, offset: -1, faults: true},
		{name: "first byte is readable", side: Start, offset: 0},
		{name: "last byte is readable", side: End, offset: size - 1},
		{name: "byte after the end faults", side: End, offset: size, faults: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			clone := Clone(New(t, size), tt.side, values)
			if got := faults(clone, tt.offset); got != tt.faults {
				t.Errorf("faults: %t, want %t", got, tt.faults)
			}
		})
	}
}
