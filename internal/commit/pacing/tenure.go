package pacing

import (
	"time"

	"github.com/deltaskip/deltaskip/internal/run/retry"
)

const (
	// A writer that is first in line and still loses has a rival that doesn't poll for claims, such as Spark. It must
	// not hold up the writers that do. So it gives up its claim after MaxFirst, or after attemptsAsFirst attempts if
	// these take longer. A change of rows gives it up after maxLosses at the latest.
	MaxFirst        = 30 * time.Second
	attemptsAsFirst = 3
	maxLosses       = 3 * PollClaimsEvery

	// Changes of the same process wait for a claim on rows only for a limited time, the window. It covers the attempt
	// that they have made fail, one more attempt, and the requests in between.
	AttemptsPerWindow = 3
	minWindow         = 250 * time.Millisecond
)

// A Tenure decides for how long a writer keeps its claim.
type Tenure struct {
	OnRows  bool // the claim is that of a change of rows
	Endless bool // the claim is a pause

	first      time.Time     // since when it has waited for no other claim
	losses     int           // since then
	attempt    time.Duration // the longest so far
	window     time.Duration // 0 while it holds no changes of its own process
	windowEnds time.Time
}

// Raised records that the claim is made.
func (t *Tenure) Raised(now time.Time) { t.first = now }

// Waited records that the writer has waited in line.
func (t *Tenure) Waited(now time.Time) {
	t.first = now
	t.losses = 0
}

// Lost records a lost attempt.
func (t *Tenure) Lost(loss retry.Loss) {
	t.losses++
	t.attempt = max(t.attempt, loss.Took)
	if t.OnRows && t.losses > 1 && t.window == 0 && !loss.Foreign { // the line alone hasn't helped
		t.window = max(AttemptsPerWindow*loss.Took, minWindow)
	}
}

// Hopeless reports whether the writer has lost so often that its rival can't be one that heeds claims.
func (t *Tenure) Hopeless() bool { return t.losses > maxLosses }

// Over reports whether the claim has been first in line for too long.
func (t *Tenure) Over(now time.Time) bool {
	return !t.Endless && now.Sub(t.first) >= max(MaxFirst, attemptsAsFirst*t.attempt)
}

// EnterWindow returns how long a change of the same process waits for the claim. If a window hasn't helped, changes go
// on for as long before the next one begins.
func (t *Tenure) EnterWindow(now time.Time) time.Duration {
	if t.window > 0 && now.After(t.windowEnds.Add(t.window)) {
		t.windowEnds = now.Add(t.window)
	}
	return max(t.windowEnds.Sub(now), 0)
}
