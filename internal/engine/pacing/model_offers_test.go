package pacing_test

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

type offer struct {
	read int // the version
}

func (u *unit) makeOffer() {
	u.say("offers")
	u.offer = &offer{read: u.read}
	u.attempts.Offered(u.now(), u.luck())
	u.dueCheck = nil
	u.awaitDecision(u.read)
}

// decision searches the known versions.
func (p *process) decision(o *offer) (decided, accepted bool) {
	for _, v := range p.log[min(o.read, p.known):p.known] {
		accepted = slices.Contains(v.accepted, o)
		if accepted || slices.Contains(v.refused, o) {
			return true, accepted
		}
	}
	return false, false
}

func (p *process) isDecided(o *offer) bool {
	decided, _ := p.decision(o)
	return decided
}

// awaitDecision takes the steps of an offer that no version up to searched has decided.
func (u *unit) awaitDecision(searched int) {
	o := u.offer
	if decided, accepted := u.decision(o); decided {
		u.endOffer(accepted)
		return
	}
	if u.known > searched {
		u.attempts.PassedOver(u.collectorAtWork() != nil, u.now())
	}
	searched = u.known
	again := func() { u.awaitDecision(searched) }
	switch step := u.writer.Next(&u.attempts, u.view(pacing.Offered, u.known), u.now()); {
	case step.Act == pacing.GiveUp:
		u.offer = nil
		u.end(false)
	case step.Act == pacing.Offer:
		if u.collectorAtWork() == nil {
			u.startCollector()
		}
		u.request(func() { u.offers = append(without(u.offers, o), o) }, again)
	case step.Act == pacing.Collect:
		u.say("takes over as the collector")
		u.startCollector()
		again()
	case step.For == pacing.ForRound:
		u.roundEnded.await(again)
	default:
		u.wait(&u.attempts, step, u.readToEnd, again)
	}
}

func (u *unit) endOffer(accepted bool) {
	u.offer = nil
	if accepted {
		u.say("is accepted")
		u.writer.Accepted()
		u.end(true)
		return
	}
	u.say("is refused")
	u.catchUp(u.step)
}

// collectorAtWork returns the process that has collected the newest known version, or nil.
func (p *process) collectorAtWork() *process {
	if p.known > 0 && p.log[p.known-1].collected() {
		return p.log[p.known-1].by
	}
	return nil
}

func (p *process) startCollector() {
	if !p.collects {
		p.collects = true
		p.round()
	}
}

// round lists the offers, and decides them in one version. The process's own offer needs no file.
func (p *process) round() {
	var listed []*offer
	p.request(func() { listed = slices.Clone(p.offers) }, func() {
		if p.offer != nil {
			listed = append(without(listed, p.offer), p.offer)
		}
		p.collect(slices.DeleteFunc(listed, p.isDecided))
	})
}

func (p *process) collect(offers []*offer) {
	if len(offers) == 0 {
		p.endRound(p.collectorAtWork() == p && p.clock < p.length)
		return
	}
	number := p.known + 1
	var v version
	for _, o := range offers {
		overtaken := len(v.accepted) > 0 || p.changed(min(o.read, p.known), p.known)
		if overtaken && p.hot {
			v.refused = append(v.refused, o)
		} else {
			v.accepted = append(v.accepted, o)
		}
	}
	p.put(&pacing.Attempts{Began: p.now()}, number, v, func(won bool) {
		if !won {
			p.readToEnd(func() { p.endRound(p.collectorAtWork() == nil) })
			return
		}
		p.say("collects v%d (accepted: %d, refused: %d)", number, len(v.accepted), len(v.refused))
		p.writer.Collected(p.now())
		p.offers = slices.DeleteFunc(p.offers, p.isDecided)
		p.endRound(true)
	})
}

func (p *process) endRound(goOn bool) {
	p.collects = goOn
	if goOn {
		p.round()
	}
	p.roundEnded.fire()
}
