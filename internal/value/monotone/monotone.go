// Package monotone says how the result of a function follows its argument, so that bounds of the argument give bounds
// of the result.
package monotone

// A Direction is how the result of a function changes when its argument increases.
type Direction int8

// These are the directions. The zero value is Unordered: nothing is known.
const (
	Unordered     Direction = iota
	NonDecreasing           // a <= b implies f(a) <= f(b)
	NonIncreasing
)
