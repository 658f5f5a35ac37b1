package pacing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

// The model plays the processes of one table in one goroutine. Whatever takes time gets a function, which the event
// loop calls afterwards. It only supplies events to the real rules, so that a trace can show their order. It is much
// simpler than the committer, and its times say nothing about it: TestRates of package simulator bounds those.
//
//	model_test.go          the clock and the store
//	model_callers_test.go  the load, and the queue that makes groups of it
//	model_commit_test.go   the steps of a transaction
//	model_log_test.go      what it costs to read, check and write versions
//	model_claims_test.go   claims and pauses
//	model_offers_test.go   offers and their collectors
//
// It has no failing requests, blind appends, compactions, other engines, clock skew, leases or claims on rows.

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// A world is one play of a scenario.
type world struct {
	*scenario
	random *rand.PCG
	clock  time.Duration
	events []event // the next one is last

	log    []version
	claims []*claim
	offers []*offer
	hot    bool // all calls change one row

	processes map[string]*process // never ranged over
	calls     []*call
	trace     []traceLine
}

type event struct {
	at time.Duration
	do func()
}

type traceLine struct {
	at           time.Duration
	writer, text string
}

// play runs a scenario until nothing is left to do, or until that is long overdue.
func play(s *scenario, seed uint64) *world {
	w := &world{scenario: s, random: rand.NewPCG(seed, 0), processes: map[string]*process{}}
	for _, setUp := range s.setup {
		setUp(w)
	}
	for len(w.events) > 0 && w.clock < s.length+2*budget {
		next := w.events[len(w.events)-1]
		w.events = w.events[:len(w.events)-1]
		w.clock = next.at
		next.do()
	}
	return w
}

func (w *world) now() time.Time { return epoch.Add(w.clock) }

// schedule adds an event. Simultaneous events keep their order.
func (w *world) schedule(delay time.Duration, do func()) {
	at := w.clock + max(delay, 0)
	i := sort.Search(len(w.events), func(i int) bool { return w.events[i].at <= at })
	w.events = slices.Insert(w.events, i, event{at, do})
}

// luck returns a random fraction. It has so few bits that a fused multiply-add, as on arm64, gives the same result.
func (w *world) luck() float64 { return float64(below(w.random, 1024)) / 1024 }

func below[T int | time.Duration](random *rand.PCG, n T) T { return T(random.Uint64() % uint64(n)) }

// sleep goes on later, unless the process has died by then.
func (p *process) sleep(d time.Duration, then func()) {
	p.schedule(d, func() {
		if !p.dead {
			then()
		}
	})
}

// roundTrip draws the duration of a request, between 0.9 and 1.3 times the nominal one.
func (p *process) roundTrip() time.Duration { return p.trip*9/10 + below(p.random, p.trip*4/10) }

// request takes a round trip, and reaches the store halfway.
func (p *process) request(atStore, then func()) {
	took := p.roundTrip()
	p.schedule(took/2, atStore)
	p.sleep(took, then)
}

// spend takes a round trip that no other process notices.
func (p *process) spend(then func()) { p.sleep(p.roundTrip(), then) }

func (p *process) say(format string, args ...any) {
	p.trace = append(p.trace, traceLine{p.clock, p.writer.Name(), fmt.Sprintf(format, args...)})
}

// A signal has the work that waits for something.
type signal []func()

func (s *signal) await(then func()) { *s = append(*s, then) }

func (s *signal) fire() {
	waiting := *s
	*s = nil
	for _, then := range waiting {
		then()
	}
}

// both runs two tasks side by side, and goes on after the slower one.
func both(first, second func(then func()), then func()) {
	running := 2
	done := func() {
		running--
		if running == 0 {
			then()
		}
	}
	first(done)
	second(done)
}

func skip(then func()) { then() }

func nothing() {}

func without[T comparable](list []T, item T) []T {
	return slices.DeleteFunc(list, func(other T) bool { return other == item })
}
