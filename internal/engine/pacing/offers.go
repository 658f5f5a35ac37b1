package pacing

import "time"

// These rules are for tables with shared versions.

const (
	// attemptsBeforeOffer is how often a transaction races before it is offered although no collector is known.
	attemptsBeforeOffer = 2
	// minPatience and MaxPatience bound the random time of silence after which a writer collects offers itself, in
	// round trips.
	minPatience, MaxPatience = 14, 24
	// stormTrips is within how many round trips two transactions must have begun and won for a loser to expect a storm.
	stormTrips = 8
	// lookForOffersEvery is after how many commits in a row a writer looks for offers. Otherwise it would win every
	// race, and never notice the writers that wait.
	lookForOffersEvery = 3
	// A writer that has had loneVersions without meeting another looks only as often as for claims. A listing costs as
	// much as a commit.
	loneVersions = 48
)

// An offerWait is the history of one offer.
type offerWait struct {
	stored   bool      // its file was written, and isn't known to be lost
	patience float64   // in round trips, because their estimate may begin with a request that was slow
	heard    time.Time // when a collector was last seen at work
	began    time.Time // when the offer was made, or this process last began to collect
}

// Offered records that the transaction is offered. random is at least 0 and less than 1.
func (a *Attempts) Offered(now time.Time, random float64) {
	a.Count++
	a.forgetSetback()
	a.offer = offerWait{patience: minPatience + (MaxPatience-minPatience)*random, heard: now, began: now}
}

// PassedOver records new versions that don't decide the offer. collector is as in [View].
func (a *Attempts) PassedOver(collector bool, now time.Time) {
	a.polled = time.Time{} // more versions may follow
	a.ResetBackoff()
	if collector {
		a.offer.heard = now
	}
}

// prefersOffer reports whether an offer is likely to be faster than racing.
func prefersOffer(a *Attempts, v View) bool {
	if !v.MayOffer || v.HasClaim { // collectors wait for that claim
		return false
	}
	raced := a.Count >= attemptsBeforeOffer || a.Count > 0 && v.Interval.Length > 0
	return raced || v.Collector || v.Leads
}

// nextOffered is for a transaction whose offer no version has decided.
func (w *Writer) nextOffered(a *Attempts, v View, now time.Time) Step {
	defer a.forgetSetback()
	o := &a.offer
	budget := a.Budget
	if budget < 0 { // retries can't limit this wait
		budget = time.Minute
	}
	held := w.yield(a, v, now)
	patience := w.timeout(o.patience)
	// A collector that writes versions may still never take this offer: its file may be lost, or unreadable for it.
	ignored := now.Sub(o.began) >= 4*patience
	switch {
	case now.Sub(a.Began) >= budget:
		return Step{Act: GiveUp}
	case a.backsOff():
		return Step{Act: Wait, For: ForBackoff, Sleep: a.backoff(now)}
	case !o.stored && !v.Leads: // a collector takes the offers of its own process from memory
		o.stored = true
		return Step{Act: Offer}
	case held.Act == Wait && (!v.Collects || held.excused()): // no collector may write, so silence means nothing
		held.Follow = !v.Collects && held.Look && held.InLine // a version from before the claim may have the offer
		return held
	case v.Collects:
		return Step{Act: Wait, For: ForRound}
	case ignored || now.Sub(o.heard) >= patience:
		*o = offerWait{stored: !ignored, patience: o.patience, heard: now, began: now}
		return Step{Act: Collect}
	}
	return Step{Act: Wait, For: ForDecision, Sleep: a.nextPoll(now), Follow: true}
}

// ExpectsStorm reports whether many writers have just begun to race. began is the time of the last version but one.
func (w *Writer) ExpectsStorm(a *Attempts, began, now time.Time) bool {
	return a.Count > 0 && now.Sub(began) <= stormTrips*w.Trip()
}

// expectsOffers reports whether the writer looks for offers after a version of its own. The last winner is the best
// collector, because it knows the newest version first.
func (w *Writer) expectsOffers(a *Attempts) bool {
	if w.alone > loneVersions {
		return w.alone%LookEvery == 0
	}
	return a.races > 0 || w.rest.InARow()%lookForOffersEvery == 0
}

// Collected records that the writer has written a version with offers.
func (w *Writer) Collected() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.alone = 0
}
