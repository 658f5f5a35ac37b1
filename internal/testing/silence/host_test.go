package silence

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

type tenantKey struct{}

func withTenant(ctx context.Context, tenant any) context.Context {
	return context.WithValue(ctx, tenantKey{}, tenant)
}

// A hostStore is a program's own store, which runs some code around each request.
type hostStore struct {
	*storetest.FaultyStore
	around around
}

type around func(ctx context.Context, c storetest.Call, do func() error) error

func newHostStore(files logstore.Store, around around) *hostStore {
	return &hostStore{around: around, FaultyStore: storetest.Faulty(files, func(c storetest.Call) storetest.Fault {
		return func(ctx context.Context, do func() error) error {
			time.Sleep(trip)
			return around(ctx, c, do)
		}
	})}
}

func (s *hostStore) Walk(ctx context.Context, skip func(string) bool) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		err := s.around(ctx, storetest.Call{Op: storetest.List}, func() error {
			s.Unwrap().(logstore.Walker).Walk(ctx, skip)(yield)
			return nil
		})
		if err != nil {
			yield(logstore.Entry{}, err)
		}
	}
}

func (s *hostStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.FaultyStore.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return hostFile{f, s.around}, nil
}

type hostFile struct {
	logstore.File
	around around
}

func (f hostFile) ReadAtContext(ctx context.Context, p []byte, offset int64) (n int, err error) {
	err = f.around(ctx, storetest.Call{Op: storetest.ReadAt, Name: f.Entry().Name}, func() (err error) {
		n, err = f.ReadAt(p, offset)
		return err
	})
	return n, err
}

func bugOfTheStore() { panic("a bug") }

// hostStage returns a stage whose store demands a tenant, and panics where the case would leave it silent.
func hostStage(t *testing.T, f *Fixture, c Case) Stage {
	s := stageFor(f, c)
	s.Deadline = time.Minute // with a deadline, the call may fail
	s.Troubled = newHostStore(s.Healthy, func(ctx context.Context, request storetest.Call, do func() error) error {
		if ctx.Value(tenantKey{}) == nil {
			t.Errorf("%s %s has no tenant", request.Op, request.Name)
		}
		fate := s.Trouble.Meet(string(request.Op))
		if fate.Swallowed {
			bugOfTheStore()
		}
		if fate.AnswerLost {
			defer bugOfTheStore()
		}
		return do()
	})
	return s
}

// tracingPanics returns a call whose error must lead to the store's bug.
func tracingPanics(t *testing.T, call Call) Call {
	do := call.do
	call.do = func(ctx context.Context, r *run) (string, error) {
		answer, err := do(ctx, r)
		if err != nil && !strings.Contains(err.Error(), "bugOfTheStore") {
			t.Errorf("the error lacks the stack: %v", err)
		}
		return answer, err
	}
	return call
}

// A request panics before or after it has taken effect. All requests have the program's values.
func TestEveryCallInAHost(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 2))
	for _, call := range allcases.Sample(3, Calls) {
		t.Run(call.Name, func(t *testing.T) {
			fixture, want, cases := rehearseInHost(t, call)
			cases = slices.DeleteFunc(cases, func(c Case) bool { return c.Kind == Late || c.Kind == Outage })
			for _, c := range draw(random, call, cases, 2) {
				inBubble(t, c, func(ctx context.Context) error {
					return hostStage(t, fixture, c).Play(withTenant(ctx, "a"), tracingPanics(t, call), want)
				})
			}
		})
	}
}

// Resolve must not take a commit that only prepares an alteration for the alteration.
func TestAlterationsThatLoseTheAnswerToACommit(t *testing.T) {
	for _, call := range readdingCalls {
		t.Run(call.Name, func(t *testing.T) {
			fixture, want, cases := rehearseInHost(t, call)
			for _, c := range cases {
				if c.Op == string(storetest.PutIfAbsent) && c.Kind == AnswerLost {
					inBubble(t, c, func(ctx context.Context) error {
						return hostStage(t, fixture, c).Play(withTenant(ctx, "a"), call, want)
					})
				}
			}
		})
	}
}

// rehearseInHost is like rehearse for a hostStore, which tells other kinds of requests apart than the bucket.
func rehearseInHost(t *testing.T, call Call) (fixture *Fixture, want Outcome, cases []Case) {
	synctest.Test(t, func(t *testing.T) {
		var err error
		if fixture, err = NewFixture(t.Context(), call); err != nil {
			t.Fatal(err)
		}
		stage := hostStage(t, fixture, Case{})
		if want, err = stage.Rehearse(withTenant(t.Context(), "a"), call); err != nil {
			t.Fatal(err)
		}
		cases = stage.Trouble.Cases()
	})
	return fixture, want, cases
}

// refusingStage returns a stage whose store refuses the requests that the case would leave silent.
func refusingStage(f *Fixture, c Case) Stage {
	s := stageFor(f, c)
	s.Deadline = time.Minute // with a deadline, the call may fail
	s.Troubled = newHostStore(s.Healthy, func(_ context.Context, request storetest.Call, do func() error) error {
		fate := s.Trouble.Meet(string(request.Op))
		select {
		case <-fate.Until: // the outage is over
		default:
			if fate.Swallowed || fate.Until != nil {
				return fmt.Errorf("%s: %w", request.Name, logstore.ErrDenied)
			}
		}
		return do()
	})
	return s
}

// The store refuses one request, or all from that one on.
func TestEveryChangeOnARefusingStore(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 3))
	changes := slices.DeleteFunc(slices.Clone(Calls), func(c Call) bool { return !c.changes })
	for _, call := range allcases.Sample(3, changes) {
		t.Run(call.Name, func(t *testing.T) {
			fixture, want, cases := rehearseInHost(t, call)
			cases = slices.DeleteFunc(cases, func(c Case) bool { return c.Kind == Late || c.Kind == AnswerLost })
			for _, c := range limited(draw(random, call, cases, 2)) {
				inBubble(t, c, func(ctx context.Context) error {
					return refusingStage(fixture, c).Play(ctx, call, want)
				})
			}
		})
	}
}

func TestPanicDuringACommitIsAnUnknownOutcome(t *testing.T) {
	inBubble(t, Case{}, func(ctx context.Context) error {
		store := newHostStore(new(storetest.Mem), func(_ context.Context, c storetest.Call, do func() error) error {
			if c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, "01.json") {
				defer bugOfTheStore()
			}
			return do()
		})
		table, err := deltaskip.CreateFor[Row](ctx, store, deltaskip.Definition{}, quiet)
		if err != nil {
			return err
		}
		defer table.Close()
		_, err = appendOne(ctx, table)
		if _, ok := errors.AsType[*conflict.PanicError](err); !ok || !errors.Is(err, deltaskip.ErrOutcomeUnknown) {
			return fmt.Errorf("the error is %v", err)
		}
		return nil
	})
}

// A retry would hide the bug behind a commit that succeeds.
func TestPanicWhileReadingAWinnerFailsTheCommit(t *testing.T) {
	inBubble(t, Case{}, func(ctx context.Context) error {
		const winner = `{"commitInfo":{"operation":"WRITE"}}` + "\n"
		mem := new(storetest.Mem)
		var panicsLeft atomic.Int64
		store := newHostStore(mem, func(ctx context.Context, c storetest.Call, do func() error) error {
			switch {
			case !strings.HasSuffix(c.Name, "01.json"):
			case c.Op == storetest.PutIfAbsent:
				_ = mem.PutIfAbsent(ctx, c.Name, []byte(winner))
				panicsLeft.Store(5) // more than the reads of one attempt
			case panicsLeft.Add(-1) >= 0:
				bugOfTheStore()
			}
			return do()
		})
		table, err := deltaskip.CreateFor[Row](ctx, store, deltaskip.Definition{}, quiet)
		if err != nil {
			return err
		}
		defer table.Close()
		_, err = appendOne(ctx, table)
		if _, ok := errors.AsType[*conflict.PanicError](err); !ok {
			return fmt.Errorf("the error is %v", err)
		}
		return nil
	})
}

type observerFunc func(context.Context, conflict.Event)

func (o observerFunc) Observe(ctx context.Context, e conflict.Event) { o(ctx, e) }

// Several callers increment one row, so most of them lose within a bundle that works for all.
func TestCallersThatShareWorkKeepTheirValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		conflicts := map[any]int{}
		writers := map[any]int{}
		o := quiet
		o.Commit.Observer = observerFunc(func(ctx context.Context, e conflict.Event) {
			mu.Lock()
			defer mu.Unlock()
			if checked, ok := e.(conflict.Checked); ok && checked.Conflict != nil {
				conflicts[ctx.Value(tenantKey{})]++
			}
		})
		store := newHostStore(new(storetest.Mem), func(ctx context.Context, c storetest.Call, do func() error) error {
			mu.Lock()
			defer mu.Unlock()
			if c.Op == storetest.PutIfAbsent && strings.HasSuffix(c.Name, ".parquet") {
				writers[ctx.Value(tenantKey{})]++
			}
			return do()
		})
		opening, cancel := context.WithCancel(withTenant(t.Context(), "open"))
		table, err := deltaskip.CreateFor[Row](opening, store, deltaskip.Definition{}, o)
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := table.Upsert(withTenant(t.Context(), "alone"), batch(rows(0, 2)...), "id"); err != nil {
			t.Error(err)
		}
		var losses [6]int
		var calls sync.WaitGroup
		for caller := range losses {
			calls.Go(func() {
				result, err := increment(withTenant(t.Context(), caller), table)
				if err != nil {
					t.Error(err)
				}
				losses[caller] = len(result.Conflicts)
			})
		}
		calls.Wait()
		table.Close()
		for caller, lost := range losses {
			if conflicts[caller] != lost {
				t.Errorf("caller %d has lost %d times, and has %d events", caller, lost, conflicts[caller])
			}
		}
		if len(conflicts) == 0 || writers["alone"] == 0 || writers["open"] > 0 {
			t.Errorf("conflicts by tenant: %v; data files: %v", conflicts, writers)
		}
	})
}

// Each call brings a token, and that of Open has expired.
func TestReadsNeedNoValueOfOpen(t *testing.T) {
	inBubble(t, Case{}, func(ctx context.Context) error {
		mem := new(storetest.Mem)
		d := deltaskip.Definition{Properties: map[string]string{"delta.checkpointInterval": "1"}}
		writer, err := deltaskip.CreateFor[Row](ctx, mem, d, deltaskip.Options{})
		if err != nil {
			return err
		}
		_, err = writer.Append(ctx, batch(rows(0, 2)...))
		writer.Close()
		if err != nil {
			return err
		}
		var expired atomic.Bool
		store := newHostStore(mem, func(ctx context.Context, _ storetest.Call, do func() error) error {
			if expired.Load() && ctx.Value(tenantKey{}) != "call" {
				return logstore.ErrDenied
			}
			return do()
		})
		table, err := deltaskip.Open(withTenant(ctx, "open"), store, quiet)
		if err != nil {
			return err
		}
		defer table.Close()
		expired.Store(true)
		var calls sync.WaitGroup
		for range 8 {
			calls.Go(func() {
				if n, err := table.Count(withTenant(ctx, "call"), deltaskip.Where("id = 2")); n != 1 || err != nil {
					t.Errorf("%d rows: %v", n, err)
				}
			})
		}
		calls.Wait()
		return nil
	})
}
