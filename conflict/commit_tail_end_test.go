package conflict

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// timedStore gives files the time of the clock, and records the requests that it gets.
type timedStore struct {
	*storetest.Mem
	mu     sync.Mutex // guards asked: winners are read in parallel
	asked  []string
	listed atomic.Int64 // names in all listings
	put    func()       // called once, before a commit is created
	landed func()       // called once, after a commit was created
}

func (s *timedStore) ask(request string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, request)
}

func (s *timedStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	s.ask("PUT")
	before, after := s.put, s.landed
	s.put, s.landed = nil, nil
	if before != nil {
		before()
	}
	err := s.Mem.PutIfAbsent(ctx, name, data)
	if err == nil {
		s.SetModTime(name, time.Now())
	}
	if after != nil {
		after()
	}
	return err
}

func (s *timedStore) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	s.ask("LIST")
	return func(yield func(logstore.Entry, error) bool) {
		for e, err := range s.Mem.List(ctx, dir, startAfter) {
			s.listed.Add(1)
			if !yield(e, err) {
				return
			}
		}
	}
}

func (s *timedStore) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	s.ask("GET")
	return s.Mem.Get(ctx, name, limit)
}

// unguarded is a store whose slow requests are never repeated, as if the whole process stood still meanwhile.
type unguarded struct{ logstore.Store }

// Behind implements hedge.Front.
func (unguarded) Behind() logstore.Store { return nil }

// others has other writers commit n versions after the newest one.
func (s *timedStore) others(t *testing.T, n int) {
	t.Helper()
	snapshot := s.snapshot(t)
	defer snapshot.Close()
	for i := range int64(n) {
		v := snapshot.Version + 1 + i
		if err := s.Mem.PutIfAbsent(t.Context(), deltalog.CommitName(v),
			[]byte(add(fmt.Sprint("w", v))+"\n")); err != nil {
			t.Fatal(err)
		}
		s.SetModTime(deltalog.CommitName(v), time.Now())
	}
}

func (s *timedStore) snapshot(t *testing.T) *deltalog.Snapshot {
	t.Helper()
	snapshot, err := deltalog.Open(s.Mem, deltalog.Options{}).Snapshot(t.Context(), deltalog.SnapshotOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return snapshot
}

// cleanUp writes a checkpoint of the newest version and deletes the commits before it, except for those younger than
// spare.
func (s *timedStore) cleanUp(t *testing.T, spare time.Duration) {
	t.Helper()
	snapshot := s.snapshot(t)
	defer snapshot.Close()
	state, err := snapshot.State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := checkpoint.Write(t.Context(), s.Mem, state, checkpoint.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	for e, err := range s.Mem.List(t.Context(), deltalog.Dir, "") {
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(e.Name, ".checkpoint.") {
			s.SetModTime(e.Name, time.Now())
			continue
		}
		if e.Name < deltalog.CommitName(snapshot.Version) && strings.HasSuffix(e.Name, ".json") &&
			time.Since(e.ModTime) >= spare {
			if err := s.Delete(t.Context(), e.Name); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// has reports whether the newest version of the table has a file.
func (s *timedStore) has(t *testing.T, path string) bool {
	t.Helper()
	snapshot := s.snapshot(t)
	defer snapshot.Close()
	for a, err := range snapshot.Adds(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		if a.Path == path {
			return true
		}
	}
	return false
}

func newTimedStore(t *testing.T, properties ...string) *timedStore {
	return &timedStore{Mem: newTable(t, properties...)}
}

const eager = "delta.logRetentionDuration=interval 0 days"

// A commit costs one request while the end of the log is known from the last minute.
func TestRequestsOfACommit(t *testing.T) {
	for _, tt := range []struct {
		name       string
		properties []string
		before     func(t *testing.T, s *timedStore, txn *Transaction, c commitFunc) // between reading and committing
		want       string
	}{
		{"the version that was read is of just now", nil, nil, "PUT"},
		{"nobody knows its time, and the committer has just written it", nil,
			func(t *testing.T, s *timedStore, txn *Transaction, c commitFunc) {
				if _, err := c(t.Context(), readTxn(t, s.Mem, add("b"))); err != nil {
					t.Fatal(err)
				}
				txn.ReadVersion, txn.ReadTimestamp = 1, nil
			}, "PUT"},
		{"it is more than a minute old", nil,
			func(*testing.T, *timedStore, *Transaction, commitFunc) { time.Sleep(time.Minute) }, "LIST PUT"},
		{"a race is lost", nil, func(t *testing.T, s *timedStore, _ *Transaction, _ commitFunc) { s.others(t, 1) },
			"PUT GET GET GET GET PUT"},
		{"the table does not keep its log", []string{eager}, nil, "LIST PUT LIST"},
		{"nobody can read how long it does", []string{"delta.logRetentionDuration=a while"}, nil, "LIST PUT LIST"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newTimedStore(t, tt.properties...)
				commit := newCommitter(t, s, CommitOptions{}).Commit
				txn := readTxn(t, s.Mem, add("a"))
				if tt.before != nil {
					tt.before(t, s, txn, commit)
				}
				s.asked = nil
				if _, err := commit(t.Context(), txn); err != nil {
					t.Fatal(err)
				}
				if got := strings.Join(s.asked, " "); got != tt.want {
					t.Errorf("%s, want %s", got, tt.want)
				}
			})
		})
	}
}

// Commits are acknowledged if the table has them, and only then, whenever the log was cleaned up.
func TestCommitsAfterACleanUp(t *testing.T) {
	for _, tt := range []struct {
		name       string
		properties []string
		spare      time.Duration
		wait       time.Duration // from reading to the clean-up
	}{
		{"by the rule of a table that keeps nothing", []string{eager}, 0, 0},
		{"by hand, half an hour after reading", nil, time.Minute, 30 * time.Minute},
		{"by hand, a minute after reading", nil, time.Minute, time.Minute},
		{"by the rule of a table that keeps ten minutes", []string{"delta.logRetentionDuration=10 minutes"},
			10 * time.Minute, 20 * time.Minute},
	} {
		for committer, open := range committers(t) {
			t.Run(tt.name+", "+committer, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newTimedStore(t, tt.properties...)
					txn := readTxn(t, s.Mem, add("ours"))
					s.others(t, 4)
					time.Sleep(tt.wait)
					s.others(t, 1)
					s.cleanUp(t, tt.spare)
					got, err := open(t.Context(), s)(t.Context(), txn)
					if !errors.Is(err, ErrCleanedUp) || errors.Is(err, ErrOutcomeUnknown) ||
						!strings.Contains(err.Error(), "missing commits 1 to 4") {
						t.Errorf("%+v, %v", got, err)
					}
					if s.has(t, "ours") {
						t.Error("the table has the file all the same")
					}
				})
			})
		}
	}
}

// A commit that is written into the log's past in spite of everything is detected and deleted.
func TestACommitIntoTheLogsPastIsTakenBack(t *testing.T) {
	for name, cleanUp := range map[string]func(*testing.T, *timedStore){
		"a table that keeps nothing": func(t *testing.T, s *timedStore) {
			s.others(t, 4)
			s.cleanUp(t, 0)
		},
		"a write that takes an hour": func(t *testing.T, s *timedStore) {
			s.others(t, 4)
			time.Sleep(time.Hour)
			s.cleanUp(t, time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var properties []string
				if name == "a table that keeps nothing" {
					properties = append(properties, eager)
				}
				s := newTimedStore(t, properties...)
				c := newCommitter(t, unguarded{s}, CommitOptions{Budget: 2 * time.Hour})
				txn := readTxn(t, s.Mem, add("ours"))
				s.put = func() {
					cleanUp(t, s)
					time.Sleep(time.Second)
				}
				if got, err := c.Commit(t.Context(), txn); !errors.Is(err, ErrCleanedUp) ||
					errors.Is(err, ErrOutcomeUnknown) {
					t.Errorf("%+v, %v", got, err)
				}
				if _, _, err :=
					s.Mem.Get(t.Context(), deltalog.CommitName(1), 1<<20); !errors.Is(err, logstore.ErrNotFound) {
					t.Errorf("version 1: %v", err)
				}
			})
		})
	}
}

// If a version is gone, it is unknown which writer wrote it.
func TestAnOpenCommitThatIsCleanedUpStaysUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTimedStore(t)
		store := storetest.Faulty(s, storetest.OnCall(storetest.PutIfAbsent, 1, storetest.LoseAnswer(errNetwork)))
		txn := readTxn(t, s.Mem, add("ours"))
		s.landed = func() {
			s.others(t, 4)
			time.Sleep(time.Hour)
			s.cleanUp(t, time.Minute)
		}
		got, err := newCommitter(t, unguarded{store}, CommitOptions{}).Commit(t.Context(), txn)
		var unknown *OutcomeUnknownError
		if !errors.As(err, &unknown) || unknown.Version != 1 {
			t.Errorf("%+v, %v", got, err)
		}
		if !s.has(t, "ours") {
			t.Error("the commit was not to be lost")
		}
	})
}

// A log that ends before the version that was read belongs to another table by now. A commit would leave a gap in it.
func TestNothingIsCommittedBeyondTheLogsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTimedStore(t)
		s.others(t, 5)
		txn := readTxn(t, s.Mem, add("ours"))
		for v := range int64(5) {
			if err := s.Delete(t.Context(), deltalog.CommitName(v+1)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Hour)
		if got, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), txn); !errors.Is(err, ErrCleanedUp) {
			t.Errorf("%+v, %v", got, err)
		}
		checkLog(t, s.Mem, nil)
	})
}

// The times of commits come from other clocks. Whatever these times are, a snapshot from long ago counts as old.
func TestClocksThatDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, ahead := range []time.Duration{-2 * time.Hour, 0, 10 * time.Minute, 90 * time.Minute} {
			s := newTimedStore(t)
			s.SetModTime(deltalog.CommitName(0), time.Now().Add(ahead))
			txn := readTxn(t, s.Mem, add("ours"))
			s.others(t, 4)
			time.Sleep(90 * time.Minute)
			s.others(t, 1)
			s.cleanUp(t, time.Minute)
			if got, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), txn); !errors.Is(err, ErrCleanedUp) {
				t.Errorf("a store whose clock is ahead by %s: %+v, %v", ahead, got, err)
			}
		}
	})
}

func TestRecent(t *testing.T) {
	now := time.Now() // with a monotonic reading
	for _, tt := range []struct {
		name      string
		then, now time.Time
		want      bool
	}{
		{"at once", now, now, true},
		{"after 59 seconds", now, now.Add(59 * time.Second), true},
		{"after a minute", now, now.Add(time.Minute), false},
		{"the clock was set back", now.Round(0), now.Round(0).Add(-time.Second), false},
	} {
		if got := logtail.Recent(tt.then, tt.now); got != tt.want {
			t.Errorf("%s: %t", tt.name, got)
		}
	}
}

func TestTablesThatKeepTheirLog(t *testing.T) {
	for value, want := range map[string]bool{
		"interval 30 days": true, "interval 2 minutes": true, "interval 60 seconds": false,
		"interval 0 days": false, "": false,
		"interval 1 month": false, "interval -1 days": false, "thirty days": false,
	} {
		if got := keepsLog(&action.Metadata{Configuration: map[string]string{propLogRetention: value}}); got != want {
			t.Errorf("%q: %t", value, got)
		}
	}
	if !keepsLog(&action.Metadata{}) || !keepsLog(nil) {
		t.Error("without the property it is thirty days")
	}
}

// A committer may be interrupted between writing into the log's past and noticing that. The commit stays there, and
// must not be taken for a committed transaction.
func TestACommitLeftInTheLogsPastIsNotTakenForLanded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTimedStore(t, eager)
		c := newCommitter(t, s, CommitOptions{})
		txn, late := readTxn(t, s.Mem, add("ours")), readTxn(t, s.Mem, add("late"))
		ctx, cancel := context.WithCancel(t.Context())
		s.put = func() {
			s.others(t, 1)
			s.cleanUp(t, 0)
			s.others(t, 3)
			s.cleanUp(t, time.Hour)
			if err := s.Delete(t.Context(), deltalog.CommitName(1)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		s.landed = cancel
		_, err := c.Commit(ctx, txn)
		var unknown *OutcomeUnknownError
		if !errors.As(err, &unknown) || !errors.Is(err, context.Canceled) || unknown.Version != 1 {
			t.Fatalf("%v", err)
		}
		if fate, err := c.Resolve(t.Context(), unknown); fate != VersionGone || err != nil {
			t.Errorf("%s, %v", fate, err)
		}
		// A transaction that read the version before it has missed another commit than this one.
		if got, err := c.Commit(t.Context(), late); !errors.Is(err, ErrCleanedUp) {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

// If a transaction read an older version than the newest, or was not filled in from a snapshot, it only contains the
// time of a commit. That time comes from a clock that may be wrong.
func TestTheTimeOfACommitAloneProvesNothing(t *testing.T) {
	for _, byHand := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newTimedStore(t)
			s.SetModTime(deltalog.CommitName(0), time.Now().Add(90*time.Minute))
			txn := readTxn(t, s.Mem)
			s.others(t, 4)
			if !byHand {
				var err error
				if txn, err = txnAt(t.Context(), s.Mem, new(int64(0))); err != nil {
					t.Fatal(err)
				}
			} else {
				txn = &Transaction{Protocol: txn.Protocol, Metadata: txn.Metadata, ReadTimestamp: txn.ReadTimestamp}
			}
			txn.Actions = parse(t, add("ours"))
			time.Sleep(90 * time.Minute)
			s.others(t, 1)
			s.cleanUp(t, time.Minute)
			if got, err := newCommitter(t, s, CommitOptions{}).Commit(t.Context(), txn); !errors.Is(err, ErrCleanedUp) {
				t.Errorf("filled in by hand %t: %+v, %v", byHand, got, err)
			}
		})
	}
}

func TestReadingOnDoesNotTakeAGapForTheEnd(t *testing.T) {
	s := newTimedStore(t)
	c := newCommitter(t, s, CommitOptions{})
	if err := c.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.others(t, 2)
	if err := s.Delete(t.Context(), deltalog.CommitName(1)); err != nil {
		t.Fatal(err)
	}
	err := c.readToEnd(t.Context())
	if _, gap := errors.AsType[*deltalog.GapError](err); !gap {
		t.Errorf("got %v, want a gap", err)
	}
}
