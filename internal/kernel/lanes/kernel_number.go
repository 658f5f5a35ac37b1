package lanes

import (
	"math"
	"math/bits"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/javamath"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// numberKernel returns the kernel of a numeric function, or nil.
func numberKernel(f *function, name string) kernel {
	switch name {
	case "greatest", "least":
		return extreme(name == "greatest")
	case "positive", "nanvl": // a lane has no NaN
		return nullIfFirstIs(same)
	case "isnan":
		return func(*call) uint64 { return 0 }
	case "negative":
		return negation(f.typ, func(bool) bool { return true })
	case "abs":
		return negation(f.typ, func(negative bool) bool { return negative })
	case "round":
		return f.rounding(halfUp)
	case "bround":
		return f.rounding(halfEven)
	case "ceil":
		return f.rounding(ceiling)
	case "floor":
		return f.rounding(floor)
	case "pmod":
		return f.pmod()
	case "shiftleft", "shiftright", "shiftrightunsigned":
		return shift(name, f.typ)
	case "log":
		if len(f.args) == 1 {
			return plainKernels["ln"]
		}
	case "bit_count":
		if f.args[0].typ.Kind != schema.Boolean {
			return total(func(n int64) int64 { return int64(bits.OnesCount64(uint64(n))) })
		}
	}
	return plainKernels[name]
}

// plainKernels are the same for all calls of their functions.
var plainKernels = map[string]kernel{
	"&": onPairs(func(a, b int64) (int64, bool) { return a & b, true }),
	"|": onPairs(func(a, b int64) (int64, bool) { return a | b, true }),
	"^": onPairs(func(a, b int64) (int64, bool) { return a ^ b, true }),
	"~": total(func(a int64) int64 { return ^a }),

	"sign": total(func(x float64) float64 { return math.Copysign(float64(b2u(x != 0)), x) }),
	"rint": total(math.RoundToEven),
	"sqrt": total(math.Sqrt),
	"cbrt": total(math.Cbrt),

	"expm1": total(math.Expm1),
	"exp":   total(javamath.Exp),
	"pow":   onPairs(func(x, y float64) (float64, bool) { return javamath.Pow(x, y), true }),
	"log1p": total(math.Log1p),
	"ln":    logarithm(javamath.Log),
	"log2":  logarithm(javamath.Log2),
	"log10": logarithm(javamath.Log10),
}

// logarithm returns the kernel of a logarithm. The result is NULL at and below 0.
//
//go:noinline
func logarithm(f func(float64) float64) kernel {
	return func(c *call) uint64 {
		for i := range bitset.EachBit(c.need) {
			if x := c.args[0].floats[i]; !(x <= 0) {
				c.out.floats[i] = f(x)
			} else {
				c.null |= 1 << i
			}
		}
		return 0
	}
}

func nullIfFirstIs(k kernel) kernel {
	return func(c *call) uint64 {
		c.null = c.nulls[0]
		return k(c)
	}
}

// extreme returns the kernel of greatest or least, which ignore NULLs. The first of equal values wins.
//
//go:noinline
func extreme(greatest bool) kernel {
	return func(c *call) uint64 {
		best := c.out
		best.ascii = true
		c.null = c.need
		for k, a := range c.args {
			present := c.need &^ c.nulls[k]
			if greatest {
				best.copy(a, present&c.null|best.less(a, present&^c.null))
			} else {
				best.copy(a, present&c.null|a.less(&best.vector, present&^c.null))
			}
			c.null &^= present
		}
		return 0
	}
}

// negation returns the kernel that negates a number if a function of its sign says so.
func negation(t schema.Type, negates func(negative bool) bool) kernel {
	always := negates(false)
	if formOf(t) == floatForm {
		if always {
			return total(func(x float64) float64 { return -x })
		}
		return total(math.Abs)
	}
	narrow := func(c *call) (declined uint64) {
		out, forced := c.out.ints, -int64(b2u(always))
		for i, n := range c.args[0].ints {
			mask := n>>63 | forced
			out[i] = (n ^ mask) - mask
			if n == math.MinInt64 {
				declined |= 1 << i
			}
		}
		return declined
	}
	const negatedDigits = 34 // Spark rounds longer numbers
	return decimalKernel(t, narrow, func(c *call, i int) (_ uint128, negative, ok bool) {
		m, negative := magnitude(c.args[0].decimal(i))
		negated := negates(negative)
		return m, negative != negated, !negated || m.less(powersOf10[negatedDigits])
	})
}

// rounding returns the kernel of round, bround, ceil or floor, or nil.
func (f *function) rounding(mode rounding) kernel {
	from, scale := f.args[0].typ, 0
	if len(f.args) > 1 {
		v, ok := f.args[1].literal()
		if !ok || v.I < -narrowDigits || v.I > maxDigits {
			return nil
		}
		scale = int(v.I)
	}
	switch drop := int(from.Scale) - scale; {
	case formOf(from) != floatForm && drop <= maxDigits:
		return rescaling(max(drop, 0), max(-scale, 0), mode, f.typ)
	case formOf(from) != floatForm:
		return nil
	case mode == ceiling:
		return onValues(func(x float64) (int64, bool) { return int64(math.Ceil(x)), math.Abs(x) < signBit })
	case mode == floor:
		return onValues(func(x float64) (int64, bool) { return int64(math.Floor(x)), math.Abs(x) < signBit })
	}
	return roundFloats(scale, mode, f.typ)
}

// roundFloats returns the kernel that rounds floats or doubles to a scale, or nil.
func roundFloats(scale int, mode rounding, t schema.Type) kernel {
	// The quotient or product of two exact operands is the nearest number, as if its text were parsed.
	exact, digits := float64(exactInteger), exactDigits
	if t.Kind == schema.Float {
		exact, digits = 1<<24, 10
	}
	if max(scale, -scale) > digits {
		return nil
	}
	power := math.Pow10(max(scale, -scale))
	return rounded(t, onValues(func(x float64) (float64, bool) {
		a := math.Abs(x)
		n, ok := roundText(a, scale, mode)
		switch {
		case scale >= 0 && x != 0 && x == math.Trunc(x):
			return x, true
		case !ok || n > exact || a != 0 && a < 1e-300:
			return 0, false
		case n == 0:
			return 0, true // decimals have no negative zero
		case scale < 0:
			return math.Copysign(n*power, x), true
		}
		return math.Copysign(n/power, x), true
	}))
}

// roundText rounds the shortest decimal text of a double that isn't negative to a scale, and returns its digits. So it
// rounds 1.005 to 101, although the double is slightly less. The mode is halfUp or halfEven.
//
// The text is above the half between two results if the double is above the double nearest to that half. If both
// doubles are equal, the half is the text, as long as it has at most 15 digits.
func roundText(a float64, scale int, mode rounding) (digits float64, ok bool) {
	const most = 1e14
	if scale < -15 || scale > 15 {
		return 0, false
	}
	power := float64(powersOf10[max(scale, -scale)].lo)
	var below, half float64
	if scale >= 0 {
		below = math.Floor(a * power)
		half = (below + 0.5) / power
	} else {
		below = math.Floor(a / power)
		half = (below + 0.5) * power
	}
	up := b2u(a > half) | b2u(a == half)&(b2u(mode == halfUp)|uint64(int64(below)))
	return below + float64(int64(up&1)), below < most && a < exactInteger/2
}

// pmod returns the kernel for positive divisors, or nil.
func (f *function) pmod() kernel {
	remainder := f.arithmetic(predicate.Mod)
	if remainder == nil {
		return nil
	}
	return func(c *call) uint64 {
		declined := remainder(c)
		zero, out, divisor := &zeros[f.form], c.out, c.args[1]
		negative := out.less(zero, c.need&^declined)
		if f.form != intForm {
			return declined | negative
		}
		for i := range bitset.EachBit(negative) {
			out.ints[i] += divisor.ints[i]
		}
		return declined | divisor.less(zero, negative)
	}
}

// shift returns the kernel of a shift. Like Java, it takes the distance modulo the width in bits.
func shift(name string, t schema.Type) kernel {
	unused := 0 // bits of an int64
	if t.Kind == schema.Integer {
		unused = 32
	}
	mask := int64(63 - unused)
	switch name {
	case "shiftleft":
		return onPairs(func(a, n int64) (int64, bool) { return a << (n & mask) << unused >> unused, true })
	case "shiftright":
		return onPairs(func(a, n int64) (int64, bool) { return a >> (n & mask), true })
	}
	return onPairs(func(a, n int64) (int64, bool) { return int64(uint64(a<<unused)>>(n&mask)) >> unused, true })
}
