package pacing

import "time"

// A Step is what a writer does next. After that, it asks again.
type Step struct {
	Act Act

	// A wait is a sleep, followed by the requests that show whether its reason is gone.
	For        Reason
	Sleep      time.Duration
	PollClaims bool          // list the claims
	Follow     bool          // read the new versions
	Limit      time.Duration // of these requests; 0 means none
	InLine     bool          // the time doesn't count against the [Tenure] of the writer's own claim
}

// An Act is the kind of a step.
type Act uint8

// These are all acts.
const (
	Write   Act = iota // the next version; calls that are gathering become a group first
	Check              // the transaction against the versions that it doesn't know
	Offer              // the transaction to a collector; if it is offered already, store the offer's file
	Collect            // the offers, in the place of a collector that doesn't answer
	Claim              // the log
	Wait
	GiveUp
)

// A Reason says what a writer waits for.
type Reason uint8

// These are all reasons.
const (
	ForBackoff Reason = iota + 1
	ForTurn
	ForInterval
	ForClaims
	ForPause
	ForDecision // of an offer, by another process
	ForRound    // of this process's collector, however long it takes
)

// excused reports whether the table has asked for the wait, so that it doesn't count against a budget.
func (s Step) excused() bool { return s.For == ForInterval || s.For == ForPause }
