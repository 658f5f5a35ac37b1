package gather

import (
	"sync"
	"time"
)

// An Absence learns [Outcome].Away for callers that don't tell it. Without that time, callers that work for a moment
// between two calls form two groups, and each call waits for two commits. The zero value works. It is safe for
// concurrent use.
type Absence struct {
	mu       sync.Mutex
	ended    time.Time     // of the last group
	limit    time.Duration // a longer wait would cost more than it saves
	answered int           // callers of that group
	back     int           // calls within the limit
	latest   time.Duration // from the group's end to the last of these
	away     time.Duration
}

// leastSample is the size of the smallest group whose callers can be told from calls that arrive by chance.
const leastSample = 16

// Called records a call.
func (a *Absence) Called(now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if since := now.Sub(a.ended); since < a.limit && a.back < a.answered {
		a.back++
		a.latest = since
	}
}

// Answered records the end of a group, and returns for how long its callers are likely to be away.
func (a *Absence) Answered(callers int, took time.Duration, now time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.answered < leastSample && callers < leastSample:
		a.away = 0
	case a.answered < leastSample:
	case 8*a.back >= 7*a.answered: // of calls that arrive by chance, half come within the limit
		a.away = a.latest
	default:
		a.away = 0
	}
	a.ended = now
	a.limit = took / 2
	a.answered = callers
	a.back = 0
	return a.away
}
