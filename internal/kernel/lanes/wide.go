package lanes

import (
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
)

// This file has the unsigned arithmetic behind decimals. The product of two decimals needs 256 bits.

type uint128 struct{ hi, lo uint64 }

type uint256 struct{ hi, lo uint128 }

// These are the most digits of any decimal, and of one that always fits an int64.
const (
	maxDigits    = 38
	narrowDigits = 18
)

var powersOf10 = func() (powers [maxDigits + 1]uint128) {
	powers[0] = uint128{lo: 1}
	for i := 1; i < len(powers); i++ {
		powers[i] = powers[i-1].mul(uint128{lo: 10}).lo
	}
	return powers
}()

// magnitude returns the absolute value of a decimal, and whether it is negative.
func magnitude(d decimal128.Num) (m uint128, negative bool) {
	m = uint128{uint64(d.HighBits()), d.LowBits()}
	negative = d.HighBits() < 0
	return m.negatedIf(negative), negative
}

// signed is the inverse of magnitude.
func (a uint128) signed(negative bool) decimal128.Num {
	a = a.negatedIf(negative)
	return decimal128.New(int64(a.hi), a.lo)
}

func (a uint128) negatedIf(negate bool) uint128 {
	mask := -b2u(negate) // signs are hard to predict
	lo, borrow := bits.Sub64(a.lo^mask, mask, 0)
	return uint128{(a.hi ^ mask) - mask - borrow, lo}
}

func (a uint128) isZero() bool { return a.hi|a.lo == 0 }

func (a uint128) bitLen() int {
	if a.hi != 0 {
		return 64 + bits.Len64(a.hi)
	}
	return bits.Len64(a.lo)
}

func (a uint128) less(b uint128) bool {
	_, borrow := a.sub(b, 0)
	return borrow != 0
}

func (a uint128) add(b uint128, carry uint64) (sum uint128, carryOut uint64) {
	sum.lo, carry = bits.Add64(a.lo, b.lo, carry)
	sum.hi, carry = bits.Add64(a.hi, b.hi, carry)
	return sum, carry
}

func (a uint128) sub(b uint128, borrow uint64) (rest uint128, borrowOut uint64) {
	rest.lo, borrow = bits.Sub64(a.lo, b.lo, borrow)
	rest.hi, borrow = bits.Sub64(a.hi, b.hi, borrow)
	return rest, borrow
}

func (a uint128) mul(b uint128) (p uint256) {
	p.lo.hi, p.lo.lo = bits.Mul64(a.lo, b.lo)
	if a.hi|b.hi == 0 {
		return p
	}
	p.hi.hi, p.hi.lo = bits.Mul64(a.hi, b.hi)
	hi, lo := bits.Mul64(a.hi, b.lo)
	p = p.add(uint256{uint128{lo: hi}, uint128{hi: lo}})
	hi, lo = bits.Mul64(a.lo, b.hi)
	return p.add(uint256{uint128{lo: hi}, uint128{hi: lo}})
}

func (a uint256) add(b uint256) (sum uint256) {
	var carry uint64
	sum.lo, carry = a.lo.add(b.lo, 0)
	sum.hi, _ = a.hi.add(b.hi, carry)
	return sum
}

// distance returns the absolute value of a - b, and whether that is negative.
func (a uint256) distance(b uint256) (d uint256, negative bool) {
	var borrow uint64
	d.lo, borrow = a.lo.sub(b.lo, 0)
	d.hi, borrow = a.hi.sub(b.hi, borrow)
	if borrow == 0 {
		return d, false
	}
	d.lo, borrow = b.lo.sub(a.lo, 0)
	d.hi, _ = b.hi.sub(a.hi, borrow)
	return d, true
}

// divide returns the quotient and the remainder. It returns false if d is zero, or if the quotient exceeds 128 bits.
func (a uint256) divide(d uint128) (q, rest uint128, ok bool) {
	if !a.hi.less(d) {
		return q, rest, false
	}
	if d.hi == 0 {
		rest.lo = a.lo.hi
		if a.hi.lo != 0 || a.lo.hi >= d.lo {
			q.hi, rest.lo = bits.Div64(a.hi.lo, a.lo.hi, d.lo)
		}
		q.lo, rest.lo = bits.Div64(rest.lo, a.lo.lo, d.lo)
		return q, rest, true
	}
	shift := uint(bits.LeadingZeros64(d.hi))
	shifted := func(hi, lo uint64) uint64 { return hi<<shift | lo>>(64-shift) }
	d = uint128{shifted(d.hi, d.lo), d.lo << shift}
	rest = uint128{shifted(a.hi.hi, a.hi.lo), shifted(a.hi.lo, a.lo.hi)}
	q.hi, rest = divideStep(rest, shifted(a.lo.hi, a.lo.lo), d)
	q.lo, rest = divideStep(rest, a.lo.lo<<shift, d)
	return q, uint128{rest.hi >> shift, rest.lo>>shift | rest.hi<<(64-shift)}, true
}

// divideStep divides the three words of top and next by d, whose highest bit must be set. top must be less than d.
// The leading words give a quotient that is at most 2 too large (Knuth, TAOCP 4.3.1, theorem B).
func divideStep(top uint128, next uint64, d uint128) (q uint64, rest uint128) {
	q = math.MaxUint64
	if top.hi < d.hi {
		q, _ = bits.Div64(top.hi, top.lo, d.hi)
	}
	product := d.mul(uint128{lo: q})
	rest, borrow := uint128{top.lo, next}.sub(product.lo, 0)
	for high := top.hi - product.hi.lo - borrow; high != 0; q-- { // the remainder is negative
		var carry uint64
		rest, carry = rest.add(d, 0)
		high += carry
	}
	return q, rest
}

// A rounding says what becomes of a quotient with a remainder.
type rounding uint8

const (
	halfUp rounding = iota // a half rounds away from zero
	halfEven
	towardZero
	ceiling
	floor
)

// away reports whether to round the magnitude of a quotient up. The remainder isn't zero.
func (r rounding) away(negative, odd, half, beyondHalf bool) bool {
	switch r {
	case halfUp:
		return half || beyondHalf
	case halfEven:
		return beyondHalf || half && odd
	case ceiling:
		return !negative
	}
	return r == floor && negative
}

// divide returns the magnitude of a rounded quotient. It returns false if that exceeds 128 bits.
func (r rounding) divide(n uint256, d uint128, negative bool) (q uint128, ok bool) {
	q, rest, ok := n.divide(d)
	other, _ := d.sub(rest, 0)
	up := !rest.isZero() && r.away(negative, q.lo&1 != 0, rest == other, other.less(rest))
	q, carry := q.add(uint128{}, b2u(up))
	return q, ok && carry == 0
}

// toFloat returns the float of 32 or 64 bits that is nearest to a / 10^scale.
func (a uint128) toFloat(scale, size int) float64 {
	if a.isZero() {
		return 0
	}
	// The quotient gets 61 or 62 bits. Its last bit then says whether more follow, which is enough to round it.
	d := powersOf10[scale]
	shift := 61 + d.bitLen() - a.bitLen()
	top := 128 - a.bitLen()
	n := uint256{lo: a}
	switch {
	case shift < 0:
		d = d.shifted(-shift)
	case shift <= top:
		n.lo = a.shifted(shift)
	default:
		n = a.shifted(top).mul(uint128{lo: 1 << (shift - top)})
	}
	q, rest, _ := n.divide(d)
	sticky := q.lo | b2u(!rest.isZero())
	if size == 64 {
		return math.Ldexp(float64(int64(sticky)), -shift)
	}
	const excess = 62 - 53 // a double must hold it exactly, so that it is rounded only once
	sticky = sticky>>excess | b2u(sticky%(1<<excess) != 0)
	return float64(float32(math.Ldexp(float64(int64(sticky)), excess-shift)))
}

// shifted returns a * 2^n, for n below 128.
func (a uint128) shifted(n int) uint128 {
	if n >= 64 {
		return uint128{hi: a.lo << (n - 64)}
	}
	return uint128{a.hi<<n | a.lo>>(64-n), a.lo << n}
}
