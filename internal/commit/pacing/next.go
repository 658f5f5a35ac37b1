package pacing

import (
	"cmp"
	"time"
)

// minPoll and MaxPoll bound the time between two requests of a writer that waits.
const minPoll, MaxPoll = 2 * time.Millisecond, time.Second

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

// nextGathering delays a group until its version is due, so that later calls can still join the group.
func (w *Writer) nextGathering(a *Attempts, v View, now time.Time) Step {
	alone := !v.Collector && !lately(w.contendedAt, now)
	if s := w.yield(a, v, now); s.For == ForInterval && alone {
		return s
	}
	if left := w.turnLeft(now); left > 0 {
		return Step{Act: Wait, For: ForTurn, Sleep: a.nextPoll(now), Follow: true, Limit: left + w.timeout(2)}
	}
	return Step{Act: Write}
}

// nextRacing is for a transaction that isn't offered.
func (w *Writer) nextRacing(a *Attempts, v View, now time.Time) Step {
	held := w.yield(a, v, now)
	if held.excused() { // a pause or an interval doesn't count as losing
		w.losingSince, a.losingSince = time.Time{}, time.Time{}
	}
	mayClaim := !a.claimed && !v.HasClaim && !v.InDoubt
	overdue := w.overdue(a, now.Add(v.Lead)) // by the time that it can write
	switch {
	case w.prefersOffer(a, v, now):
		return Step{Act: Offer}
	case v.Stage == Unchecked && mayClaim && overdue: // the log may grow faster than the check gets on
		a.claimed = true
		return Step{Act: Claim}
	case v.Stage == Unchecked:
		return Step{Act: Check}
	}
	defer a.forgetSetback()
	switch {
	case a.exhausted(now):
		return Step{Act: GiveUp}
	case a.backsOff(v):
		sleep := a.backoff(w.trip, now)
		return Step{Act: Wait, For: ForBackoff, Sleep: sleep, Follow: sleep > 0}
	case v.Stage == Repeating:
		return Step{Act: Write}
	case mayClaim && (overdue || outrun(a, v)):
		a.claimed = true
		return Step{Act: Claim}
	}
	// A transaction near the head of the line follows the log, so that no time is lost between two claims.
	const nearHead = 2
	held.Follow = held.For == ForClaims && held.InLine && v.Claims.Ahead <= nearHead
	return held
}

// yield returns the wait that every version heeds: for the table's interval, and then for claims.
func (w *Writer) yield(a *Attempts, v View, now time.Time) Step {
	left := w.intervalLeft(v.Interval, now)
	switch {
	case left > v.Lead: // the sleep is short, so that the writer notices if it is no longer wanted
		return Step{Act: Wait, For: ForInterval, Sleep: min(left-v.Lead, MaxPoll), InLine: a.races < PollClaimsEvery}
	case left > 0: // it asks again when its work is done
		return Step{Act: Write}
	case a.spent(now) && !v.Claims.Suspected && !v.Claims.Paused: // without time to wait, it makes a last attempt
		return Step{Act: Write}
	}
	return v.Claims.Next(cmp.Or(w.trip, minTrip), now)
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

// remainder returns what is left of a period. That is never more than the period, even if the clock was set back.
func remainder(period time.Duration, began, now time.Time) time.Duration {
	return period - min(max(now.Sub(began), 0), period)
}
