package encoder

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails when the tests leave a goroutine behind.
//
// Invariant 4.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
