package conflict

import (
	"testing"

	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Invariant 6. Whatever the store answers, a write that got no answer keeps the group from becoming idle. Only the log
// can end the doubt.
func TestOnlyTheLogEndsADoubt(t *testing.T) {
	for e, next := range transitions[inDoubt] {
		if next == idle && e != foundOther {
			t.Errorf("event %d ends a doubt", e)
		}
	}
	for state, row := range transitions {
		for e, next := range row {
			if next == committed && (writeState(state) != written || e != inForce) {
				t.Errorf("event %d commits in state %d", e, state)
			}
		}
	}
}

// Committed has the commit also if the answer to its write was lost.
func TestCommittedHasWhatWasWritten(t *testing.T) {
	for _, fault := range []storetest.Fault{nil, storetest.LoseAnswer(logstore.ErrOutcomeUnknown), storetest.Retry()} {
		store := newTable(t)
		faulty := storetest.Faulty(store, storetest.OnCall(storetest.PutIfAbsent, 1, fault))
		got, err := newCommitter(t, faulty, CommitOptions{}).Commit(t.Context(), readTxn(t, store, add("a")))
		if err != nil {
			t.Fatal(err)
		}
		if a, err := got.Written.Add(0); err != nil || a.Path != "a" || got.Written.Info.TxnID() != got.TxnID {
			t.Errorf("%+v, %v", got.Written, err)
		}
	}
}
