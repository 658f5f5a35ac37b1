package pacing_test

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// A version is a commit. Version n is log[n-1].
type version struct {
	by        *process // nil if it announces a pause
	at        time.Time
	signature pacing.Signature // zero if it has none

	collecting        bool // its writer goes on collecting
	accepted, refused []*offer
}

func (v version) collected() bool { return len(v.accepted)+len(v.refused) > 0 }

// learn stands for Committer.advance and noticeTurn.
func (p *process) learn(newest int) {
	for ; p.known < newest; p.known++ {
		v := p.log[p.known]
		if v.by == nil {
			p.suspicions++
		}
		if v.collected() && len(v.refused) >= len(v.accepted) {
			p.writer.SawClash(v.at)
		}
		if v.signature.Writer != "" {
			p.writer.Saw(v.signature, p.now())
		}
	}
}

// readOn asks for the next names of the log at once.
func (p *process) readOn(names int, then func(atEnd bool)) {
	began := p.clock
	last := p.known + names
	var found int
	p.request(func() { found = min(last, len(p.log)) }, func() {
		if names == 1 {
			p.writer.Measured(p.clock - began)
		}
		if found < last {
			p.sawEnd = began
		}
		p.learn(found)
		then(found < last)
	})
}

func (p *process) poll(then func()) { p.readOn(1, func(bool) { then() }) }

func (p *process) readToEnd(then func()) { p.readGrowing(4, then) }

func (p *process) readGrowing(names int, then func()) {
	p.readOn(names, func(atEnd bool) {
		if atEnd {
			then()
		} else {
			p.readGrowing(4*names, then)
		}
	})
}

// readFiles reads the files that others have committed after a version, unless they are cached.
func (p *process) readFiles(after int, then func()) {
	const versionsPerTrip = 16
	unread := 0
	for _, v := range p.log[max(after, p.cached):p.known] {
		if v.by != p {
			unread++
		}
	}
	if unread > 0 {
		p.cached = p.known
	}
	p.spend((unread+versionsPerTrip-1)/versionsPerTrip, then)
}

// changed reports whether rows have changed between two versions. On a hot row, that is a conflict.
func (w *world) changed(after, upTo int) bool {
	return slices.ContainsFunc(w.log[after:upTo], func(v version) bool {
		return len(v.accepted) > 0 || v.by != nil && !v.collected()
	})
}

// writeVectors takes a round trip if deletion vectors were merged.
func (p *process) writeVectors(merged bool, then func()) {
	if merged {
		p.spend(1, then)
	} else {
		then()
	}
}

// put stands for unit.write. It writes a version if that is absent.
func (p *process) put(a *pacing.Attempts, number int, v version, then func(won bool)) {
	a.Count++
	v.by = p
	v.at = p.now()
	var won bool
	p.request(func() {
		won = len(p.log) < number
		if won {
			p.log = append(p.log, v)
		}
	}, func() {
		p.writer.Measured(p.now().Sub(v.at))
		if won {
			p.sawEnd = v.at.Sub(epoch)
			p.learn(number)
		} else {
			p.say("loses v%d", number)
			p.writer.Lost(a, p.now())
		}
		then(won)
	})
}
