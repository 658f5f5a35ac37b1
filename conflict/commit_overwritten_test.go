package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// shared is a store in which Delta on Spark overwrites commits.
type shared struct{ *storetest.Mem }

func (shared) SparkOverwrites() bool { return true }

// tagged is a shared store that returns the ETags of new files.
type tagged struct {
	shared
	writing *sync.Mutex
}

func (s tagged) CreateEntry(ctx context.Context, name string, data []byte) (e logstore.Entry, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err = s.PutIfAbsent(ctx, name, data); err == nil {
		_, e, err = s.Get(ctx, name, 1<<20)
		e.ModTime = time.Time{} // as on S3
	}
	return e, err
}

func (s tagged) Put(ctx context.Context, name string, data []byte) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.shared.Put(ctx, name, data)
}

// sparkCommit returns a commit as Delta on Spark writes it.
func sparkCommit(id string) string {
	return fmt.Sprintf(
		`{"commitInfo":{"timestamp":%d,"operation":"MERGE","engineInfo":"Apache-Spark/4.1.0 Delta-Lake/4.4.0",`+
			`"txnId":%q}}`, time.Now().UnixMilli(), id) +
		"\n" + add(id) + "\n"
}

// A sighted collects what committers report about Spark.
type sighted struct {
	mu   sync.Mutex
	lost map[string]*OverwrittenError // by transaction id
	warn int
}

func (s *sighted) Observe(_ context.Context, e Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch e := e.(type) {
	case *OverwrittenError:
		if s.lost == nil {
			s.lost = map[string]*OverwrittenError{}
		}
		s.lost[e.TxnID] = e
	case SparkSeen:
		s.warn++
	case NotCompared:
		panic(e.Err)
	}
}

// Writers commit beside one that checks and then replaces. Each acknowledged commit is either in the log at the end, or
// was reported as overwritten.
func TestOverwrittenCommitsAreReported(t *testing.T) {
	lost := 0
	seeds := allcases.Share[uint64](2, 12)
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			var store logstore.Store = shared{newTable(t)}
			if seed%2 == 1 {
				store = tagged{store.(shared), &sync.Mutex{}}
			}
			acknowledged, seen := map[string]int64{}, &sighted{}
			var mu sync.Mutex
			var writing sync.WaitGroup
			var committers []*GroupCommitter
			for w := range 2 {
				random := rand.New(rand.NewPCG(seed, uint64(w)))
				o := CommitOptions{Observer: seen, Spark: WarnOfSpark}
				c := newGroup(t, store, GroupOptions{CommitOptions: o})
				committers = append(committers, c)
				writing.Go(func() {
					for i := range 150 {
						time.Sleep(time.Duration(random.IntN(4000)) * time.Millisecond)
						txn, err := c.Begin(t.Context())
						if err != nil {
							t.Error(err)
							return
						}
						txn.Actions = parse(t, add(fmt.Sprintf("%d-%d", w, i)))
						got, err := c.Commit(t.Context(), txn)
						if err != nil && !errors.Is(err, ErrCleanedUp) {
							t.Error(err)
						}
						if err == nil {
							mu.Lock()
							acknowledged[got.TxnID] = got.Version
							mu.Unlock()
						}
					}
				})
			}
			writing.Go(func() {
				random := rand.New(rand.NewPCG(seed, 9))
				for i := range 40 {
					time.Sleep(time.Duration(random.IntN(10_000)) * time.Millisecond)
					next := int64(0)
					for range store.List(t.Context(), deltalog.Dir, "") {
						next++
					}
					time.Sleep(time.Duration(random.IntN(600)) * time.Millisecond)
					if err := store.Put(t.Context(), deltalog.CommitName(next),
						[]byte(sparkCommit(fmt.Sprintf("spark-%d", i)))); err != nil {
						t.Error(err)
					}
				}
			})
			writing.Wait()
			for _, c := range committers {
				c.Close()
			}
			log := deltalog.Open(store, deltalog.Options{})
			for id, version := range acknowledged {
				c, err := log.Commit(t.Context(), version)
				if err != nil {
					t.Fatal(err)
				}
				reported := seen.lost[id]
				switch {
				case Holds(c, id) != (reported == nil):
					t.Errorf("seed %d: version %d has transaction %s, not %s: reported %v",
						seed, version, c.Info.TxnID(), id, reported)
				case reported != nil && (reported.Version != version || reported.Winner.TxnID != c.Info.TxnID() ||
					!strings.Contains(reported.Error(), "Apache-Spark/4.1.0")):
					t.Errorf("seed %d: %v", seed, reported)
				}
			}
			if seen.warn != len(committers) {
				t.Errorf("seed %d: %d committers reported Spark %d times", seed, len(committers), seen.warn)
			}
			lost += len(seen.lost)
		})
	}
	if lost < int(seeds) {
		t.Errorf("only %d commits were overwritten in all runs", lost)
	}
}

// Comparing costs one listing a minute, however many commits there are, and one at the end.
func TestComparingTakesFewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := tagged{shared{newTable(t)}, &sync.Mutex{}}
		distant := &countedStore{tagged: store}
		c := newGroup(t, distant, GroupOptions{})
		distant.lists = 0 // it has listed the claims
		for range 600 {
			if _, err := c.Commit(t.Context(), appendOf(t, c)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		c.Close()
		const confirmations = 2 * 600 // after a pause, they also read the newest commit
		if distant.lists < 10 || distant.lists > 12 || distant.gets > confirmations {
			t.Errorf("ten minutes took %d listings and %d reads", distant.lists, distant.gets)
		}
	})
}

func appendOf(t *testing.T, c *GroupCommitter) *Transaction {
	txn, err := c.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	txn.Actions = parse(t, add(fmt.Sprint(rand.Uint64())))
	return txn
}

type countedStore struct {
	tagged
	mu          sync.Mutex
	lists, gets int
}

func (s *countedStore) count(n *int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*n++
}

func (s *countedStore) List(ctx context.Context, dir, after string) iter.Seq2[logstore.Entry, error] {
	s.count(&s.lists)
	return s.tagged.List(ctx, dir, after)
}

func (s *countedStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	s.count(&s.gets)
	return s.tagged.Get(ctx, name, limit)
}

// The policy decides whether Spark is reported, refused or trusted. Stores in which it overwrites nothing aren't
// watched.
func TestPoliciesForSpark(t *testing.T) {
	for _, tt := range []struct {
		name     string
		safe     bool
		policy   SparkPolicy
		age      time.Duration
		warnings int
		refused  bool
	}{
		{"reported", false, WarnOfSpark, 0, 1, false},
		{"refused", false, RefuseSpark, 0, 1, true},
		{"trusted", false, TrustSpark, 0, 0, false},
		{"long gone", false, RefuseSpark, 30 * 24 * time.Hour, 0, false},
		{"in a safe store", true, RefuseSpark, 0, 0, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			mem, seen := newTable(t), &sighted{}
			var store logstore.Store = shared{mem}
			if tt.safe {
				store = mem
			}
			if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(1), []byte(sparkCommit("s"))); err != nil {
				t.Fatal(err)
			}
			if err := store.Put(t.Context(), "a", nil); err != nil { // after a month, the committer looks for it
				t.Fatal(err)
			}
			c := newGroup(t, store, GroupOptions{
				Observer: seen, Spark: tt.policy, Clock: fixedClock{time.Now().Add(tt.age)},
			})
			_, err := c.Commit(t.Context(), readTxn(t, store, add("a")))
			c.Close()
			if errors.Is(err, ErrSpark) != tt.refused || err != nil && !tt.refused || seen.warn != tt.warnings {
				t.Errorf("%v, %d warnings", err, seen.warn)
			}
		})
	}
}

func TestCommitterWithoutAnObserverWarnsOfSpark(t *testing.T) {
	var said strings.Builder
	defer log.SetOutput(log.Writer()) // the default of slog writes there
	log.SetOutput(&said)
	store := shared{newTable(t)}
	c := newGroup(t, store, GroupOptions{})
	if _, err := c.Commit(t.Context(), readTxn(t, store, add("a"))); err != nil {
		t.Fatal(err)
	}
	if err := store.Put(t.Context(), deltalog.CommitName(1), []byte(sparkCommit("s"))); err != nil {
		t.Fatal(err)
	}
	c.Close()
	for _, want := range []string{"WARN Apache-Spark/4.1.0", "ERROR a commit was overwritten"} {
		if strings.Count(said.String(), want) != 1 {
			t.Errorf("the log has %q, want %q once", said.String(), want)
		}
	}
}

// A flaky store fails to read a commit once.
type flaky struct {
	shared
	fail *sync.Once
}

func (s flaky) Get(ctx context.Context, name string, limit int64) (data []byte, e logstore.Entry, err error) {
	if name == deltalog.CommitName(1) {
		s.fail.Do(func() { err = errors.New("no connection") })
	}
	if err != nil {
		return nil, e, err
	}
	return s.shared.Get(ctx, name, limit)
}

// A committer that refuses to write beside Spark doesn't do so because it could not look for Spark.
func TestUnreadCommitDoesNotHideSpark(t *testing.T) {
	store := flaky{shared{&storetest.Mem{}}, new(sync.Once)}
	for version, text := range []string{add("a"), sparkCommit("b"), add("c")} {
		if err := store.PutIfAbsent(t.Context(), deltalog.CommitName(int64(version)), []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	c, err := NewCommitter(t.Context(), deltalog.Open(store, deltalog.Options{}),
		CommitOptions{Spark: RefuseSpark, SkipProbe: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s := &c.watch.sparkDetector
	plain := &candidate{txn: &Transaction{}}
	if err := s.refuse(t.Context(), plain, safeRange{first: 3, next: 3}); !errors.Is(err, logstore.ErrNotWritten) {
		t.Errorf("while a commit can't be read: %v", err)
	}
	if err := s.refuse(t.Context(), plain, safeRange{first: 3, next: 3}); !errors.Is(err, ErrSpark) {
		t.Errorf("afterwards: %v", err)
	}
}

// An unreadable store fails every read of the first commit.
type unreadable struct {
	shared
	err error
}

func (s unreadable) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	if name == deltalog.CommitName(0) {
		return nil, logstore.Entry{}, s.err
	}
	return s.shared.Get(ctx, name, limit)
}

func TestDeniedLookForSparkIsNotRetried(t *testing.T) {
	for _, lasting := range []error{logstore.ErrDenied, logstore.ErrGone} {
		synctest.Test(t, func(t *testing.T) {
			mem := newTable(t)
			c := newGroup(t, unreadable{shared{mem}, lasting},
				GroupOptions{Spark: RefuseSpark})
			defer c.Close()
			began := time.Now()
			_, err := c.Commit(t.Context(), readTxn(t, mem, add("a")))
			if waited := time.Since(began); !errors.Is(err, lasting) ||
				errors.Is(err, logstore.ErrNotWritten) || waited > 0 {
				t.Errorf("after %v: %v", waited, err)
			}
		})
	}
}

// uncompared is an observer that keeps the reports of commits that weren't compared.
type uncompared []NotCompared

func (u *uncompared) Observe(_ context.Context, e Event) {
	if report, ok := e.(NotCompared); ok {
		*u = append(*u, report)
	}
}

func TestCloseReportsAFailedComparisonOnlyIfThereAreCommits(t *testing.T) {
	for commits := range 2 {
		synctest.Test(t, func(t *testing.T) {
			var reports uncompared
			store := shared{newTable(t)}
			c := newCommitter(t, store, CommitOptions{Observer: &reports})
			for range commits {
				if _, err := c.Commit(t.Context(), readTxn(t, store, add("a"))); err != nil {
					t.Fatal(err)
				}
			}
			if err := c.watch.comparing.Acquire(t.Context(), 1); err != nil { // like a comparison that hangs
				t.Fatal(err)
			}
			c.Close()
			if len(reports) != commits {
				t.Errorf("%d commits: %+v", commits, reports)
			}
		})
	}
}
