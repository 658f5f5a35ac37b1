package javamath

import "math"

// Log returns the natural logarithm. It reduces x to 2^k (1+f), and approximates ln(1+f) by a series in f/(2+f).
func Log(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 1) {
		return math.Log(x)
	}
	const (
		sqrt2     = 0x6a09c // the top fraction from which m is halved
		wideFirst = 0x6147a // the top fractions for which |f| is largest, and needs a more careful sum
		wideLast  = 0x6b851
	)
	m, e := split(x)
	fraction := top(m) & topFraction
	if fraction >= sqrt2 {
		m = mul(m, 0.5)
		e++
	}
	f := m - 1
	high := mul(float64(e), ln2High)
	low := mul(float64(e), ln2Low)
	if fraction == 0 || fraction >= topFraction-1 { // |f| is below 2^-20
		r := mul(mul(f, f), 0.5-mul(1.0/3, f))
		return high - ((r - low) - f)
	}
	s := f / (2 + f)
	s2 := mul(s, s)
	s4 := mul(s2, s2)
	even := series(s4, 0x1.999999997fa04p-2, 0x1.c71c51d8e78afp-3, 0x1.39a09d078c69fp-3)
	odd := polynomial(s4, 0x1.5555555555593p-1, 0x1.2492494229359p-2, 0x1.7466496cb03dep-3, 0x1.2f112df3e5244p-3)
	r := mul(s2, odd) + even
	if wideFirst <= fraction && fraction <= wideLast {
		halfSquare := mul(mul(0.5, f), f)
		return high - ((halfSquare - (mul(s, halfSquare+r) + low)) - f)
	}
	return high - ((mul(s, f-r) - low) - f)
}

// Log2 returns the logarithm to the base 2 as Spark computes it, which is not exact for all powers of 2.
func Log2(x float64) float64 { return Log(x) / math.Ln2 }

// Log10 returns the logarithm to the base 10. It is exact for the powers of 10 up to 10^22.
func Log10(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 1) {
		return math.Log(x)
	}
	const ( // log10(2) is their sum
		twoHigh = 0x1.34413509f6p-2
		twoLow  = 0x1.9fef311f12b36p-42
	)
	m, e := split(x)
	if e < 0 { // so that both terms have the same sign
		m = mul(m, 0.5)
		e++
	}
	small := mul(float64(e), twoLow) + mul(math.Log10E, Log(m))
	return small + mul(float64(e), twoHigh)
}
