package conflict

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// Some writers prepare the file of a commit and then move it to the next free version. The file is then older than that
// of the commit before it.
func TestACommitIsNotTakenBackForAnOlderOneAfterIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTimedStore(t, eager)
		c := newCommitter(t, s, CommitOptions{})
		txn := readTxn(t, s.Mem, add("ours"))
		s.landed = func() {
			s.others(t, 1)
			s.SetModTime(deltalog.CommitName(2), time.Now().Add(-time.Millisecond))
			time.Sleep(time.Second)
			s.cleanUp(t, time.Hour)
			if err := s.Delete(t.Context(), deltalog.CommitName(0)); err != nil {
				t.Fatal(err)
			}
		}
		got, err := c.Commit(t.Context(), txn)
		if err != nil && !errors.Is(err, ErrOutcomeUnknown) {
			t.Errorf("%+v, %v", got, err)
		}
		if !s.has(t, "ours") {
			t.Error("the table doesn't have the file")
		}
		commitOf(t, s, 1) // it is still there
	})
}

// A restarted program commits its last transaction again, on a table that was copied in between.
func TestACommitOfACopiedTableIsNotTakenBack(t *testing.T) {
	for committer, open := range committers(t) {
		t.Run(committer, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newTimedStore(t)
				txn := readTxn(t, s.Mem, add("ours"), `{"commitInfo":{"txnId":"ours"}}`)
				if _, err := open(t.Context(), s)(t.Context(), txn); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Hour)
				s.cleanUp(t, time.Minute) // leaves version 1 and its checkpoint
				time.Sleep(time.Hour)
				s.others(t, 1)
				s.SetModTime(deltalog.CommitName(1), time.Now()) // copied after the checkpoint
				time.Sleep(time.Hour)
				got, err := open(t.Context(), s)(t.Context(), txn)
				if (err != nil || got.Version != 1) && !errors.Is(err, ErrOutcomeUnknown) {
					t.Errorf("%+v, %v", got, err)
				}
				commitOf(t, s, 1) // it is still there
				fate, err := newCommitter(t, s, CommitOptions{}).Resolve(t.Context(),
					&OutcomeUnknownError{Version: 1, TxnID: "ours"})
				if fate != Landed && fate != VersionGone || err != nil {
					t.Errorf("%s, %v", fate, err)
				}
			})
		})
	}
}

// The response to a commit was lost. The commit was cleaned up, and another writer has written a commit under its name
// since.
func TestAVersionThatWasWrittenTwiceSaysNothingOfTheFirstCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTimedStore(t)
		txn := readTxn(t, s.Mem, add("ours"), `{"commitInfo":{"txnId":"ours"}}`)
		store := storetest.Faulty(s, storetest.OnCall(storetest.PutIfAbsent, 1, storetest.LoseAnswer(errNetwork)))
		s.landed = func() {
			s.others(t, 4)
			time.Sleep(time.Hour)
			s.cleanUp(t, time.Minute)
		}
		c := newCommitter(t, unguarded{store}, CommitOptions{})
		_, err := c.Commit(t.Context(), txn)
		var unknown *OutcomeUnknownError
		if !errors.As(err, &unknown) || !s.has(t, "ours") {
			t.Fatalf("%v", err)
		}
		if err := s.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(add("theirs")+"\n")); err != nil {
			t.Fatal(err)
		}
		if fate, err := c.Resolve(t.Context(), unknown); fate != VersionGone || err != nil {
			t.Errorf("%s, %v", fate, err)
		}
	})
}
