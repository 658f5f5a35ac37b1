package simulator

import (
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails if the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, so collections would take a sixth of the time
	goleak.VerifyTestMain(m)
}
