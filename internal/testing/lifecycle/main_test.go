// Package lifecycle tests a table from its first call until after Close. The names of the files begin with a subject:
//
//   - transactions: how transactions begin and commit. These are their answers on logs that were replaced, copied or
//     cleaned, and their round trips.
//   - background: the work that follows commits, which is checkpoints, checksum files, compactions and publishing.
//     These files also test processes that end after one call.
//   - messages: errors and warnings, the causes of waits, and profiler labels.
//   - allocators: tables with an allocator that isn't Go's.
//   - closed: calls after Close.
//
// Some tests replace the default allocator of Arrow or the default logger, so no test here may run in parallel.
package lifecycle

import (
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, so collections would take a sixth of the time
	goleak.VerifyTestMain(m)
}

func open(t testing.TB, store logstore.Store, o deltaskip.Options) *deltaskip.Table {
	t.Helper()
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
