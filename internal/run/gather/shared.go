package gather

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
)

// The callers of a group have different deadlines. One that leaves must get its answer in time, and the others must
// still get a definite outcome:
//
//	a caller's context ends ── LeaveDelay ──► the context of the work ends
//	                                            ├─ no commit is being written: the group begins again without the caller
//	                                            └─ one is: the caller is told that its outcome is unknown, and the work
//	                                               stays for the others. If that write loses, it is not repeated, and
//	                                               the group begins again without the caller

// LeaveDelay is how long a group goes on after the context of one of its callers has ended. Most groups are done by
// then, and beginning again for each caller that leaves would starve the others. Callers are promised an answer
// within a second, and the work needs a moment to stop.
const LeaveDelay = 990 * time.Millisecond

// LeaveBefore removes a call whose context has ended, unless answered is closed first. If the call's group has begun,
// it keeps trying, because a group that is split puts calls back.
func (q *Queue[T]) LeaveBefore(call T, answered <-chan struct{}) bool {
	for !q.Leave(call) {
		select {
		case <-answered:
			return false
		case <-time.After(LeaveDelay):
		}
	}
	return true
}

// shared is the state of work that is done for several callers.
type shared struct {
	life    context.Context
	left    chan int // the positions of callers whose contexts have ended; has room for all
	waiting int      // callers that have not been told
	tell    func(caller int, unknown error)
}

type sharedKey struct{ host.Private }

// Share returns the context for the work of a group. It has the values of the first caller's context. It ends
// LeaveDelay after the first of the callers' contexts, or with the last of them, or with life. [Stay] calls tell for
// each caller that leaves while a commit is being written. Call stop after the work.
func Share(
	life context.Context, callers []context.Context, tell func(caller int, unknown error),
) (_ context.Context, stop func()) {
	parent := callers[0]
	if len(callers) > 1 {
		parent = context.WithoutCancel(parent)
	}
	s := &shared{life: life, left: make(chan int, len(callers)), waiting: len(callers), tell: tell}
	work, cancel := context.WithCancel(context.WithValue(parent, sharedKey{}, s))
	stops := []func() bool{context.AfterFunc(life, cancel)}
	var ended atomic.Int64
	for i, caller := range callers {
		stops = append(stops, context.AfterFunc(caller, func() {
			s.left <- i
			switch n := ended.Add(1); {
			case len(callers) == 1: // the work ends with its parent, and has the parent's error
			case n == int64(len(callers)):
				cancel()
			case n == 1:
				_ = retry.Machine.Sleep(work, LeaveDelay) // fails only if the work has ended
				cancel()
			}
		}))
	}
	return work, func() {
		for _, stop := range stops {
			stop()
		}
		cancel()
	}
}

// Stay is for a committer whose caller's context has ended while its commit was being written. If that context is from
// [Share], Stay passes unknown on to the callers that leave, and waits until decided is closed. It returns false if
// nobody waits for the decision any more. The last caller is not told, because it gets the result of the work.
func Stay(ctx context.Context, unknown error, decided <-chan struct{}) bool {
	s, _ := ctx.Value(sharedKey{}).(*shared)
	for s != nil && s.waiting > 0 {
		select {
		case <-decided:
			return true
		case <-s.life.Done():
			return false
		case caller := <-s.left:
			s.waiting--
			if s.waiting > 0 {
				s.tell(caller, unknown)
			}
		}
	}
	return false
}
