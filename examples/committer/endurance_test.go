package main

import (
	"flag"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

var endurance = flag.Bool("endurance", false, "TestEndurance simulates ten minutes at 200 MERGEs a second")

// TestEndurance kills one of three replicas in the middle of a run, and replaces it. It checks every row, and that the
// waits don't grow. With -v, it prints the waits of each tenth of the run.
//
// Without the flag, the run is too short to show a trend, so it only checks the rows and that all calls are answered.
//
//	go test ./examples/committer -run Endurance -endurance -v -timeout 0
func TestEndurance(t *testing.T) {
	const periods = 10
	d := deployment{replicas: 3, rate: 20, zipf: true, rows: 2000}
	d.length = allcases.Share(4*time.Second, 10*time.Second)
	if *endurance {
		d.rate = 200
		d.rows = 800_000
		d.settling = 15 * time.Second
		d.length = 10 * time.Minute
	}
	d.kills = true
	d.seed = allcases.Seed()
	for _, d.route = range []route{tableShared, engineShared} {
		t.Run("route="+d.route.name, func(t *testing.T) {
			m := d.simulate(t)
			step := d.length / periods
			for offset := time.Duration(0); offset < d.length; offset += step {
				p := m.period(offset, step)
				t.Logf("from %4v: %5.1f merges/s, p50 %.2f s, p99 %.2f s, longest %.2f s, %d in doubt",
					offset, p.served/step.Seconds(), p.percentile(50), p.percentile(99), p.percentile(100), p.inDoubt)
			}
			if rejected := m.period(0, d.length).rejected; rejected > 0 {
				t.Errorf("the replicas fell behind, and %d calls were rejected", rejected)
			}
			if *endurance {
				compared := 3 * step
				checkNoGrowth(t, m.period(0, compared), m.period(d.length-compared, compared))
			}
		})
	}
}

// checkNoGrowth leaves room for chance, which moves the tail more than the median.
func checkNoGrowth(t *testing.T, first, last period) {
	for _, bound := range []struct {
		percent int
		factor  float64
	}{
		{percent: 50, factor: 1.2},
		{percent: 99, factor: 1.5},
	} {
		before := first.percentile(bound.percent)
		after := last.percentile(bound.percent)
		if after > bound.factor*before {
			t.Errorf("p%d has grown from %.2f s at first to %.2f s at the end", bound.percent, before, after)
		}
	}
}
