package conflict

import (
	"errors"
	"testing"
	"testing/synctest"
)

// Invariant 12.
func TestOperationsOnTheWholeTableGetTheirOwnVersion(t *testing.T) {
	for operation, shares := range map[string]bool{
		"WRITE":                             true,
		"MERGE":                             true,
		"RESTORE":                           false,
		"CLONE":                             false,
		"CONVERT":                           false,
		"REPLACE TABLE":                     false,
		"CREATE OR REPLACE TABLE AS SELECT": false,
	} {
		store := newTable(t)
		txn := replacing(t, store, "a", 1)
		txn.CommitInfo.SetString("operation", operation)
		m, err := newCommitter(t, store, CommitOptions{}).prepare(t.Context(), txn)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.candidate.shareable(); got != shares {
			t.Errorf("%s may share a version: %t", operation, got)
		}
	}
}

// Blind appends aren't checked against the other members, but they may have read the progress of an application.
func TestAMemberConflictsWithTheProgressOfAnEarlierOne(t *testing.T) {
	for _, blind := range []bool{true, false} {
		for read, want := range map[string]error{"app": ConcurrentTransaction, "another app": nil} {
			synctest.Test(t, func(t *testing.T) {
				store := newTable(t)
				writer := replacing(t, store, "writer", 1, batch("app", 1))
				reader := replacing(t, store, "reader", 2)
				if blind {
					writer = readTxn(t, store, add("writer"), batch("app", 1))
					reader = readTxn(t, store, add("reader"))
				}
				reader.ReadAppIDs = []string{read}
				q := gathering(t, store, sharingChanges())
				q.submit(t.Context(), "writer", writer)
				q.submit(t.Context(), "reader", reader)
				if err := q.err("reader"); !errors.Is(err, want) {
					t.Errorf("blind %t, reads %s: got %v, want %v", blind, read, err, want)
				}
			})
		}
	}
}
