package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A program keeps its committer, and says in one of these ways what the next transaction read.
var ways = map[string]func(t testing.TB, c opened, txn *Transaction, last int64) *Transaction{
	"it moves the read version on": func(_ testing.TB, _ opened, txn *Transaction, last int64) *Transaction {
		txn.ReadVersion = last
		return txn
	},
	"it leaves the read version": func(
		_ testing.TB, _ opened, txn *Transaction, _ int64,
	) *Transaction {
		return txn
	},
	"it begins a transaction again": func(
		t testing.TB, c opened, _ *Transaction, _ int64,
	) *Transaction {
		return begin(t, c)
	},
}

// everyWay runs a test in a bubble for each committer and each way to use it.
func everyWay(
	t *testing.T, test func(t *testing.T, way string, open func(testing.TB, *timedStore, CommitOptions) opened),
) {
	for committer, open := range openers {
		for way := range ways {
			t.Run(committer+"/"+way, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					test(t, way, func(t testing.TB, s *timedStore, o CommitOptions) opened { return open(t, s, o) })
				})
			})
		}
	}
}

// A shiftedClock is the machine's clock, which is set now and then.
type shiftedClock struct{ by *atomic.Int64 } // nanoseconds

func (c shiftedClock) Now() time.Time { return time.Now().Add(time.Duration(c.by.Load())) }
func (c shiftedClock) Sleep(ctx context.Context, d time.Duration) error {
	return retry.Machine.Sleep(ctx, d)
}

// TestACommitterKeptForWeeks appends for three weeks. Meanwhile others append, turn on in-commit timestamps and upgrade
// the protocol, the log is cleaned up, and the clock jumps. Each file is in the table once, with row ids of its own,
// and in-commit timestamps increase from the moment when they are on.
func TestACommitterKeptForWeeks(t *testing.T) {
	everyWay(t, func(t *testing.T, way string, open func(testing.TB, *timedStore, CommitOptions) opened) {
		r := rand.New(rand.NewPCG(1, 2))
		s := &timedStore{
			Mem: tableOf(t, listing("", "rowTracking domainMetadata inCommitTimestamp"),
				table("delta.enableRowTracking=true")),
		}
		var shift atomic.Int64
		c := open(t, s, CommitOptions{Clock: shiftedClock{&shift}})
		txn := readTxn(t, s.Mem)
		other := func(lines ...string) {
			t.Helper()
			if _, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(),
				readTxn(t, s.Mem, lines...)); err != nil {
				t.Fatal(err)
			}
		}
		appends := allcases.Share(60, 300)
		last, files, cleanedUp := int64(0), 0, 0
		for i := range appends {
			time.Sleep(time.Duration(r.Float64() * r.Float64() * float64(6*time.Hour)))
			switch n := r.IntN(8); {
			case i == appends/3:
				other(table("delta.enableRowTracking=true", "delta.enableInCommitTimestamps=true"))
			case i == appends/3*2:
				other(listing("deletionVectors", "rowTracking domainMetadata inCommitTimestamp"))
			case n < 3:
				for range n {
					other(add(fmt.Sprint("other", files), stats(1+r.IntN(9))))
					files++
				}
			case n == 3:
				s.cleanUp(t, time.Minute)
			case n == 5 && r.IntN(4) == 0: // the committer never sees some commits
				for range 2 {
					other(add(fmt.Sprint("other", files), stats(3)))
					files++
				}
				time.Sleep(time.Hour)
				s.cleanUp(t, time.Minute)
			case n == 4:
				shift.Store(int64(time.Duration(r.IntN(9)-4) * 20 * time.Minute))
			}
			path := fmt.Sprint("own", i)
			if err := s.Mem.Put(t.Context(), path, nil); err != nil { // an old transaction looks for its files
				t.Fatal(err)
			}
			for try := 0; ; try++ {
				txn = ways[way](t, c, txn, last)
				txn.Actions = parse(t, add(path, stats(1+r.IntN(9))))
				got, err := c.Commit(t.Context(), txn)
				if err == nil {
					last = got.Version
					break
				}
				if !errors.Is(err, ErrCleanedUp) || try > 0 || way == "it begins a transaction again" {
					t.Fatalf("append %d: %v", i, err)
				}
				cleanedUp++ // commits that the committer had not seen are gone: read the table again
				txn = readTxn(t, s.Mem)
				last = txn.ReadVersion
			}
			files++
			now := commitOf(t, s.Mem, last).Info.InCommitTimestamp()
			if (now != nil) != (i >= appends/3) {
				t.Fatalf("append %d has in-commit timestamp %v", i, now)
			}
			if before, err := deltalog.Open(s.Mem, deltalog.Options{}).Commit(t.Context(), last-1); err == nil &&
				now != nil && before.Info != nil &&
				before.Info.InCommitTimestamp() != nil && *before.Info.InCommitTimestamp() >= *now {
				t.Fatalf("append %d is of %d, after %d", i, *now, *before.Info.InCommitTimestamp())
			}
		}
		if seen := way != "it begins a transaction again"; allcases.Wanted() && (cleanedUp > 0) != seen ||
			cleanedUp > appends/10 {
			t.Errorf("the table had to be read again %d times", cleanedUp)
		}
		checkRowIDs(t, s, files)
	})
}

// checkRowIDs checks that the newest version has a number of files, and that no row id is used twice.
func checkRowIDs(t *testing.T, s *timedStore, files int) {
	t.Helper()
	snapshot := s.snapshot(t)
	defer snapshot.Close()
	var adds []*action.Add
	for a, err := range snapshot.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		adds = append(adds, a)
	}
	slices.SortFunc(adds, func(a, b *action.Add) int { return cmp.Compare(*a.BaseRowID, *b.BaseRowID) })
	next := int64(0)
	for _, a := range adds {
		if *a.BaseRowID != next {
			t.Fatalf("%s has row ids from %d, not %d", a.Path, *a.BaseRowID, next)
		}
		n, _ := colstats.Statistics(a.Stats).NumRecords()
		next += n
	}
	if len(adds) != files {
		t.Errorf("%d files, not %d", len(adds), files)
	}
}

// After a pause, a committer looks only at the end of the log, however many versions it has written.
func TestAnAppendAfterAPauseListsTheEndOfTheLogAlone(t *testing.T) {
	everyWay(t, func(t *testing.T, way string, open func(testing.TB, *timedStore, CommitOptions) opened) {
		s := newTimedStore(t)
		txn, c, last := readTxn(t, s.Mem), open(t, s, CommitOptions{}), int64(0)
		commit := func(i int) {
			txn = ways[way](t, c, txn, last)
			txn.Actions = parse(t, add(fmt.Sprint("f", i)))
			got, err := c.Commit(t.Context(), txn)
			if err != nil {
				t.Fatal(err)
			}
			last = got.Version
		}
		for i := range 500 {
			commit(i)
		}
		time.Sleep(2 * time.Hour)
		s.asked = nil
		before := s.listed.Load()
		commit(500)
		if listed := s.listed.Load() - before; len(s.asked) > 4 || listed > 3 {
			t.Errorf("requests %v, %d names listed", s.asked, listed)
		}
	})
}

// Another process deletes a table and creates another one in its place. The committer notices that, writes nothing, and
// goes on with the new table when it begins a transaction again. Invariant 11.
func TestAReplacedTableIsNoticed(t *testing.T) {
	for name, tt := range map[string]struct {
		versions int // of the new table
		pause    time.Duration
	}{
		"longer, at once": {9, time.Second}, "longer, later": {9, time.Hour}, "shorter, later": {2, time.Hour},
		"as long, later": {5, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			everyWay(t, func(t *testing.T, way string, open func(testing.TB, *timedStore, CommitOptions) opened) {
				s := newTimedStore(t)
				txn, c := readTxn(t, s.Mem), open(t, s, CommitOptions{})
				last := int64(0)
				for i := range 4 {
					txn = ways[way](t, c, txn, last)
					txn.Actions = parse(t, add(fmt.Sprint("f", i)))
					got, err := c.Commit(t.Context(), txn)
					if err != nil {
						t.Fatal(err)
					}
					last = got.Version
				}
				txn = ways[way](t, c, txn, last)
				synctest.Wait() // a confirmation that sees half of the drop deletes the last commit itself
				for v := range last + 1 {
					if err := s.Delete(t.Context(), deltalog.CommitName(v)); err != nil {
						t.Fatal(err)
					}
				}
				other := tableOf(t, basicProtocol, table("delta.other=table"))
				if err := s.Mem.PutIfAbsent(t.Context(), deltalog.CommitName(0),
					[]byte(text(parse(t, lines(t, other, 0)...)))); err != nil {
					t.Fatal(err)
				}
				for i := range tt.versions - 1 {
					if _, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(),
						readTxn(t, s.Mem, add(fmt.Sprint("n", i)))); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(tt.pause)
				txn.Actions = parse(t, add("late"))
				if got, err := c.Commit(t.Context(), txn); err == nil || errors.Is(err, ErrOutcomeUnknown) {
					t.Errorf("%+v, %v", got, err)
				}
				if s.has(t, "late") {
					t.Error("the new table has a file of the old one")
				}
				txn = begin(t, c)
				txn.Actions = parse(t, add("next"))
				if got, err := c.Commit(t.Context(), txn); err != nil || got.Version != int64(tt.versions) ||
					txn.Metadata.Configuration["delta.other"] != "table" {
					t.Errorf("after beginning again: %+v, %v", got, err)
				}
			})
		})
	}
}

// A table is restored from a backup that lacks its newest versions. A program that reads it again goes on from there.
func TestATableThatIsRestoredFromABackup(t *testing.T) {
	for committer, open := range openers {
		t.Run(committer, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newTimedStore(t)
				c := open(t, s, CommitOptions{})
				for i := range 9 {
					txn := begin(t, c)
					txn.Actions = parse(t, add(fmt.Sprint("f", i)))
					if _, err := c.Commit(t.Context(), txn); err != nil {
						t.Fatal(err)
					}
				}
				for v := int64(5); v <= 9; v++ {
					if err := s.Delete(t.Context(), deltalog.CommitName(v)); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(time.Second)
				if got, err := c.Commit(t.Context(), readTxn(t, s, add("next"))); err != nil || got.Version != 5 {
					t.Errorf("%+v, %v; want version 5", got, err)
				}
				if txn := begin(t, c); txn.ReadVersion != 5 {
					t.Errorf("begins at version %d", txn.ReadVersion)
				}
			})
		})
	}
}
