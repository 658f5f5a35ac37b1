// Package limit tests tables that share a limit. The tests measure the heap, so all must run in simulated time: a real
// timer of an earlier test could free memory between two measurements.
package limit

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
