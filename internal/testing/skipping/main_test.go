// Package skipping tests the decisions that rest on the statistics of files. The names of the files begin with a
// subject:
//
//   - listing: which files conflict.ListFiles returns.
//   - soundness: which reads a check for conflicts calls clear.
//   - falsehoods: what changes and queries do if the statistics are false.
package skipping

import (
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, so collections would take a sixth of the time
	goleak.VerifyTestMain(m)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
