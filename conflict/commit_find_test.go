package conflict

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/txnsearch"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type found = txnsearch.Result

// cleanedLog returns a log of commits 0 to newest, except for the versions that are gone. The transaction id of each
// commit is "t" followed by its version. The commit of version 4 also contains "member".
func cleanedLog(t interface {
	Helper()
	Fatal(...any)
}, newest int64, gone func(int64) bool) (*deltalog.Log, *storetest.Mem) {
	t.Helper()
	store := &storetest.Mem{}
	for v := range newest + 1 {
		if gone(v) {
			continue
		}
		line := fmt.Sprintf(`{"commitInfo":{"operation":"WRITE","txnId":"t%d"}}`, v)
		if v == 4 {
			line = `{"commitInfo":{"operation":"WRITE","txnId":"t4","deltaskip.members":["member"]}}`
		}
		if err := store.PutIfAbsent(context.Background(), deltalog.CommitName(v), []byte(line)); err != nil {
			t.Fatal(err)
		}
	}
	return deltalog.Open(store, deltalog.Options{}), store
}

func TestSearchTellsWhichVersionsAreGone(t *testing.T) {
	first := func(v int64) bool { return v < 3 }
	middle := func(v int64) bool { return v == 2 || v == 5 || v == 6 }
	for _, tt := range []struct {
		name string
		gone func(int64) bool
		id   string
		o    txnsearch.Options
		want found // only the version of the commit is compared
	}{
		{"there", first, "t7", txnsearch.Options{},
			found{From: 0, To: 9, Commit: &deltalog.Commit{Version: 7}, Gone: []deltalog.Range{{First: 0, Last: 2}}}},
		{"a member of a group", first, "member", txnsearch.Options{},
			found{From: 0, To: 9, Commit: &deltalog.Commit{Version: 4}, Gone: []deltalog.Range{{First: 0, Last: 2}}}},
		{"cleaned up", first, "t1", txnsearch.Options{},
			found{From: 0, To: 9, Gone: []deltalog.Range{{First: 0, Last: 2}}}},
		{"missing in the middle", middle, "t5", txnsearch.Options{},
			found{From: 0, To: 9, Gone: []deltalog.Range{{First: 2, Last: 2}, {First: 5, Last: 6}}}},
		{"before a gap", middle, "t0", txnsearch.Options{},
			found{
				From: 0, To: 9, Commit: &deltalog.Commit{Version: 0},
				Gone: []deltalog.Range{{First: 2, Last: 2}, {First: 5, Last: 6}},
			}},
		{"a part that ends within a gap", middle, "t", txnsearch.Options{From: 1, To: new(int64(5))},
			found{From: 1, To: 5, Gone: []deltalog.Range{{First: 2, Last: 2}, {First: 5, Last: 5}}}},
		{"after the newest", first, "t", txnsearch.Options{From: 10}, found{From: 10, To: 9}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			log, _ := cleanedLog(t, 9, tt.gone)
			got, err := txnsearch.Find(t.Context(), log, tt.id, Holds, tt.o)
			if err != nil {
				t.Fatal(err)
			}
			if got.Commit != nil {
				got.Commit = &deltalog.Commit{Version: got.Commit.Version}
			}
			if diff := cmp.Diff(&tt.want, got, cmpopts.IgnoreUnexported(deltalog.Commit{}),
				cmp.Comparer(func(a, b []deltalog.Range) bool { return fmt.Sprint(a) == fmt.Sprint(b) })); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestSearchNeverDeniesWhatMayHaveBeen: whatever is cleaned up, a transaction that was committed is found, or
// may be in a version that is gone.
func TestSearchNeverDeniesWhatMayHaveBeen(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		newest := rapid.Int64Range(0, 12).Draw(t, "newest")
		gone := map[int64]bool{}
		for _, v := range rapid.SliceOf(rapid.Int64Range(0, max(newest-1, 0))).Draw(t, "gone") {
			gone[v] = v < newest
		}
		log, _ := cleanedLog(t, newest, func(v int64) bool { return gone[v] })
		v := rapid.Int64Range(0, newest).Draw(t, "version")
		s, err := txnsearch.Find(t.Context(), log, fmt.Sprint("t", v), Holds, txnsearch.Options{Workers: 2})
		if err != nil {
			t.Fatal(err)
		}
		isGone := false
		for _, r := range s.Gone {
			isGone = isGone || r.First <= v && v <= r.Last
		}
		if isGone != gone[v] || (s.Commit != nil) == gone[v] {
			t.Fatalf("version %d, gone %t: %+v", v, gone[v], s)
		}
	})
}

func TestResolveDoesNotCallAGoneVersionOpen(t *testing.T) {
	log, _ := cleanedLog(t, 9, func(v int64) bool { return v < 3 || v == 6 })
	c, err := NewCommitter(context.Background(), log, CommitOptions{SkipProbe: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name    string
		version int64
		id      string
		want    Fate
	}{
		{"before the oldest commit", 1, "t1", VersionGone},
		{"in a gap", 6, "t6", VersionGone},
		{"its own", 7, "t7", Landed},
		{"its group's", 4, "member", Landed},
		{"another's", 8, "t7", Lost},
		{"the next version", 10, "t10", StillOpen},
		{"a later version", 12, "t10", StillOpen},
	} {
		if got, err := c.Resolve(context.Background(),
			&OutcomeUnknownError{Version: tt.version, TxnID: tt.id}); got != tt.want || err != nil {
			t.Errorf("%s: %v, %v, want %v", tt.name, got, err, tt.want)
		}
	}
}

// Any set of commits is deleted before the listing, and any other set right after it.
func TestSearchReportsCommitsThatVanishDuringTheSearch(t *testing.T) {
	const newest = 4
	for early := range 1 << newest {
		for late := range 1 << newest {
			if early&late != 0 {
				continue
			}
			_, listed := cleanedLog(t, newest, func(v int64) bool { return early>>v&1 != 0 })
			faults := map[string]storetest.Fault{}
			var want []deltalog.Range
			for v := range int64(newest) {
				if (early|late)>>v&1 == 0 {
					continue
				}
				faults[deltalog.CommitName(v)] = storetest.Fail(logstore.ErrNotFound)
				if len(want) == 0 || want[len(want)-1].Last < v-1 {
					want = append(want, deltalog.Range{First: v})
				}
				want[len(want)-1].Last = v
			}
			store := storetest.Faulty(listed, func(c storetest.Call) storetest.Fault { return faults[c.Name] })
			log := deltalog.Open(store, deltalog.Options{})
			got, err := txnsearch.Find(t.Context(), log, "absent", Holds, txnsearch.Options{})
			if err != nil || !slices.Equal(got.Gone, want) {
				t.Fatalf("early %04b, late %04b: got %+v, %v; want %v", early, late, got, err, want)
			}
		}
	}
}
