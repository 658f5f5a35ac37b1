package kafka_test

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails when the tests leave a goroutine behind. Invariant 5.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
