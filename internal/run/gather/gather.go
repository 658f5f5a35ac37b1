// Package gather is the queue in which calls wait to be committed together. Commits, changes of rows, collected appends
// and lookups each have a [Queue], and say which calls fit together and what Commit does. For lookups it only reads.
//
//	Join ──► waiting ──► Group.Admit ──► linger ──► Commit ──► Outcome.Answer
//	            ▲                                      │
//	            └── the second half, or Outcome.Again ─┘
//
// One group is committed at a time. So under load, groups become larger instead of more. [Share] lets a caller leave a
// group that has begun. If a group hangs, the calls behind it can move to a spare queue.
//
// Calls that only need the same read, such as a poll of the log, share it through [Reads].
//
// Invariants:
//
//  1. A call is in one group at a time. After Leave has returned true, it is in none.
//  2. Admit sees calls in order of arrival. Calls that were left out or put back come first in the next group.
//  3. Only one goroutine at a time calls Begin and Commit. It ends when no call waits.
package gather

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/retry"
)

// A Queue gathers calls. Set Begin and Commit before the first Join. It is safe for concurrent use.
type Queue[T comparable] struct {
	Begin  func() Group[T] // is called for each new group
	Commit func(group []T) Outcome[T]
	Clock  retry.Clock // nil means the machine's

	// Spare takes the calls that would wait behind a stalled group. It may be nil. Use it only through this queue.
	Spare *Queue[T]
	// InOrder reports whether two calls must keep their order. A queue with a spare needs it, and its groups must leave
	// out the later of two such calls.
	InOrder func(a, b T) bool

	mu      sync.Mutex
	waiting []T           // Admit has yet to see them
	members []T           // of the group that is forming
	leftOut []T           // of that group
	current []T           // of the group that is being committed
	began   time.Time     // when that group began
	since   time.Time     // when the oldest call arrived
	wake    chan struct{} // receives something when a call joins or the queue is closed
	idle    chan struct{} // closed when the serving goroutine ends; nil if there is none
	hurried bool          // the next group waits for no further calls
	closed  bool

	returning returning // only the serving goroutine uses it
}

// A Group says which calls may be committed together.
type Group[T any] struct {
	// Admit reports whether a call joins the group. It must admit the first one. If it reports that the group is
	// complete, the group waits for no further calls. It must not use the queue.
	Admit func(call T) (joins, complete bool)
	// Delay is how long the oldest call waits for others, unless Hurry is closed. With 0, a group waits only for the
	// callers of the last one.
	Delay time.Duration
	Hurry <-chan struct{}
}

// An Outcome is what became of a group.
type Outcome[T any] struct {
	// Split says that one call may have made the group fail. The queue then commits the first half, and puts the second
	// half back. So a bad call ends up alone. Split needs at least two calls.
	Split bool
	Again []T           // calls of the group that go to the end of the queue
	Took  time.Duration // how long the commit took; 0 means that the next group doesn't wait for these callers
	// Away is how long these callers work before they can call again. The next group waits for them that long.
	Away time.Duration
	// Answer lets the callers go on. The queue calls it when it has counted them. It may be nil.
	Answer func()
}

// Join adds calls to the queue, so that Admit sees them together. It returns false if the queue is closed.
func (q *Queue[T]) Join(calls ...T) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	for _, call := range calls {
		if q.divert(call) {
			continue
		}
		if len(q.waiting)+len(q.members)+len(q.leftOut) == 0 {
			q.since = q.clock().Now()
		}
		q.waiting = append(q.waiting, call)
		if q.idle == nil {
			q.idle = make(chan struct{})
			q.wake = make(chan struct{}, 1)
			go q.serve()
		}
		q.signal()
	}
	return true
}

// Leave removes a call from the queue. It returns false if the call's group has begun to commit.
func (q *Queue[T]) Leave(call T) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, list := range []*[]T{&q.waiting, &q.members, &q.leftOut} {
		if i := slices.Index(*list, call); i >= 0 {
			*list = slices.Delete(*list, i, i+1)
			return true
		}
	}
	return q.Spare != nil && q.Spare.Leave(call)
}

// Hurry ends the delay of the next group, unless the call's own group has begun.
func (q *Queue[T]) Hurry(call T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if slices.Contains(q.waiting, call) || slices.Contains(q.members, call) || slices.Contains(q.leftOut, call) {
		q.hurried = true
		q.signal()
	} else if q.Spare != nil {
		q.Spare.Hurry(call)
	}
}

// Close refuses new calls, and waits until the others have their answers.
func (q *Queue[T]) Close() {
	q.mu.Lock()
	q.closed = true
	q.signal()
	idle := q.idle
	q.mu.Unlock()
	if idle != nil {
		<-idle
	}
	if q.Spare != nil {
		q.Spare.Close()
	}
}

func (q *Queue[T]) clock() retry.Clock { return cmp.Or(q.Clock, retry.Machine) }

// signal wakes the serving goroutine. The caller holds mu.
func (q *Queue[T]) signal() {
	select {
	case q.wake <- struct{}{}:
	default: // it knows already, or there is none
	}
}

// serve commits one group after the other, until no call waits.
func (q *Queue[T]) serve() {
	for q.stillBusy() {
		group := q.nextGroup()
		if len(group) == 0 { // all of its callers have left
			continue
		}
		outcome := q.commit(group)
		for outcome.Split {
			group = q.halve()
			outcome = q.commit(group)
		}
		waiting := q.rejoin(outcome.Again)
		q.returning.note(waiting+len(group)-len(outcome.Again), outcome.Took, outcome.Away, q.clock().Now())
		if outcome.Answer != nil {
			outcome.Answer()
		}
	}
}

// stillBusy reports whether a call waits. If none does, the queue is idle afterwards.
func (q *Queue[T]) stillBusy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) > 0 {
		return true
	}
	close(q.idle)
	q.idle = nil
	return false
}

// halve puts the second half of the current group back at the head of the queue, and returns the first half.
func (q *Queue[T]) halve() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	half := len(q.current) / 2
	q.waiting = slices.Concat(q.current[half:], q.waiting)
	q.since = time.Time{} // they have had their delay
	q.current = q.current[:half]
	q.began = time.Now()
	return q.current
}

// rejoin ends the current group, adds calls to the end of the queue, and returns how many calls wait. At its head, they
// could keep calls that don't fit with them waiting for ever.
func (q *Queue[T]) rejoin(calls []T) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.current = nil
	q.waiting = append(q.waiting, calls...)
	return len(q.waiting)
}

// nextGroup forms a group, and takes it out of the queue.
func (q *Queue[T]) nextGroup() []T {
	g := q.Begin()
	if g.Delay > 0 {
		q.mu.Lock()
		waited := q.clock().Now().Sub(q.since)
		q.mu.Unlock()
		q.fill(g, g.Delay-max(waited, 0), 0)
	} else {
		q.linger(g)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.current = q.members
	q.began = time.Now()
	q.waiting = append(q.leftOut, q.waiting...)
	q.members = nil
	q.leftOut = nil
	q.hurried = false
	return q.current
}

// linger lets a group wait for the callers of the last one, as long as they keep arriving.
func (q *Queue[T]) linger(g Group[T]) {
	away, gap, callers := q.returning.expected(q.clock().Now())
	before := 0
	for range maxGaps {
		arrived, complete := q.fill(g, away+gap, callers)
		away = 0
		if complete || arrived == before {
			return
		}
		before = arrived
	}
}

// fill admits calls to a group for at most the given time, or until enough calls have arrived; 0 means no such number.
// It returns how many have arrived, and whether the group is complete.
func (q *Queue[T]) fill(g Group[T], limit time.Duration, enough int) (arrived int, complete bool) {
	arrived, complete = q.admit(g, enough)
	if complete || limit <= 0 {
		return arrived, true
	}
	ctx, cancel := context.WithCancel(context.Background())
	passed := make(chan struct{})
	go func() {
		defer close(passed)
		_ = q.clock().Sleep(ctx, limit) // fails only if ctx ends
	}()
	defer func() {
		cancel()
		<-passed
	}()
	for !complete {
		select {
		case <-q.wake:
			arrived, complete = q.admit(g, enough)
		case <-g.Hurry:
			arrived, _ = q.admit(g, enough)
			return arrived, true
		case <-passed:
			return q.admit(g, enough)
		}
	}
	return arrived, true
}

// admit shows the calls that wait to a group. Its results are those of fill.
func (q *Queue[T]) admit(g Group[T], enough int) (arrived int, complete bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := q.waiting
	q.waiting = nil
	for _, call := range waiting {
		if q.divert(call) { // it had predecessors in both queues, and only those in the spare queue are left
			continue
		}
		joins, full := g.Admit(call)
		if joins {
			q.members = append(q.members, call)
		} else {
			q.leftOut = append(q.leftOut, call)
		}
		complete = complete || full
	}
	arrived = len(q.members) + len(q.leftOut)
	return arrived, complete || q.hurried || q.closed || enough > 0 && arrived >= enough
}

// Callers that got their answers together come back together: at once, or after they have read or written their next
// rows. If the first one were committed alone, all others would wait for two commits. So a group that begins within
// returnCommits commits of the last one waits until all callers are back, or until none has come for a gap. A gap is a
// share of the time that the last commit took.
const (
	returnCommits = 4
	gapShare      = 16
	maxGaps       = 8
	// Timers are not exact enough for shorter gaps, and such commits are fast anyway.
	minGap = 100 * time.Microsecond
	maxGap = 50 * time.Millisecond
)

// returning describes the callers that are likely to call again.
type returning struct {
	last    int // members of the last group, and the calls that it left in the queue
	callers int // the larger number of the last two groups, because callers may alternate
	took    time.Duration
	away    time.Duration
	ended   time.Time
}

func (r *returning) note(callers int, took, away time.Duration, now time.Time) {
	*r = returning{last: callers, callers: max(callers, r.last), took: took, away: away, ended: now}
}

// expected returns how many callers a group waits for, how long they are still away, and how long it waits for each
// next one after that.
func (r *returning) expected(now time.Time) (away, gap time.Duration, callers int) {
	gap = min(r.took/gapShare, maxGap)
	since := now.Sub(r.ended)
	if gap < minGap || since < 0 || since > returnCommits*r.took {
		return 0, 0, 0
	}
	return max(r.away-since, 0), gap, r.callers
}
