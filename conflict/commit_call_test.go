package conflict

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// finishes is an observer that passes on the ends of calls.
type finishes chan Finished

func (f finishes) Observe(_ context.Context, e Event) {
	if finished, ok := e.(Finished); ok {
		f <- finished
	}
}

func TestEventsShowWhatCallersGet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var counters Counters
		events := make(finishes, 10)
		var o GroupOptions
		o.Observer = Observers(&counters, events)
		store := newTable(t)
		q := newQueue(t, store, o, nil)
		const tick = 10 * time.Millisecond
		soon, cancel := context.WithTimeout(t.Context(), tick)
		defer cancel()
		q.submit(soon, "hasty", readTxn(t, store, add("hasty")))
		q.submit(t.Context(), "patient", readTxn(t, store, add("patient")))
		if n := counters.QueueLength.Load(); n != 2 {
			t.Errorf("%d calls wait", n)
		}
		if e := <-events; e.Err == nil || e.Duration != tick || e.Queued != tick {
			t.Errorf("the caller that left: %+v", e)
		}
		time.Sleep(tick)
		q.release()
		for range 2 {
			e := <-events
			cause := e.Queued
			if e.Version == 1 {
				cause = e.Writing
			}
			if e.Err != nil || cause < 2*tick || e.Queued+e.Writing+e.Slept != e.Duration {
				t.Errorf("%+v", e)
			}
		}
		q.submit(t.Context(), "invalid", &Transaction{})
		q.g.Close()
		q.submit(t.Context(), "late", readTxn(t, store, add("late")))
		if counters.Commits.Load() != 2 || counters.Failed.Load() != 3 || counters.QueueLength.Load() != 0 {
			t.Errorf("counted %s", &counters)
		}
	})
}

func TestTheEventOfAnInvalidTransactionHasItsID(t *testing.T) {
	events := make(finishes, 1)
	c := newCommitter(t, newTable(t), CommitOptions{Observer: events})
	txn := &Transaction{}
	txn.Describe("WRITE", "test")
	_, err := c.Commit(t.Context(), txn)
	if e := <-events; err == nil || e.TxnID != txn.CommitInfo.TxnID() {
		t.Errorf("%+v, %v", e, err)
	}
}
