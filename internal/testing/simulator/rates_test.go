package simulator

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// A workload is some services that write to one table. Each call reads and changes one row.
type workload struct {
	name           string
	shared         bool          // the table has shared versions
	warmUp, length time.Duration // the measurement follows the warm-up
	services       []service
	always         bool // it is played even if not all cases are wanted
}

// A service is some replicas behind a load balancer, and their callers.
type service struct {
	replicas int           // 0 means 1
	trip     time.Duration // 0 means joinedTrip
	dying    int           // replicas that crash
	crash    time.Duration // when they do, after the first call

	callers    int
	hotCallers int           // those of them that all change the same row
	pinned     bool          // each caller stays with one replica
	pause      time.Duration // a caller's mean pause before a burst
	burst      int           // calls in a row; 0 means 1

	want bounds
}

// bounds hold for the mean over seeds.
type bounds struct {
	minRate     float64 // calls a second
	maxWait     float64 // seconds of a run's longest call
	maxRequests float64 // for each call
	maxLosses   float64 // lost races and refused offers a second
	minWarned   float64 // the share of replicas that advise shared versions
}

var workloads = []workload{
	{
		name: "a lone writer", always: true,
		warmUp: 2 * time.Second, length: 2 * time.Second,
		services: []service{{
			callers: 8,
			want:    bounds{minRate: 28, maxWait: 0.5, maxRequests: 1.9, maxLosses: 0},
		}},
	},
	{
		// Without turns, they serve 12.5 calls a second instead of 19.5, and lose 2.4 races instead of 0.1.
		name:   "two replicas take turns",
		warmUp: 6 * time.Second, length: 4 * time.Second,
		services: []service{{
			replicas: 2, callers: 12, hotCallers: 3,
			want: bounds{minRate: 17, maxWait: 1.7, maxRequests: 4.5, maxLosses: 1, minWarned: 0.8},
		}},
	},
	{
		// Without turns, they serve 10 calls a second instead of 15.5, and lose 5 races instead of 0.1.
		name: "three replicas take turns", always: true,
		warmUp: 8 * time.Second, length: 4 * time.Second,
		services: []service{{
			replicas: 3, callers: 12, hotCallers: 3,
			want: bounds{minRate: 13, maxWait: 2.3, maxRequests: 9.3, maxLosses: 2, minWarned: 0.8},
		}},
	},
	{
		name:   "eight replicas take turns",
		warmUp: 10 * time.Second, length: 4 * time.Second,
		services: []service{{
			replicas: 8, callers: 48,
			want: bounds{minRate: 23, maxWait: 6, maxRequests: 14, maxLosses: 5, minWarned: 0.8},
		}},
	},
	{
		// Some have no call when their turn comes, so they never settle.
		name:   "eight replicas with few callers",
		warmUp: 4 * time.Second, length: 6 * time.Second,
		services: []service{{
			replicas: 8, callers: 16,
			want: bounds{minRate: 5.5, maxWait: 8, maxRequests: 48, maxLosses: 14},
		}},
	},
	{
		name: "two replicas share versions", shared: true,
		warmUp: 3 * time.Second, length: 3 * time.Second,
		services: []service{{
			replicas: 2, callers: 12,
			want: bounds{minRate: 17, maxWait: 1.7, maxRequests: 5, maxLosses: 1},
		}},
	},
	{
		name: "three replicas share versions", shared: true,
		warmUp: 3 * time.Second, length: 4 * time.Second,
		services: []service{{
			replicas: 3, callers: 12,
			want: bounds{minRate: 13, maxWait: 2, maxRequests: 9.5, maxLosses: 1},
		}},
	},
	{
		name: "eight replicas share versions", shared: true,
		warmUp: 3 * time.Second, length: 3 * time.Second,
		services: []service{{
			replicas: 8, callers: 16,
			want: bounds{minRate: 15, maxWait: 2.2, maxRequests: 19.5, maxLosses: 1},
		}},
	},
	{
		// If they go on offering, they serve 8 calls a second instead of 12.5, with 9.7 requests instead of 6.8.
		name: "offers for a hot row give way to turns", shared: true, always: true,
		warmUp: 6 * time.Second, length: 5 * time.Second,
		services: []service{{
			replicas: 2, callers: 8, hotCallers: 5,
			want: bounds{minRate: 10.5, maxWait: 2, maxRequests: 8, maxLosses: 1.5},
		}},
	},
	{
		// Runs of versions are faster for them than turns.
		name:   "callers stay with their replicas",
		length: 10 * time.Second,
		services: []service{{
			replicas: 2, callers: 8, pinned: true,
			want: bounds{minRate: 16, maxWait: 5.5, maxRequests: 5.8, maxLosses: 4},
		}},
	},
	{
		// The busy writer doesn't wait for the turns of jobs that pause.
		name:   "jobs beside a busy writer",
		length: 12 * time.Second,
		services: []service{{
			callers: 4,
			want:    bounds{minRate: 13, maxWait: 2.8, maxRequests: 3.5, maxLosses: 1.2},
		}, {
			callers: 4, pause: 3 * time.Second, burst: 3,
			want: bounds{minRate: 0.9, maxWait: 5.5, maxRequests: 40, maxLosses: 3},
		}},
	},
	{
		// The light writer gets in by its claims.
		name:   "a light writer beside a busy one",
		length: 10 * time.Second,
		services: []service{{
			callers: 4,
			want:    bounds{minRate: 15.5, maxWait: 1.6, maxRequests: 3, maxLosses: 0.6},
		}, {
			callers: 2, pause: time.Second,
			want: bounds{minRate: 0.2, maxWait: 7, maxRequests: 200, maxLosses: 3.8},
		}},
	},
	{
		// The far writer can't win a race, so it needs claims.
		name: "near and far", always: true,
		length: 15 * time.Second,
		services: []service{{
			trip: 5 * time.Millisecond, callers: 1, pause: 50 * time.Millisecond,
			want: bounds{minRate: 6.5, maxWait: 2, maxRequests: 16, maxLosses: 0.3},
		}, {
			trip: 150 * time.Millisecond, callers: 4,
			want: bounds{minRate: 0.55, maxWait: 8.5, maxRequests: 48, maxLosses: 0.7},
		}},
	},
	{
		name: "near and far share versions", shared: true,
		length: 15 * time.Second,
		services: []service{{
			trip: 5 * time.Millisecond, callers: 1, pause: 50 * time.Millisecond,
			want: bounds{minRate: 10, maxWait: 2.6, maxRequests: 12, maxLosses: 0.3},
		}, {
			trip: 150 * time.Millisecond, callers: 4,
			want: bounds{minRate: 0.45, maxWait: 10.5, maxRequests: 70, maxLosses: 0.8},
		}},
	},
	{
		// The rate of a lone writer returns, whatever the dead leave behind.
		name:   "all rivals die",
		warmUp: 12 * time.Second, length: 2 * time.Second,
		services: []service{{
			replicas: 3, callers: 6, dying: 2, crash: 5 * time.Second,
			want: bounds{minRate: 28, maxWait: 0.6, maxRequests: 1.7, maxLosses: 0.3},
		}},
	},
	{
		name: "all rivals die with their offers", shared: true,
		warmUp: 10 * time.Second, length: 2 * time.Second,
		services: []service{{
			replicas: 3, callers: 6, dying: 2, crash: 3 * time.Second,
			want: bounds{minRate: 28, maxWait: 0.6, maxRequests: 1.7, maxLosses: 0.3},
		}},
	},
	{
		name:   "turns go on without a dead replica",
		warmUp: 11 * time.Second, length: 4 * time.Second,
		services: []service{{
			replicas: 3, callers: 12, dying: 1, crash: 6 * time.Second,
			want: bounds{minRate: 16, maxWait: 2, maxRequests: 4.8, maxLosses: 1.2},
		}},
	},
	{
		name: "a survivor takes over as the collector", shared: true,
		warmUp: 3 * time.Second, length: 3 * time.Second,
		services: []service{{
			replicas: 4, callers: 8, dying: 3, crash: 3 * time.Second,
			want: bounds{minRate: 10, maxWait: 3, maxRequests: 4.8, maxLosses: 1},
		}},
	},
}

// TestRates bounds what rival processes achieve on real tables, in simulated time. With -v, it prints the figures.
//
// A seed doesn't fix the order of goroutines, so the figures vary. By default, a few workloads are played once, and
// each acknowledged call must be in the table. With all cases, the mean of a fixed number of seeds must be within the
// bounds. Keep a bound about three standard deviations of one run from the mean.
func TestRates(t *testing.T) {
	const seeds = 12
	for _, w := range workloads {
		t.Run(w.name, func(t *testing.T) {
			if !w.always {
				allcases.SkipUnlessWanted(t)
			}
			runs := allcases.Runs(seeds, func(run uint64) (services []measurement) {
				synctest.Test(t, func(t *testing.T) { services = w.play(t, *seedFlag+run) })
				return services
			})
			if !w.withinBounds(t, runs) && allcases.Wanted() {
				t.Errorf("the mean of %d seeds is out of bounds", len(runs))
			}
		})
	}
}

// A measurement is what one service has done in one run.
type measurement struct {
	calls, requests, losses, warnings int
	longest                           time.Duration
}

func (m *measurement) add(other measurement) {
	m.calls += other.calls
	m.requests += other.requests
	m.losses += other.losses
	m.warnings += other.warnings
	m.longest += other.longest
}

// withinBounds logs the means of some runs, and reports whether those of all services are within their bounds.
func (w workload) withinBounds(t *testing.T, runs [][]measurement) bool {
	seeds := float64(len(runs))
	seconds := seeds * w.length.Seconds()
	within := true
	for i, s := range w.services {
		var sum measurement
		for _, services := range runs {
			sum.add(services[i])
		}
		var figures []string
		check := func(name string, got, least, most float64) {
			text := fmt.Sprintf("%s %.2f", name, got)
			if got < least || got > most {
				text += fmt.Sprintf(" (want %v to %v)", least, most)
				within = false
			}
			figures = append(figures, text)
		}
		check("rate", float64(sum.calls)/seconds, s.want.minRate, math.Inf(1))
		check("wait", sum.longest.Seconds()/seeds, 0, s.want.maxWait)
		check("requests", float64(sum.requests)/float64(sum.calls), 0, s.want.maxRequests)
		check("losses", float64(sum.losses)/seconds, 0, s.want.maxLosses)
		check("warned", float64(sum.warnings)/seeds/float64(max(s.replicas, 1)), s.want.minWarned, 1)
		t.Logf("service %d, mean of %d: %s", i, len(runs), strings.Join(figures, ", "))
	}
	return within
}
