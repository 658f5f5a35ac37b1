package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"testing"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// countedListings counts the entries that a store lists.
type countedListings struct {
	logstore.Store
	entries int
}

func (s *countedListings) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Store.List(ctx, dir, startAfter) {
			if s.entries++; !yield(e, err) {
				return
			}
		}
	}
}

// A checker that has listed a log lists only its end the next time. It still notices if the table was recreated in the
// same place, or if the log was cleaned up.
func TestSinceAsksForTheEndAlone(t *testing.T) {
	ctx := context.Background()
	store := &countedListings{Store: &storetest.Mem{}}
	c, err := NewChecker(deltalog.Open(store, deltalog.Options{}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	born := 0
	put := func(versions ...int64) {
		for _, v := range versions {
			born++
			if err := store.PutIfAbsent(ctx, deltalog.CommitName(v),
				fmt.Appendf(nil, `{"txn":{"appId":"%d","version":1}}`, born)); err != nil {
				t.Fatal(err)
			}
		}
	}
	remove := func(versions ...int64) {
		for _, v := range versions {
			if err := store.Delete(ctx, deltalog.CommitName(v)); err != nil {
				t.Fatal(err)
			}
		}
	}
	// expect lists the commits after a version. They must be those in the log, and cost is the number of entries that
	// the store must list for it.
	expect := func(after int64, cost int, versions ...int64) {
		t.Helper()
		store.entries = 0
		files, err := c.since(ctx, after)
		if err != nil {
			t.Fatal(err)
		}
		if store.entries != cost {
			t.Errorf("after %d: %d entries were listed, not %d", after, store.entries, cost)
		}
		var got []int64
		for _, f := range files {
			got = append(got, f.Version)
			if _, now, err := store.Get(ctx, f.Entry.Name, 1<<10); err != nil || now != f.Entry {
				t.Errorf("version %d is known as %+v, and is %+v, %v", f.Version, f.Entry, now, err)
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(versions) {
			t.Errorf("after %d: versions %v, not %v", after, got, versions)
		}
	}
	put(0, 1, 2, 3)
	expect(0, 3, 1, 2, 3)
	put(4)
	expect(1, 2, 2, 3, 4) // the newest known commit, and the new ones
	expect(4, 1)
	expect(0, 1, 1, 2, 3, 4)
	expect(-1, 5, 0, 1, 2, 3, 4) // more than was known
	expect(5, 0)

	remove(0, 1, 2, 3, 4)
	put(0, 1, 2, 3, 4, 5)
	expect(0, 2+5, 1, 2, 3, 4, 5)
	remove(0, 1, 2, 3, 4, 5)
	put(0, 1, 2)
	expect(0, 0+2, 1, 2)
	put(3, 4)
	remove(0, 1)
	expect(2, 3, 3, 4)
}

// If commits are cleaned up after they were listed and before they are read, the next check reports them as missing.
func TestListedCommitsAreGone(t *testing.T) {
	ctx := context.Background()
	store := newTable(t)
	txn := readTxn(t, store)
	for v := range int64(4) {
		if err := store.PutIfAbsent(ctx, deltalog.CommitName(v+1), []byte("{}")); err != nil {
			t.Fatal(err)
		}
	}
	c, err := NewChecker(deltalog.Open(store, deltalog.Options{}), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.since(ctx, 0); err != nil {
		t.Fatal(err)
	}
	if err := store.Delete(ctx, deltalog.CommitName(2)); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Check(ctx, txn, Newest); !errors.Is(err, logstore.ErrNotFound) {
		t.Errorf("reading what is gone: %v", err)
	}
	var gap *deltalog.GapError
	if _, err := c.Check(ctx, txn, Newest); !errors.As(err, &gap) {
		t.Errorf("listing again: %v", err)
	}
}

// A missing or broken commit leaves the outcome undetermined only for transactions that read a version before it.
func TestEachTransactionNeedsItsOwnWinnersAlone(t *testing.T) {
	for name, harm := range map[string]func(logstore.Store) error{
		"gone":   func(s logstore.Store) error { return s.Delete(t.Context(), deltalog.CommitName(2)) },
		"broken": func(s logstore.Store) error { return s.Put(t.Context(), deltalog.CommitName(2), []byte("{")) },
	} {
		r := newRowTable(t)
		for range 3 {
			r.commit(infoOf("WRITE"), newFile("w"))
		}
		if err := harm(r.store); err != nil {
			t.Fatal(err)
		}
		early, late := r.txn("WRITE", nil, newFile("a")), r.txn("WRITE", nil, newFile("b"))
		late.ReadVersion = 3
		got := checker(t, deltalog.Open(r.store, deltalog.Options{}), Options{}).checkMany(t.Context(),
			[]*Transaction{late, early, late}, Newest)
		if got[1].Outcome != Undetermined || got[1].Err == nil {
			t.Errorf("%s: who needs it: %s, %v", name, got[1].Outcome, got[1].Err)
		}
		for _, i := range []int{0, 2} {
			if got[i].Outcome != Clear || got[i].Version != 5 {
				t.Errorf("%s: who does not: %s, %v", name, got[i].Outcome, got[i].Err)
			}
		}
	}
}
