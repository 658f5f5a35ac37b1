package javamath

import (
	"math"
	"math/rand/v2"
	"testing"
)

// math.Pow is accurate for small exponents.
func TestPowIsNearPackageMath(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100_000 {
		x := math.Ldexp(rng.Float64(), rng.IntN(2000)-1000)
		y := (2*rng.Float64() - 1) * min(700/math.Abs(math.Log(x)), 8)
		if got, want := Pow(x, y), math.Pow(x, y); math.Abs(got-want) > want*0x1p-41 {
			t.Fatalf("pow(%v, %v) is %v, want %v", x, y, got, want)
		}
	}
}
