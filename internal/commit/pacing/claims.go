package pacing

import "time"

// These rules say when a writer claims the log, and when it polls for the claims of others.

const (
	// chanceTime, plus the longest backoff, is for how long a writer keeps losing before it makes a claim.
	chanceTime = 800 * time.Millisecond
	// SameAge is by how much claims on the log may differ in age, and still race with each other.
	SameAge = 2 * time.Second
	// PollClaimsEvery is after how many commits a writer polls for claims, if it may be in somebody's way.
	PollClaimsEvery = 8
	// longStreak is the same for an appender that knows of no rival, and leaves no gaps.
	longStreak = 64
)

// Overdue reports whether chance is unlikely to give the writer a version soon.
func (w *Writer) Overdue(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return lately(w.contendedAt, now) && w.losesTooLong(w.losingSince, now)
}

// overdue reports the same for a transaction that has lost. The writer's losses count, too, because a transaction that
// conflicts comes back as a new one.
func (w *Writer) overdue(a *Attempts, now time.Time) bool {
	return !a.losingSince.IsZero() && (w.losesTooLong(a.losingSince, now) || w.losesTooLong(w.losingSince, now))
}

func (w *Writer) losesTooLong(since, now time.Time) bool {
	switch {
	case since.IsZero():
		return false
	case w.neededClaim && since.Sub(w.wonAt) < w.timeout(turnTrips): // these calls have waited behind that version
		return true
	}
	return now.Sub(since).Abs() >= chanceTime+w.timeout(raceWaits)
}

// outrun reports whether a transaction that can't be offered needs a claim before it is overdue. A collector is faster
// than any transaction that has to check each of its versions. With an interval, each lost race costs that interval.
func outrun(a *Attempts, v View) bool {
	return !v.MayOffer && (a.races > 0 && v.Collector || a.races > 1 && v.Interval.Length > 0)
}

// Committing records that a commit begins, and reports whether the writer polls for claims beside it. inTheWay says
// that others may be losing to this commit. They may be losing to any commit of a writer with rivals or a long streak.
func (w *Writer) Committing(inTheWay bool, now time.Time) (poll bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sincePoll++
	inTheWay = inTheWay || w.streak%longStreak == longStreak-1 || lately(w.contendedAt, now)
	poll = w.sincePoll >= PollClaimsEvery && inTheWay
	if poll {
		w.sincePoll = 0
	}
	return poll
}

// PollingClaims records that a poll for claims begins.
func (w *Writer) PollingClaims() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sincePoll = 0
}

// Next returns the wait for some claims, or Write if there are none.
func (c Claims) Next(trip time.Duration, now time.Time) Step {
	switch {
	case c.Suspected:
		return Step{Act: Wait, For: ForClaims, PollClaims: true}
	case c.Paused:
		return Step{Act: Wait, For: ForPause, Sleep: c.nextPoll(trip, now), PollClaims: true, InLine: true}
	case c.Ahead > 0:
		return Step{Act: Wait, For: ForClaims, Sleep: c.nextPoll(trip, now), PollClaims: true, InLine: true}
	}
	return Step{Act: Write}
}

// nextPoll returns the time until the claims are listed again. Each claim takes a few round trips, so only the next in
// line polls often, and less so if nothing happens.
func (c Claims) nextPoll(trip time.Duration, now time.Time) time.Duration {
	const tripsPerClaim, patience = 2, 8
	period := time.Duration(c.Ahead-1) * tripsPerClaim * trip
	if c.Ahead == 1 || c.Paused {
		period = now.Sub(c.Since) / patience
	}
	return remainder(min(max(period, minPoll), MaxPoll), c.PolledAt, now)
}
