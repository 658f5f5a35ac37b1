package hedge_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// withTail returns a latency by which one request in a hundred is slow.
func (r *rig) withTail() time.Duration {
	switch chance := r.random.Float64(); {
	case chance < 1e-4:
		return r.usual() + 3*time.Second
	case chance < 1e-3:
		return r.usual() + 600*time.Millisecond
	case chance < 1e-2:
		return r.usual() + 150*time.Millisecond
	}
	return r.usual()
}

// Invariant 5.
func TestGroupsDoNotWaitForStragglers(t *testing.T) {
	for _, size := range []int{1, 10, 1000} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.warmUp()
			r.takes(r.withTail)
			var took []time.Duration
			for range 20_000 / size {
				took = append(took, r.read(size))
			}
			slices.Sort(took)
			t.Logf("groups of %d: median %s, longest %s, %d repeats", size, took[len(took)/2], slices.Max(took),
				r.repeats.Load())
			if slices.Max(took) > 8*trip {
				t.Errorf("a group of %d took %s", size, slices.Max(took))
			}
			r.wantRepeats(100, 300)
		})
	}
}

// The answers to a burst on one line get slower and slower. That must not hide the stragglers behind them.
func TestStragglersOfBurstsOnOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, each = 1000, trip / 1000
		r := newRig(t)
		r.warmUp()
		var free time.Time
		sent := 0
		r.takes(func() time.Duration {
			if now := time.Now(); free.Before(now) {
				free = now
			}
			free = free.Add(each)
			sent++
			if sent%100 == 0 {
				return 10 * trip
			}
			return r.usual() + time.Until(free)
		})
		var took []time.Duration
		for range 20 {
			took = append(took, r.read(size))
		}
		slices.Sort(took)
		if median := took[len(took)/2]; median > 4*trip {
			t.Errorf("a burst took %s", median)
		}
		r.wantRepeats(200, 300)
	})
}

func TestCanceledReadDoesNotWaitForAStraggler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.warmUp()
		r.next(after(3 * time.Second))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(trip/2, cancel)
		began := time.Now()
		_, _, err := r.Get(ctx, "f", 100)
		if took := time.Since(began); !errors.Is(err, context.Canceled) || took > 2*trip {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func TestEvenLatencyCostsHardlyAnyRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.warmUp()
		for range 2000 {
			r.read(1)
		}
		r.wantRepeats(0, 6)
	})
}

// Invariant 5.
func TestRepeatsStayWithinTheirBudget(t *testing.T) {
	for _, share := range []float64{0.04, 0.08, 0.3} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.takes(func() time.Duration {
				if r.random.Float64() < share {
					return 2 * time.Second
				}
				return r.usual()
			})
			for range 4000 {
				r.read(1)
			}
			r.wantRepeats(0, 4000/20)
		})
	}
}

// Invariant 5.
func TestQueueOnOneLineHasNoStragglers(t *testing.T) {
	for _, each := range []time.Duration{300 * time.Microsecond, 10 * time.Millisecond, 200 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t)
			r.warmUp()
			free := time.Now()
			r.takes(func() time.Duration {
				free = free.Add(each)
				return r.usual() + time.Until(free)
			})
			r.read(1000)
			r.wantRepeats(0, 20) // the last of the queue may look like stragglers
		})
	}
}

// Invariant 5.
func TestStoreThatIsSlowAsAWhole(t *testing.T) {
	for _, latency := range []time.Duration{time.Second, 20 * time.Second, 80 * time.Second} {
		for _, size := range []int{1, 200} {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.warmUp()
				r.takes(func() time.Duration { return latency })
				for range 1000 / size {
					r.read(size)
				}
				t.Logf("%s, groups of %d: %d repeats", latency, size, r.repeats.Load())
				r.wantRepeats(0, 20)
			})
		}
	}
}

// Invariant 5.
func TestThrottlingStopsRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.warmUp()
		r.setPlan(func(storetest.Call) storetest.Fault { return storetest.Fail(errors.New("slow down")) })
		for range 100 {
			_, _, _ = r.Get(t.Context(), "f", 100)
		}
		r.next(after(time.Second))
		r.read(1)
		r.wantRepeats(0, 0)
	})
}

func TestStoreInMemoryGetsNoRepeatsForSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		for range 100 {
			r.next(after(5 * time.Millisecond)) // the process is busy
			r.read(1)
			r.read(9)
		}
		r.next(after(time.Second))
		r.read(1)
		r.wantRepeats(0, 0)
	})
}

func TestFirstRequestOfItsKindIsJudgedByOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.warmUp()
		r.next(after(3*time.Second), after(trip))
		began := time.Now()
		r.must(r.PutIfAbsent(t.Context(), commit, nil))
		if took := time.Since(began); took > 10*trip {
			t.Errorf("it took %s", took)
		}
	})
}

func TestLocalFolderGetsNoRepeatsForSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		local, err := logstore.OpenLocal(t.TempDir())
		r.must(err)
		defer local.Close()
		if hedge.Store(local) != logstore.Store(local) || hedge.Store(r.mem) != logstore.Store(r.mem) {
			t.Error("a bare store was wrapped")
		}
		r.guard(aroundFolder{r.faulty(), local})
		r.warmUp()
		r.next(after(time.Second), after(late))
		r.read(1)
		r.wantRepeats(0, 0)
		r.read(1)
		r.wantRepeats(1, 1)
	})
}

type aroundFolder struct {
	logstore.Store
	folder *logstore.Local
}

func (a aroundFolder) Unwrap() logstore.Store { return a.folder }

func TestOnlyTheOutermostGuardActs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		if hedge.Store(r.Store) != r.Store {
			t.Error("a guard was wrapped again")
		}
		r.Store = hedge.Store(struct{ logstore.Store }{r.Store})
		r.next(after(late))
		r.read(1)
		if n := r.requests.Load(); n != 0 {
			t.Errorf("the inner guard has sent %d requests", n)
		}
	})
}
