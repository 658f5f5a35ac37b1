package javamath

import (
	"math"
)

// Slack is the maximum difference between f and Spark's result, if f is the result of an inexact function: see
// Function.Inexact in package predicate.
func Slack(f float64) float64 { return math.Abs(f)*0x1p-40 + 0x1p-1000 }
