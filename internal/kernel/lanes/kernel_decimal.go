package lanes

import (
	"math"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Most decimals fit 64 bits, whatever their type. So a kernel for decimals first tries integers, and takes 128 bits
// only for the lanes in which these overflow.

// A wideFunction computes the magnitude and the sign of a result from lane i of a call. It returns false to decline.
type wideFunction func(c *call, i int) (m uint128, negative, ok bool)

// decimalKernel makes a kernel with results of type t. narrow is for arguments that fit 64 bits, and may be nil.
//
//go:noinline
func decimalKernel(t schema.Type, narrow kernel, wide wideFunction) kernel {
	limit := powersOf10[t.Precision]
	if t.Kind != schema.Decimal {
		limit = uint128{lo: math.MaxInt64}
	}
	return func(c *call) (declined uint64) {
		left := c.need
		if narrow != nil && c.args[0].highs == nil && c.args[len(c.args)-1].highs == nil {
			left &= narrow(c)
		}
		for i := range bitset.EachBit(left) {
			switch m, negative, ok := wide(c, i); {
			case ok && m.less(limit):
				c.out.setDecimal(i, m.signed(negative))
			case ok && t.Kind == schema.Decimal:
				c.overflow |= 1 << i
			default:
				declined |= 1 << i
			}
		}
		return declined
	}
}

// narrowPowers has a power of ten in each lane.
var narrowPowers = func() (powers [narrowDigits + 1]*[width]int64) {
	for digits := range powers {
		powers[digits] = constant(predicate.IntOf(schema.Long, int64(powersOf10[digits].lo))).lo.ints
	}
	return powers
}()

// decimalOperator returns the kernel of an operator for decimals of the types a and b, or nil.
func decimalOperator(op predicate.ArithOp, a, b, result schema.Type) kernel {
	// The operands are multiplied by these powers of ten. Then the result has drop digits too many.
	common := int(max(a.Scale, b.Scale))
	up := [2]int{common - int(a.Scale), common - int(b.Scale)}
	drop := common - int(result.Scale)
	switch op {
	case predicate.Mul:
		up, drop = [2]int{}, int(a.Scale)+int(b.Scale)-int(result.Scale)
	case predicate.Div:
		return decimalDivision(int(result.Scale)+int(b.Scale)-int(a.Scale), result)
	case predicate.IntDiv:
		drop = 0
	}
	if drop < 0 || drop > maxDigits {
		return nil
	}
	return decimalKernel(result, narrowOperator(op, up, drop), wideOperator(op, up, drop))
}

// narrowOperator returns nil if a power of ten exceeds 64 bits.
//
//go:noinline
func narrowOperator(op predicate.ArithOp, up [2]int, drop int) kernel {
	if max(up[0], up[1], drop) > narrowDigits {
		return nil
	}
	k := integerOperatorOf(op)
	return func(c *call) (declined uint64) {
		out, operands := c.out.ints, [2]*[width]int64{c.args[0].ints, c.args[1].ints}
		for i, digits := range up {
			if digits > 0 { // for at most one operand
				declined = fast.multiply(out, operands[i], narrowPowers[digits])
				operands[i] = out
			}
		}
		declined |= k(out, operands[0], operands[1], c.need)
		if drop > 0 {
			declined |= roundIntegers(out, out, drop, halfUp)
		}
		return declined
	}
}

// narrowDivisors are the powers of ten from 10 on, by their exponent.
var narrowDivisors = func() (divisors [narrowDigits + 1]divisor) {
	for digits := 1; digits < len(divisors); digits++ {
		divisors[digits] = newDivisor(powersOf10[digits].lo)
	}
	return divisors
}()

// roundIntegers divides by 10^digits, which must be from 10 to 10^18. It declines numbers near the limits.
func roundIntegers(dst, a *[width]int64, digits int, mode rounding) (declined uint64) {
	d, by := powersOf10[digits].lo, narrowDivisors[digits]
	declined = fast.outside(a, math.MinInt64+int64(d), math.MaxInt64-int64(d))
	switch mode {
	case towardZero:
		by.divideAll(dst, a, 0)
		return declined
	case halfUp:
		by.divideAll(dst, a, d/2)
		return declined
	}
	// A quotient is rounded up if this much and its remainder reach d. Index 1 is for negative numbers.
	extra := [...][2]uint64{halfEven: {d / 2, d / 2}, ceiling: {d - 1, 0}, floor: {0, d - 1}}[mode]
	for i := range dst {
		sign := a[i] >> 63
		n := uint64((a[i]^sign)-sign) + extra[sign&1]
		q := by.divide(n)
		if mode == halfEven && q*d == n {
			q &^= 1
		}
		dst[i] = (int64(q) ^ sign) - sign
	}
	return declined
}

//go:noinline
func wideOperator(op predicate.ArithOp, up [2]int, drop int) wideFunction {
	factors, divisor := [2]uint128{powersOf10[up[0]], powersOf10[up[1]]}, powersOf10[drop]
	return func(c *call, i int) (_ uint128, negative, ok bool) {
		x, negative := magnitude(c.args[0].decimal(i))
		y, yNegative := magnitude(c.args[1].decimal(i))
		var n uint256
		switch op {
		case predicate.Mul:
			n, negative = x.mul(y), negative != yNegative
		case predicate.Add, predicate.Sub:
			left, right := x.mul(factors[0]), y.mul(factors[1])
			if (negative == yNegative) == (op == predicate.Add) {
				n = left.add(right)
				break
			}
			var flips bool
			n, flips = left.distance(right)
			negative = negative != flips
		default:
			d := y.mul(factors[1])
			q, rest, ok := x.mul(factors[0]).divide(d.lo)
			switch {
			case !ok || !d.hi.isZero():
				return q, false, false
			case op == predicate.IntDiv:
				return q, negative != yNegative, true
			}
			n.lo = rest
		}
		if drop == 0 {
			return n.lo, negative, n.hi.isZero()
		}
		m, ok := halfUp.divide(n, divisor, negative)
		return m, negative, ok
	}
}

// decimalDivision returns the kernel that multiplies the dividend by 10^up, or nil.
func decimalDivision(up int, result schema.Type) kernel {
	if up < 0 || up > maxDigits {
		return nil
	}
	factor := powersOf10[up]
	return decimalKernel(result, nil, func(c *call, i int) (_ uint128, negative, ok bool) {
		x, xNegative := magnitude(c.args[0].decimal(i))
		y, yNegative := magnitude(c.args[1].decimal(i))
		q, rest, ok := x.mul(factor).divide(y)
		other, _ := y.sub(rest, 0)
		short, beyond := other.sub(rest, 0) // twice of what the remainder lacks to a half
		up := beyond | b2u(short.isZero())
		q, carry := q.add(uint128{}, up)
		return q, xNegative != yNegative, ok && carry == 0
	})
}

// rescaling returns the kernel that rounds its first argument by drop digits, and then appends zeros. The argument is a
// decimal or an integer, and so is the result. Neither number may be negative, or exceed maxDigits.
func rescaling(drop, zeros int, mode rounding, result schema.Type) kernel {
	var narrow kernel
	if max(drop, zeros) <= narrowDigits {
		narrow = func(c *call) (declined uint64) {
			x := c.args[0].ints
			if drop > 0 {
				declined = roundIntegers(c.out.ints, x, drop, mode)
				x = c.out.ints
			}
			switch {
			case zeros > 0:
				declined |= fast.multiply(c.out.ints, x, narrowPowers[zeros])
			case drop == 0:
				*c.out.ints = *x
			}
			return declined
		}
	}
	return decimalKernel(result, narrow, func(c *call, i int) (_ uint128, negative, ok bool) {
		m, negative := magnitude(c.args[0].decimal(i))
		if drop > 0 {
			m, _ = mode.divide(uint256{lo: m}, powersOf10[drop], negative) // the quotient is less than m
		}
		n := m.mul(powersOf10[zeros])
		return n.lo, negative, n.hi.isZero()
	})
}

// These are the limits up to which a double holds all integers, and all powers of ten.
const (
	exactInteger = 1 << 53
	exactDigits  = 22
)

// decimalToFloat returns the kernel that casts decimals of a scale to a float or a double.
func decimalToFloat(scale int, to schema.Type) kernel {
	size := 64
	if to.Kind == schema.Float {
		size = 32
	}
	power := constant(predicate.FloatOf(schema.Double, math.Pow10(scale))).lo.floats
	return func(c *call) uint64 {
		x, out, left := c.args[0], c.out.floats, c.need
		if x.highs == nil && scale <= exactDigits && size == 64 { // the quotient of exact operands is rounded once
			fast.toFloats(out, x.ints)
			fast.divideFloats(out, out, power)
			left &= fast.outside(x.ints, -exactInteger, exactInteger)
		}
		for i := range bitset.EachBit(left) {
			m, negative := magnitude(x.decimal(i))
			out[i] = m.toFloat(scale, size)
			if negative {
				out[i] = -out[i]
			}
		}
		return 0
	}
}

// decimalToInteger returns the kernel that cuts off the fraction. For types narrower than long, Spark converts the
// decimal to a double first. So the kernel declines the numbers whose fraction a double may lose.
func decimalToInteger(scale int, to schema.Type) kernel {
	cut := rescaling(scale, 0, towardZero, to)
	if to.Kind == schema.Long {
		return cut
	}
	near := decimalToFloat(scale, schema.Type{Kind: schema.Double})
	return func(c *call) uint64 {
		declined := cut(c)
		x := c.args[0]
		if x.highs == nil && scale <= 15 && fast.outside(x.ints, -exactInteger/2, exactInteger/2)&c.need == 0 {
			return declined
		}
		c.out.floats = allocate(&c.out.memory.floats)
		near(c)
		for i := range bitset.EachBit(c.need &^ declined) {
			f := c.out.floats[i]
			declined |= b2u(math.Abs(f) >= signBit || int64(f) != c.out.ints[i]) << i
		}
		return declined
	}
}

// parseDecimal parses digits with an optional sign, point and short exponent, and rounds the number to a scale. It
// returns false for any other text, and for one with more than 38 digits.
func parseDecimal(s string, scale int) (m uint128, negative, ok bool) {
	s, negative = cutSign(s)
	digits, point := 0, -1
	for ; s != "" && s[0] != 'e' && s[0] != 'E'; s = s[1:] {
		switch d := uint64(s[0] - '0'); {
		case d <= 9 && digits <= narrowDigits:
			m.lo = 10*m.lo + d
			digits++
		case d <= 9 && digits < maxDigits:
			m, _ = m.mul(powersOf10[1]).lo.add(uint128{lo: d}, 0)
			digits++
		case s[0] == '.' && point < 0:
			point = digits
		default:
			return m, false, false
		}
	}
	zeros := scale
	if point >= 0 {
		zeros -= digits - point
	}
	if s != "" {
		exponent, ok := parseInteger(s[1:])
		if !ok || len(s) > len("e+00") {
			return m, false, false
		}
		zeros += int(exponent)
	}
	switch {
	case digits == 0 || max(zeros, -zeros) > maxDigits:
		return m, false, false
	case zeros < 0:
		m, ok = halfUp.divide(uint256{lo: m}, powersOf10[-zeros], negative)
		return m, negative, ok
	}
	n := m.mul(powersOf10[zeros])
	return n.lo, negative, n.hi.isZero()
}

// parseInteger parses up to 19 digits with an optional sign. It returns false for any other text.
func parseInteger(s string) (n int64, ok bool) {
	s, negative := cutSign(s)
	var m uint64
	for i := range len(s) {
		d := uint64(s[i] - '0')
		if d > 9 {
			return 0, false
		}
		m = 10*m + d
	}
	if negative {
		return -int64(m), s != "" && len(s) <= narrowDigits+1 && m <= signBit
	}
	return int64(m), s != "" && len(s) <= narrowDigits+1 && m < signBit
}

func cutSign(s string) (rest string, negative bool) {
	if s != "" && (s[0] == '-' || s[0] == '+') {
		return s[1:], s[0] == '-'
	}
	return s, false
}
