package simulator

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

var recoveriesFlag = flag.Int("recoveries", 0, "seeds of TestRecovery for each route; 16 cover all troubles and keys")

const (
	recoveryTime = 10 * time.Second
	sampleTime   = 2 * time.Second
	loadKeys     = 200
)

// An order is one call of a load.
type order struct {
	key      int
	bad      bool
	work     time.Duration // of the program, within the transaction
	patience time.Duration // after which the caller hangs up; its context has no deadline
	replica  orderTaker
}

// A load sends orders at random times, without waiting for their answers.
type load struct {
	t       *testing.T
	random  *rand.Rand
	open    func(logstore.Store) orderTaker
	files   *bucket.Bucket
	trip    time.Duration
	usual   order
	hot     bool
	rate    float64 // orders a second
	faults  atomic.Pointer[faultPlan]
	callers sync.WaitGroup
}

type faultPlan = func(storetest.Call) storetest.Fault

// Each trouble keeps the load going, and returns when it has ended.
var troubles = []struct {
	name string
	play func(l *load, length time.Duration)
}{
	{"stall", (*load).stall},
	{"throttling", func(l *load, length time.Duration) {
		seed := l.random.Uint64()
		l.runWithFaults(length, func(c storetest.Call) storetest.Fault {
			if rand.New(rand.NewPCG(seed, uint64(c.N))).IntN(3) == 0 {
				return nil
			}
			return func(context.Context, func() error) error {
				time.Sleep(joinedTrip)
				return fmt.Errorf("slow down: %w", logstore.ErrNotWritten)
			}
		})
	}},
	{"unanswered request", func(l *load, _ time.Duration) {
		var countdown atomic.Int64
		countdown.Store(1 + l.random.Int64N(10))
		l.runWithFaults(sampleTime, func(storetest.Call) storetest.Fault {
			if countdown.Add(-1) == 0 {
				return storetest.Delay(nil)
			}
			return nil
		})
	}},
	{"burst", func(l *load, length time.Duration) {
		for range int(l.rate * length.Seconds()) {
			l.send(l.next(), &answers{})
		}
	}},
	{"callers that leave", func(l *load, length time.Duration) {
		l.run(length, func(o *order) { o.patience = l.upTo(8 * joinedTrip) })
	}},
	{"failing calls", func(l *load, length time.Duration) {
		l.run(length, func(o *order) { o.bad = l.random.IntN(20) == 0 })
	}},
	{"slow call", func(l *load, length time.Duration) {
		slow := l.next()
		slow.work = length
		slow.patience = time.Minute
		l.send(slow, &answers{})
		l.run(length, nil)
	}},
	{"dead replica", func(l *load, length time.Duration) {
		var faults atomic.Pointer[faultPlan]
		doomed := l.openReplica(&faults)
		l.run(length, func(o *order) {
			if l.random.IntN(2) == 0 {
				o.replica = doomed
			}
		})
		cutOff := func(storetest.Call) storetest.Fault { return storetest.Fail(errors.New("no route to host")) }
		faults.Store(&cutOff)
	}},
}

// TestRecovery loads a route with half of the rate that it sustains, and injects one trouble. Ten seconds after that
// has ended, all calls must succeed, about as fast as before. All times are simulated.
func TestRecovery(t *testing.T) {
	seed := *seedFlag
	for _, route := range orderRoutes {
		for range cmp.Or(*recoveriesFlag, allcases.Share(1, route.seeds)) {
			trouble := troubles[seed%uint64(len(troubles))]
			hot := seed/uint64(len(troubles))%2 == seed%2
			t.Run(fmt.Sprintf("%s/%s/hot=%t/seed=%d", route.name, trouble.name, hot, seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					l := &load{t: t, random: rand.New(rand.NewPCG(seed, 0)), hot: hot, trip: joinedTrip}
					l.files, l.open = route.create(t)
					l.requireRecovery(trouble.play)
				})
			})
			seed++
		}
	}
}

// After a stall, the oldest caller is always about to hang up. Here the stall begins before the index is built,
// which takes longer than that caller stays.
func TestRecoveryOnASlowStore(t *testing.T) {
	const trip, stall = 700 * time.Millisecond, 12 * time.Second
	for _, route := range orderRoutes {
		t.Run(route.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &load{t: t, random: rand.New(rand.NewPCG(*seedFlag, 0)), hot: true, rate: 5, trip: trip}
				l.files, l.open = route.create(t)
				l.usual = order{replica: l.openReplica(&l.faults), patience: 10 * time.Second}
				l.run(sampleTime, nil)
				l.stall(stall)
				l.run(recoveryTime, nil)
				after := l.run(recoveryTime, nil)
				l.callers.Wait()
				if after.err != nil {
					t.Errorf("%v: %v", after, after.err)
				}
			})
		})
	}
}

// No transaction ends within gather.LeaveDelay, so a caller that hangs up early in one spoils it.
func TestRecoveryOfSlowJoinedTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stall, writing = 8 * time.Second, 1500 * time.Millisecond
		j := newGuestBook(t, false).open(bucket.Line{Trip: joinedTrip, Timing: bucket.Even}, writing)
		began := time.Now()
		delayBuilds(j, func(*entry) time.Duration { return max(stall-time.Since(began), 0) })
		l := &load{t: t, random: rand.New(rand.NewPCG(1, 0)), hot: true, rate: 20}
		l.usual.patience = 6 * time.Second
		l.usual.replica = func(ctx context.Context, o order) error {
			e := &entry{keys: []int{o.key}}
			e.send(ctx, j)
			return e.err
		}
		l.run(stall+recoveryTime, nil)
		after := l.run(recoveryTime, nil)
		l.callers.Wait()
		if after.err != nil {
			t.Errorf("%v: %v", after, after.err)
		}
	})
}

func (l *load) stall(length time.Duration) {
	over := make(chan struct{})
	defer close(over)
	l.runWithFaults(length, func(storetest.Call) storetest.Fault { return storetest.Delay(over) })
}

func (l *load) requireRecovery(trouble func(*load, time.Duration)) {
	l.usual.replica = l.openReplica(&l.faults)
	l.usual.patience = 2 * time.Second
	if l.random.IntN(3) == 0 {
		l.usual.patience = time.Minute
	}
	length := 3*time.Second + l.upTo(2*time.Second)
	l.rate = l.sustainedRate() / 2
	before := l.run(sampleTime, nil)
	l.run(time.Second, nil) // so that the trouble hits none of those calls
	trouble(l, length)
	l.run(recoveryTime, nil)
	after := l.run(sampleTime, nil)
	l.callers.Wait()

	l.t.Logf("%.0f calls a second; before: %v; after: %v", l.rate, before, after)
	if err := cmp.Or(before.err, after.err); err != nil {
		l.t.Errorf("a call has failed: %v", err)
	}
	const tolerance = 2 // a call may or may not have to wait for the transaction before it
	if after.median() > tolerance*before.median() || after.longest() > tolerance*before.longest()+time.Second {
		l.t.Error("calls are slower than before")
	}
}

func (l *load) openReplica(faults *atomic.Pointer[faultPlan]) orderTaker {
	store := l.files.Store(bucket.Line{Trip: l.trip, Seed: l.random.Uint64()})
	return l.open(storetest.Faulty(store, func(c storetest.Call) storetest.Fault {
		if plan := faults.Load(); plan != nil {
			return (*plan)(c)
		}
		return nil
	}))
}

// sustainedRate returns the rate of two dozen callers that wait for their answers.
func (l *load) sustainedRate() float64 {
	const callers, rounds = 24, 2
	began := time.Now()
	for range rounds {
		for range callers {
			l.send(l.next(), &answers{})
		}
		l.callers.Wait()
	}
	return callers * rounds / time.Since(began).Seconds()
}

func (l *load) upTo(limit time.Duration) time.Duration {
	return time.Duration(l.random.Int64N(int64(limit)))
}

func (l *load) next() order {
	o := l.usual
	if !l.hot {
		o.key = l.random.IntN(loadKeys)
	}
	return o
}

// run sends orders for some time. change may be nil. The answers are complete when all callers are done.
func (l *load) run(length time.Duration, change func(*order)) *answers {
	a := &answers{}
	for began := time.Now(); time.Since(began) < length; {
		o := l.next()
		if change != nil {
			change(&o)
		}
		l.send(o, a)
		time.Sleep(l.upTo(time.Duration(2 * float64(time.Second) / l.rate)))
	}
	return a
}

func (l *load) runWithFaults(length time.Duration, plan faultPlan) {
	l.faults.Store(&plan)
	l.run(length, nil)
	l.faults.Store(nil)
}

func (l *load) send(o order, a *answers) {
	l.callers.Go(func() {
		ctx, hangUp := context.WithCancel(l.t.Context())
		defer hangUp()
		defer time.AfterFunc(o.patience, hangUp).Stop()
		began := time.Now()
		err := o.replica(ctx, o)
		a.mu.Lock()
		defer a.mu.Unlock()
		a.waits = append(a.waits, time.Since(began))
		a.err = cmp.Or(a.err, err)
	})
}

// answers are what the callers of one period have seen.
type answers struct {
	mu    sync.Mutex
	waits []time.Duration
	err   error // the first
}

func (a *answers) median() time.Duration {
	return slices.Sorted(slices.Values(a.waits))[len(a.waits)/2]
}

func (a *answers) longest() time.Duration { return slices.Max(a.waits) }

func (a *answers) String() string {
	return fmt.Sprintf("median %d ms, longest %d ms", a.median().Milliseconds(), a.longest().Milliseconds())
}
