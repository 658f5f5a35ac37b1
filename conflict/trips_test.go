package conflict

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// An opened committer is a [Committer] or a [GroupCommitter].
type opened interface {
	Start(*deltalog.Head)
	Begin(context.Context) (*Transaction, error)
	Commit(context.Context, *Transaction) (Committed, error)
}

var openers = map[string]func(testing.TB, logstore.Store, CommitOptions) opened{
	"alone": func(t testing.TB, s logstore.Store, o CommitOptions) opened { return newCommitter(t, s, o) },
	"group": func(t testing.TB, s logstore.Store, o CommitOptions) opened {
		return newGroup(t, s, GroupOptions{CommitOptions: o})
	},
}

// A program that appends again and again pays one round trip for each append, by whatever way it says what it read.
// From the third append on, the read that confirms the table runs beside the commit before.
func TestAppendingAgainIsOneRoundTrip(t *testing.T) {
	created := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() // when the time of a bubble begins
	tables := map[string][]string{
		"plain": {basicProtocol, table()},
		"with row ids and in-commit timestamps": {
			fmt.Sprintf(`{"commitInfo":{"inCommitTimestamp":%d}}`, created),
			listing("", "rowTracking domainMetadata inCommitTimestamp"),
			table("delta.enableRowTracking=true", "delta.enableInCommitTimestamps=true"),
		},
	}
	for name, lines := range tables {
		for committer, open := range openers {
			for way, next := range ways {
				t.Run(fmt.Sprintf("%s/%s/%s", name, committer, way), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						store := storetest.Distant(&timedStore{Mem: tableOf(t, lines...)})
						txn, c := readTxn(t, store), open(t, store, CommitOptions{})
						for i := range int64(40) {
							trips, sent := store.Trips(func() {
								txn = next(t, c, txn, i)
								txn.Actions = parse(t, add(fmt.Sprint("f", i), stats(10)))
								if got, err := c.Commit(t.Context(), txn); err != nil || got.Version != i+1 {
									t.Fatalf("%+v, %v; want version %d", got, err, i+1)
								}
							})
							if i >= 2 && (trips != 1 || len(sent) != 2) {
								t.Errorf("append %d: %d round trips: %v", i, trips, sent)
							}
						}
					})
				})
			}
		}
	}
}

func begin(t testing.TB, c opened) *Transaction {
	t.Helper()
	txn, err := c.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return txn
}

// A committer that lost to others asks for the next names at once. It lists the log only when that is longer.
func TestRoundTripsAfterCommitsOfOthers(t *testing.T) {
	for _, tt := range []struct{ others, trips int }{{1, 3}, {3, 3}, {4, 4}, {19, 4}, {50, 6}, {1000, 9}} {
		for _, reads := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				mem := newTimedStore(t)
				store := storetest.Distant(mem)
				c := newCommitter(t, store, CommitOptions{Mode: Stats})
				txn := readTxn(t, store, add("a"))
				if reads {
					txn.ReadFiles = []ReadFile{{Path: "of the read version"}}
					txn.Isolation = &Isolation{Level: SnapshotIsolation}
				}
				mem.others(t, tt.others)
				trips, sent := store.Trips(func() {
					if got, err := c.Commit(t.Context(), txn); err != nil || got.Version != int64(tt.others+1) {
						t.Fatalf("%+v, %v", got, err)
					}
				})
				const confirmation = 1 // the transaction has no Begin that could start it earlier
				if trips > tt.trips+confirmation {
					t.Errorf("after %d commits of others: %d round trips, want %d; %d requests",
						tt.others, trips, tt.trips, len(sent))
				}
			})
		}
	}
}

// firstConfirmations is how many versions wait for the read that confirms the table, before it runs beside the commits.
const firstConfirmations = 2

// Callers that append again as soon as they have their answers share each version.
func TestRoundTripsOfManyAppenders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(newTimedStore(t))
		g := newGroup(t, store, GroupOptions{})
		defer g.Close()
		base := readTxn(t, store)
		trips, sent := store.Trips(func() {
			var group sync.WaitGroup
			for i := range 64 {
				group.Go(func() {
					txn := *base
					for j := range 10 {
						txn.Actions = parse(t, add(fmt.Sprint(i, "-", j)))
						got, err := g.Commit(t.Context(), &txn)
						if err != nil {
							t.Error(err)
							return
						}
						txn.ReadVersion = got.Version
					}
				})
			}
			group.Wait()
		})
		if trips > 12+firstConfirmations {
			t.Errorf("640 appends took %d round trips and %d requests", trips, len(sent))
		}
	})
}

// So do callers that work for a while between two appends, and begin at different times.
func TestRoundTripsOfAppendersThatWork(t *testing.T) {
	for _, work := range []time.Duration{time.Millisecond, 7 * time.Millisecond, 10 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.Distant(newTimedStore(t))
			g := newGroup(t, store, GroupOptions{})
			defer g.Close()
			begin(t, g)
			trips, sent := store.Trips(func() {
				var callers sync.WaitGroup
				for i := range 64 {
					time.Sleep(time.Microsecond)
					callers.Go(func() {
						for j := range 10 {
							time.Sleep(work)
							txn := begin(t, g)
							txn.Actions = parse(t, add(fmt.Sprint(i, "-", j)))
							if _, err := g.Commit(t.Context(), txn); err != nil {
								t.Error(err)
							}
						}
					})
				}
				callers.Wait()
			})
			t.Logf("%s of work: %d round trips and %d requests", work, trips, len(sent))
			if trips > 14+firstConfirmations {
				t.Errorf("with %s of work, 640 appends took %d round trips", work, trips)
			}
		})
	}
}

// A store is tested once, however many committers are opened on it.
func TestAStoreIsProbedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storetest.Distant(newTimedStore(t))
		open := func() {
			if _, err := NewCommitter(t.Context(), deltalog.Open(store, deltalog.Options{}),
				CommitOptions{}); err != nil {
				t.Error(err)
			}
		}
		first, _ := store.Trips(open)
		if again, _ := store.Trips(open); first > 4 || again != 1 { // each lists the claims
			t.Errorf("%d round trips for the first committer, %d for another one", first, again)
		}
	})
	for range 2 { // a store that fails the test fails it again
		bad := overwriting{&storetest.Mem{}}
		if _, err := NewCommitter(t.Context(), deltalog.Open(bad, deltalog.Options{}), CommitOptions{}); !errors.Is(err,
			logstore.ErrNotExclusive) {
			t.Error(err)
		}
	}
}
