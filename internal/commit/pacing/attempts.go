package pacing

import (
	"cmp"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/retry"
)

const (
	// raceWaits is the ceiling of the wait after a lost race, in round trips.
	raceWaits = 3
	// firstFailureWait is the ceiling of the wait after the first failure of the store.
	firstFailureWait = 20 * time.Millisecond
)

// Options are the fields of conflict.CommitOptions with the same names, after their defaults were filled in.
type Options struct {
	Budget           time.Duration
	Retries          int
	MinWait, MaxWait time.Duration
}

// A Setback is the reason for another attempt.
type Setback uint8

// The number of retries limits failures, and the budget limits the rest.
const (
	LostRace        Setback = iota + 1
	StoreBusy               // the store has only put off a write
	Failure                 // of the store
	FailureOfAppend         // the same, for a blind append
)

// Attempts is the history of one transaction, or of one group.
type Attempts struct {
	Options
	Count int       // of writes and offers so far; while it is 0, the log has nothing of this transaction
	Began time.Time // waits that are excused move it on

	setback  Setback // that the transaction has yet to back off from; 0 if there is none
	jitter   float64 // the share of the longest backoff that it waits
	races    int     // number of lost races
	failures int     // consecutive failures of the store; without a budget, lost races count too
	backoffs int     // waits in a row because the store failed; each may be twice as long as the last

	losingSince time.Time // when it first found a version taken; zero if it hasn't
	claimed     bool      // it has made a claim
	calls       int       // of its version, if that counts as a turn
	polled      time.Time // when it last began to poll the log
	offer       offerWait
}

// SetBack records why the transaction needs another attempt. random is at least 0 and less than 1.
func (a *Attempts) SetBack(s Setback, random float64) {
	a.setback = s
	a.jitter = random
	a.failures++
	a.backoffs++
	if s == LostRace {
		a.races++
		a.backoffs = 0
	}
	if (s == LostRace || s == StoreBusy) && a.Budget > 0 { // the transaction is only queueing
		a.failures = 0
	}
}

func (a *Attempts) forgetSetback() { a.setback = 0 }

// ResetBackoff records that the store has answered, so that the wait after its next failure is short again.
func (a *Attempts) ResetBackoff() { a.backoffs = 0 }

// Excuse keeps some time from counting against the budget.
func (a *Attempts) Excuse(took time.Duration) { a.Began = a.Began.Add(took) }

// Waited records how long a wait has taken, with its requests.
func (a *Attempts) Waited(s Step, took time.Duration) {
	if s.excused() {
		a.Excuse(took)
	}
	if s.excused() || s.For == ForClaims { // collectors have waited, too
		a.offer.heard = a.offer.heard.Add(took)
		a.offer.began = a.offer.began.Add(took)
	}
}

// nextPoll returns the time until the log is polled again.
func (a *Attempts) nextPoll(now time.Time) time.Duration {
	sleep := remainder(minPoll, a.polled, now)
	a.polled = now.Add(sleep)
	return sleep
}

// Races returns the number of lost races.
func (a *Attempts) Races() int { return a.races }

func (a *Attempts) spent(now time.Time) bool { return a.Budget > 0 && now.Sub(a.Began) >= a.Budget }

func (a *Attempts) goesByBudget() bool { return a.Budget > 0 && a.setback != Failure }

// exhausted reports whether the last setback was one too many.
func (a *Attempts) exhausted(now time.Time) bool {
	switch {
	case a.setback == 0:
		return false
	case a.goesByBudget():
		return a.spent(now)
	}
	return a.failures > a.Retries
}

// backsOff reports whether a wait is due. After the first lost race, the next version was free a moment ago. After
// more, there are rivals that need room, unless they have been asked to wait.
func (a *Attempts) backsOff(v View) bool {
	if a.setback == LostRace {
		return a.races > 1 && (!v.HasClaim || a.MinWait > 0)
	}
	return a.setback != 0
}

// backoff returns the length of that wait. It doesn't grow with lost races, which show that the store works.
func (a *Attempts) backoff(trip time.Duration, now time.Time) time.Duration {
	ceiling := retry.Backoff(a.backoffs, cmp.Or(a.MinWait, firstFailureWait), a.MaxWait)
	if a.setback == LostRace {
		ceiling = min(max(raceWaits*trip, cmp.Or(a.MinWait, minPoll)), a.MaxWait)
	}
	wait := time.Duration(a.jitter * float64(ceiling))
	if a.goesByBudget() {
		wait = min(wait, a.Budget-now.Sub(a.Began))
	}
	return wait
}
