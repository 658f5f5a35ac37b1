package pacing_test

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
)

// A version is a commit. Version n is log[n-1].
type version struct {
	by        *process // nil if it announces a pause
	at        time.Time
	signature pacing.Signature // zero if it has none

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

// readToEnd reads the new versions in one round trip.
func (p *process) readToEnd(then func()) {
	var newest int
	p.request(func() { newest = len(p.log) }, func() {
		p.learn(newest)
		then()
	})
}

// readFiles reads the files that others have committed after a version, unless they are cached.
func (p *process) readFiles(after int, then func()) {
	unread := p.log[max(after, p.cached):p.known]
	if !slices.ContainsFunc(unread, func(v version) bool { return v.by != p }) {
		then()
		return
	}
	p.cached = p.known
	p.spend(then)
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
		p.spend(then)
	} else {
		then()
	}
}

// put stands for commitGroup.write. It writes a version if that is absent.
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
			p.learn(number)
		} else {
			p.say("loses v%d", number)
			p.writer.Lost(a, p.now())
		}
		then(won)
	})
}
