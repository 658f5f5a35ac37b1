// Package backlog keeps the commits after a checkpoint within what the index of files can hold.
//
//	index ── SetTail ──► Meter ── Urgent ──► schedule: write a checkpoint now, without a pause
//	schedule ── Begin, End ──┘└── Wait ──► committer: backpressure while that checkpoint runs
//
// The index holds the commits that a checkpoint covers until that checkpoint ends, and also those that arrive
// meanwhile. So during one checkpoint, writers may fill a third of its room. The last third is for the time in which
// the index loads the checkpoint. That makes a rate, which is level if checkpoints take about the same time.
//
// Invariants:
//
//  1. Writers wait only while a checkpoint of this process is running, and only if the one before it didn't fail.
//  2. A call waits once, for at most maxWait.
//  3. The meter affects only speed.
package backlog

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

const (
	// urgentShare is the share of the room, as a divisor, from which a tail needs a checkpoint at once.
	urgentShare = 4
	// fillShare is the share of the room, as a divisor, that writers may fill during one checkpoint.
	fillShare = 3
	// burst is how far writers may get ahead of their rate. Callers that one version has answered return together.
	burst = time.Second
	// maxWait limits the wait of a call.
	maxWait = 5 * time.Second
	// A checkpoint counts as stopped after minStall, and after stallFactor times the duration of the last one.
	minStall    = 10 * time.Minute
	stallFactor = 3
)

// LeastRoom is the room that any index is taken to have, in bytes. Reading so short a tail again costs less than
// checkpoints and waits would. Tests lower it.
var LeastRoom int64 = 8 << 20

// EntryBytes is about how much memory an index needs for the key of a file, and again for the place of its add.
const EntryBytes = 100

// Weight returns the memory that some file actions take in an index at most, without their text and their bounds.
func Weight(adds, removes int) int64 { return EntryBytes * (2*int64(adds) + int64(removes)) }

// A Tail describes the commits that an index has applied to its checkpoint. The zero Tail means that there is no index.
type Tail struct {
	Checkpoint, Version int64
	Weight              int64 // of all these commits
	Room                int64 // the weight that the index can hold
}

// urgent is [Meter.Urgent]. The index may not have loaded the checkpoint yet, so only a share of its commits counts.
func (t Tail) urgent(checkpoint int64) bool {
	after := t.Version - max(checkpoint, t.Checkpoint)
	if after <= 0 {
		return false
	}
	return t.Weight/(t.Version-t.Checkpoint)*after >= t.Room/urgentShare
}

// A Meter connects the index, the schedule and the committers of one log. It is safe for concurrent use.
type Meter struct {
	limit atomic.Pointer[budget.Shared] // may be nil

	mu      sync.Mutex
	tail    Tail
	running *Run          // nil unless writers may have to wait
	took    time.Duration // the last checkpoint that succeeded
	failed  bool          // the last checkpoint
	warn    func(string)  // may be nil
}

// A Run is a checkpoint that is being written.
type Run struct {
	previous int64 // the version of the checkpoint before it
	began    time.Time
	ended    chan struct{}
	paidAt   time.Time // when the rate allows for all calls so far; protected by Meter.mu
}

// SetTail records the state of the index.
func (m *Meter) SetTail(t Tail) {
	t.Room = max(t.Room, LeastRoom)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tail = t
}

// Urgent reports whether the commits after the checkpoint of a version need another one at once.
func (m *Meter) Urgent(checkpoint int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tail.urgent(checkpoint)
}

// Begin records the start of a checkpoint. previous is the version of the one before it.
func (m *Meter) Begin(previous int64) *Run {
	r := &Run{previous: previous, began: time.Now(), ended: make(chan struct{})}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.failed {
		m.running = r
	}
	return r
}

// End records the end of a checkpoint, and releases the writers that wait for it.
func (m *Meter) End(r *Run, succeeded bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	close(r.ended)
	m.running = nil
	m.warn = nil
	m.failed = !succeeded
	if succeeded {
		m.took = time.Since(r.began)
	}
}

// OnWait sets a function that gets the reason when a writer first waits for the current checkpoint.
func (m *Meter) OnWait(warn func(reason string)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.warn = warn
}

var forCheckpoint = holdup.Cause{Kind: holdup.Maintenance, Text: "maintenance (checkpoints can't keep up)"}

// Wait delays a transaction of some weight until the rate allows for the ones before it. It returns how long it has
// waited. The transaction counts only after its wait, so calls that wait together go on together, and share a version.
func (m *Meter) Wait(ctx context.Context, weight int64) (waited time.Duration, err error) {
	r, delay := m.delay()
	if r == nil || weight == 0 {
		return 0, nil
	}
	if delay > 0 {
		began := time.Now()
		m.explain(r)
		defer holdup.For(ctx, forCheckpoint).End()
		select {
		case <-time.After(delay):
		case <-r.ended:
		case <-ctx.Done():
			return time.Since(began), ctx.Err()
		}
		waited = time.Since(began)
	}
	m.charge(r, weight)
	return waited, nil
}

// delay returns the checkpoint that limits the rate, or nil, and how long a call has to wait.
func (m *Meter) delay() (*Run, time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.running
	if r == nil || !m.tail.urgent(r.previous) || time.Since(r.began) > max(minStall, stallFactor*m.took) {
		return nil, 0
	}
	return r, time.Until(r.paidAt)
}

// expected returns how long a checkpoint takes. If it is late, the rate falls gradually. The caller holds mu.
func (m *Meter) expected(r *Run) time.Duration { return max(m.took, time.Since(r.began)) }

// charge makes later calls wait for the time that a weight takes at the allowed rate.
func (m *Meter) charge(r *Run, weight int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	share := min(float64(weight)*fillShare/float64(m.tail.Room), 1)
	owed := max(time.Until(r.paidAt), -burst) + time.Duration(share*float64(m.expected(r)))
	r.paidAt = time.Now().Add(min(owed, maxWait))
}

// explain tells the operator why writers wait, once for each checkpoint.
func (m *Meter) explain(r *Run) {
	m.mu.Lock()
	warn := m.warn
	m.warn = nil
	takes := m.expected(r)
	m.mu.Unlock()
	if warn != nil {
		warn(fmt.Sprintf("writers are slowed down, because a checkpoint takes %v or more, and the index can't hold "+
			"the commits of that time: raise IndexOptions.MaxBytes or a table's MaxFileBytes, or set a larger "+
			"SharedLimit, or make checkpoints cheaper with delta.checkpointPolicy=v2 or a shorter "+
			"delta.deletedFileRetentionDuration",
			takes.Round(time.Second)))
	}
}
