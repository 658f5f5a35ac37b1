package silence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// A service is an open table whose store holds back the requests that a test chooses.
type service struct {
	*deltaskip.Table
	t         *testing.T
	files     *memstore.Store
	collector *deltaskip.Collector
	holds     atomic.Pointer[func(storetest.Call) bool]
	slowStart atomic.Bool
	over      chan struct{}
	release   func() // lets the requests take effect, and holds back no more
	callers   sync.WaitGroup
}

func inService(t *testing.T, o deltaskip.Options, f func(*testing.T, *service)) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{t: t, files: memstore.New(), over: make(chan struct{})}
		s.release = sync.OnceFunc(func() { close(s.over) })
		store := storetest.Faulty(s.files, func(c storetest.Call) storetest.Fault {
			if isCommit(1)(c) && s.slowStart.Load() {
				time.Sleep(time.Second)
			}
			if holds := s.holds.Load(); holds == nil || !(*holds)(c) {
				return nil
			}
			return func(_ context.Context, do func() error) error {
				<-s.over
				return do()
			}
		})
		o.OnError = func(error) {}
		var err error
		s.Table, err = deltaskip.CreateFor[Row](t.Context(), storetest.Distant(store), deltaskip.Definition{}, o)
		if err != nil {
			t.Fatal(err)
		}
		s.collector = &deltaskip.Collector{Table: s.Table, MaxDelay: trip}
		defer s.Close()
		defer s.callers.Wait()
		defer s.release()
		f(t, s)
	})
}

func (s *service) hold(chosen func(storetest.Call) bool) { s.holds.Store(&chosen) }

func isCommit(version int) func(storetest.Call) bool {
	return func(c storetest.Call) bool {
		return c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, fmt.Sprintf("%020d.json", version))
	}
}

// An insert adds one row in a way that lets callers share a version.
type insert func(context.Context, *service, []Row) error

var inserts = map[string]insert{
	"append": func(ctx context.Context, s *service, row []Row) error {
		_, err := s.Append(ctx, batch(row...))
		return err
	},
	"collector": func(ctx context.Context, s *service, row []Row) error {
		_, err := s.collector.Append(ctx, "", 0, batch(row...))
		return err
	},
	"upsert": func(ctx context.Context, s *service, row []Row) error {
		_, err := s.Upsert(ctx, batch(row...), "id")
		return err
	},
	"transaction": func(ctx context.Context, s *service, row []Row) error {
		_, err := s.Transact(ctx, func(tx *deltaskip.Tx) error { return tx.Append(ctx, batch(row...)) })
		return err
	},
}

func eachInsert(t *testing.T, o deltaskip.Options, f func(*testing.T, *service, insert)) {
	for name, add := range inserts {
		t.Run(name, func(t *testing.T) { inService(t, o, func(t *testing.T, s *service) { f(t, s, add) }) })
	}
}

// start begins a call, and returns a function that waits for its error. The call has to end soon after its deadline.
func (s *service) start(add insert, row []Row, deadline time.Duration) (wait func() error) {
	done := make(chan error, 1)
	s.callers.Go(func() {
		ctx, cancel := context.WithTimeout(s.t.Context(), deadline)
		defer cancel()
		began := time.Now()
		err := add(ctx, s, row)
		if took := time.Since(began); took > deadline+3*time.Second {
			s.t.Errorf("a call with a deadline of %v returned after %v: %v", deadline, took, err)
		}
		done <- err
	})
	return func() error { return <-done }
}

// occupy commits version 1 by a slow write, behind which the calls that start next form a group.
func (s *service) occupy(add insert) {
	s.slowStart.Store(true)
	s.start(add, rows(0, 1), time.Hour)
	time.Sleep(time.Second / 2)
}

func (s *service) expect(want ...int64) {
	s.t.Helper()
	var ids []int64
	err := withTable(s.t.Context(), s.files, func(table *deltaskip.Table) error {
		for row, err := range deltaskip.ScanRows[Row](s.t.Context(), table, deltaskip.Query{}) {
			if err != nil {
				return err
			}
			ids = append(ids, row.ID)
		}
		return nil
	})
	if slices.Sort(ids); err != nil || !slices.Equal(ids, want) {
		s.t.Errorf("the table has %v, want %v: %v", ids, want, err)
	}
}

func (s *service) expectFate(err error, want deltaskip.Fate) {
	s.t.Helper()
	unknown, ok := errors.AsType[*deltaskip.OutcomeUnknownError](err)
	if !ok {
		s.t.Fatalf("got %v, want an unknown outcome", err)
	}
	if fate, err := s.Resolve(s.t.Context(), unknown); fate != want || err != nil {
		s.t.Errorf("resolved as %v, want %v: %v", fate, want, err)
	}
}

// elsewhere uses the table as another process.
func (s *service) elsewhere(use func(*deltaskip.Table) error) {
	if err := withTable(s.t.Context(), s.files, use); err != nil {
		s.t.Error(err)
	}
}

func (s *service) pauseFor(d time.Duration) {
	s.callers.Go(func() {
		s.elsewhere(func(other *deltaskip.Table) error {
			return other.Pause(s.t.Context(), func(context.Context) error {
				time.Sleep(d)
				return nil
			})
		})
	})
	time.Sleep(time.Second)
}

func isDefinite(err, cause error) bool {
	return errors.Is(err, cause) && !errors.Is(err, deltaskip.ErrOutcomeUnknown)
}

func TestCallersLeaveAPausedGroupWithADefiniteOutcome(t *testing.T) {
	eachInsert(t, deltaskip.Options{}, func(t *testing.T, s *service, add insert) {
		s.pauseFor(2 * time.Minute)
		first := s.start(add, rows(0, 1), 2*time.Second)
		time.Sleep(time.Second)
		hasty := []func() error{first, s.start(add, rows(0, 2), 5*time.Second), s.start(add, rows(0, 3), time.Minute)}
		patient := s.start(add, rows(0, 4), time.Hour)
		for i, wait := range hasty {
			if err := wait(); !isDefinite(err, context.DeadlineExceeded) {
				t.Errorf("caller %d: %v", i, err)
			}
		}
		if err := patient(); err != nil {
			t.Error(err)
		}
		s.expect(4)
	})
}

func TestOnlyCallersThatLeaveASilentCommitAreInDoubt(t *testing.T) {
	for _, fate := range []deltaskip.Fate{conflict.Landed, conflict.Lost} {
		t.Run(fate.String(), func(t *testing.T) {
			eachInsert(t, deltaskip.Options{}, func(t *testing.T, s *service, add insert) {
				s.hold(isCommit(2))
				s.occupy(add)
				early, later := s.start(add, rows(0, 2), 3*time.Second), s.start(add, rows(0, 3), 20*time.Second)
				patient := s.start(add, rows(0, 4), time.Hour)
				doubts := []error{early(), later()}
				want := []int64{1, 2, 3, 4}
				if fate == conflict.Lost {
					want = []int64{1, 4, 30}
					s.elsewhere(func(other *deltaskip.Table) error {
						_, err := appendOne(t.Context(), other)
						return err
					})
				}
				s.release()
				if err := patient(); err != nil {
					t.Error(err)
				}
				for _, err := range doubts {
					if s.expectFate(err, fate); !errors.Is(err, context.DeadlineExceeded) {
						t.Error(err)
					}
				}
				s.expect(want...)
			})
		})
	}
}

func TestRefusedCallIsNotInDoubtAboutItsGroup(t *testing.T) {
	inService(t, deltaskip.Options{}, func(t *testing.T, s *service) {
		add := inserts["upsert"]
		s.hold(isCommit(2))
		s.occupy(add)
		refused := s.start(add, rows(0, 2, 2), 3*time.Second) // one key twice
		s.start(add, rows(0, 3), time.Hour)
		if err := refused(); err == nil || errors.Is(err, deltaskip.ErrOutcomeUnknown) {
			t.Errorf("got %v, and the commit has nothing of the call", err)
		}
	})
}

// A program may pass the context that a signal cancels, or a deadline that comes before MaxDelay.
func TestCollectorKeepsRowsWhoseContextEnds(t *testing.T) {
	inService(t, deltaskip.Options{}, func(t *testing.T, s *service) {
		add := inserts["collector"]
		s.collector.MaxDelay = time.Minute
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(trip, cancel)
		if err := errors.Join(add(ctx, s, rows(0, 1)), s.start(add, rows(0, 2), trip)()); err != nil {
			t.Error(err)
		}
		s.expect(1, 2)
	})
}

func TestBudgetEndsASilentCommit(t *testing.T) {
	var o deltaskip.Options
	o.Commit.Budget = 10 * time.Second
	eachInsert(t, o, func(t *testing.T, s *service, add insert) {
		s.hold(isCommit(1))
		began := time.Now()
		doubt := s.start(add, rows(0, 1), time.Hour)()
		if took := time.Since(began); took > o.Commit.Budget+2*time.Second || errors.Is(doubt, context.Canceled) {
			t.Errorf("after %v: %v", took, doubt)
		}
		s.expectFate(doubt, conflict.StillOpen)
		s.hold(func(storetest.Call) bool { return false })
		if err := s.start(add, rows(0, 2), time.Second)(); err != nil {
			t.Error(err)
		}
		s.release()
		time.Sleep(time.Second)
		s.expectFate(doubt, conflict.Lost)
		s.expect(2)
	})
}

func TestCloseDoesNotWaitForPatientCallers(t *testing.T) {
	for name, obstacle := range map[string]func(*service){
		"pause":   func(s *service) { s.pauseFor(5 * time.Minute) },
		"commits": func(s *service) { s.hold(isCommit(1)) },
		"outage":  func(s *service) { s.hold(func(storetest.Call) bool { return true }) },
	} {
		t.Run(name, func(t *testing.T) {
			var o deltaskip.Options
			o.Commit.Budget = time.Hour
			eachInsert(t, o, func(t *testing.T, s *service, add insert) {
				obstacle(s)
				var calls []func() error
				for id := range int64(3) {
					calls = append(calls, s.start(add, rows(0, id), time.Hour))
					time.Sleep(time.Second)
				}
				began := time.Now()
				s.Close()
				if took := time.Since(began); took > closing {
					t.Errorf("Close took %v", took)
				}
				for _, wait := range calls {
					if err := wait(); err == nil || name == "pause" && !isDefinite(err, deltaskip.ErrClosed) {
						t.Errorf("a call returned %v", err)
					}
				}
			})
		})
	}
}

func TestCleaningUpDoesNotHoldTheCaller(t *testing.T) {
	inService(t, deltaskip.Options{}, func(t *testing.T, s *service) {
		numbered := deltaskip.AppendOptions{Actions: []deltaskip.Action{&deltaskip.Txn{AppID: "source", Version: 1}}}
		if _, err := s.AppendWith(t.Context(), numbered, batch(rows(0, 1)...)); err != nil {
			t.Fatal(err)
		}
		s.hold(func(c storetest.Call) bool { return c.Op == storetest.Delete })
		began := time.Now()
		_, err := s.AppendWith(t.Context(), numbered, batch(rows(0, 1)...))
		if took := time.Since(began); !errors.Is(err, deltaskip.ErrAlreadyCommitted) || took > 3*time.Second {
			t.Errorf("after %v: %v", took, err)
		}
		time.AfterFunc(10*time.Second, s.release)
		s.Close()
		var files []string
		for e := range s.files.Walk(t.Context(), func(string) bool { return true }) {
			files = append(files, e.Name)
		}
		if len(files) != 1 {
			t.Errorf("Close has left %v", files)
		}
	})
}

func TestReadOfATransactionHasItsOwnDeadline(t *testing.T) {
	inService(t, deltaskip.Options{}, func(t *testing.T, s *service) {
		if err := inserts["transaction"](t.Context(), s, rows(0, 1)); err != nil { // later ones poll the log late
			t.Fatal(err)
		}
		s.hold(func(c storetest.Call) bool { return c.Op == storetest.List })
		_, err := s.Transact(t.Context(), func(tx *deltaskip.Tx) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			began := time.Now()
			if _, err := tx.Count(ctx, deltaskip.Where("id = 1")); err == nil || time.Since(began) > 3*time.Second {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
			s.release()
			return tx.Append(t.Context(), batch(rows(0, 2)...))
		})
		if err != nil {
			t.Error(err)
		}
		s.expect(1, 2)
	})
}
