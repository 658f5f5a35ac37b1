// Package javamath has functions with the results of Java's StrictMath, which Spark calls. They are equal in every bit,
// on every processor. The results of package math differ in the last bit, and between processors.
//
// Java defines these results as those of the library fdlibm. So each function performs the operations of fdlibm's
// method in the same order, and rounds after each one. Don't rearrange them.
package javamath

import "math"

// mul returns the rounded product. Without the conversion, the compiler may fuse it with an addition, as on arm64.
func mul(a, b float64) float64 { return float64(a * b) }

// series returns c[0]*x + c[1]*x² + …, by Horner's rule.
func series(x float64, c ...float64) float64 { return mul(x, polynomial(x, c...)) }

// polynomial returns c[0] + c[1]*x + …, by Horner's rule.
func polynomial(x float64, c ...float64) float64 {
	sum := c[len(c)-1]
	for i := len(c) - 2; i >= 0; i-- {
		sum = c[i] + mul(x, sum)
	}
	return sum
}

// top returns the upper 32 bits of |x|. The methods choose their cases by these bits alone.
func top(x float64) uint32 { return uint32(math.Float64bits(x)>>32) &^ (1 << 31) }

// topFraction selects the 20 bits of the fraction in a result of top.
const topFraction = 1<<20 - 1

// head clears the lower 32 bits of x. The product of two heads is exact.
func head(x float64) float64 { return math.Float64frombits(math.Float64bits(x) &^ (1<<32 - 1)) }

// split returns m in [1, 2) and e with x = m * 2^e. x must be positive and finite.
func split(x float64) (m float64, e int) {
	m, e = math.Frexp(x)
	return mul(2, m), e - 1
}

// ln 2 is the sum of these parts. The product of the high part with an exponent is exact.
const (
	ln2High = 0x1.62e42feep-1
	ln2Low  = 0x1.a39ef35793c76p-33
)
