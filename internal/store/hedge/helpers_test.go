package hedge_test

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestMain fails when the tests leave a goroutine behind.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	trip           = 50 * time.Millisecond
	dataFile       = "part-00000-5a7c1f0e-3b1d-4c55-9a52-0d6e8f7b2c11.parquet"
	lastCheckpoint = "_delta_log/_last_checkpoint"
	commit         = "_delta_log/00000000000000000001.json"
)

// A rig is a guarded store in memory whose requests meet the faults of a plan.
type rig struct {
	logstore.Store
	t                           *testing.T
	mem                         *storetest.Mem
	requests, repeats, timeouts atomic.Int64

	mu     sync.Mutex
	plan   func(storetest.Call) storetest.Fault
	random *rand.Rand
}

// newRig returns a rig without faults. The file "f" has the contents "contents".
func newRig(t *testing.T) *rig {
	r := &rig{t: t, mem: &storetest.Mem{}, random: rand.New(rand.NewPCG(1, 2))}
	r.must(r.mem.Put(t.Context(), "f", []byte("contents")))
	r.guard(r.faulty())
	return r
}

func (r *rig) faulty() *storetest.FaultyStore {
	return storetest.Faulty(r.mem, func(c storetest.Call) storetest.Fault {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.plan == nil {
			return nil
		}
		return r.plan(c)
	})
}

func (r *rig) guard(s logstore.Store) {
	r.Store = hedge.Store(s)
	hedge.Count(r.Store, hedge.Counts{Requests: &r.requests, Repeats: &r.repeats, Timeouts: &r.timeouts})
	r.t.Cleanup(func() { time.Sleep(time.Hour) }) // lets abandoned requests end
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) setPlan(plan func(storetest.Call) storetest.Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.plan = plan
}

// next applies faults to the next requests, one each.
func (r *rig) next(faults ...storetest.Fault) {
	r.setPlan(func(storetest.Call) (f storetest.Fault) {
		if len(faults) > 0 {
			f, faults = faults[0], faults[1:]
		}
		return f
	})
}

// takes makes each request take the time that a function returns.
func (r *rig) takes(latency func() time.Duration) {
	r.setPlan(func(storetest.Call) storetest.Fault { return after(latency()) })
}

// usual returns a round trip that varies by about a seventh.
func (r *rig) usual() time.Duration {
	return time.Duration(float64(trip) * math.Exp(0.14*r.random.NormFloat64()))
}

// read reads "f" n times at once, and returns how long that takes.
func (r *rig) read(n int) time.Duration {
	began := time.Now()
	var all sync.WaitGroup
	for range n {
		all.Go(func() {
			if data, _, err := r.Get(r.t.Context(), "f", 100); err != nil || string(data) != "contents" {
				r.t.Errorf("%q, %v", data, err)
			}
		})
	}
	all.Wait()
	return time.Since(began)
}

// warmUp lets the guard learn the usual latency of reads, and save for repeats.
func (r *rig) warmUp() {
	r.takes(r.usual)
	for range 20 {
		r.read(100)
	}
	r.repeats.Store(0) // by chance, one of so many requests may be slow
}

func (r *rig) wantRepeats(least, most int64) {
	r.t.Helper()
	if n := r.repeats.Load(); n < least || n > most {
		r.t.Errorf("%d repeats in %d requests, want %d to %d", n, r.requests.Load(), least, most)
	}
}

// after lets a request take effect after a time, whatever becomes of its context.
func after(d time.Duration) storetest.Fault {
	return func(_ context.Context, do func() error) error {
		time.Sleep(d)
		return do()
	}
}

// answersAfter lets a request take effect at once, and delays its answer.
func answersAfter(d time.Duration) storetest.Fault {
	return func(_ context.Context, do func() error) error {
		defer time.Sleep(d)
		return do()
	}
}

// late is longer than any call waits.
const late = 30 * time.Minute
