package lanes

import (
	"math"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A kernel computes a function in the lanes that a call needs. It knows only the common case, and never fails: it
// returns the lanes that it declines. It may also compute other lanes, but must not read their strings.
//
// A kernel needn't check that an int64 fits the type of the result, or that a float is finite. runKernel does that.
//
// Small functions that return a kernel are marked go:noinline. Inlining one would copy its closure, and the compiler
// inlines nothing into such a copy: each loop over lanes would allocate.
type kernel func(c *call) (declined uint64)

// A call has the arguments and the results of a kernel.
type call struct {
	args  []*vector
	nulls []uint64 // by argument. These lanes are only needed if the function takes NULL
	need  uint64
	out   *buffer
	null  uint64 // the results that are NULL
	// overflow has the lanes whose exact result is too large for its type.
	overflow uint64

	textBytes int // of all results for the current lanes: see maxTextBytes

	loop *loop
	like sqltext.Like // memory for a pattern that varies
}

// kernel returns the kernel for one bound of the results, or nil.
func (f *function) kernel(of side) kernel {
	switch e := f.source.(type) {
	case *predicate.Arith:
		return f.arithmetic(e.Op)
	case *predicate.Cast:
		return f.cast(e, of)
	case *predicate.Like:
		return f.like(e)
	case *predicate.Call:
		for _, of := range [...]func(*function, string) kernel{numberKernel, textKernel, timeKernel} {
			if k := of(f, e.Name); k != nil {
				return k
			}
		}
	}
	return nil
}

// runKernel runs a kernel, and also declines the results that their type can't hold.
func (f *function) runKernel(k kernel, c *call) (declined uint64) {
	if _, ok := f.source.(*predicate.Call); ok { // the others have no limit, and build no long strings
		declined = c.longTexts()
		c.need &^= declined
	}
	declined |= k(c)
	switch f.form {
	case floatForm:
		declined |= fast.notFinite(c.out.floats) &^ c.null
	case intForm, decimalForm:
		if least, most := limits(f.typ); least != math.MinInt64 {
			c.overflow |= fast.outside(c.out.ints, least, most) &^ (c.null | declined)
		}
	}
	if !f.tries {
		return declined | c.overflow
	}
	c.null |= c.overflow
	return declined
}

// longTexts returns the lanes whose strings may have more than maxText bytes together.
func (c *call) longTexts() (long uint64) {
	limit := maxText / max(len(c.args), 1)
	for _, a := range c.args {
		if a.form != textForm {
			continue
		}
		for i := range a.texts {
			if len(a.texts[i]) > limit {
				long |= 1 << i
			}
		}
	}
	return long
}

// limits returns the range of a type, as far as an int64 holds it.
func limits(t schema.Type) (least, most int64) {
	switch {
	case t.Kind == schema.Byte:
		return math.MinInt8, math.MaxInt8
	case t.Kind == schema.Short:
		return math.MinInt16, math.MaxInt16
	case t.Kind == schema.Integer, t.Kind == schema.Date:
		return math.MinInt32, math.MaxInt32
	case t.Kind == schema.Decimal && t.Precision <= narrowDigits:
		most = int64(powersOf10[t.Precision].lo) - 1
		return -most, most
	}
	return math.MinInt64, math.MaxInt64
}

// A value is what one of the arrays of a vector holds.
type value interface{ int64 | float64 | string }

func values[T value](v *vector) *[width]T {
	switch any((*T)(nil)).(type) {
	case *int64:
		return any(v.ints).(*[width]T)
	case *float64:
		return any(v.floats).(*[width]T)
	}
	return any(v.texts).(*[width]T)
}

// The following functions make kernels of functions of single values. These return false to decline a lane.

// total makes a kernel of a function of the first argument that declines nothing.
//
//go:noinline
func total[A, R value](f func(A) R) kernel {
	return func(c *call) uint64 {
		a, out := values[A](c.args[0]), values[R](&c.out.vector)
		for i := range bitset.EachBit(c.need) {
			out[i] = f(a[i])
		}
		return 0
	}
}

//go:noinline
func onValues[A, R value](f func(A) (R, bool)) kernel {
	return func(c *call) (declined uint64) {
		a, out := values[A](c.args[0]), values[R](&c.out.vector)
		for i := range bitset.EachBit(c.need) {
			var ok bool
			if out[i], ok = f(a[i]); !ok {
				declined |= 1 << i
			}
		}
		return declined
	}
}

//go:noinline
func onPairs[A, B, R value](f func(A, B) (R, bool)) kernel {
	return func(c *call) (declined uint64) {
		a, b, out := values[A](c.args[0]), values[B](c.args[1]), values[R](&c.out.vector)
		for i := range bitset.EachBit(c.need) {
			var ok bool
			if out[i], ok = f(a[i], b[i]); !ok {
				declined |= 1 << i
			}
		}
		return declined
	}
}

// byLane makes a kernel of a function that takes its arguments from a lane of the call.
//
//go:noinline
func byLane[R value](f func(c *call, i int) (R, bool)) kernel {
	return func(c *call) (declined uint64) {
		out := values[R](&c.out.vector)
		for i := range bitset.EachBit(c.need) {
			var ok bool
			if out[i], ok = f(c, i); !ok {
				declined |= 1 << i
			}
		}
		return declined
	}
}

// test is like byLane, for a function with a boolean result that declines nothing.
//
//go:noinline
func test(f func(c *call, i int) bool) kernel {
	return func(c *call) uint64 {
		var yes uint64
		for i := range bitset.EachBit(c.need) {
			yes |= b2u(f(c, i)) << i
		}
		c.out.bits = yes
		return 0
	}
}

// build is like byLane, for a function that appends its result to dst. It returns nil to decline the lane. The result
// must be ASCII if all arguments are.
//
//go:noinline
func build(f func(dst []byte, c *call, i int) []byte) kernel {
	return func(c *call) (declined uint64) {
		out := c.out
		for i := range bitset.EachBit(c.need) {
			if longer := f(out.room(), c, i); longer != nil {
				out.setText(i, longer)
			} else {
				declined |= 1 << i
			}
		}
		out.ascii = c.ascii()
		return declined
	}
}

// ascii reports whether all strings among the arguments are known to be ASCII.
func (c *call) ascii() bool {
	for _, a := range c.args {
		if a.form == textForm && !a.ascii {
			return false
		}
	}
	return true
}

// same is the kernel that copies its first argument.
func same(c *call) uint64 {
	c.out.ascii = true
	c.out.copy(c.args[0], allLanes)
	return 0
}

// withoutFirst makes a kernel that ignores the first argument, which is a constant.
func withoutFirst(k kernel) kernel {
	return func(c *call) uint64 {
		args := c.args
		c.args = args[1:]
		declined := k(c)
		c.args = args
		return declined
	}
}
