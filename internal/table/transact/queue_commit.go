package transact

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
)

// commit commits a group.
func (q *Queue) commit(group []*call) gather.Outcome[*call] {
	defer q.reservations.beginCommit(false)()
	began := time.Now()
	answers, split := q.answers(group)
	if split {
		return gather.Outcome[*call]{Split: true}
	}
	outcome := gather.Outcome[*call]{Took: time.Since(began)}
	for _, c := range group {
		if answers[c].route == nextGroup {
			outcome.Again = append(outcome.Again, c)
		}
		// Transactions read before they are back. If that is much faster than a commit, waiting for them beats two
		// groups that wait for each other. A commit that took long was losing, and other calls have waited behind it.
		if c.preparing < min(outcome.Took, patience)/2 {
			outcome.Away = max(outcome.Away, c.preparing)
		}
	}
	// In a crowd, some transactions are always arriving. If a group waited for all, nobody would compute during its
	// commit. That is worth it only if they are back soon, as Away says.
	if first := group[0]; first.t != nil && outcome.Away == 0 && first.t.crowded() {
		outcome.Took = 0
	}
	if !slices.ContainsFunc(group, func(c *call) bool { return !c.slow }) {
		outcome.Took = 0
	}
	outcome.Answer = func() {
		for _, c := range group {
			if a, waits := answers[c]; waits && a.route != nextGroup {
				c.reply(a)
			}
		}
	}
	return outcome
}

// A groupRun is what the queue and the change of a group tell each other. Only the queue's goroutine uses it.
type groupRun struct {
	queue     *Queue
	began     time.Time
	preparing time.Duration // from then until the last commit began; 0 if none has
	again     bool          // the group has begun before, with more calls
	gaveWay   bool          // it has stopped losing before its budget was spent
	// answersAfter returns what the answers would be if the commit that is being written ended with an error.
	answersAfter func(error) []answer
}

// patience is for how long a group holds up the queue while it loses to appends, which ignore claims on rows.
const patience = time.Second

// givesWay implements [retry.Policy].GivesWay.
func (g *groupRun) givesWay(loss error, hadTurn bool) bool {
	c, _ := errors.AsType[*conflict.Conflict](loss)
	g.gaveWay = hadTurn || c.Winner.BlindAppend && time.Since(g.began) >= patience
	return g.gaveWay
}

// answers commits a group, and returns the answers of the callers that still wait. If one of several calls may have
// made it fail, it returns split instead.
func (q *Queue) answers(group []*call) (answers map[*call]answer, split bool) {
	deferred := deferredCalls{}
	defer deferred.resume()
	for again := false; ; again = true {
		calls := q.sortOut(slices.DeleteFunc(slices.Clone(group), deferred.has))
		if len(calls) == 0 && len(deferred) > 0 {
			deferred.resume()
			continue
		}
		if len(calls) == 0 {
			return nil, false
		}
		results, split := q.carryOut(calls, &groupRun{queue: q, began: time.Now(), again: again})
		if split {
			return nil, true
		}
		staysInGroup := func(a answer) bool { return a.route == sameGroup || a.route == afterGroup }
		beginsAgain := len(deferred) > 0 || slices.ContainsFunc(results, staysInGroup)
		answers = make(map[*call]answer, len(calls))
		for i, c := range calls {
			switch a := results[i]; {
			case c.answered(), a.route == sameGroup:
			case a.route == afterGroup:
				deferred.add(c)
			case beginsAgain: // without this call
				c.reply(a)
			default:
				answers[c] = a
			}
		}
		if !beginsAgain {
			return answers, false
		}
	}
}

// deferredCalls wait for the rest of their group. The commit has nothing of them, so their callers may leave at once.
// Each call has the function that stops watching its context.
type deferredCalls map[*call]func() bool

func (d deferredCalls) add(c *call) {
	d[c] = context.AfterFunc(c.ctx, func() { c.reply(c.canceled()) })
}

func (d deferredCalls) has(c *call) bool { return d[c] != nil }

// resume gives the calls back to the queue's goroutine, so that only one goroutine replies to each.
func (d deferredCalls) resume() {
	for c, stop := range d {
		if !stop() {
			<-c.done
		}
	}
	clear(d)
}

// sortOut returns the calls that a group begins with, and answers the others.
func (q *Queue) sortOut(calls []*call) (left []*call) {
	for _, c := range calls {
		mayWait := c.request != nil && len(c.actions) == 0 // numbered batches have to stay in order
		switch {
		case c.answered():
		case c.ctx.Err() != nil:
			c.reply(c.canceled())
		case q.target.Table.Life.Err() != nil:
			c.reply(answer{err: conflict.ErrClosed})
		case mayWait && q.reservations.holdBack(c, c.request.writePrint):
			c.reply(answer{route: held})
		default:
			left = append(left, c)
		}
	}
	return left
}

// carryOut commits some calls as one version. Its results are like those of answers.
func (q *Queue) carryOut(calls []*call, run *groupRun) (answers []answer, split bool) {
	commitAll := upsertCalls
	if calls[0].t != nil {
		commitAll = transactAll
	}
	target := q.target.Within(budgetOf(calls))
	target.Reserve = nil
	target.GivesWay = run.givesWay
	target.OnCommit = func() { run.preparing = time.Since(run.began) }
	ctx, stop := q.share(calls, run)
	answers, err := commitAll(q.waits.Attach(host.Shared(ctx, q.target.Table.Life)), target, run, calls)
	interrupted := ctx.Err() != nil
	stop()
	q.preparing = cmp.Or(run.preparing, q.preparing)
	switch {
	case err == nil, errors.Is(err, conflict.ErrOutcomeUnknown):
	case interrupted && (len(calls) > 1 || q.target.Table.Life.Err() != nil):
		return slices.Repeat([]answer{{route: sameGroup}}, len(calls)), false
	case len(calls) > 1 && (run.gaveWay || mayBeOneCall(err)):
		return nil, true
	}
	return answers, false
}

// budgetOf returns the budget of a group. It is a copy of the one that is least used, so no call fails for the losses
// of another.
func budgetOf(calls []*call) *retry.Budget {
	best := calls[0]
	for _, c := range calls {
		if c.budget.Used() < best.budget.Used() {
			best = c
		}
	}
	return new(*best.budget)
}

// share returns the context for the work of a group. It answers the callers that leave during the commit.
func (q *Queue) share(calls []*call, run *groupRun) (_ context.Context, stop func()) {
	callers := make([]context.Context, len(calls))
	for i, c := range calls {
		callers[i] = c.ctx
	}
	var inDoubt []answer // the work stays with one write, so the answers don't change
	return gather.Share(q.target.Table.Life, callers, func(i int, unknown error) {
		if inDoubt == nil {
			inDoubt = run.answersAfter(unknown)
		}
		if errors.Is(inDoubt[i].err, conflict.ErrOutcomeUnknown) {
			calls[i].reply(answer{err: unknown})
		} else { // the commit has nothing of this call
			calls[i].reply(calls[i].canceled())
		}
	})
}

// upsertCalls commits the requests of a group.
func upsertCalls(ctx context.Context, t change.Target, run *groupRun, calls []*call) ([]answer, error) {
	group := &change.Upserts{}
	for _, c := range calls {
		group.Requests = append(group.Requests, c.request.Request)
	}
	t.Reserve = run.holdBackAppends
	run.answersAfter = func(err error) []answer { return answersOf(group.AnswersAfter(err)) }
	answers, err := group.Commit(ctx, t)
	if run.gaveWay { // the requests go on in smaller groups, and at last alone
		for i, c := range calls {
			c.budget.LoseWith(t.Budget)
			c.request.conflicts = append(c.request.conflicts, answers[i].Conflicts...)
		}
		return slices.Repeat([]answer{goOn}, len(calls)), err
	}
	return answersOf(answers), err
}

func answersOf(ofUpserts []change.Answer) []answer {
	routes := [...]route{final, change.AtOnce: sameGroup, change.AfterGroup: afterGroup}
	answers := make([]answer, len(ofUpserts))
	for i, a := range ofUpserts {
		answers[i] = answer{route: routes[a.Again], Result: a.Result, err: a.Err}
	}
	return answers
}

// ofOneCall are errors that may concern only some calls of a group: a rule that they break, a batch number that the
// table has already, or a file with their keys that can't be read or changed.
var ofOneCall = []error{
	change.ErrAlone, change.ErrAppendOnly, conflict.ErrTransaction, conflict.ConcurrentTransaction,
	logstore.ErrNotFound, action.ErrOutside, action.ErrLimit, leaf.ErrCorrupt, leaf.ErrUnsupported,
	deletionvector.ErrCorrupt, strays.ErrDoubted,
}

// mayBeOneCall reports whether the other calls of a group may succeed without the one that caused an error. That isn't
// so if the store fails, or if their budget is spent.
func mayBeOneCall(err error) bool {
	_, tooLarge := errors.AsType[*predicate.BindError](err) // each predicate was bound before, but not their union
	return change.IsAboutRow(err) || host.IsPanic(err) || tooLarge ||
		slices.ContainsFunc(ofOneCall, func(e error) bool { return errors.Is(err, e) })
}
