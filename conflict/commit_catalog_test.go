package conflict

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/arbiter"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// newManaged returns a store with a catalog-managed table. Its writers need not agree on the time.
func newManaged(t testing.TB, below logstore.Store) *arbiter.Store {
	t.Helper()
	store := arbiter.New(below)
	text := strings.Join([]string{
		`{"commitInfo":{"inCommitTimestamp":1}}`, listing("catalogManaged", "inCommitTimestamp appendOnly invariants"),
		table("delta.enableInCommitTimestamps=true"),
	}, "\n")
	if err := store.PutIfAbsent(t.Context(), "_delta_log/00000000000000000000.json", []byte(text)); err != nil {
		t.Fatal(err)
	}
	return store
}

// Committers race for the versions of a catalog that is overloaded, and whose requests and answers get lost.
func TestRacesForACatalogsVersions(t *testing.T) {
	const writers, each = 8, 12
	random, mu := rand.New(rand.NewPCG(1, 2)), sync.Mutex{}
	store := newManaged(t, &storetest.Mem{})
	store.Propose = func(int64) (bool, error) {
		mu.Lock()
		defer mu.Unlock()
		switch random.IntN(8) {
		case 0:
			return false, logstore.ErrNotWritten
		case 1:
			return false, logstore.ErrOutcomeUnknown
		case 2:
			return true, logstore.ErrOutcomeUnknown
		}
		return true, nil
	}
	acknowledged := map[string]int64{}
	var running sync.WaitGroup
	for w := range writers {
		c := newCommitter(t, store, CommitOptions{MaxWait: 20 * time.Millisecond})
		running.Go(func() {
			for i := range each {
				path := fmt.Sprintf("%d-%d", w, i)
				txn, err := c.Begin(t.Context())
				if err == nil {
					txn.Actions = parse(t, add(path))
					var got Committed
					if got, err = c.Commit(t.Context(), txn); err == nil {
						mu.Lock()
						acknowledged[path] = got.Version
						mu.Unlock()
					}
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	running.Wait()
	if len(acknowledged) != writers*each {
		t.Errorf("%d commits acknowledged", len(acknowledged))
	}
	checkLog(t, store, acknowledged)
	before := int64(0)
	for v := range int64(writers*each) + 1 {
		stamp := parse(t, lines(t, store, v)[0])[0].(interface{ InCommitTimestamp() *int64 }).InCommitTimestamp()
		if stamp == nil || *stamp <= before {
			t.Fatalf("version %d has timestamp %v after %d", v, stamp, before)
		}
		before = *stamp
	}
}

// A table that is gone, or whose permission was revoked, doesn't come back. A transaction ends at once, and its error
// says why.
func TestLastingErrorsEndATransaction(t *testing.T) {
	for _, lasting := range []error{logstore.ErrDenied, logstore.ErrGone} {
		for _, op := range []storetest.Op{storetest.PutIfAbsent, storetest.List} {
			mem := newTable(t)
			txn := readTxn(t, mem, add("a"))
			store := storetest.Faulty(mem, func(c storetest.Call) storetest.Fault {
				if c.Op == op || c.Op == storetest.Get {
					return storetest.Fail(fmt.Errorf("%s: %w", c.Name, lasting))
				}
				return nil
			})
			txn.head = nil // so that the log has to be read first
			_, err := newCommitter(t, store, CommitOptions{}).Commit(t.Context(), txn)
			if !errors.Is(err, lasting) || errors.Is(err, ErrOutcomeUnknown) || store.Calls() > 8 {
				t.Errorf("%s fails: %v after %d calls", op, err, store.Calls())
			}
		}
	}
}

// A write that had no effect leaves no doubt behind, however often it is tried.
func TestAnOverloadedCatalogWritesNothing(t *testing.T) {
	store := newManaged(t, &storetest.Mem{})
	store.Propose = func(int64) (bool, error) { return false, logstore.ErrNotWritten }
	_, err := newCommitter(t, store, CommitOptions{Budget: -1, Clock: fixedClock{time.UnixMilli(1)}}).Commit(
		context.Background(), readTxn(t, store, add("a")))
	if !errors.Is(err, ErrRetriesExhausted) || !errors.Is(err, logstore.ErrNotWritten) ||
		errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("%v", err)
	}
}

// If an answer was lost before the catalog became overloaded, the commit may still be accepted. Callers that repeat a
// transaction after ErrNotWritten would write it twice.
func TestUnknownOutcomeNeverMatchesNotWritten(t *testing.T) {
	store := newManaged(t, &storetest.Mem{})
	next := logstore.ErrOutcomeUnknown
	store.Propose = func(int64) (arrives bool, answer error) {
		answer, next = next, logstore.ErrNotWritten
		return false, answer
	}
	_, err := newCommitter(t, store, CommitOptions{Budget: -1, Clock: fixedClock{time.UnixMilli(1)}}).Commit(
		t.Context(), readTxn(t, store, add("a")))
	if !errors.Is(err, ErrOutcomeUnknown) || errors.Is(err, logstore.ErrNotWritten) {
		t.Errorf("%v", err)
	}
}

// A permittingCatalog decides whether its clients may compact files.
type permittingCatalog struct {
	*arbiter.Store
	allows bool
}

func (c permittingCatalog) AllowsCompaction() bool { return c.allows }

func TestOnlyRearrangingRowsNeedsTheCatalogsPermission(t *testing.T) {
	const moved = `"dataChange":false`
	for _, tt := range []struct {
		actions    []string
		rearranges bool
	}{
		{[]string{add("new")}, false},
		{[]string{add("old", moved)}, false},
		{[]string{remove("old"), add("new")}, false},
		{[]string{remove("old", moved), add("new", moved)}, true},
	} {
		for _, allows := range []bool{false, true} {
			store := permittingCatalog{newManaged(t, &storetest.Mem{}), allows}
			c := newCommitter(t, store, CommitOptions{})
			if _, err := c.Commit(t.Context(), readTxn(t, store, add("old"))); err != nil {
				t.Fatal(err)
			}
			var want error
			if tt.rearranges && !allows {
				want = deltalog.ErrCatalogManaged
			}
			if _, err := c.Commit(t.Context(), readTxn(t, store, tt.actions...)); !errors.Is(err, want) {
				t.Errorf("%s, allowed %t: got %v, want %v", tt.actions, allows, err, want)
			}
		}
	}
}
