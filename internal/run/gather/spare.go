package gather

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
)

// StalledAfter is how long a group may hold up other calls. It is far longer than a healthy group takes. A group may
// hang for most of an hour, because a lost upload looks like a slow one.
const StalledAfter = time.Minute

// commit commits the current group. If that stalls, the calls behind it move to the spare queue.
func (q *Queue[T]) commit(group []T) Outcome[T] {
	if q.Spare != nil {
		defer alarm.AfterFunc(StalledAfter, q.divertWaiting).Stop()
	}
	return q.Commit(group)
}

func (q *Queue[T]) divertWaiting() {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := q.waiting
	q.waiting = nil
	for _, call := range waiting {
		if !q.divert(call) {
			q.waiting = append(q.waiting, call)
		}
	}
}

// divert adds a call to the spare queue if it belongs there, and reports whether it did. A call stays in this queue
// until its predecessors here are done. Then it follows those in the spare queue, also after the stall. The caller
// holds mu, and q.waiting has only earlier calls.
func (q *Queue[T]) divert(call T) bool {
	if q.Spare == nil {
		return false
	}
	precedes := func(earlier T) bool { return q.InOrder(earlier, call) }
	q.Spare.mu.Lock()
	follows := q.Spare.has(precedes)
	q.Spare.mu.Unlock()
	stalled := len(q.current) > 0 && time.Since(q.began) >= StalledAfter
	return (stalled || follows) && !q.has(precedes) && q.Spare.Join(call)
}

// has reports whether a matching call waits or is being committed. The caller holds mu.
func (q *Queue[T]) has(matches func(T) bool) bool {
	for _, calls := range [][]T{q.current, q.members, q.leftOut, q.waiting} {
		if slices.ContainsFunc(calls, matches) {
			return true
		}
	}
	return false
}
