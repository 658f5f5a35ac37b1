package pacing_test

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// These are as in package conflict.
const (
	maxRefusals       = 2
	maxReadOn         = 128
	maxSingles        = 16
	prepareTrips      = 3
	collectorLinger   = 24
	collectorLookBack = 4
	collectorMemory   = 15 * time.Second
)

type offer struct {
	read  int  // the version
	raced bool // its transaction has lost before
	names int  // how many versions its writer asks for next
	hits  int  // polls in a row that found them all
}

func (u *unit) mayOffer() bool { return u.shared && u.refusals < maxRefusals }

// makeOffer stands for unit.tryOffer.
func (u *unit) makeOffer() {
	u.say("offers")
	u.offer = &offer{read: u.read, raced: u.attempts.Count > 0, names: 1 + u.versionsMissed()}
	u.attempts.Offered(u.now(), u.luck())
	u.dueCheck = nil
	u.awaitDecision(u.read)
	if u.collector != nil {
		u.collector.woken.fire()
	}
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

// awaitDecision stands for Committer.await and its waiter.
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
			u.startCollector(maxSingles)
		}
		u.request(func() { u.offers = append(without(u.offers, o), o) }, again)
	case step.Act == pacing.Collect:
		u.say("takes over as the collector")
		u.suspicions++
		u.startCollector(maxSingles)
		again()
	case step.For == pacing.ForRound:
		u.collector.roundEnded.await(again)
	default:
		u.wait(&u.attempts, step, u.pollDecision, again)
	}
}

func (p *process) versionsMissed() int {
	return min(int((p.clock-p.sawEnd)/(2*p.writer.Trip())), maxReadOn/2)
}

// pollDecision stands for waiter.poll.
func (p *process) pollDecision(then func()) {
	o := p.offer
	p.readOn(o.names, func(atEnd bool) {
		o.hits++
		switch {
		case atEnd:
			o.names, o.hits = 1, 0
		case o.names > 1 || o.hits > 2:
			o.names = min(2*o.names, maxReadOn)
		}
		then()
	})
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
	u.refusals++
	u.catchUp(u.step)
}

// collectorAtWork returns the process that collects according to the known versions, or nil.
func (p *process) collectorAtWork() *process {
	return p.collectorSince(max(p.known-1-collectorLookBack, 0))
}

func (p *process) collectorSince(after int) *process {
	for _, v := range slices.Backward(p.log[after:p.known]) {
		if v.collecting && p.now().Sub(v.at) < collectorMemory+p.interval {
			return v.by
		}
		if v.collected() {
			break
		}
	}
	return nil
}

// A collector stands for that of package conflict.
type collector struct {
	*process
	attempts          pacing.Attempts
	pending, listed   []*offer
	hasListing        bool // it has listed the offers beside its last write
	hurried, wrote    bool
	singles           int
	active            time.Duration
	roundEnded, woken signal
}

func (p *process) startCollector(singles int) {
	if p.collector == nil {
		p.collector = &collector{process: p, singles: singles, active: p.clock}
		p.sleep(0, p.collector.round)
	}
}

func (k *collector) leads() bool { return k.singles < maxSingles }

func (k *collector) next(lead time.Duration) pacing.Step {
	v := k.view(pacing.Collecting, k.known)
	v.Lead = lead
	return k.writer.Next(&k.attempts, v, k.now())
}

func (k *collector) round() {
	began := k.clock
	switch step := k.next(prepareTrips * k.writer.Trip()); {
	case step.Act == pacing.Wait:
		k.hurried, k.hasListing = false, false
		k.wait(&k.attempts, step, skip, func() {
			k.active += k.clock - began
			k.endRound()
		})
	case k.hurried:
		k.hurried = false
		k.check()
	case k.hasListing:
		k.readOffers()
	default:
		k.list(k.readOffers)
	}
}

func (k *collector) list(then func()) { k.request(func() { k.listed = slices.Clone(k.offers) }, then) }

func (k *collector) isDecided(o *offer) bool {
	decided, _ := k.decision(o)
	return decided
}

func (k *collector) isNew(o *offer) bool {
	return o != nil && !slices.Contains(k.pending, o) && !k.isDecided(o)
}

func (k *collector) readOffers() {
	fresh := slices.DeleteFunc(k.listed, func(o *offer) bool { return o == k.offer || !k.isNew(o) })
	if len(fresh) > 0 && (k.hasListing || !k.wrote) {
		k.singles = 0
	}
	k.hasListing = false
	k.pending = append(k.pending, fresh...)
	k.spend(min(len(fresh), 1), k.check)
}

// check brings the offers up to the newest known version.
func (k *collector) check() {
	if step := k.next(0); step.For == pacing.ForInterval {
		k.wait(&k.attempts, step, skip, k.check)
		return
	}
	if k.isNew(k.offer) {
		k.pending = append(k.pending, k.offer)
		if k.offer.raced && !k.wrote {
			k.singles = 0
		}
	}
	k.pending = slices.DeleteFunc(k.pending, k.isDecided)
	head := k.known
	switch {
	case len(k.pending) == 0:
		k.waitForOffers()
	case slices.ContainsFunc(k.pending, func(o *offer) bool { return o.read > head }):
		k.catchUp(head, k.check)
	default:
		k.roundEnded.fire()
		k.readFiles(k.pending[0].read, func() { k.assemble(head) })
	}
}

func (k *collector) waitForOffers() {
	if !k.leads() {
		k.endRound()
		return
	}
	once := signal{func() {
		k.hurried = k.isNew(k.offer)
		k.endRound()
	}}
	k.woken = signal{once.fire}
	k.sleep(k.writer.Trip(), once.fire)
}

func (k *collector) assemble(head int) {
	if k.next(0).Act == pacing.Wait {
		k.endRound()
		return
	}
	var v version
	merged := false
	for _, o := range k.pending {
		overtaken := len(v.accepted) > 0 || k.changed(o.read, head)
		if overtaken && k.hot {
			v.refused = append(v.refused, o)
			continue
		}
		v.accepted = append(v.accepted, o)
		merged = merged || overtaken
	}
	k.writeVectors(merged, func() { k.write(head, v) })
}

func (k *collector) write(head int, v version) {
	singles := min(k.singles+1, maxSingles)
	if len(v.accepted) > 1 {
		singles = 0
	}
	v.collecting = singles < maxSingles
	k.hasListing = k.interval == 0
	k.list(nothing) // it reaches the store before the write returns
	k.committing()
	k.put(&pacing.Attempts{Began: k.now()}, head+1, v, func(won bool) {
		if !won {
			k.singles = 0
			k.hurried = true
			k.catchUp(head, k.endRound)
			return
		}
		k.say("collects v%d (accepted: %d, refused: %d)", head+1, len(v.accepted), len(v.refused))
		k.writer.Collected(k.now())
		k.wrote = true
		k.active = k.clock
		k.singles = singles
		k.pending = nil
		k.offers = slices.DeleteFunc(k.offers, k.isDecided)
		k.endRound()
	})
}

// catchUp reads the log, and goes on unless another collector has been at work.
func (k *collector) catchUp(after int, then func()) {
	k.readToEnd(func() {
		if rival := k.collectorSince(after); rival != nil && rival != k.process {
			k.stop()
			return
		}
		then()
	})
}

func (k *collector) endRound() {
	needed := k.offer != nil && !k.isDecided(k.offer)
	idle := !k.leads() && len(k.pending) == 0 || k.clock-k.active > k.writer.Timeout(collectorLinger)
	if idle && !needed {
		k.stop()
		return
	}
	k.roundEnded.fire()
	k.sleep(0, k.round)
}

func (k *collector) stop() {
	k.collector = nil
	k.roundEnded.fire()
}
