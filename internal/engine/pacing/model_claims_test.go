package pacing_test

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// These are as in package claims.
const lease, renewalGap = 3 * time.Second, 1100 * time.Millisecond

type claim struct {
	by       *process // nil for a pause, whose lease never ends
	work     *pacing.Attempts
	made     time.Time
	renewals int
	tenure   pacing.Tenure
}

// A line stands for claims.Line.
type line struct {
	claim                *claim // its own
	others               []sighting
	looked               signal
	lookedAt             time.Time
	suspicions, answered int
}

type sighting struct {
	claim          *claim
	renewals       int
	first, renewed time.Time
}

// claimsAhead stands for Line.ForVersion.
func (p *process) claimsAhead(ownTransaction bool) pacing.Claims {
	known := pacing.Claims{Suspected: p.answered < p.suspicions, LookedAt: p.lookedAt}
	count := func(since time.Time) {
		known.Ahead++
		if known.Ahead == 1 || since.Before(known.Since) {
			known.Since = since
		}
	}
	for _, s := range p.others {
		if p.claim == nil || !ownTransaction || p.claim.made.Sub(s.claim.made) > pacing.SameAge {
			count(s.first)
			known.Paused = known.Paused || s.claim.by == nil
		}
	}
	if p.claim != nil && !ownTransaction {
		count(p.claim.made)
	}
	return known
}

func (p *process) committing() {
	if p.writer.Committing(true, p.now()) {
		p.look(nothing)
	}
}

// look lists the claims, or waits for the listing that is under way.
func (p *process) look(then func()) {
	p.looked.await(then)
	if len(p.looked) > 1 {
		return
	}
	p.writer.Looking()
	suspicions := p.suspicions
	var listed []sighting
	p.request(func() {
		for _, c := range p.claims {
			if c.by != p {
				listed = append(listed, sighting{claim: c, renewals: c.renewals})
			}
		}
	}, func() {
		p.lookedAt = p.now()
		p.answered = suspicions
		p.note(listed)
		p.looked.fire()
	})
}

// note takes in a listing. Leases run by the clock of the process that waits.
func (p *process) note(listed []sighting) {
	before := p.others
	p.others = nil
	for _, s := range listed {
		s.first, s.renewed = p.now(), p.now()
		if i := slices.IndexFunc(before, func(old sighting) bool { return old.claim == s.claim }); i >= 0 {
			s.first = before[i].first
			if s.renewals == before[i].renewals {
				s.renewed = before[i].renewed
			}
		}
		if s.claim.by != nil && p.now().Sub(s.renewed) >= lease {
			p.say("deletes an expired claim")
			p.claims = without(p.claims, s.claim)
			continue
		}
		p.others = append(p.others, s)
	}
}

// raiseClaim stands for Claim.Raise.
func (p *process) raiseClaim(work *pacing.Attempts, then func()) {
	p.say("claims")
	c := &claim{by: p, work: work, made: p.now()}
	c.tenure.Raised(p.now())
	p.claim = c
	p.renew(c)
	write := func(then func()) { p.request(func() { p.claims = append(p.claims, c) }, then) }
	both(p.look, write, then)
}

func (p *process) renew(c *claim) {
	p.sleep(renewalGap, func() {
		switch {
		case p.claim != c:
		case c.tenure.Over(p.now()):
			p.endClaim()
		default:
			c.renewals++
			p.renew(c)
		}
	})
}

func (p *process) endClaim() {
	if c := p.claim; c != nil {
		p.claim = nil
		p.request(func() { p.claims = without(p.claims, c) }, nothing)
	}
}

// pause makes a claim that is older than all others, and announces it in the log.
func (w *world) pause(length time.Duration) {
	c := &claim{}
	w.claims = append(w.claims, c)
	w.log = append(w.log, version{})
	w.schedule(length, func() { w.claims = without(w.claims, c) })
}
