package simulator

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// slowWork is how long the Build of a slow call takes.
const slowWork = 40 * time.Second

// A contract watches the Builds of a service.
type contract struct {
	*joinedService
	oneKey bool // each call has one key

	mu     sync.Mutex
	calls  map[*entry]*watchedCall
	counts *contractCounts
}

type watchedCall struct {
	private bool // no other call has one of its keys
	sent    time.Time
	leaves  time.Time // zero if its caller stays
	builds  int
}

// contractCounts show that the runs have reached what the contract is about.
type contractCounts struct{ joined, mixedKeys, seated, canceled, slow int }

type entryKey struct{}

// TestTheContractOfAJoiner sends random calls to one to three replicas, which take turns in some runs. In all of them:
//
//  1. If each call has one key, all calls of a Build have the same one. A call with private keys is built alone.
//  2. Build's context has the values of its first call.
//  3. That context ends a second after one of the callers has left, or when all have, and at no other time.
//  4. A slow call with private keys is built once, and no other call waits for its end.
func TestTheContractOfAJoiner(t *testing.T) {
	var counts contractCounts
	for i := range uint64(max(*runsFlag, allcases.Share(6, 36))) {
		synctest.Test(t, func(t *testing.T) {
			seed := *seedFlag + i
			c := &contract{oneKey: seed%2 == 0, calls: map[*entry]*watchedCall{}, counts: &counts}
			c.joinedService = newJoinedService(t, seed/6%2 == 0, seed, 2*joinedTrip)
			c.replicas = c.replicas[seed%3:]
			for _, j := range c.replicas {
				j.Build = c.watch(j.Build)
			}
			c.play()
			c.judgeWaits()
			c.verify(c.entries)
			if t.Failed() {
				t.Logf("anomaly: seed %d", seed)
			}
		})
	}
	if min(counts.joined, counts.mixedKeys, counts.seated, counts.canceled, counts.slow) == 0 {
		t.Errorf("the runs have missed a case: %+v", counts)
	}
}

// play sends calls for some time. Of those with private keys, a few are slow. Of all, a few have callers that leave.
func (c *contract) play() {
	const length, meanGap, sharedKeys = 20 * time.Second, 40 * time.Millisecond, 4
	for began := time.Now(); time.Since(began) < length; {
		call := &watchedCall{private: c.random.IntN(2) == 0, sent: time.Now()}
		e := &entry{number: len(c.entries), keys: []int{c.newKey()}}
		if !call.private {
			e.keys = []int{-c.random.IntN(sharedKeys)}
		}
		if second := -c.random.IntN(4 * sharedKeys); !call.private && !c.oneKey && second != e.keys[0] {
			e.keys = append(e.keys, second)
		}
		e.slow = call.private && c.random.IntN(20) == 0
		if c.random.IntN(25) == 0 {
			call.leaves = call.sent.Add(time.Duration(c.random.Int64N(int64(2 * time.Second))))
		}
		c.send(c.replicas[c.random.IntN(len(c.replicas))], e, call)
		time.Sleep(time.Duration(c.random.ExpFloat64() * float64(meanGap)))
	}
	c.running.Wait()
}

func (c *contract) send(j *conflict.Joiner[int, *entry], e *entry, call *watchedCall) {
	c.entries = append(c.entries, e)
	c.mu.Lock()
	c.calls[e] = call
	c.mu.Unlock()
	c.running.Go(func() {
		ctx := context.WithValue(c.t.Context(), entryKey{}, e)
		if !call.leaves.IsZero() {
			limited, cancel := context.WithDeadline(ctx, call.leaves)
			defer cancel()
			ctx = limited
		}
		e.send(ctx, j)
		c.waits.Store(e, time.Since(call.sent))
	})
}

type bookBuild = func(context.Context, []*entry) (*conflict.Transaction, error)

func (c *contract) watch(build bookBuild) bookBuild {
	return func(ctx context.Context, entries []*entry) (*conflict.Transaction, error) {
		if ctx.Value(entryKey{}) != entries[0] {
			c.t.Errorf("the Build of call %d has other values", entries[0].number)
		}
		due := c.judgeCalls(entries)
		var work time.Duration
		switch {
		case entries[0].slow:
			work = slowWork
		case !due.IsZero() && len(entries) > 1 && entries[0].number%4 == 0: // it outlasts some callers
			work = 2 * time.Second
		}
		_ = retry.Machine.Sleep(ctx, work) // the context is judged below
		now := time.Now()
		ended := ctx.Err() != nil
		if ended && (due.IsZero() || now.Before(due)) || !ended && !due.IsZero() && now.After(due) {
			c.t.Errorf("call %d: at %v, the context has ended: %t; it is due at %v", entries[0].number, now, ended, due)
		}
		if ended {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.counts.canceled++
			return nil, ctx.Err()
		}
		return build(ctx, entries)
	}
}

// judgeCalls checks which calls share a Build. It returns when that Build's context must end, or zero for never.
func (c *contract) judgeCalls(entries []*entry) (due time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var leaving []time.Time
	for _, e := range entries {
		call := c.calls[e]
		call.builds++
		sameKeys := slices.Equal(e.keys, entries[0].keys)
		if call.private && len(entries) > 1 || c.oneKey && !sameKeys {
			c.t.Errorf("call %d with the keys %v is built with %d others", e.number, e.keys, len(entries)-1)
		}
		if !sameKeys {
			c.counts.mixedKeys++
		}
		if call.private && time.Since(call.sent) > 4*joinedTrip {
			c.counts.seated++
		}
		if !call.leaves.IsZero() {
			leaving = append(leaving, call.leaves)
		}
	}
	c.counts.joined += len(entries) - 1
	if len(leaving) == 0 {
		return time.Time{}
	}
	due = slices.MinFunc(leaving, time.Time.Compare).Add(gather.LeaveDelay)
	if last := slices.MaxFunc(leaving, time.Time.Compare); len(leaving) == len(entries) && last.Before(due) {
		return last
	}
	return due
}

func (c *contract) judgeWaits() {
	for e, call := range c.calls {
		if !call.leaves.IsZero() {
			continue
		}
		wait := c.longestWait([]*entry{e})
		if e.slow {
			c.counts.slow++
			wait -= slowWork
		}
		if call.private && call.builds != 1 {
			c.t.Errorf("call %d has private keys, and was built %d times", e.number, call.builds)
		}
		if wait > slowWork/2 { // replicas that start together may need ten seconds
			c.t.Errorf("call %d with the keys %v has waited for %v", e.number, e.keys, wait)
		}
	}
}
