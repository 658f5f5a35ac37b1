// Package transactions tests how transactions begin and commit: their answers on logs that were replaced, copied or
// cleaned, and their round trips.
package transactions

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
