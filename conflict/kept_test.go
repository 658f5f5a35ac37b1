package conflict

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// keeper is a program that keeps one Transaction and sets only its read version after each commit.
type keeper struct {
	txn    *Transaction
	commit commitFunc
}

func (k *keeper) append(t *testing.T, lines ...string) (Committed, error) {
	t.Helper()
	k.txn.Actions = parse(t, lines...)
	got, err := k.commit(t.Context(), k.txn)
	if err == nil {
		k.txn.ReadVersion = got.Version
	}
	return got, err
}

func (k *keeper) mustAppend(t *testing.T, lines ...string) {
	t.Helper()
	if _, err := k.append(t, lines...); err != nil {
		t.Fatal(err)
	}
}

// everyKeeper runs a test with a keeper that commits alone, and with one that commits through a group committer.
func everyKeeper(t *testing.T, lines []string, test func(t *testing.T, s *timedStore, k *keeper)) {
	for name, open := range committers(t) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &timedStore{Mem: tableOf(t, lines...)}
				test(t, s, &keeper{readTxn(t, s.Mem), open(t.Context(), s)})
			})
		})
	}
}

func TestARepeatedBatchOfAKeptTransactionIsAConflict(t *testing.T) {
	everyKeeper(t, []string{basicProtocol, table()}, func(t *testing.T, s *timedStore, k *keeper) {
		for i := range 4 {
			k.mustAppend(t, batch("s", i), add(fmt.Sprint("s", i)))
			s.asked = nil
			for n := range i + 1 {
				_, err := k.append(t, batch("s", n), add("again"))
				if f := (*Conflict)(nil); !errors.As(err, &f) || f.Reason != BatchCommitted ||
					*f.AppVersion != int64(i) {
					t.Errorf("batch %d after batch %d: %v", n, i, err)
				}
			}
			s.others(t, 1)
			k.mustAppend(t, add(fmt.Sprint("between", i)))
		}
		synctest.Wait() // a group committer may still be polling for claims
		s.asked = nil
		k.mustAppend(t, batch("s", 4), add("s4"))
		synctest.Wait() // requests after the answer count, too
		if got := strings.Join(s.asked, " "); got != "PUT" {
			t.Errorf("the next batch took %s", got)
		}
	})
}

// Another committer may have committed the batch, before the read version or after it.
func TestARepeatedBatchOfAnotherCommitterIsAConflict(t *testing.T) {
	everyKeeper(t, []string{basicProtocol, table()}, func(t *testing.T, s *timedStore, k *keeper) {
		k.mustAppend(t, batch("s", 1), add("s1"))
		got, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), readTxn(t, s.Mem, batch("s", 2), add("s2")))
		if err != nil {
			t.Fatal(err)
		}
		for _, version := range []int64{got.Version, got.Version - 1} {
			k.txn.ReadVersion = version
			if _, err := k.append(t, batch("s", 2), add("again")); !errors.Is(err, ErrConflict) {
				t.Errorf("read version %d: %v", version, err)
			}
		}
		k.txn.ReadVersion = got.Version
		k.mustAppend(t, batch("s", 3), add("s3"))
	})
}

// A source that was interrupted sends its last batch again. It is told that the table has it, and as which version, as
// long as the log shows that.
func TestACommittedBatchIsAnOutcomeOfItsOwn(t *testing.T) {
	for _, tt := range []struct {
		name string
		own  int
		// also has others commit, or clean up the log, between the batch and its repetition
		also    func(t *testing.T, s *timedStore)
		reads   bool // the repetition reads the table again, so that its version has the batch
		already bool
		version int64 // 0 if the log no longer shows it
	}{
		{"by another process", 5, nil, true, true, 1},
		{"by another process, while this one worked", 5, nil, false, true, 1},
		{"an earlier batch", 4, nil, true, true, 1},
		{"the next batch, while this process worked", 6, nil, false, false, 1},
		{"some versions ago", 5, func(t *testing.T, s *timedStore) { s.others(t, 100) }, true, true, 1},
		{"the log was cleaned up", 5, func(t *testing.T, s *timedStore) {
			s.others(t, 3)
			time.Sleep(time.Hour)
			s.cleanUp(t, 0)
		}, true, true, 0},
	} {
		for committer, open := range openers {
			t.Run(tt.name+"/"+committer, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newTimedStore(t)
					txn := readTxn(t, s.Mem)
					if _, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(),
						readTxn(t, s.Mem, batch("s", 5), add("first"))); err != nil {
						t.Fatal(err)
					}
					if tt.also != nil {
						tt.also(t, s)
					}
					if tt.reads {
						txn = readTxn(t, s.Mem)
					}
					txn.Actions = parse(t, batch("s", tt.own), add("again"))
					_, err := open(t, s, CommitOptions{}).Commit(t.Context(), txn)
					var f *Conflict
					if errors.Is(err, ErrAlreadyCommitted) != tt.already || !errors.Is(err, ConcurrentTransaction) ||
						!errors.As(err, &f) || *f.AppVersion != 5 {
						t.Fatalf("%v", err)
					}
					if tt.already && f.Found != (tt.version > 0) || tt.version > 0 && f.Winner.Version != tt.version {
						t.Errorf("version %d, found %t: %v", f.Winner.Version, f.Found, err)
					}
					checker := newCommitter(t, s, CommitOptions{}).checker
					r, err := checker.Check(t.Context(), txn, Newest)
					if err != nil || (r.Outcome == Clear) == tt.reads {
						t.Errorf("a check finds only a batch that the read version has: %s, %v", r.Outcome, err)
					}
				})
			})
		}
	}
}

func TestInCommitTimestampsOfAKeptTransactionIncrease(t *testing.T) {
	lines := []string{
		`{"commitInfo":{"inCommitTimestamp":1,"timestamp":1}}`, listing("", "inCommitTimestamp"),
		table("delta.enableInCommitTimestamps=true"),
	}
	everyKeeper(t, lines, func(t *testing.T, s *timedStore, k *keeper) {
		for i := range 5 { // at the same time: the clock of a bubble stands still
			k.mustAppend(t, add(fmt.Sprint("f", i)))
		}
		last := int64(0)
		for v := range k.txn.ReadVersion + 1 {
			stamp := commitOf(t, s, v).Info.InCommitTimestamp()
			if stamp == nil || *stamp <= last {
				t.Fatalf("version %d: %v after %d", v, stamp, last)
			}
			last = *stamp
		}
	})
}

func TestRowIDsOfAKeptTransactionAreNew(t *testing.T) {
	lines := []string{listing("", "rowTracking domainMetadata"), table("delta.enableRowTracking=true")}
	everyKeeper(t, lines, func(t *testing.T, s *timedStore, k *keeper) {
		for i := range 4 {
			k.mustAppend(t, add(fmt.Sprint("f", i), stats(10)))
		}
		next := int64(0)
		for v := int64(1); v <= k.txn.ReadVersion; v++ {
			for a, err := range commitOf(t, s, v).Adds() {
				if err != nil || a.BaseRowID == nil || *a.BaseRowID != next || *a.DefaultRowCommitVersion != v {
					t.Fatalf("version %d: %+v, %v; want row ids from %d on", v, a, err, next)
				}
				next += 10
			}
		}
	})
}

// What a winner has enabled also applies to the commits after the one that lost to it.
func TestAKeptTransactionFollowsTheTablesMetadata(t *testing.T) {
	everyKeeper(t, []string{listing("", "inCommitTimestamp"), table()}, func(t *testing.T, s *timedStore, k *keeper) {
		winner := strings.Join(
			[]string{`{"commitInfo":{"inCommitTimestamp":5,"timestamp":5,"operation":"SET TBLPROPERTIES"}}`,
				table("delta.enableInCommitTimestamps=true",
					"delta.inCommitTimestampEnablementVersion=1",
					"delta.inCommitTimestampEnablementTimestamp=5")}, "\n")
		if err := s.Mem.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(winner+"\n")); err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			k.mustAppend(t, add(fmt.Sprint("f", i)))
		}
		for v := int64(2); v <= 4; v++ {
			if commitOf(t, s, v).Info.InCommitTimestamp() == nil {
				t.Errorf("version %d has no in-commit timestamp", v)
			}
		}
	})
}

// TestRequestsOfAKeptTransaction counts the requests for one commit after another.
func TestRequestsOfAKeptTransaction(t *testing.T) {
	everyKeeper(t, []string{basicProtocol, table()}, func(t *testing.T, s *timedStore, k *keeper) {
		s.asked = nil
		for i := range 10 {
			k.mustAppend(t, batch("s", i), add(fmt.Sprint("f", i)))
			time.Sleep(50 * time.Second)
		}
		// After a pause, the table is confirmed by its witness and its newest commit.
		if got := strings.Join(s.asked, ""); !regexp.MustCompile(`^((GET){0,2}PUT){10}$`).MatchString(got) {
			t.Error(got)
		}
	})
}

func TestAKeptTransactionWhoseVersionIsGone(t *testing.T) {
	everyKeeper(t, []string{basicProtocol, table()}, func(t *testing.T, s *timedStore, k *keeper) {
		s.others(t, 5)
		time.Sleep(time.Hour)
		s.cleanUp(t, time.Minute)
		k.txn.ReadVersion = 3
		if _, err := k.append(t, add("a")); !errors.Is(err, ErrCleanedUp) ||
			!strings.Contains(err.Error(), "version 3") {
			t.Error(err)
		}
	})
}

// If a path can be spelled in several ways, the log is needed to find its spelling.
func TestARemoveWhoseVersionIsGoneAsksToReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTimedStore(t)
		txn := readTxn(t, s.Mem, remove("p=ä/f"))
		s.others(t, 5)
		time.Sleep(time.Hour)
		s.cleanUp(t, time.Minute)
		if _, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), txn); !errors.Is(err, ErrCleanedUp) {
			t.Error(err)
		}
	})
}

// TestKeptTransactionsAtRandom has programs that may share committers, and that commit batches, some of them again.
// Whatever they do, each batch is in the table once, row ids are unique, and in-commit timestamps increase.
func TestKeptTransactionsAtRandom(t *testing.T) {
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			s := &timedStore{Mem: tableOf(t, `{"commitInfo":{"inCommitTimestamp":1,"timestamp":1}}`,
				listing("", "rowTracking domainMetadata inCommitTimestamp"),
				table("delta.enableRowTracking=true", "delta.enableInCommitTimestamps=true"))}
			var keepers []*keeper
			for _, name := range []string{"alone", "group"} {
				commit := committers(t)[name](t.Context(), s)
				keepers = append(keepers, &keeper{readTxn(t, s.Mem), commit}, &keeper{readTxn(t, s.Mem), commit})
			}
			const sources = 3
			var next [sources]int
			for range 60 {
				k, source := keepers[r.IntN(len(keepers))], r.IntN(sources)
				n := next[source] - r.IntN(3)
				if r.IntN(4) == 0 { // take the version from another keeper
					k.txn.ReadVersion = max(k.txn.ReadVersion, keepers[r.IntN(len(keepers))].txn.ReadVersion)
				}
				if r.IntN(3) == 0 {
					time.Sleep(time.Duration(r.IntN(100)) * time.Second)
				}
				_, err := k.append(t, batch(fmt.Sprint(source), max(n, 0)),
					add(fmt.Sprint(source, "-", max(n, 0)), stats(1+r.IntN(9))))
				switch {
				case err == nil:
					next[source]++
				case !errors.Is(err, ErrConflict):
					t.Fatalf("seed %d: %v", seed, err)
				default: // read again, as after any conflict
					k.txn = readTxn(t, s.Mem)
				}
			}
			seen, rows, last := map[string]bool{}, int64(0), int64(0)
			newest := s.snapshot(t)
			defer newest.Close()
			for v := range newest.Version + 1 {
				c := commitOf(t, s, v)
				if stamp := *c.Info.InCommitTimestamp(); stamp <= last {
					t.Fatalf("seed %d: version %d is of %d, after %d", seed, v, stamp, last)
				}
				last = *c.Info.InCommitTimestamp()
				for a, err := range c.Adds() {
					if err != nil || seen[a.Path] || *a.BaseRowID != rows || *a.DefaultRowCommitVersion != v {
						t.Fatalf("seed %d: version %d: %+v, %v; there before: %t; want row ids from %d on",
							seed, v, a, err, seen[a.Path], rows)
					}
					n, _ := colstats.Statistics(a.Stats).NumRecords()
					seen[a.Path], rows = true, rows+n
				}
			}
			if want := next[0] + next[1] + next[2]; len(seen) != want || want < 10 {
				t.Errorf("seed %d: %d batches, %d were acknowledged", seed, len(seen), want)
			}
		})
	}
}

func commitOf(t *testing.T, store logstore.Store, version int64) *deltalog.Commit {
	t.Helper()
	c, err := deltalog.Open(store, deltalog.Options{}).Commit(context.Background(), version)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
