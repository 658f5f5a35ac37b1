package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A follower is a program that follows the table by CommitOptions.Moved.
type follower struct {
	mu       sync.Mutex
	versions []int64 // -1 stands for a gap
}

func (f *follower) moved(c *deltalog.Commit) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c == nil {
		f.versions = append(f.versions, -1)
	} else {
		f.versions = append(f.versions, c.Version)
	}
}

// expect checks which versions the follower was told since the last call.
func (f *follower) expect(t *testing.T, what string, want ...int64) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.versions, want) {
		t.Errorf("%s: told of %v, want %v", what, f.versions, want)
	}
	f.versions = nil
}

// A program that follows the table is told of every commit once, in order, and where it has to read a snapshot.
func TestFollowersAreToldOfEveryCommit(t *testing.T) {
	for name, open := range openers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f := newTimedStore(t), &follower{}
				c := open(t, s, CommitOptions{Moved: f.moved})
				commit := func(txn *Transaction, lines ...string) {
					t.Helper()
					txn.Actions = parse(t, lines...)
					if _, err := c.Commit(t.Context(), txn); err != nil {
						t.Fatal(err)
					}
				}
				snapshot := s.snapshot(t)
				defer snapshot.Close()
				c.Start(snapshot.Head())
				f.expect(t, "the caller has the snapshot")
				first := begin(t, c)
				commit(first, add("a"))
				f.expect(t, "an own commit", 1)
				s.others(t, 3)
				commit(first, add("b"))
				f.expect(t, "others came first", 2, 3, 4, 5)
				s.others(t, 2)
				time.Sleep(time.Hour)
				if txn := begin(t, c); txn.ReadVersion != 7 {
					t.Errorf("begins at version %d", txn.ReadVersion)
				}
				f.expect(t, "commits since long ago", 6, 7)
				s.others(t, 2)
				commit(readTxn(t, s.Mem), add("c"))
				f.expect(t, "a transaction that read more than is known", -1, 10)
				time.Sleep(time.Hour)
				s.others(t, 2)
				time.Sleep(time.Hour)
				s.cleanUp(t, 0)
				begin(t, c)
				f.expect(t, "a clean-up in between", -1)
			})
		})
	}
}

func TestFollowersOfManyGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, f := newTable(t), &follower{}
		c := newCommitter(t, s, CommitOptions{Moved: f.moved})
		begin(t, c)
		f.expect(t, "the first snapshot", -1)
		var group sync.WaitGroup
		for i := range 8 {
			group.Go(func() {
				for j := range 5 {
					txn := begin(t, c)
					txn.Actions = parse(t, add(fmt.Sprint(i, "-", j)))
					if _, err := c.Commit(t.Context(), txn); err != nil {
						t.Error(err)
					}
				}
			})
		}
		group.Wait()
		var all []int64
		for v := range int64(40) {
			all = append(all, v+1)
		}
		f.expect(t, "40 commits", all...)
	})
}

// The response to a commit was lost, and the committer has read that commit since, for another transaction. When the
// caller commits it again, it is found.
func TestAKnownCommitIsNotCommittedAgain(t *testing.T) {
	for name, open := range openers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newTimedStore(t)
				ctx, cancel := context.WithCancel(t.Context())
				store := storetest.Faulty(s,
					storetest.OnCall(storetest.PutIfAbsent, 1, func(_ context.Context, do func() error) error {
						_ = do()
						cancel()
						time.Sleep(time.Millisecond) // the caller leaves before a group finds the commit
						return errNetwork
					}))
				c := open(t, store, CommitOptions{Retries: -1, Budget: -1})
				txn := readTxn(t, s.Mem, add("a"), `{"commitInfo":{"txnId":"ours"}}`)
				if _, err := c.Commit(ctx, txn); !errors.Is(err, ErrOutcomeUnknown) {
					t.Fatalf("%v, want an unknown outcome", err)
				}
				other := begin(t, c)
				other.Actions = parse(t, add("b"))
				if got, err := c.Commit(t.Context(), other); err != nil || got.Version != 2 {
					t.Fatalf("%+v, %v", got, err)
				}
				if got, err := c.Commit(t.Context(), txn); err != nil || got.Version != 1 {
					t.Errorf("again: %+v, %v; want version 1", got, err)
				}
				checkLog(t, s.Mem, map[string]int64{"a": 1, "b": 2})
			})
		})
	}
}
