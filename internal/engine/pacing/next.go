package pacing

import "time"

const (
	// minPoll and MaxPoll bound the time between two requests of a writer that waits.
	minPoll, MaxPoll = 2 * time.Millisecond, time.Second
	// A transaction is overdue after so many lost races, if they have taken so long. Until then, chance is cheaper.
	overdueRaces, Overdue = 3, 2 * time.Second
)

// Next returns what some work of the writer does now. In each stage, the first rule that applies decides.
func (w *Writer) Next(a *Attempts, v View, now time.Time) Step {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch v.Stage {
	case Gathering:
		return w.nextGathering(a, v, now)
	case Offered:
		return w.nextOffered(a, v, now)
	case Collecting:
		return w.yield(a, v, now)
	}
	return w.nextRacing(a, v, now)
}

// nextGathering keeps calls from becoming a group that would only wait. So the group gets those that arrive meanwhile.
func (w *Writer) nextGathering(a *Attempts, v View, now time.Time) Step {
	alone := !v.Collector && !w.hasRivals(now)
	if s := w.yield(a, v, now); s.For == ForInterval && alone {
		return s
	}
	if left := w.turns.Ask(w.name, w.timeout(1), now).Sub(now); left > 0 {
		return Step{Act: Wait, For: ForTurn, Sleep: a.nextPoll(now), Follow: true, Limit: left + w.timeout(2)}
	}
	return Step{Act: Write}
}

// nextRacing is for a transaction that isn't offered.
func (w *Writer) nextRacing(a *Attempts, v View, now time.Time) Step {
	if prefersOffer(a, v) {
		return Step{Act: Offer}
	}
	if v.Stage == Unchecked {
		if a.Count == 0 && !a.rested {
			a.rested = true
			if rest := min(w.rest.Begin(now), a.MaxWait); rest > 0 {
				return Step{Act: Wait, For: ForRest, Sleep: rest, Follow: true}
			}
		}
		return Step{Act: Check}
	}
	defer a.forgetSetback()
	switch {
	case a.exhausted(now):
		return Step{Act: GiveUp}
	case a.backsOff():
		sleep := a.backoff(now)
		return Step{Act: Wait, For: ForBackoff, Sleep: sleep, Follow: sleep > 0}
	case v.Stage == Repeating:
		return Step{Act: Write}
	case needsClaim(a, v, now):
		a.claimed = true
		return Step{Act: Claim}
	}
	// A transaction near the head of the line follows the log, so that no time is lost between two claims.
	const nearHead = 2
	s := w.yield(a, v, now)
	s.Follow = s.For == ForClaims && s.InLine && v.Claims.Ahead <= nearHead
	return s
}

// needsClaim reports whether chance is unlikely to give a transaction a version soon. A collector is faster than any
// transaction that has to check each of its versions. With an interval, each lost race costs that interval.
func needsClaim(a *Attempts, v View, now time.Time) bool {
	if a.races == 0 || a.claimed || v.HasClaim {
		return false
	}
	overdue := a.races >= overdueRaces && now.Sub(a.Began) >= Overdue
	return overdue || !v.MayOffer && (v.Collector || a.races > 1 && v.Interval.Length > 0)
}

// yield returns the wait that every version heeds: for the table's interval, and then for claims.
func (w *Writer) yield(a *Attempts, v View, now time.Time) Step {
	left := w.intervalLeft(v.Interval, now)
	switch {
	case left > v.Lead: // the sleep is short, so that the writer notices if it is no longer wanted
		return Step{Act: Wait, For: ForInterval, Sleep: min(left-v.Lead, MaxPoll), InLine: a.races < LookEvery}
	case left > 0: // it asks again when its work is done
		return Step{Act: Write}
	case a.spent(now) && !v.Claims.Suspected && !v.Claims.Paused: // without time to wait, it makes a last attempt
		return Step{Act: Write}
	}
	return v.Claims.Next(w.trip, now)
}

// intervalLeft returns what is left of an interval. If the clock of the last version's writer is ahead, the interval
// begins when this writer first asks.
func (w *Writer) intervalLeft(i Interval, now time.Time) time.Duration {
	if i.Began.IsZero() {
		return 0
	}
	if w.interval.Began.IsZero() || w.interval.Version != i.Version {
		w.interval = i
	}
	if w.interval.Began.After(now) {
		w.interval.Began = now
	}
	return w.interval.Began.Add(i.Length).Sub(now)
}

// Next returns the wait for some claims, or Write if there are none.
func (c Claims) Next(trip time.Duration, now time.Time) Step {
	switch {
	case c.Suspected:
		return Step{Act: Wait, For: ForClaims, Look: true}
	case c.Paused:
		return Step{Act: Wait, For: ForPause, Sleep: c.nextLook(trip, now), Look: true, InLine: true}
	case c.Ahead > 0:
		return Step{Act: Wait, For: ForClaims, Sleep: c.nextLook(trip, now), Look: true, InLine: true}
	}
	return Step{Act: Write}
}

// nextLook returns the time until the claims are listed again. Each claim takes a few round trips, so only the next in
// line looks often, and less so if nothing happens.
func (c Claims) nextLook(trip time.Duration, now time.Time) time.Duration {
	const tripsPerClaim, patience = 2, 8
	period := time.Duration(c.Ahead-1) * tripsPerClaim * trip
	if c.Ahead == 1 || c.Paused {
		period = now.Sub(c.Since) / patience
	}
	return remainder(min(max(period, minPoll), MaxPoll), c.LookedAt, now)
}

// remainder returns what is left of a period. That is never more than the period, even if the clock was set back.
func remainder(period time.Duration, began, now time.Time) time.Duration {
	return period - min(max(now.Sub(began), 0), period)
}
