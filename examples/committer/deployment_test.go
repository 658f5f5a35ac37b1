package main

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/internal/testing/cputime"
)

// A deployment is a load on a table.
type deployment struct {
	load
	route  route
	rows   int64
	timing bucket.Timing
	seed   uint64 // of the arrivals, the keys and the store's delays

	settling, length time.Duration
	kills            bool // a replica is killed and replaced in the middle of the measured time
}

func (d deployment) String() string { return fmt.Sprintf("%v/route=%s", d.load, d.route.name) }

// A measurement is the record of one run. The measured time begins when the replicas have settled.
type measurement struct {
	began     time.Time     // the measured time
	calls     []call        // also the earlier ones
	requests  int64         // in the measured time
	processor time.Duration // in the measured time
}

// simulate is measure in simulated time, where only the store's delays take time.
func (d deployment) simulate(t *testing.T) (m measurement) {
	synctest.Test(t, func(t *testing.T) {
		// An abandoned read may outlive its replica, because the store can't call a request back. Simulated time stops
		// when this function returns, and a request that is still in flight then makes synctest panic.
		defer time.Sleep(time.Second)
		m = d.measure(t)
	})
	return m
}

// measure runs the load, and checks every row of the table.
func (d deployment) measure(t testing.TB) (m measurement) {
	level := slog.SetLogLoggerLevel(slog.LevelError) // each replica's advice would bury the figures
	defer slog.SetLogLoggerLevel(level)
	objects := new(bucket.Bucket)
	near := createCounters(t, objects.Store(bucket.Line{}), d.rows, d.route.shared)
	c := startCluster(t, d, objects)
	m.began = time.Now().Add(d.settling)
	deadline := m.began.Add(d.length)
	var background sync.WaitGroup
	background.Go(func() { d.send(c, deadline) })
	background.Go(func() {
		time.Sleep(time.Until(m.began))
		requests := c.requests.Load()
		used := cputime.Used()
		time.Sleep(time.Until(deadline))
		m.requests = c.requests.Load() - requests
		m.processor = cputime.Used() - used
	})
	if d.kills {
		time.Sleep(d.settling + d.length/2)
		c.replace(t)
	}
	background.Wait()
	c.close()
	check(t, c.failure)
	m.calls = c.calls
	check(t, compareRows(readAdded(t, near, d.rows), m.calls))
	return m
}

// A period sums up a part of the measured time.
type period struct {
	served   float64 // calls that were acknowledged in it
	rejected int
	inDoubt  int
	// waits has the seconds of the calls that began in it, in order, however late they ended. A rejected call waits
	// forever, so that an overload can't improve a percentile. Calls in doubt are left out.
	waits []float64
}

// period sums up the time that begins at an offset into the measured time.
func (m measurement) period(offset, length time.Duration) (p period) {
	from := m.began.Add(offset)
	within := func(at time.Time) bool { return !at.Before(from) && at.Sub(from) < length }
	for _, c := range m.calls {
		if c.outcome == acknowledged && within(c.ended) {
			p.served++
		}
		if !within(c.began) {
			continue
		}
		switch c.outcome {
		case acknowledged:
			p.waits = append(p.waits, c.ended.Sub(c.began).Seconds())
		case rejected:
			p.rejected++
			p.waits = append(p.waits, math.Inf(1))
		case inDoubt:
			p.inDoubt++
		}
	}
	slices.Sort(p.waits)
	return p
}

// longest returns the longest wait for an acknowledgement, including those before the replicas had settled.
func (m measurement) longest() (longest time.Duration) {
	for _, c := range m.calls {
		if c.outcome == acknowledged {
			longest = max(longest, c.ended.Sub(c.began))
		}
	}
	return longest
}

// percentile returns the seconds that a percentage of the waits don't exceed. It is infinite if no call began, because
// all callers were waiting then.
func (p period) percentile(percent int) float64 {
	if len(p.waits) == 0 {
		return math.Inf(1)
	}
	rank := (len(p.waits)*percent + 99) / 100
	return p.waits[rank-1]
}
