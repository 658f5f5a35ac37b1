// Package allcases lets long tests run a share of their cases by default, so that `go test ./...` answers soon, and
// all of them in CI.
package allcases

import (
	"flag"
	"os"
	"testing"
)

// Variable makes tests run all of their cases when it is set.
const Variable = "DELTASKIP_ALL_CASES"

// Wanted reports whether all cases are to run.
func Wanted() bool { return os.Getenv(Variable) != "" && !testing.Short() }

// ShortByDefault makes a run of a whole package behave as with -short, unless [Variable] is set. Property tests then
// try a fifth of their cases, too. It leaves alone a run that names tests, benchmarks or a fuzz target, or that has the
// flag -short=false. TestMain calls it first.
func ShortByDefault() {
	flag.Parse()
	chosen := os.Getenv(Variable) != ""
	flag.Visit(func(f *flag.Flag) {
		switch f.Name {
		case "test.run", "test.bench", "test.fuzz", "test.short":
			chosen = true
		}
	})
	if !chosen {
		_ = flag.Set("test.short", "true") // package testing has defined the flag
	}
}

// Share returns how many cases a test runs: few in a short run, and otherwise usual.
func Share[N int | int64 | uint64](few, usual N) N {
	if testing.Short() {
		return few
	}
	return usual
}

// Sample returns the cases that a test runs: every nth in a short run, and otherwise all.
func Sample[T any](n int, cases []T) []T {
	if !testing.Short() {
		return cases
	}
	var sample []T
	for i := 0; i < len(cases); i += n {
		sample = append(sample, cases[i])
	}
	return sample
}

// SkipIfShort skips a test that has only one long case.
func SkipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long: set " + Variable)
	}
}
