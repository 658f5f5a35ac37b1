package main

import (
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// TestReplicas measures in simulated time, so its rates don't depend on the machine.
func TestReplicas(t *testing.T) {
	simulate := func(replicas int, settling, length time.Duration) (rate float64, longest time.Duration) {
		d := deployment{
			load:  load{replicas: replicas, callers: 12, hot: true},
			route: engineShared, rows: 20_000, settling: settling, length: length,
		}
		m := d.simulate(t)
		return m.period(0, length).served / length.Seconds(), m.longest()
	}
	alone, _ := simulate(1, 0, 2*time.Second)
	if rate, longest := simulate(2, 5*time.Second, 5*time.Second); rate < alone/6 || longest > 10*time.Second {
		t.Errorf("%.0f MERGEs a second, against %.0f in one replica; a call has waited for %v", rate, alone, longest)
	}
}

// These bounds hold for three replicas with popular keys, 50 ms from their store, once they have settled.
const (
	maxMedianWait = 1.3 // seconds
	maxTailWait   = 2.5 // seconds, for the 99th percentile
	// minServed is the answers for each arrival. It is below 1 because the calls in flight vary by chance.
	minServed = 0.9
)

// TestReplicasKeepUpWithPopularKeys sends calls that don't wait for each other. With -v, it prints the figures.
//
// A seed doesn't fix the order of goroutines, so a single run may be lucky or unlucky. The test adds seeds until most
// runs are within all bounds. It doesn't take their mean, which one slow start could dominate. Joiners that don't take
// turns miss the 99th percentile in every run, by a factor of two or more.
func TestReplicasKeepUpWithPopularKeys(t *testing.T) {
	const maxSeeds = 7
	minSeeds := allcases.Share(1, 2)
	deployments := []deployment{
		{route: engineShared, settling: 10 * time.Second, length: 15 * time.Second},
		{route: engineOwn, settling: 10 * time.Second, length: 15 * time.Second},
		{route: tableOwn, settling: 10 * time.Second, length: 10 * time.Second},
		// Replicas remember a clash for 15 seconds. If they then returned to offers, they would stall twice here.
		{route: tableShared, settling: 15 * time.Second, length: 25 * time.Second},
	}
	for _, d := range allcases.Sample(2, deployments) {
		d.load = load{replicas: 3, rate: 30, zipf: true}
		d.rows = 2000
		t.Run("route="+d.route.name, func(t *testing.T) {
			good := 0
			for runs := 1; runs <= maxSeeds; runs++ {
				d.seed = allcases.Seed() + uint64(runs-1)
				if d.keepsUp(t) {
					good++
				}
				if t.Failed() || runs >= minSeeds && 2*good > runs {
					return
				}
			}
			t.Errorf("only %d of %d runs have served >= %v, p50 <= %v s and p99 <= %v s",
				good, maxSeeds, minServed, maxMedianWait, maxTailWait)
		})
	}
}

// keepsUp simulates one run, logs its figures, and reports whether all are within their bounds.
func (d deployment) keepsUp(t *testing.T) bool {
	p := d.simulate(t).period(0, d.length)
	served := p.served / float64(len(p.waits))
	median := p.percentile(50)
	tail := p.percentile(99)
	t.Logf("seed %d: served %.2f of the arrivals, p50 %.2f s, p99 %.2f s", d.seed, served, median, tail)
	return served >= minServed && median <= maxMedianWait && tail <= maxTailWait
}
