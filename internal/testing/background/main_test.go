// Package background tests the work that follows a table's commits: checkpoints, checksum files, compactions and
// publishing. It also tests processes that end after one call.
package background

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/logstore"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t testing.TB, store logstore.Store, o deltaskip.Options) *deltaskip.Table {
	t.Helper()
	table, err := deltaskip.Open(t.Context(), store, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(table.Close)
	return table
}
