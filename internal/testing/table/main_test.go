// Package table tests package deltaskip through what it exports. Only examples, and tests that look inside a table, are
// in the root.
package table

import (
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
)

const root = "../../.."

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, so collections would take a sixth of the time
	goleak.VerifyTestMain(m)
}
