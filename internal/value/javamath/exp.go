package javamath

import "math"

// Exp returns e^x. It reduces x to k ln 2 + r, and approximates e^r by a rational function.
func Exp(x float64) float64 {
	const (
		largest  = 0x1.62e42fefa39efp9  // with a finite result
		smallest = -0x1.74910d52d3051p9 // with a result above 0
		halfLn2  = 0x3fd62e42           // the top of 0.5 ln 2
		sesquiLn = 0x3ff0a2b2           // the top of 1.5 ln 2
	)
	switch {
	case math.IsNaN(x):
		return x
	case x > largest:
		return math.Inf(1)
	case x < smallest:
		return 0
	case math.Abs(x) < 0x1p-28:
		return 1 + x
	case top(x) <= halfLn2:
		c := expTerm(x)
		return 1 - (mul(x, c)/(c-2) - x)
	}
	k := math.Copysign(1, x)
	if top(x) >= sesquiLn {
		k = math.Trunc(mul(math.Log2E, x) + math.Copysign(0.5, x))
	}
	high := x - mul(k, ln2High)
	low := mul(k, ln2Low)
	r := high - low
	c := expTerm(r)
	return math.Ldexp(1-((low-mul(r, c)/(2-c))-high), int(k))
}

// expTerm returns c with e^r = 1 + r + rc/(2-c), for |r| up to 0.5 ln 2.
func expTerm(r float64) float64 {
	return r - series(mul(r, r),
		0x1.555555555553ep-3, -0x1.6c16c16bebd93p-9, 0x1.1566aaf25de2cp-14, -0x1.bbd41c5d26bf1p-20,
		0x1.6376972bea4d0p-25)
}
