package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/txnsearch"
	"github.com/deltaskip/deltaskip/logstore"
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

func TestABuriedCommitIsTakenBackWhateverTheResponse(t *testing.T) {
	for response, fault := range map[string]storetest.Fault{
		"accepted": nil,
		"lost":     storetest.LoseAnswer(errNetwork),
		"exists":   storetest.Retry(),
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newTimedStore(t, eager)
			s.put = func() {
				s.others(t, 2)
				s.cleanUp(t, 0)
				time.Sleep(time.Second)
			}
			store := storetest.Faulty(s, storetest.OnCall(storetest.PutIfAbsent, 1, fault))
			c := newCommitter(t, unguarded{store}, CommitOptions{})
			_, err := c.Commit(t.Context(), readTxn(t, s.Mem, add("ours")))
			if !errors.Is(err, ErrCleanedUp) || errors.Is(err, ErrOutcomeUnknown) {
				t.Errorf("%s: %v", response, err)
			}
			if _, err := c.log.Commit(t.Context(), 1); !errors.Is(err, logstore.ErrNotFound) {
				t.Errorf("%s: reading version 1: %v", response, err)
			}
		})
	}
}

// The search for an offer lists some commits. Before it reads them, one is cleaned up and written again.
func TestListedCommitsAreNotReplacedByLateOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTimedStore(t)
		s.others(t, 2)
		time.Sleep(time.Hour)
		late := func(_ context.Context, get func() error) error {
			s.cleanUp(t, time.Minute)
			if err := s.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(add("late")+"\n")); err != nil {
				t.Error(err)
			}
			return get()
		}
		store := storetest.Faulty(s, storetest.OnCall(storetest.Get, 1, late))
		c := newCommitter(t, unguarded{store}, CommitOptions{})
		for _, err := range c.commitsBetween(t.Context(), "", 1, 1) {
			if !errors.Is(err, logstore.ErrNotFound) {
				t.Errorf("reading version 1: %v", err)
			}
		}
	})
}

// A repeated call finds its commit, which then looks buried. It adds no file that could prove the opposite.
func TestACommitOfAnEarlierCallIsNeverTakenBack(t *testing.T) {
	for version := range int64(2) {
		synctest.Test(t, func(t *testing.T) {
			s := newTimedStore(t, eager)
			txn := readTxn(t, s.Mem, `{"commitInfo":{"txnId":"ours"}}`)
			if version == 0 {
				txn = readTxn(t, s.Mem, basicProtocol, table(eager), `{"commitInfo":{"txnId":"ours"}}`)
				s.Mem = &storetest.Mem{}
				txn = &Transaction{ReadVersion: -1, Actions: txn.Actions, CommitInfo: txn.CommitInfo}
			}
			if _, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), txn); err != nil {
				t.Fatal(err)
			}
			name := deltalog.CommitName(version)
			disguise := sync.OnceFunc(func() {
				s.others(t, 2)
				s.SetModTime(name, time.Now().Add(time.Second))
				s.cleanUp(t, 0)
			})
			store := storetest.Faulty(s, func(c storetest.Call) storetest.Fault {
				if c.Name == name {
					disguise()
				}
				return nil
			})
			_, err := newCommitter(t, store, CommitOptions{}).Commit(t.Context(), txn)
			want := errReused
			if version == 0 { // the checkpoint has its metadata
				want = nil
			}
			if !errors.Is(err, want) || err != nil && !errors.Is(err, ErrOutcomeUnknown) {
				t.Errorf("version %d: %v", version, err)
			}
			commitOf(t, s, version) // it is still there
		})
	}
}

// A lateListing is a store whose listings lack one name until some time.
type lateListing struct {
	logstore.Store
	name  string
	until time.Time
}

func (s lateListing) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Store.List(ctx, dir, startAfter) {
			hidden := e.Name == s.name && time.Now().Before(s.until)
			if !hidden && !yield(e, err) {
				return
			}
		}
	}
}

func TestOnlyALastingGapCountsAsACleanUp(t *testing.T) {
	const winners = 40 // too many to read by their names
	for lasts, want := range map[time.Duration]error{time.Millisecond: nil, time.Hour: ErrCleanedUp} {
		synctest.Test(t, func(t *testing.T) {
			s := newTimedStore(t)
			txn := readTxn(t, s.Mem, add("ours"))
			s.others(t, winners)
			if want != nil {
				time.Sleep(time.Minute) // younger commits are safe from clean-ups
			}
			store := lateListing{Store: s, name: deltalog.CommitName(winners - 1), until: time.Now().Add(lasts)}
			_, err := newCommitter(t, store, CommitOptions{}).Commit(t.Context(), txn)
			if !errors.Is(err, want) || s.has(t, "ours") != (want == nil) {
				t.Errorf("a gap for %v: got %v, want %v", lasts, err, want)
			}
		})
	}
}

func TestACleanUpFailsOnlyTheMembersThatNeedItsCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const oldestKept = 3
		s := newTimedStore(t, eager)
		var txns []*Transaction // by read version
		for read := range oldestKept {
			txns = append(txns, readTxn(t, s.Mem, add(fmt.Sprint(read))))
			s.others(t, 1)
		}
		s.cleanUp(t, 0)
		q := gathering(t, s, GroupOptions{})
		for read, txn := range txns {
			q.submit(t.Context(), fmt.Sprint(read), txn)
		}
		for read := range oldestKept - 1 {
			if err := q.err(fmt.Sprint(read)); !errors.Is(err, ErrCleanedUp) {
				t.Errorf("read version %d: %v", read, err)
			}
		}
		got := <-q.answers[fmt.Sprint(oldestKept-1)]
		if got.err != nil || got.Version != oldestKept+1 || got.Attempts != 1 {
			t.Errorf("the member whose winners are kept: %+v", got)
		}
	})
}

// A folder dates a file before it gets its name, so these late commits look older than their successors.
func TestCommitAndResolveAgreeOnACommitThatLooksInnocent(t *testing.T) {
	const version = 2
	for name, deleted := range map[string][]int64{
		"cut off":                       {0, version},
		"after a clean-up in any order": {version},
		"before a gap":                  {version, version + 1},
	} {
		for _, interrupted := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s := newTimedStore(t, eager)
				s.others(t, version-1)
				txn := readTxn(t, s.Mem, add("ours"), `{"commitInfo":{"txnId":"ours"}}`)
				written := time.Now()
				s.put = func() {
					time.Sleep(time.Second)
					s.others(t, 3)
					s.cleanUp(t, time.Hour) // only writes a checkpoint
					for _, v := range deleted {
						if err := s.Delete(t.Context(), deltalog.CommitName(v)); err != nil {
							t.Fatal(err)
						}
					}
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				s.landed = func() {
					s.SetModTime(deltalog.CommitName(version), written)
					if interrupted {
						cancel()
					}
				}
				c := newCommitter(t, unguarded{s}, CommitOptions{})
				if _, err := c.Commit(ctx, txn); !errors.Is(err, ErrOutcomeUnknown) {
					t.Errorf("%s, interrupted %t: %v", name, interrupted, err)
				}
				for _, id := range []string{"ours", "that of the commit that is gone"} {
					fate, err := c.Resolve(t.Context(), &OutcomeUnknownError{Version: version, TxnID: id})
					if fate != VersionGone || err != nil {
						t.Errorf("%s, interrupted %t, id %q: %s, %v", name, interrupted, id, fate, err)
					}
				}
				found, err := txnsearch.Find(t.Context(), c.log, "ours", Holds, txnsearch.Options{})
				if err != nil ||
					found.Commit != nil || len(found.Gone) == 0 {
					t.Errorf("%s, interrupted %t: %+v, %v", name, interrupted, found, err)
				}
			})
		}
	}
}

// The commit is at the start of a cleaned log, or right after it, and its writer's clock is ahead.
func TestCommitAndResolveAgreeOnACommitThatLooksLate(t *testing.T) {
	for _, first := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := newTimedStore(t, eager)
			s.others(t, 1)
			if !first {
				s.cleanUp(t, 0)
			}
			old := readTxn(t, s.Mem, add("old"))
			txn := readTxn(t, s.Mem, add("ours"), `{"commitInfo":{"txnId":"ours"}}`)
			s.landed = func() {
				if first {
					s.cleanUp(t, 0)
				}
				s.others(t, 2)
				s.cleanUp(t, time.Hour) // only writes a checkpoint
				s.SetModTime(deltalog.CommitName(2), time.Now().Add(time.Hour))
			}
			c := newCommitter(t, unguarded{s}, CommitOptions{})
			if got, err := c.Commit(t.Context(), txn); got.Version != 2 || err != nil {
				t.Errorf("first %t: %+v, %v", first, got, err)
			}
			for id, want := range map[string]Fate{"ours": Landed, "another": Lost} {
				fate, err := c.Resolve(t.Context(), &OutcomeUnknownError{Version: 2, TxnID: id})
				if fate != want || err != nil {
					t.Errorf("first %t, id %q: %s, %v", first, id, fate, err)
				}
			}
			if _, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), old); err != nil {
				t.Errorf("first %t, an older transaction: %v", first, err)
			}
		})
	}
}
