// Package removes tests the doubt about other writers' removes (package strays) on whole logs, by two laws:
//
//  1. On a table without deletion vectors and escapes, the writers' names change no request, memory or result.
//  2. On other tables, no file that a remove has missed comes back, and no other file is refused.
//
// It measures the heap, so no test here may run in parallel.
package removes

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails if the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
