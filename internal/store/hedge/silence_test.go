package hedge_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func TestGuardIsAStore(t *testing.T) {
	storetest.TestStore(t, func(*testing.T) logstore.Store {
		return hedge.Store(struct{ *storetest.Mem }{&storetest.Mem{}})
	})
}

// requests has a request of each kind, and says whether it writes.
var requests = map[string]struct {
	writes bool
	send   func(context.Context, logstore.Store) error
}{
	"Get": {send: func(ctx context.Context, s logstore.Store) error {
		_, _, err := s.Get(ctx, "f", 1<<30)
		return err
	}},
	"Open": {send: func(ctx context.Context, s logstore.Store) error {
		f, err := s.Open(ctx, "f")
		if err != nil {
			return err
		}
		return f.Close()
	}},
	"List": {send: func(ctx context.Context, s logstore.Store) (err error) {
		for _, err = range s.List(ctx, "_delta_log", "") {
		}
		return err
	}},
	"Put":         {true, func(ctx context.Context, s logstore.Store) error { return s.Put(ctx, dataFile, nil) }},
	"PutIfAbsent": {true, func(ctx context.Context, s logstore.Store) error { return s.PutIfAbsent(ctx, commit, nil) }},
	"Delete":      {true, func(ctx context.Context, s logstore.Store) error { return s.Delete(ctx, dataFile) }},
}

// Invariants 1 and 3.
func TestEveryRequestEnds(t *testing.T) {
	for name, request := range requests {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.next(after(late))
			began := time.Now()
			if err := request.send(t.Context(), r); err != nil || time.Since(began) > 6*time.Second {
				t.Errorf("%s with one silent request: %v after %s", name, err, time.Since(began))
			}

			r.takes(func() time.Duration { return late })
			began = time.Now()
			err := request.send(t.Context(), r)
			unknown := errors.Is(err, logstore.ErrOutcomeUnknown)
			if !errors.Is(err, hedge.ErrSilent) || unknown != request.writes || time.Since(began) > 91*time.Second {
				t.Errorf("%s to a silent store: %v after %s", name, err, time.Since(began))
			}
			if n := r.timeouts.Load(); n != 1 {
				t.Errorf("%s: %d time-outs", name, n)
			}

			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			began = time.Now()
			err = request.send(ctx, r)
			unknown = errors.Is(err, logstore.ErrOutcomeUnknown)
			if !errors.Is(err, ctx.Err()) || unknown != request.writes || time.Since(began) > 2100*time.Millisecond {
				t.Errorf("%s with a deadline: %v after %s", name, err, time.Since(began))
			}
		})
	}
}

func TestAllConnectionsDieAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.next(slices.Repeat([]storetest.Fault{after(late)}, 500)...)
		if took := r.read(500); took > 20*time.Second {
			t.Errorf("recovering took %s", took)
		}
	})
}

func TestWaitingNamesTheOldestRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.next(after(3 * time.Second))
		go r.read(1)
		time.Sleep(2 * time.Second)
		if what, since := hedge.Waiting(r.Store); what != "reading f" || since != 2*time.Second {
			t.Errorf("%q since %s", what, since)
		}
		time.Sleep(2 * time.Second)
		if what, _ := hedge.Waiting(r.Store); what != "" {
			t.Errorf("%q after the answer", what)
		}
	})
}

// Invariant 2.
func TestAbandonedRequestsLeaveBuffersAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.guard(storetest.Distant(r.faulty()))
		f, err := r.Open(t.Context(), "f")
		r.must(err)
		defer f.Close()
		for name, read := range reads {
			r.next(after(late))
			p := make([]byte, 4)
			if err := read(t.Context(), f, p); err != nil || string(p) != "cont" {
				t.Errorf("%s: %q, %v", name, p, err)
			}
			copy(p, "mine")
			time.Sleep(2 * late)
			if string(p) != "mine" {
				t.Errorf("%s has written %q after its return", name, p)
			}
		}

		r.next(after(late))
		data := []byte("first")
		r.must(r.Put(t.Context(), dataFile, data))
		copy(data, "other")
		time.Sleep(2 * late)
		r.wantFile(dataFile, []byte("first"))
	})
}

func TestWaitingForMemoryIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.guard(storetest.Distant(r.mem))
		f, err := r.Open(t.Context(), "f")
		r.must(err)
		defer f.Close()
		r.must(f.(logstore.EarlyReader).ReadEarly(t.Context(), 0, 4, func() ([]byte, error) {
			time.Sleep(late)
			return make([]byte, 4), nil
		}))
		r.wantRepeats(0, 0)
	})
}

func (r *rig) wantFile(name string, want []byte) {
	r.t.Helper()
	if got, _, err := r.mem.Get(r.t.Context(), name, 1<<30); err != nil || !bytes.Equal(got, want) {
		r.t.Errorf("%s has %.20q, want %.20q: %v", name, got, want, err)
	}
}

// The store reports no progress, and the line carries 100 KB a second.
func TestLargeTransfersAreNotCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		large := make([]byte, 30<<20)
		r.setPlan(func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.Open || c.Name == lastCheckpoint {
				return after(trip)
			}
			return after(5 * time.Minute)
		})
		r.must(r.Put(t.Context(), dataFile, large))
		_, _, err := r.Get(t.Context(), dataFile, 1<<30)
		r.must(err)
		f, err := r.Open(t.Context(), dataFile)
		r.must(err)
		defer f.Close()
		_, err = f.ReadAt(large, 0)
		r.must(err)
	})
}

func TestManyLargeReadsAreNotCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.must(r.mem.Put(t.Context(), commit, make([]byte, 2<<20)))
		r.setPlan(func(c storetest.Call) storetest.Fault {
			if c.Op == storetest.Open || c.Name == lastCheckpoint {
				return after(trip)
			}
			return after(2 * time.Minute)
		})
		var all sync.WaitGroup
		for range 16 {
			all.Go(func() {
				if _, _, err := r.Get(t.Context(), commit, 1<<30); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	})
}

func TestProgressKeepsARequestAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var copies atomic.Int64
		r := hedge.Request{Repeat: hedge.IfSlow}
		_, err := hedge.Do(t.Context(), &hedge.Sender{}, r, func(ctx context.Context) (int64, error) {
			moved := hedge.Progress(ctx)
			for range 1000 {
				time.Sleep(4 * time.Second)
				moved()
			}
			return copies.Add(1), nil
		})
		if err != nil || copies.Load() != 1 {
			t.Errorf("%d copies: %v", copies.Load(), err)
		}
	})
}

// stalling is a store whose first listing stalls before an entry.
type stalling struct {
	logstore.Store
	at    string
	begun atomic.Int64
	taken atomic.Int64
}

func (s *stalling) List(ctx context.Context, dir, after string) iter.Seq2[logstore.Entry, error] {
	return func(yield func(logstore.Entry, error) bool) {
		first := s.begun.Add(1) == 1
		for e, err := range s.Store.List(ctx, dir, after) {
			if first && e.Name == s.at {
				time.Sleep(late)
			}
			s.taken.Add(1)
			if !yield(e, err) {
				return
			}
		}
	}
}

func TestListingGoesOnWhereItStalled(t *testing.T) {
	for _, at := range []int{0, 99, 100, 1000, 1234} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			var want, got []string
			for i := range 1500 {
				want = append(want, fmt.Sprintf("d/%04d", i))
				r.must(r.mem.Put(t.Context(), want[i], nil))
			}
			store := &stalling{Store: r.mem, at: want[at]}
			r.guard(store)
			for e, err := range r.List(t.Context(), "d", "") {
				r.must(err)
				got = append(got, e.Name)
			}
			if !slices.Equal(got, want) {
				t.Errorf("stalled at %d: %d entries", at, len(got))
			}

			store.taken.Store(0)
			for e := range r.List(t.Context(), "d", "") {
				if e.Name == want[999] {
					break
				}
			}
			if n := store.taken.Load(); n != 1000 {
				t.Errorf("a caller that stops at the end of a page has cost %d entries", n)
			}
		})
	}
}

// Invariant 6.
func TestOptionalInterfacesAreKept(t *testing.T) {
	has := func(s logstore.Store) (found [5]bool) {
		_, found[0] = s.(logstore.TailOpener)
		_, found[1] = s.(logstore.Creator)
		_, found[2] = s.(logstore.Walker)
		f, err := s.Open(context.Background(), "f")
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		_, found[3] = f.(logstore.EarlyReader)
		found[4] = logstore.Near(f)
		return found
	}
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for _, s := range []logstore.Store{
			r.faulty(), storetest.Distant(r.mem), struct{ *storetest.Mem }{r.mem}, streaming{r.mem},
		} {
			if got, want := has(hedge.Store(s)), has(s); got != want {
				t.Errorf("%T: %v, want %v", s, got, want)
			}
		}
	})
}
