package pacing

import "time"

// These rules are for tables with shared versions.

const (
	// attemptsBeforeOffer is how often a transaction races before it is offered although no collector is known.
	attemptsBeforeOffer = 2
	// minPatience and MaxPatience bound the random time of silence after which a writer collects offers itself, in
	// round trips. The collectors of earlier releases rest for ten now and then.
	minPatience, MaxPatience = 14, 24
	// stormTrips is within how many round trips two transactions must have begun and won for a loser to expect a storm.
	stormTrips = 8
	// pollOffersEvery is after how many commits in a row a writer polls for offers. Otherwise it would win every
	// race, and never notice the writers that wait.
	pollOffersEvery = 3
	// A writer that has had loneVersions without meeting another polls only as often as for claims. A listing costs as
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

// clashes records the versions which show that two processes wanted the same rows. If that keeps happening, only one
// process can be in a version, and offers make the others find that out late. So they take turns while it does.
type clashes struct {
	last     time.Time
	repeated time.Time // when one last followed closely on another
}

// SawClash records the time of such a version. A version may be told many times, and counts once.
func (w *Writer) SawClash(written time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if gap := written.Sub(w.clashes.last).Abs(); gap > 0 && gap <= w.timeout(MaxPatience)+2*w.turns.build {
		w.clashes.repeated = written
	}
	w.clashes.last = written
}

// Clashing reports whether processes keep changing the same rows.
func (w *Writer) Clashing(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	hasRival := lately(w.contendedAt, now) || w.othersTakeTurns() // a process can also conflict with itself
	return hasRival && w.clashing(now)
}

func (w *Writer) clashing(now time.Time) bool { return lately(w.clashes.repeated, now) }

// prefersOffer reports whether an offer is likely to be faster than racing.
func (w *Writer) prefersOffer(a *Attempts, v View, now time.Time) bool {
	switch {
	case !v.MayOffer:
		return false
	case w.clashing(now) && !v.Blind && v.Interval.Length == 0: // an interval may outlast a turn
		return false
	case a.spent(now): // it would end at once, with an unknown outcome
		return false
	case v.HasClaim: // collectors wait for that claim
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
	// A collector takes the offers of its own process from memory, but it may be losing every race.
	needsFile := !v.Leads || !w.losingSince.IsZero()
	switch {
	case now.Sub(a.Began) >= budget:
		return Step{Act: GiveUp}
	case a.backsOff(v):
		return Step{Act: Wait, For: ForBackoff, Sleep: a.backoff(w.trip, now)}
	case !o.stored && needsFile:
		o.stored = true
		return Step{Act: Offer}
	case held.Act == Wait && (!v.Collects || held.excused()): // no collector may write, so silence means nothing
		// A version from before the claim may have the offer.
		held.Follow = !v.Collects && held.PollClaims && held.InLine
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
	w.mu.Lock()
	defer w.mu.Unlock()
	return a.Count > 0 && now.Sub(began) <= stormTrips*max(w.trip, minPoll) && !w.clashing(now)
}

// expectsOffers reports whether the writer polls for offers after a version of its own. The last winner is the best
// collector, because it knows the newest version first.
func (w *Writer) expectsOffers(a *Attempts, now time.Time) bool {
	switch {
	case w.alone > loneVersions:
		return w.alone%PollClaimsEvery == 0
	case lately(w.contendedAt, now): // its gaps may be too short for that rival
		return a.races > 0 || w.alone%pollOffersEvery == 0
	}
	return w.streak%pollOffersEvery == 0
}

// Accepted records that a collector has accepted an offer of the writer.
func (w *Writer) Accepted() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.losingSince = time.Time{}
}

// Collected records that the writer has written a version with offers.
func (w *Writer) Collected(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.alone = 0
	w.contendedAt = now
	w.losingSince = time.Time{}
}
