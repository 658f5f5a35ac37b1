package lanes

import (
	"math"
	"math/bits"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// arithmetic returns the kernel of an operator, or nil.
func (f *function) arithmetic(op predicate.ArithOp) kernel {
	a, b := f.args[0].typ, f.args[1].typ
	switch {
	case a.Kind != b.Kind:
	case isIntegral(a.Kind) && op != predicate.Div:
		if by, _ := f.args[1].literal(); op >= predicate.IntDiv && by.I > 1 {
			return byConstant(op, by.I)
		}
		k := integerOperatorOf(op)
		return func(c *call) uint64 { return k(c.out.ints, c.args[0].ints, c.args[1].ints, c.need) }
	case a.Kind == schema.Decimal:
		return decimalOperator(op, a, b, f.typ)
	case f.form == floatForm && op != predicate.IntDiv:
		return rounded(f.typ, floatOperator(op))
	case isTime(a.Kind):
		return f.difference()
	}
	return nil
}

// An integerOperator is the core of a kernel for two integers. dst may be one of the operands.
type integerOperator func(dst, a, b *[width]int64, need uint64) (declined uint64)

// integerOperatorOf returns an operator other than Div.
func integerOperatorOf(op predicate.ArithOp) integerOperator {
	switch op {
	case predicate.Add:
		return func(dst, a, b *[width]int64, _ uint64) uint64 { return fast.add(dst, a, b) }
	case predicate.Sub:
		return func(dst, a, b *[width]int64, _ uint64) uint64 { return fast.subtract(dst, a, b) }
	case predicate.Mul:
		return func(dst, a, b *[width]int64, _ uint64) uint64 { return fast.multiply(dst, a, b) }
	case predicate.IntDiv:
		return divideIntegers
	}
	return remainderOfIntegers
}

func divideIntegers(dst, a, b *[width]int64, need uint64) (declined uint64) {
	for i := range bitset.EachBit(need) {
		if x, y := a[i], b[i]; y == 0 || x == math.MinInt64 {
			declined |= 1 << i
		} else {
			dst[i] = x / y
		}
	}
	return declined
}

func remainderOfIntegers(dst, a, b *[width]int64, need uint64) (declined uint64) {
	for i := range bitset.EachBit(need) {
		if y := b[i]; y == 0 {
			declined |= 1 << i
		} else {
			dst[i] = a[i] % y
		}
	}
	return declined
}

// A divisor divides by multiplying with its reciprocal, which is several times as fast. The reciprocal is rounded up,
// with so many bits that its error never reaches the next quotient (Granlund and Montgomery, "Division by invariant
// integers using multiplication").
type divisor struct {
	reciprocal uint64
	shift      uint8
}

// newDivisor returns a divisor from 2 to 2^63.
func newDivisor(d uint64) divisor {
	shift := bits.Len64(d-1) - 1
	q, rest := bits.Div64(1<<shift, 0, d)
	return divisor{q + b2u(rest != 0), uint8(shift)}
}

// divide returns the quotient of a number up to 2^63.
func (by divisor) divide(n uint64) uint64 {
	q, _ := bits.Mul64(n, by.reciprocal)
	return q >> (by.shift % 64)
}

// divideAll divides the magnitudes, after adding extra to them. The sums must not exceed 2^63.
func (by divisor) divideAll(dst, a *[width]int64, extra uint64) {
	for i := range dst {
		sign := a[i] >> 63
		q := by.divide(uint64((a[i]^sign)-sign) + extra)
		dst[i] = (int64(q) ^ sign) - sign
	}
}

// byConstant returns the kernel of DIV or % for a constant from 2 on.
//
//go:noinline
func byConstant(op predicate.ArithOp, d int64) kernel {
	by := newDivisor(uint64(d))
	return func(c *call) uint64 {
		x, out := c.args[0].ints, c.out.ints
		by.divideAll(out, x, 0)
		if op == predicate.Mod {
			fast.multiply(out, out, c.args[1].ints)
			fast.subtract(out, x, out)
		}
		return 0
	}
}

// floatOperator needs no test for a zero divisor, because that has no finite result.
func floatOperator(op predicate.ArithOp) kernel {
	if op == predicate.Mod {
		return onPairs(remainder)
	}
	return func(c *call) uint64 {
		dst, a, b := c.out.floats, c.args[0].floats, c.args[1].floats
		switch op {
		case predicate.Add:
			fast.addFloats(dst, a, b)
		case predicate.Sub:
			fast.subtractFloats(dst, a, b)
		case predicate.Mul:
			fast.multiplyFloats(dst, a, b)
		default:
			fast.divideFloats(dst, a, b)
		}
		return 0
	}
}

// remainder is [math.Mod] for quotients that a double counts exactly. A remainder needs no rounding, so one fused
// operation finds it. The quotient is one too large if the division has rounded up.
func remainder(x, y float64) (float64, bool) {
	a, b := math.Abs(x), math.Abs(y)
	q := math.Floor(a / b)
	rest := math.FMA(-q, b, a)
	if rest < 0 {
		rest = math.FMA(1-q, b, a)
	}
	return math.Copysign(rest, x), q < 1<<52
}

// rounded makes a kernel for doubles one for a type. For + - * / and %, rounding the double result gives the right
// float.
//
//go:noinline
func rounded(t schema.Type, k kernel) kernel {
	if t.Kind != schema.Float {
		return k
	}
	return func(c *call) uint64 {
		declined := k(c)
		for i, f := range c.out.floats {
			c.out.floats[i] = float64(float32(f))
		}
		return declined
	}
}
