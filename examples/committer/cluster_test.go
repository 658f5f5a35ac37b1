package main

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// callTimeout ends a run whose replicas have stopped making progress.
const callTimeout = 2 * time.Minute

// A cluster is the replicas of a deployment behind a round-robin load balancer. It records all calls.
type cluster struct {
	deployment deployment
	objects    *bucket.Bucket
	requests   atomic.Int64 // to the store
	started    int          // replicas so far

	mu       sync.Mutex
	replicas []*replica // that get calls
	sent     int
	calls    []call // that have ended
	failure  error  // the first error of a live replica
}

// A replica is one process of the service.
type replica struct {
	count  func(context.Context, visits) error
	close  func()
	life   context.Context // of its calls
	cancel context.CancelFunc
	killed atomic.Bool
}

// A call is one MERGE, as its caller saw it.
type call struct {
	visits       visits
	began, ended time.Time
	outcome      outcome
}

type outcome int

const (
	inDoubt outcome = iota // it may or may not be in the table
	acknowledged
	rejected // the backlog was full, so no replica got it
)

func startCluster(t testing.TB, d deployment, objects *bucket.Bucket) *cluster {
	c := &cluster{deployment: d, objects: objects}
	for range d.replicas {
		c.replicas = append(c.replicas, c.startReplica(t))
	}
	return c
}

func (c *cluster) startReplica(t testing.TB) *replica {
	r := new(replica)
	r.life, r.cancel = context.WithCancel(t.Context())
	line := bucket.Line{
		Trip:    storetest.Trip,
		Timing:  c.deployment.timing,
		Seed:    c.deployment.seed<<8 + uint64(c.started),
		Silence: func(bucket.Op) bucket.Silence { return bucket.Silence{Swallowed: r.killed.Load()} },
		Sent:    func(bucket.Op, string, int64) { c.requests.Add(1) },
	}
	c.started++
	r.count, r.close = c.deployment.route.open(t, c.objects.Connect(line))
	return r
}

// replace kills a replica, and starts another in its place. The survivors get all calls until the new one is ready.
//
// Requests that the victim has sent may still land, but no later one does. So closing it only ends its goroutines, and
// its claims and offers stay in the store.
func (c *cluster) replace(t testing.TB) {
	c.mu.Lock()
	victim := c.replicas[0]
	c.replicas = c.replicas[1:]
	c.mu.Unlock()
	victim.killed.Store(true)
	victim.cancel()
	defer victim.close()

	successor := c.startReplica(t)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replicas = append(c.replicas, successor)
}

// close must be called after the last call has returned.
func (c *cluster) close() {
	for _, r := range c.replicas {
		r.close()
		r.cancel()
	}
}

// call sends visits to the next replica, and waits for the answer.
func (c *cluster) call(more visits) {
	r := c.pick()
	ctx, cancel := context.WithTimeout(r.life, callTimeout)
	defer cancel()
	made := call{visits: more, began: time.Now()}
	err := r.count(ctx, more)
	made.ended = time.Now()

	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		made.outcome = acknowledged
	case !r.killed.Load() && c.failure == nil:
		c.failure = err
	}
	c.calls = append(c.calls, made)
}

func (c *cluster) pick() *replica {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent++
	return c.replicas[c.sent%len(c.replicas)]
}

func (c *cluster) reject() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, call{began: time.Now(), outcome: rejected})
}

func (c *cluster) failed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure != nil
}
