// Package conditions runs ordinary programs under adverse conditions, in simulated time. Hedging, backpressure and
// checks of files must not make any program cost much more than its work needs.
//
// The tests use only the public API and package bucket, so they can be copied into an earlier release to compare the
// costs that -v prints.
package conditions
