package main

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/internal/testing/cputime"
	"github.com/deltaskip/deltaskip/logstore/storetest"
)

// TestReplicas measures in simulated time, so its rates don't depend on the machine.
func TestReplicas(t *testing.T) {
	simulate := func(replicas int, settling, length time.Duration) (rate float64, longest time.Duration) {
		d := deployment{
			load: load{callers: 12, replicas: replicas, hot: true},
			open: engineRoute, shared: true, rows: 20_000, settling: settling, length: length,
		}
		var m measurement
		synctest.Test(t, func(t *testing.T) { m = d.measure(t) })
		return m.merges / length.Seconds(), m.longest
	}
	alone, _ := simulate(1, 0, 2*time.Second)
	if rate, longest := simulate(2, 5*time.Second, 5*time.Second); rate < alone/6 || longest > 10*time.Second {
		t.Errorf("%.0f MERGEs a second, against %.0f in one replica; a call has waited for %v", rate, alone, longest)
	}
}

// A load is callers who send their MERGEs through a load balancer, to the replicas of a service.
type load struct {
	callers, replicas int
	hot               bool // each MERGE of every fourth caller has one id in common
}

// A deployment is a load on a table.
type deployment struct {
	load
	open   route
	shared bool // the table has shared versions
	rows   int64
	timing bucket.Timing

	settling, length time.Duration
}

// A measurement covers the time after the replicas have settled.
type measurement struct {
	merges, requests float64
	processor        time.Duration
	longest          time.Duration // of all calls, also the earlier ones
}

// measure runs the load, and checks that the table has each visit once.
func (d deployment) measure(t testing.TB) (m measurement) {
	objects := new(bucket.Bucket)
	near := createCounters(t, objects.Store(bucket.Line{}), d.rows, d.shared)
	var calls, done, sent, requests atomic.Int64
	countRequest := func(bucket.Op, string, int64) { requests.Add(1) }
	var replicas []func(context.Context, visits) error
	for i := range d.replicas {
		line := bucket.Line{Trip: storetest.Trip, Timing: d.timing, Seed: uint64(i), Sent: countRequest}
		count, end := d.open(t, objects.Connect(line))
		defer end()
		replicas = append(replicas, count)
	}
	var over atomic.Bool
	var mu sync.Mutex // guards m.longest
	var all sync.WaitGroup
	for caller := range d.callers {
		all.Go(func() {
			for !over.Load() {
				more := d.draw(caller)
				began := time.Now()
				if err := replicas[int(calls.Add(1))%len(replicas)](t.Context(), more); err != nil {
					t.Error(err)
					return
				}
				done.Add(1)
				sent.Add(int64(len(more)))
				mu.Lock()
				m.longest = max(m.longest, time.Since(began))
				mu.Unlock()
			}
		})
	}
	time.Sleep(d.settling)
	done.Store(0)
	requests.Store(0)
	used := cputime.Used()
	time.Sleep(d.length)
	m.merges = float64(done.Load())
	m.requests = float64(requests.Load())
	m.processor = cputime.Used() - used
	over.Store(true)
	all.Wait()
	checkVisits(t, near, sent.Load())
	return m
}

func (d deployment) draw(caller int) visits {
	second := rand.N(d.rows)
	if d.hot && caller%4 == 0 {
		second = 0
	}
	return visits{rand.N(d.rows): 1, second: 1}
}
