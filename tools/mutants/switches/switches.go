//go:build linux

// Package switches is linked into the code under test. Each mutated expression passes through one of its functions.
//
// MUTANTS lists the numbers of the mutants that are on. MUTANT_TRACE names a file for the [Trace]. The file is mapped
// into memory, so that tracing allocates nothing and outlasts a crash.
package switches

import (
	"cmp"
	"os"
	"strconv"
	"strings"
	"syscall"
	"unsafe"
)

// Max limits the number of mutants.
const Max = 1 << 14

// A Trace records what the switches have seen, whether they are on or not.
type Trace struct {
	Reached  [Max]bool // the mutant's site has run
	Differed [Max]bool // its value has differed from the original's
	Last     int32     // the mutant that has changed a value last
}

const traceBytes = int(unsafe.Sizeof(Trace{}))

var (
	on    [Max]bool
	trace = new(Trace)
)

func init() {
	for field := range strings.FieldsSeq(os.Getenv("MUTANTS")) {
		id, err := strconv.Atoi(field)
		if err != nil {
			panic(err)
		}
		on[id] = true
	}
	if name := os.Getenv("MUTANT_TRACE"); name != "" {
		if err := traceTo(name); err != nil {
			panic(err)
		}
	}
}

func traceTo(name string) error {
	file, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.Truncate(int64(traceBytes)); err != nil {
		return err
	}
	mapped, err := syscall.Mmap(int(file.Fd()), 0, traceBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return err
	}
	trace = (*Trace)(unsafe.Pointer(&mapped[0]))
	return nil
}

// ReadTrace returns the trace that another process has left.
func ReadTrace(name string) (*Trace, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	t := new(Trace)
	copy(unsafe.Slice((*byte)(unsafe.Pointer(t)), traceBytes), data)
	return t, nil
}

// choose writes only what is new, so that threads don't contend for the trace. Inlining it at thousands of sites would
// slow the compiler down.
//
//go:noinline
func choose(id int32, original, mutated bool) bool {
	if !trace.Reached[id] {
		trace.Reached[id] = true
	}
	if original == mutated {
		return original
	}
	if !trace.Differed[id] {
		trace.Differed[id] = true
	}
	if !on[id] {
		return original
	}
	trace.Last = id
	return mutated
}

// True returns b, or true if the mutant is on.
func True[B ~bool](id int32, b B) B { return B(choose(id, bool(b), true)) }

// False returns b, or false if the mutant is on.
func False[B ~bool](id int32, b B) B { return B(choose(id, bool(b), false)) }

// Not returns b, or !b if the mutant is on.
func Not[B ~bool](id int32, b B) B { return B(choose(id, bool(b), !bool(b))) }

// Less returns a < b, or a <= b if the mutant is on.
func Less[T cmp.Ordered](id int32, a, b T) bool { return choose(id, a < b, a <= b) }

// AtMost returns a <= b, or a < b if the mutant is on.
func AtMost[T cmp.Ordered](id int32, a, b T) bool { return choose(id, a <= b, a < b) }

// Greater returns a > b, or a >= b if the mutant is on.
func Greater[T cmp.Ordered](id int32, a, b T) bool { return choose(id, a > b, a >= b) }

// AtLeast returns a >= b, or a > b if the mutant is on.
func AtLeast[T cmp.Ordered](id int32, a, b T) bool { return choose(id, a >= b, a > b) }
