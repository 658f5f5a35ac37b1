package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/base/gather"
	"github.com/deltaskip/deltaskip/internal/base/retry"
	"github.com/deltaskip/deltaskip/internal/engine/guard"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/predicate"
)

// Larger calls gain little from sharing a version, and would hold up the small ones. They don't enter the queue.
const (
	maxCallRows   = 10_000
	maxCallBytes  = 8 << 20
	maxGroupRows  = 50_000
	maxGroupBytes = 64 << 20
	// Each predicate of a batch is evaluated for each row that the batch changes.
	maxGroupPredicates = 1000
)

// A Queue lets the upserts, deletes by keys and appends of one process share versions. A call that finds the queue idle
// starts at once. Calls that arrive meanwhile form a group, which costs one search, one data file for each partition,
// and one commit. The result is that of running them in order of arrival. Each caller gets its own [Result], and a call
// that is refused doesn't affect the others. Calls with other key columns or [Options] wait for a later group.
//
// The transactions of a [Transactor] wait in the same queue, and form groups of their own.
//
// A call runs by itself if it has more than 10,000 rows or 8 MiB, or if its [Options] have OwnVersion, Progress, Clock
// or Random.
//
// If a caller's context ends while the call waits, nothing is written for it. Once its group has begun, the caller
// waits for up to a second more, and gets the group's outcome. After that second, the group begins again without the
// call. If the commit is being written by then, the outcome is unknown to that caller alone: see [gather.Share].
type Queue struct {
	target Target
	calls  gather.Queue[*call]
	keyed  atomic.Int64 // upserts and deletes by keys that wait or are being committed

	preparing time.Duration // how long the last group took until its commit; only the queue's goroutine uses it
}

// NewQueue returns a queue of changes to a table. The caller must close it.
func NewQueue(t *live.Table) *Queue {
	q := &Queue{target: On(t)}
	q.calls = gather.Queue[*call]{Begin: q.newGroup, Commit: q.commit}
	return q
}

// Close waits until every call has its answer, and refuses new ones. When the table's Life ends, the calls fail.
func (q *Queue) Close() { q.calls.Close() }

// Upsert is where Table.Upsert enters. The call waits in submit, and another goroutine goes on with commit and
// mergeAll. A call that can't share a version runs mergeAlone in its own goroutine.
// The function [Upsert] has the rules.
func (q *Queue) Upsert(ctx context.Context, o UpsertOptions, batch arrow.RecordBatch) (Result, error) {
	r, err := upsertRequest(o, batch)
	if err != nil {
		return Result{}, err
	}
	return q.change(ctx, r)
}

// DeleteKeys is like the function [DeleteKeys].
func (q *Queue) DeleteKeys(ctx context.Context, keys arrow.RecordBatch, o Options) (Result, error) {
	r, err := deleteRequest(keys, o)
	if err != nil {
		return Result{}, err
	}
	return q.change(ctx, r)
}

func (q *Queue) change(ctx context.Context, r *request) (Result, error) {
	a := q.submit(ctx, r)
	if a.err == ErrNotShared {
		a.Result, a.err = mergeAlone(ctx, q.target, r)
	}
	a.Attempts += len(r.conflicts)
	a.Conflicts = slices.Concat(r.conflicts, a.Conflicts)
	return a.Result, q.target.unlessResent(ctx, r.o.Actions, a.err)
}

// ErrNotShared is returned by [Queue.Append] if the rows could not share a version with a change. Nothing was written.
var ErrNotShared = errors.New("change: the rows share no version with a change")

// Append appends rows together with the upserts and deletes that are waiting, and commits actions with them. It waits
// for its group to begin for at most a second. If the error is [ErrNotShared], the caller appends the rows itself: a
// blind append is cheaper, and never conflicts.
func (q *Queue) Append(ctx context.Context, batch arrow.RecordBatch, actions ...action.Action) (Result, error) {
	if err := datafile.CheckBatch(batch); err != nil {
		return Result{}, fmt.Errorf("change: %w", err)
	}
	a := q.submit(ctx, &request{kind: appendRows, o: UpsertOptions{Actions: actions}, batch: batch})
	return a.Result, a.err
}

// A call is a request or a transaction whose caller waits for the answer.
type call struct {
	request     *request // nil for a transaction
	*candidate           // nil for a request
	ctx         context.Context
	options     Options         // without Actions; all calls of a group have the same, except for appends
	actions     []action.Action // numbered batches
	rows, bytes int64
	done        chan struct{} // is closed when the call has its answer
	answer      answer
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

// submit waits for the answer to a request. The error is ErrNotShared if the caller must carry it out alone.
func (q *Queue) submit(ctx context.Context, r *request) answer {
	q.target.table.NoteCall()
	c := &call{request: r, ctx: ctx, options: r.o.Options, actions: r.o.Actions, done: make(chan struct{})}
	if err := guard.Call(c.measure); err != nil {
		return answer{err: err}
	}
	r.small = true
	if r.kind != appendRows {
		q.keyed.Add(1)
		defer q.keyed.Add(-1)
	} else if q.keyed.Load() == 0 {
		return answer{err: ErrNotShared}
	}
	if !q.calls.Join(c) {
		return answer{err: conflict.ErrClosed}
	}
	for {
		var impatient <-chan time.Time
		if r.kind == appendRows { // it can commit at once by itself, however long the groups before it take
			impatient = time.After(gather.LeaveDelay)
		}
		select {
		case <-c.done:
			return c.answer
		case <-impatient:
			if q.calls.Leave(c) {
				return answer{err: ErrNotShared}
			}
		case <-ctx.Done():
			if q.calls.LeaveBefore(c, c.done) {
				return c.canceled()
			}
			return c.answer
		}
	}
}

func (c *call) canceled() answer {
	return answer{err: fmt.Errorf("change: not committed: %w", c.ctx.Err())}
}

// measure returns ErrNotShared if a request can't be in a group.
func (c *call) measure() error {
	c.rows = c.request.batch.NumRows()
	c.bytes = (&datafile.Rows{RecordBatch: c.request.batch}).Bytes()
	if c.rows > maxCallRows || c.bytes > maxCallBytes || !mayShare(c.options, c.actions) {
		return ErrNotShared
	}
	return nil
}

// mayShare reports whether options and actions let a call share a version.
func mayShare(o Options, actions []action.Action) bool {
	otherAction := func(a action.Action) bool {
		txn, ok := a.(*action.Txn)
		return !ok || txn == nil
	}
	return !slices.ContainsFunc(actions, otherAction) &&
		!o.OwnVersion && o.Progress == nil && o.Clock == nil && o.Random == nil &&
		(o.Files.Allocator == nil || reflect.ValueOf(o.Files.Allocator).Comparable())
}

// A group describes the calls that will share a version: requests, which become a merge, or transactions, which become
// a batch.
type group struct {
	first       *call
	model       *call // the first call that isn't an append
	rows, bytes int64
	predicates  int
	apps        map[string]bool // a commit has at most one batch of an application
	full        bool
}

// newGroup admits the oldest call, and the calls that fit into one commit with it. It skips the others, so that calls
// of different kinds or options take turns instead of cutting each other's groups short. Any order is right for calls
// that are under way together. None starves, because skipped calls come first in the next group.
//
// If the table has an interval, calls wait for it here. A group that waited in the committer would leave out the calls
// that arrive meanwhile, and these would wait for a second interval.
func (q *Queue) newGroup() gather.Group[*call] {
	if await := q.target.table.AwaitInterval; await != nil {
		await(2 * q.preparing) // being late would waste a part of each interval
	}
	g := &group{apps: map[string]bool{}}
	return gather.Group[*call]{Admit: g.admit}
}

func (g *group) admit(c *call) (joins, complete bool) {
	g.first = cmp.Or(g.first, c)
	repeats := slices.ContainsFunc(c.actions, func(a action.Action) bool { return g.apps[a.(*action.Txn).AppID] })
	for _, a := range c.actions { // also of calls that are skipped, so that skipping changes no order of batches
		g.apps[a.(*action.Txn).AppID] = true
	}
	if (c.request == nil) != (g.first.request == nil) {
		return false, g.full
	}
	if g.full || repeats || !g.fits(c) {
		return false, true // the next group has work already, so this one begins at once
	}
	g.rows += c.rows
	g.bytes += c.bytes
	if c.candidate != nil {
		g.predicates += c.tx.reads.Predicates()
	}
	g.full = c != g.first && (g.rows > maxGroupRows || g.bytes > maxGroupBytes || g.predicates > maxGroupPredicates)
	return !g.full, g.full
}

// fits reports whether a call has the keys and the options of the group.
func (g *group) fits(c *call) bool {
	if c != g.first && c.candidate != nil && (c.needsLongTurn() || g.first.needsLongTurn()) {
		return false
	}
	if c.options.UserMetadata != g.first.options.UserMetadata {
		return false
	}
	if c.request != nil && c.request.kind == appendRows {
		return true
	}
	g.model = cmp.Or(g.model, c)
	if c == g.model {
		return true
	}
	return sameOptions(g.model.options, c.options) &&
		(c.request == nil || slices.EqualFunc(g.model.request.o.Keys, c.request.o.Keys, strings.EqualFold))
}

func sameOptions(a, b Options) bool {
	if a.Files.Allocator != b.Files.Allocator {
		return false
	}
	a.Files.Allocator, b.Files.Allocator = nil, nil // their state may be changing
	return reflect.DeepEqual(a, b)
}

// commit commits a group.
func (q *Queue) commit(group []*call) gather.Outcome[*call] {
	began := time.Now()
	answers := q.answers(group)
	if answers == nil {
		return gather.Outcome[*call]{Split: true}
	}
	outcome := gather.Outcome[*call]{Took: time.Since(began)}
	for _, c := range group {
		if answers[c].err == errWaits && !c.answered() {
			outcome.Again = append(outcome.Again, c)
		}
		// Transactions read before they are back. If that is much faster than a commit, waiting for them beats two
		// groups that wait for each other.
		if c.candidate != nil && c.preparing < outcome.Took/2 {
			outcome.Away = max(outcome.Away, c.preparing)
		}
	}
	// In a crowd, some transactions are always arriving. If a group waited for all, nobody would compute during its
	// commit. That is worth it only if they are back soon, as Away says.
	if first := group[0]; first.candidate != nil && outcome.Away == 0 && first.tx.t.crowded() {
		outcome.Took = 0
	}
	outcome.Answer = func() {
		for _, c := range group {
			if a := answers[c]; a.err != errWaits {
				c.reply(a)
			}
		}
	}
	return outcome
}

// A groupRun is what the queue and the change of a group tell each other. Only the queue's goroutine uses it.
type groupRun struct {
	began     time.Time
	preparing time.Duration // from then until the last commit began; 0 if none has
	// answersAfter returns what the answers would be if the commit that is being written ended with an error.
	answersAfter func(error) []answer
}

// answers commits a group, and returns its answers. It returns nil if one of several calls may have made it fail.
// Callers whose contexts have ended don't wait for the others, and have no entry.
func (q *Queue) answers(group []*call) map[*call]answer {
	answers := make(map[*call]answer, len(group))
	life := q.target.table.Life
	var calls []*call
	var callers []context.Context
	for _, c := range group {
		switch {
		case c.ctx.Err() != nil:
			c.reply(c.canceled())
		case life.Err() != nil:
			answers[c] = answer{err: conflict.ErrClosed}
		default:
			calls = append(calls, c)
			callers = append(callers, c.ctx)
		}
	}
	if len(calls) == 0 {
		return answers
	}
	commitAll := mergeCalls
	if calls[0].request == nil {
		commitAll = transactAll
	}
	target := q.target
	target.group = &groupRun{began: time.Now()}
	var inDoubt []answer // the work stays with one write, so the answers don't change
	ctx, stop := gather.Share(life, callers, func(i int, unknown error) {
		if inDoubt == nil {
			inDoubt = target.group.answersAfter(unknown)
		}
		if errors.Is(inDoubt[i].err, conflict.ErrOutcomeUnknown) {
			calls[i].reply(answer{err: unknown})
		} else { // the commit has nothing of this call
			calls[i].reply(calls[i].canceled())
		}
	})
	results, err := commitAll(ctx, target, calls)
	interrupted := ctx.Err() != nil
	stop()
	q.preparing = cmp.Or(target.group.preparing, q.preparing)
	if err != nil && !errors.Is(err, conflict.ErrOutcomeUnknown) {
		if interrupted && (len(calls) > 1 || life.Err() != nil) {
			return q.answers(calls)
		}
		if len(calls) > 1 && mayBeOneCall(err) {
			return nil
		}
	}
	for i, a := range results {
		answers[calls[i]] = a
	}
	return answers
}

// mergeCalls is [mergeAll] for the calls of a group.
func mergeCalls(ctx context.Context, t Target, calls []*call) ([]answer, error) {
	requests := make([]*request, len(calls))
	for i, c := range calls {
		requests[i] = c.request
	}
	if firstKeyed(requests) == nil {
		return slices.Repeat([]answer{{err: ErrNotShared}}, len(calls)), nil
	}
	answers, err := mergeAll(ctx, t, requests)
	for i, a := range answers {
		// An append that fails for whatever reason is left to its caller, because it may have failed only for the
		// merge.
		if requests[i].kind == appendRows && a.err != nil && !errors.Is(a.err, conflict.ErrOutcomeUnknown) {
			answers[i] = answer{err: ErrNotShared}
		}
	}
	return answers, err
}

// ofOneCall are errors that may concern only some calls of a group: a rule that they break, a batch number that the
// table has already, a file with their keys that can't be read, or a rival for their keys that takes no turns.
var ofOneCall = []error{
	errAlone, ErrAppendOnly, conflict.ErrTransaction, conflict.ConcurrentTransaction,
	logstore.ErrNotFound, action.ErrOutside, action.ErrLimit, leaf.ErrCorrupt, leaf.ErrUnsupported,
	deletionvector.ErrCorrupt, retry.ErrGaveWay,
}

// mayBeOneCall reports whether the other calls of a group may succeed without the one that caused an error. That isn't
// so if the store fails, or if their budget is spent.
func mayBeOneCall(err error) bool {
	_, badRow := errors.AsType[*datafile.RowError](err)
	_, panicked := errors.AsType[*conflict.PanicError](err)
	_, tooLarge := errors.AsType[*predicate.BindError](err) // each predicate was bound before, but not their union
	return badRow || panicked || tooLarge ||
		slices.ContainsFunc(ofOneCall, func(e error) bool { return errors.Is(err, e) })
}
