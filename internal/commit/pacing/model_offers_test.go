package pacing_test

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
)

type offer struct {
	read int // the version
}

func (g *commitGroup) makeOffer() {
	g.say("offers")
	g.offer = &offer{read: g.read}
	g.attempts.Offered(g.now(), g.luck())
	g.dueCheck = nil
	g.awaitDecision(g.read)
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
func (g *commitGroup) awaitDecision(searched int) {
	o := g.offer
	if decided, accepted := g.decision(o); decided {
		g.endOffer(accepted)
		return
	}
	if g.known > searched {
		g.attempts.PassedOver(g.collectorAtWork() != nil, g.now())
	}
	searched = g.known
	again := func() { g.awaitDecision(searched) }
	switch step := g.writer.Next(&g.attempts, g.view(pacing.Offered, g.known), g.now()); {
	case step.Act == pacing.GiveUp:
		g.offer = nil
		g.end(false)
	case step.Act == pacing.Offer:
		if g.collectorAtWork() == nil {
			g.startCollector()
		}
		g.request(func() { g.offers = append(without(g.offers, o), o) }, again)
	case step.Act == pacing.Collect:
		g.say("takes over as the collector")
		g.startCollector()
		again()
	case step.For == pacing.ForRound:
		g.roundEnded.await(again)
	default:
		g.wait(&g.attempts, step, g.readToEnd, again)
	}
}

func (g *commitGroup) endOffer(accepted bool) {
	g.offer = nil
	if accepted {
		g.say("is accepted")
		g.writer.Accepted()
		g.end(true)
		return
	}
	g.say("is refused")
	g.catchUp(g.step)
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
