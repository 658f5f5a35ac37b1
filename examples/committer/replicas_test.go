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
			replicas: replicas, callers: 12, hot: true,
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
// By default, it plays the start of one deployment, and checks that each call is answered and has its effect once. With
// all cases, it bounds the medians of several runs, because one slow start could dominate their mean. Joiners that
// don't take turns miss the 99th percentile in every run, by a factor of two or more.
func TestReplicasKeepUpWithPopularKeys(t *testing.T) {
	const seeds = 7
	deployments := []deployment{
		{route: engineOwn, settling: 10 * time.Second, length: 15 * time.Second},
		{route: engineShared, settling: 10 * time.Second, length: 15 * time.Second},
		{route: tableOwn, settling: 10 * time.Second, length: 10 * time.Second},
		// Replicas remember a clash for 15 seconds. If they then returned to offers, they would stall twice here.
		{route: tableShared, settling: 15 * time.Second, length: 25 * time.Second},
	}
	for _, d := range allcases.Sample(len(deployments), deployments) {
		d.load = load{replicas: 3, rate: 30, zipf: true}
		d.rows = 2000
		d.settling = allcases.Share(0, d.settling)
		d.length = allcases.Share(8*time.Second, d.length)
		t.Run("route="+d.route.name, func(t *testing.T) {
			runs := allcases.Runs(seeds, func(run uint64) period {
				d.seed = allcases.Seed() + run
				p := d.simulate(t).period(0, d.length)
				t.Logf("seed %d: served %.2f of the arrivals, p50 %.2f s, p99 %.2f s",
					d.seed, p.shareServed(), p.percentile(50), p.percentile(99))
				return p
			})
			if !allcases.Wanted() {
				return
			}
			served := allcases.Median(runs, period.shareServed)
			median := allcases.Median(runs, func(p period) float64 { return p.percentile(50) })
			tail := allcases.Median(runs, func(p period) float64 { return p.percentile(99) })
			if served < minServed || median > maxMedianWait || tail > maxTailWait {
				t.Errorf("served %.2f, p50 %.2f s, p99 %.2f s; want at least %v, at most %v s and at most %v s",
					served, median, tail, minServed, maxMedianWait, maxTailWait)
			}
		})
	}
}

// shareServed returns the answers for each arrival.
func (p period) shareServed() float64 { return p.served / float64(len(p.waits)) }
