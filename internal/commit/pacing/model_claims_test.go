package pacing_test

import (
	"cmp"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
)

type claim struct {
	by   *process // nil for a pause
	made time.Time
}

// A line stands for claims.Line.
type line struct {
	claim                *claim // its own
	others               []*claim
	polled               signal
	polledAt             time.Time
	suspicions, answered int
}

// claimsAhead returns the known claims that come before the process's own.
func (p *process) claimsAhead() pacing.Claims {
	known := pacing.Claims{Suspected: p.answered < p.suspicions, PolledAt: p.polledAt}
	for _, c := range p.others {
		if c.by == nil || p.claim == nil || p.claim.made.Sub(c.made) > pacing.SameAge {
			known.Ahead++
			known.Since = cmp.Or(known.Since, c.made)
			known.Paused = known.Paused || c.by == nil
		}
	}
	return known
}

func (p *process) committing() {
	if p.writer.Committing(true, p.now()) {
		p.pollClaims(nothing)
	}
}

// pollClaims lists the claims, or waits for the listing that is under way.
func (p *process) pollClaims(then func()) {
	p.polled.await(then)
	if len(p.polled) > 1 {
		return
	}
	p.writer.PollingClaims()
	suspicions := p.suspicions
	var listed []*claim
	p.request(func() {
		for _, c := range p.claims {
			if c.by != p {
				listed = append(listed, c)
			}
		}
	}, func() {
		p.polledAt = p.now()
		p.answered = suspicions
		p.others = listed
		p.polled.fire()
	})
}

// raiseClaim stands for Claim.Raise.
func (p *process) raiseClaim(then func()) {
	p.say("claims")
	c := &claim{by: p, made: p.now()}
	p.claim = c
	write := func(then func()) { p.request(func() { p.claims = append(p.claims, c) }, then) }
	both(p.pollClaims, write, then)
}

func (p *process) endClaim() {
	if c := p.claim; c != nil {
		p.claim = nil
		p.request(func() { p.claims = without(p.claims, c) }, nothing)
	}
}

// pause makes a claim that comes before all others, and announces it in the log.
func (w *world) pause(length time.Duration) {
	c := &claim{made: w.now()}
	w.claims = append(w.claims, c)
	w.log = append(w.log, version{})
	w.schedule(length, func() { w.claims = without(w.claims, c) })
}
