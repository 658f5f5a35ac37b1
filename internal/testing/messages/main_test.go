// Package messages tests what a table reports: its errors and warnings, the causes of its waits, and its profiler
// labels.
package messages

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
