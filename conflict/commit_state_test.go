package conflict

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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

// The first write fails with an unknown outcome, and then the store stops responding to some kinds of requests.
func TestTheBudgetEndsTheWaitForAnOutcome(t *testing.T) {
	const budget = 20 * time.Second
	for name, silent := range map[string][]storetest.Op{
		"writes": {storetest.PutIfAbsent},
		"reads":  {storetest.Get, storetest.Open, storetest.List},
	} {
		synctest.Test(t, func(t *testing.T) {
			mem := newTable(t)
			var failed atomic.Bool
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				switch {
				case c.Op == storetest.PutIfAbsent && !failed.Swap(true):
					return storetest.Fail(errNetwork)
				case failed.Load() && slices.Contains(silent, c.Op):
					return storetest.Delay(nil)
				}
				return nil
			})
			ctx, cancel := context.WithTimeout(t.Context(), budget+time.Second)
			defer cancel()
			c := newCommitter(t, unguarded{store}, CommitOptions{Budget: budget})
			_, err := c.Commit(ctx, readTxn(t, mem, add("a")))
			if !errors.Is(err, ErrOutcomeUnknown) || !errors.Is(err, errTimedOut) {
				t.Errorf("no response to %s: %v", name, err)
			}
		})
	}
}
