package lanes

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

func bigOf(words ...uint64) *big.Int {
	n := new(big.Int)
	for _, w := range words {
		n.Or(n.Lsh(n, 64), new(big.Int).SetUint64(w))
	}
	return n
}

// Random words hardly ever reach the corrections of a long division, so most words here are special.
func TestWideArithmeticEqualsBigNumbers(t *testing.T) {
	rng := rand.New(rand.NewPCG(allcases.Seed(), 4))
	word := func() uint64 {
		words := []uint64{0, 0, 1, signBit, signBit + 1, math.MaxUint64, rng.Uint64(), rng.Uint64() >> rng.IntN(64)}
		return words[rng.IntN(len(words))]
	}
	number := func() uint128 { return uint128{word(), word()} }
	big128 := func(a uint128) *big.Int { return bigOf(a.hi, a.lo) }
	big256 := func(a uint256) *big.Int { return bigOf(a.hi.hi, a.hi.lo, a.lo.hi, a.lo.lo) }
	for range allcases.Share(30_000, 300_000) {
		a, b, n := number(), number(), uint256{number(), number()}
		product := a.mul(b)
		if want := new(big.Int).Mul(big128(a), big128(b)); big256(product).Cmp(want) != 0 {
			t.Fatalf("%x * %x is %x", a, b, product)
		}
		d, negative := n.distance(product)
		want := new(big.Int).Sub(big256(n), big256(product))
		if want.CmpAbs(big256(d)) != 0 || negative != (want.Sign() < 0) {
			t.Fatalf("%x - %x is %x", n, product, d)
		}

		q, rest, ok := n.divide(b)
		if b.isZero() {
			if ok {
				t.Fatalf("%x is divided by zero", n)
			}
			continue
		}
		wantQ, wantRest := new(big.Int).QuoRem(big256(n), big128(b), new(big.Int))
		if ok != (wantQ.BitLen() <= 128) || ok && (big128(q).Cmp(wantQ) != 0 || big128(rest).Cmp(wantRest) != 0) {
			t.Fatalf("%x / %x is %x, rest %x, %t", n, b, q, rest, ok)
		}

		scale := rng.IntN(maxDigits + 1)
		a.hi >>= 1
		exact := new(big.Rat).SetFrac(big128(a), big128(powersOf10[scale]))
		want64, _ := exact.Float64()
		want32, _ := exact.Float32()
		if a.toFloat(scale, 64) != want64 || a.toFloat(scale, 32) != float64(want32) {
			t.Fatalf("%x / 10^%d is %v, or %v as a float", a, scale, a.toFloat(scale, 64), a.toFloat(scale, 32))
		}
	}
}

// The largest quotient fits, but not if it is rounded up.
func TestRoundingUpMayOverflow(t *testing.T) {
	most := uint128{math.MaxUint64, math.MaxUint64}
	n := uint256{hi: uint128{lo: 1}, lo: most} // twice the largest quotient, plus one
	if q, ok := floor.divide(n, uint128{lo: 2}, false); q != most || !ok {
		t.Errorf("rounded down, the quotient is %x, %t", q, ok)
	}
	if q, ok := halfUp.divide(n, uint128{lo: 2}, false); ok {
		t.Errorf("rounded up, the quotient is %x", q)
	}
}
