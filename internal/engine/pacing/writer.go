package pacing

import (
	"sync"
	"time"
)

const (
	// LookEvery is after how many commits a writer looks for claims, if it may be in somebody's way.
	LookEvery = 8
	// rivalsStay is for how long after a lost race a writer assumes that it has rivals.
	rivalsStay = 15 * time.Second
	// minTrip is the least round trip that timeouts assume. On a local disk, they would expire while another writer
	// waits for a processor.
	minTrip = 20 * time.Millisecond
)

// A Writer is what one committer remembers of its rivals. It is safe for concurrent use.
type Writer struct {
	name string

	mu       sync.Mutex
	trip     time.Duration // a moving average; 0 until the first request
	lostAt   time.Time     // when it last lost a race
	alone    int           // versions since it has lost a race or collected offers
	unlooked int           // commits since it last began to look for claims
	interval Interval      // the last that it has waited for, by its own clock
	rest     Rest
	turns    Rotation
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

// Committing records that a commit begins, and reports whether the writer looks for claims beside it. inTheWay says
// that others may be losing to this commit. They may be losing to any commit of a writer with rivals or long runs.
func (w *Writer) Committing(inTheWay bool, now time.Time) (look bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unlooked++
	look = w.unlooked >= LookEvery && (inTheWay || w.rest.EndsLongRun() || w.hasRivals(now))
	if look {
		w.unlooked = 0
	}
	return look
}

// Looking records that a look for claims begins.
func (w *Writer) Looking() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unlooked = 0
}

// LookAgain makes the next commit look for claims.
func (w *Writer) LookAgain() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unlooked = LookEvery
}

// SetBack records why a transaction needs another attempt. random is at least 0 and less than 1.
func (w *Writer) SetBack(a *Attempts, s Setback, now time.Time, random float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a.note(s, random)
	if s == LostRace {
		w.lostAt = now
	}
}

func (w *Writer) hasRivals(now time.Time) bool { return now.Sub(w.lostAt) < rivalsStay }

// Won records that a transaction has a version of its own, and reports whether the writer now looks for offers.
func (w *Writer) Won(a *Attempts, now time.Time) (collect bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var waited time.Duration
	if a.races > 0 {
		waited = now.Sub(a.Began)
		w.alone = 0
	}
	w.alone++
	w.rest.End(now, a.Duration(), waited)
	if a.isTurn {
		w.turns.Wrote(now)
	}
	return w.expectsOffers(a)
}

// Saw records a signed version, of any writer. Versions must be told in their order.
func (w *Writer) Saw(s Signature, now time.Time) { w.turns.Saw(s, w.name, now) }

// Sign returns the signature of a version that counts as a turn, if that needs one.
func (w *Writer) Sign(a *Attempts, calls int, now time.Time) (s Signature, signs bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	a.isTurn = true
	return w.turns.Sign(w.name, calls, w.hasRivals(now), now)
}

// OthersTakeTurns reports whether another writer has asked for a turn.
func (w *Writer) OthersTakeTurns() bool { return w.turns.HasOthers(w.name) }
