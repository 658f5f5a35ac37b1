package transact

import (
	"context"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// A call is one stay of a request or a transaction in the queue. Once it is answered, its caller goes on, and the queue
// changes nothing that the call points to.
type call struct {
	request *request     // nil for a transaction
	t       *transaction // nil for a request

	ctx         context.Context
	budget      *retry.Budget
	options     Options         // without Actions; all calls of a group have the same
	actions     []action.Action // numbered batches
	apps        []string        // their applications; a caller that has left may change its actions
	rows, bytes int64
	predicates  int
	preparing   time.Duration // how long the caller has worked before it joined
	slow        bool          // its function is slow, so its caller is not back soon
	nested      bool          // a transaction's function makes the call, and may have reserved its rows

	reservation *reservation // its own; may be nil
	heldBy      *reservation // of another call; nil unless the call has to wait for it

	reruns chan *rerun   // has room for one; nil for a request
	done   chan struct{} // is closed when the call has its answer
	answer answer
}

// An answer is the outcome of one step of a call. It is final unless it names another route.
type answer struct {
	route route
	Result
	err error
}

// A route says where a call goes on. Unless it is final, nothing was committed for the call.
type route uint8

const (
	final        route = iota // the program gets the result and the error
	backToCaller              // a transaction takes its next step, and a request is carried out alone
	held                      // the caller waits for a reservation, and then joins the queue again
	nextGroup                 // the call goes to the end of the queue; its caller isn't told
	sameGroup                 // its group begins again at once; its caller isn't told
	afterGroup                // it begins again when the rest of its group has committed; its caller isn't told
)

// goOn is the answer of a step after which the caller takes another.
var goOn = answer{route: backToCaller}

// newCall must be called by the caller's goroutine.
func (q *Queue) newCall(ctx context.Context, o Options, actions []action.Action, budget *retry.Budget) *call {
	o.Actions = nil
	c := &call{ctx: ctx, budget: budget, options: o, actions: actions, nested: q.target.Table.NoteCall()}
	for _, a := range actions {
		if txn, _ := a.(*action.Txn); txn != nil {
			c.apps = append(c.apps, txn.AppID)
		}
	}
	return c
}

// sharesApp reports whether two calls have numbered batches of the same application.
func (c *call) sharesApp(other *call) bool {
	return slices.ContainsFunc(c.apps, func(app string) bool { return slices.Contains(other.apps, app) })
}

// A callKind is what all calls of a group have in common. Streams judge a version as a whole: Spark's
// skipChangeCommits skips it if it removes a file. So appended rows never share a version with changes. Package
// conflict has the same rule for the transactions that it joins.
type callKind uint8

const (
	byKeys       callKind = iota // an upsert or a delete by keys
	changesRows                  // a transaction that upserts, updates or deletes
	appendsAfter                 // a transaction that reads, and only appends
	appendsBlind                 // the same without reads. Other engines may then ignore the version in their checks
)

// kind returns the kind of a call. That of a transaction follows from its last run.
func (c *call) kind() callKind {
	switch {
	case c.t == nil:
		return byKeys
	case len(c.t.tx.own.Removes) > 0:
		return changesRows
	case len(c.t.tx.reads) > 0:
		return appendsAfter
	}
	return appendsBlind
}

// answered reports whether the call has its answer.
func (c *call) answered() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// reply answers the call, unless its caller has left with an earlier answer.
func (c *call) reply(a answer) {
	if !c.answered() {
		a.err = live.WithCause(c.ctx, a.err)
		c.answer = a
		close(c.done)
	}
}

func (c *call) canceled() answer { return answer{err: change.NotCommitted(c.ctx)} }

// await returns the queue's answer to a call, and releases the call's reservation. The route is held only if the call
// has spent its budget while it was held back.
func (q *Queue) await(c *call) answer {
	defer func() { c.reservation.release() }()
	for {
		a := q.stay(c)
		if a.route != held {
			return a
		}
		_ = q.reservations.wait(c.ctx, c.heldBy.released, c.budget) // a queue that closes waits for the call
		if c.ctx.Err() != nil {
			return c.canceled()
		}
		if c.budget.Spent() {
			return a
		}
		c = new(*c) // its old group may still be at work
		c.heldBy = nil
	}
}

// stay joins the queue, and waits until the call is answered or can leave. Meanwhile it carries out reruns.
func (q *Queue) stay(c *call) answer {
	defer holdup.Behind(c.ctx, q.waits).End()
	c.done = make(chan struct{})
	if !q.calls.Join(c) {
		return answer{err: conflict.ErrClosed}
	}
	ended := c.ctx.Done()
	var leave <-chan time.Time
	for {
		select {
		case <-c.done:
			return c.answer
		case r := <-c.reruns:
			c.t.runAgain(c.ctx, r)
			continue
		case <-ended:
			ended = nil
		case <-leave:
		}
		if q.calls.Leave(c) {
			return c.canceled()
		}
		leave = time.After(gather.LeaveDelay) // its group has begun, but may put it back behind other groups
	}
}
