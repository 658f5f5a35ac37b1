// Package javamath has the functions for which package math is too far from Java's Math, and so from Spark.
package javamath

import "math"

// Exp is [math.Exp], which overflows too early on some machines.
func Exp(x float64) float64 {
	if math.Abs(x) > 700 {
		half := math.Exp(x / 2)
		return half * half
	}
	return math.Exp(x)
}

// Log is [math.Log], which is wrong for subnormal numbers on some machines.
func Log(x float64) float64 {
	if x > 0 && x < 0x1p-1022 {
		return math.Log(x*0x1p54) - 54*math.Ln2
	}
	return math.Log(x)
}

// Pow is Java's Math.pow, which returns NaN in some cases where others return 1. Its relative error is below 2^-41,
// because the logarithm of a finite result is below 2^10. [math.Pow] alone exceeds that, because it multiplies errors
// if the exponent is large. It is also slow for an exponent with a fraction.
func Pow(x, y float64) float64 {
	switch whole := y == math.Trunc(y); {
	case math.IsNaN(y), math.IsInf(y, 0) && math.Abs(x) == 1:
		return math.NaN()
	case y == 2:
		return x * x
	case whole && math.Abs(y) <= 1024, y == 0.5, x == 0, math.IsInf(x, 0), math.IsInf(y, 0), x < 0 && !whole:
		return math.Pow(x, y)
	}
	power := Exp(y * Log(math.Abs(x)))
	if x < 0 && math.Mod(y, 2) != 0 {
		return -power
	}
	return power
}
