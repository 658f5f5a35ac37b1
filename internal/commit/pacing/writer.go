package pacing

import (
	"cmp"
	"sync"
	"time"
)

const (
	// Memory is for how long a writer goes by what it has noticed, such as a rival.
	Memory = 15 * time.Second
	// minTrip is the least round trip that timeouts assume. On a local disk, they would expire while another writer
	// waits for a processor.
	minTrip = 20 * time.Millisecond
)

// A Writer is what one committer remembers of its rivals. It is safe for concurrent use.
type Writer struct {
	name string

	mu        sync.Mutex
	trip      time.Duration // a moving average; 0 until the first request
	interval  Interval      // the last that it has waited for, by its own clock
	sincePoll int           // commits since it last began to poll for claims
	turns     rotation
	clashes   clashes

	wonAt       time.Time // when it last got a version of its own
	neededClaim bool      // for that version
	streak      int       // versions since it has lost a race, or left a gap of busyTrips
	alone       int       // versions since it has lost a race, or collected offers

	contendedAt time.Time // when it last lost a race, or collected offers
	losingSince time.Time // when it first lost after its last success; zero if it hasn't
}

// NewWriter returns a writer that has met no other. No other writer of the table may have its name.
func NewWriter(name string) *Writer { return &Writer{name: name} }

// Name identifies the writer in the versions that it collects or signs.
func (w *Writer) Name() string { return w.name }

// Measured records the duration of a request. A single slow one changes little.
func (w *Writer) Measured(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.trip <= 0 {
		w.trip = d
	}
	w.trip += (min(d, 2*w.trip) - w.trip) / 8
}

// Trip returns the time of a round trip to the store. It is never 0.
func (w *Writer) Trip() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(w.trip, minPoll)
}

// Timeout converts a number of round trips to a time after which to give up on others.
func (w *Writer) Timeout(trips float64) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.timeout(trips)
}

func (w *Writer) timeout(trips float64) time.Duration {
	return time.Duration(trips * float64(max(w.trip, minTrip)))
}

// lately reports whether a writer still goes by something that it noticed at some time.
func lately(t, now time.Time) bool { return now.Sub(t).Abs() < Memory }

// Lost records that the version of a write was taken.
func (w *Writer) Lost(a *Attempts, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isRedo := a.Began.Sub(w.contendedAt) < w.timeout(2*turnTrips)
	if w.losingSince.IsZero() || !isRedo {
		w.losingSince = now
	}
	a.losingSince = cmp.Or(a.losingSince, now)
	w.contendedAt = now
	w.streak, w.alone = 0, 0
}

// Won records that a transaction has a version of its own, and reports whether the writer now polls for offers.
func (w *Writer) Won(a *Attempts, now time.Time) (collect bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.Began.Sub(w.wonAt) >= busyTrips*w.trip {
		w.streak = 0
	}
	w.streak++
	w.alone++
	w.losingSince = time.Time{}
	w.wonAt = now
	w.neededClaim = a.claimed
	if a.calls > 0 {
		w.turns.took(a.calls, now)
	}
	return w.expectsOffers(a, now)
}
