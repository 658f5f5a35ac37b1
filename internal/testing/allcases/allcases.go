// Package allcases is the one way in which tests choose among long cases. By default they run a share, so that
// `go test ./...` answers soon. The share depends on [Seed], and on nothing else.
//
// The flag -short is not for this. It makes benchmarks small, and leaves out the tests that start servers.
package allcases

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"testing"
)

// Variable makes tests run all of their cases when it is set.
const Variable = "DELTASKIP_ALL_CASES"

// Wanted reports whether all cases are to run.
func Wanted() bool { return os.Getenv(Variable) != "" }

// Seed returns the seed for tests that should try other cases each night: RAPID_SEED, or 1 as in CI.
func Seed() uint64 {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("RAPID_SEED"), "1"), 0, 64)
	if err != nil {
		panic(fmt.Errorf("RAPID_SEED must be a number: %w", err))
	}
	return seed
}

// Share returns all if all cases are wanted, and otherwise few. Tests use it for a number of cases, or for their size.
func Share[T any](few, all T) T {
	if Wanted() {
		return all
	}
	return few
}

// Includes reports whether case i runs, if the share is every nth case. Any n seeds in a row cover all cases, and the
// seed 1 has case 0.
func Includes(n, i int) bool {
	return Wanted() || uint64(i+1)%uint64(n) == Seed()%uint64(n)
}

// Sample returns the cases for which [Includes] is true. It returns at least one, if there are any.
func Sample[T any](n int, cases []T) []T {
	var sample []T
	for i, c := range cases {
		if Includes(min(n, len(cases)), i) {
			sample = append(sample, c)
		}
	}
	return sample
}

// SkipUnlessWanted skips a test that has only long cases.
func SkipUnlessWanted(t *testing.T) {
	if !Wanted() {
		t.Skip("takes long: set " + Variable)
	}
}
