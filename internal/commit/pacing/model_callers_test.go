package pacing_test

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
)

// A load is a class of callers.
type load struct {
	writers     []string // each call goes to a random one that lives
	callers     int      // each calls again when it has its answer
	rate        int      // calls a second that arrive whatever the answers
	from, until time.Duration
}

// A call is one Table.Transact.
type call struct {
	process      *process
	read         int           // the version
	began, ended time.Duration // ended is 0 while it waits
	committed    bool
	then         func()
}

func (w *world) start(l *load) {
	for range l.callers {
		w.schedule(l.from, func() { w.keepCalling(l) })
	}
	for range l.rate * int((l.until-l.from)/time.Second) {
		w.schedule(l.from+below(w.random, l.until-l.from), func() { w.call(l, nothing) })
	}
}

func (w *world) keepCalling(l *load) {
	w.call(l, func() {
		if w.clock < l.until {
			w.schedule(0, func() { w.keepCalling(l) })
		}
	})
}

func (w *world) call(l *load, then func()) {
	living := slices.DeleteFunc(slices.Clone(l.writers), func(name string) bool { return w.processes[name].dead })
	if len(living) == 0 {
		return
	}
	p := w.processes[living[below(w.random, len(living))]]
	c := &call{process: p, began: w.clock, then: then}
	w.calls = append(w.calls, c)
	p.arriving = append(p.arriving, c)
	if len(p.arriving) == 1 {
		p.sleep(0, p.admit)
	}
}

func (p *process) answer(c *call, committed bool) {
	c.ended = p.clock
	c.committed = committed
	c.then()
}

// kill fails the calls of a process. Its files stay in the store.
func (p *process) kill() {
	p.say("dies")
	p.dead = true
	for _, c := range p.calls {
		if c.process == p && c.ended == 0 {
			p.answer(c, false)
		}
	}
}

// A queue stands for gather.Queue.
type queue struct {
	arriving, waiting []*call
	serving           bool
	expected          int // calls, if those of the last group come back
	expectedBy        time.Duration
}

// admit queues the calls that have arrived together, after one poll of the log.
func (p *process) admit() {
	calls := p.arriving
	p.arriving = nil
	p.readToEnd(func() {
		for _, c := range calls {
			c.read = p.known
		}
		p.waiting = append(p.waiting, calls...)
		if !p.serving {
			p.serve()
		}
	})
}

func (p *process) serve() {
	p.serving = len(p.waiting) > 0
	if p.serving {
		p.awaitTurn(&pacing.Attempts{}, 2*p.trip, p.formGroup)
	}
}

// formGroup lingers for the callers of the last group, and then takes all calls.
func (p *process) formGroup() {
	if len(p.waiting) < p.expected && p.clock < p.expectedBy {
		p.sleep(p.trip/8, p.formGroup)
		return
	}
	calls := p.waiting
	p.waiting = nil
	p.prepare(calls)
}

func (p *process) endGroup(calls []*call, committed bool) {
	p.expected = len(p.waiting) + len(calls)
	p.expectedBy = p.clock + p.trip*3/2
	for _, c := range calls {
		p.answer(c, committed)
	}
	p.serve()
}
