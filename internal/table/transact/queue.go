package transact

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// Larger calls gain little from sharing a version, and would hold up the small ones. They don't enter the queue.
const (
	maxCallRows   = 10_000
	maxCallBytes  = 8 << 20
	maxGroupRows  = 50_000
	maxGroupBytes = 64 << 20
	// Each predicate of a bundle is evaluated for each row that the bundle changes.
	maxGroupPredicates = 1000
)

// A Queue lets the upserts and deletes by keys of one process share versions. A call that finds the queue idle starts
// at once. Calls that arrive meanwhile form a group, which costs one search, one data file for each partition, and one
// commit. The result is that of running them in order of arrival. Each caller gets its own [Result], and a call that is
// refused doesn't affect the others. Calls with other key columns or [Options] wait for a later group.
//
// The transactions of a [Transactor] wait in the same queue, and form groups of their own.
//
// A call runs by itself if it has more than 10,000 rows or 8 MiB, or if its [Options] have OwnVersion, Progress, Clock
// or Random.
//
// If a group hangs for a minute, the calls behind it move to a spare queue, where they still share versions. A numbered
// batch stays behind the earlier ones of its application.
//
// If a caller's context ends while the call waits, nothing is written for it. Once its group has begun, the caller
// waits for up to a second more, and gets the group's outcome. After that second, the group begins again without the
// call. If the commit is being written by then, the outcome is unknown to that caller alone: see [gather.Share].
type Queue struct {
	target       change.Target
	reservations *reservations // also those of the spare queue
	calls        gather.Queue[*call]
	waits        *holdup.Record // of the groups, also those of the spare queue
	keyed        atomic.Int64   // upserts and deletes by keys that wait or are being committed

	preparing  time.Duration    // how long the last group took until its commit; only the queue's goroutine uses it
	lastBundle *committedBundle // for the next bundle; may be nil. The same goroutine uses it
}

// NewQueue returns a queue of changes to a table. The caller must close it.
func NewQueue(t *live.Table) *Queue {
	waits := &holdup.Record{}
	reserved := &reservations{
		closed:  make(chan struct{}),
		commits: map[<-chan struct{}]bool{},
		holders: []*holdup.Record{waits, t.CommitWaits()},
	}
	q := newQueue(t, reserved, waits)
	q.calls.Spare = &newQueue(t, reserved, waits).calls
	q.calls.InOrder = (*call).sharesApp
	return q
}

func newQueue(t *live.Table, reserved *reservations, waits *holdup.Record) *Queue {
	q := &Queue{target: change.Target{Table: t, Reserve: reserved.reserveReads}, reservations: reserved, waits: waits}
	q.calls = gather.Queue[*call]{Begin: q.newGroup, Commit: q.commit}
	return q
}

// Close waits until every call has its answer, and refuses new ones. When the table's Life ends, the calls fail.
func (q *Queue) Close() {
	q.reservations.close(q.target.Table.Life)
	q.calls.Close()
}

// Upsert replaces the rows of a table that have the same key as a row of the batch, and inserts the others. A replaced
// row counts as updated: it keeps its row id, and change data has it before and after. If several rows of the table
// have the same key, one is updated and the others are deleted. Keys are compared as the table would store them. The
// upsert fails if a replaced row would lose a value because the batch lacks its column or field.
//
// Two upserts of different keys never conflict, even if the rows are in the same file. Of two concurrent upserts of the
// same key, the later one replaces the row of the other. So a key that is new to the table is inserted once.
//
// Table.Upsert enters here. The call waits in submit, and another goroutine goes on with commit and upsertCalls. A call
// that can't share a version runs [change.Request.InFiles] in its own goroutine.
func (q *Queue) Upsert(ctx context.Context, o UpsertOptions, batch arrow.RecordBatch) (Result, error) {
	r, err := change.NewUpsert(o, batch)
	if err != nil {
		return Result{}, err
	}
	return q.change(ctx, &request{Request: r})
}

// DeleteKeys deletes the rows of a table that have one of the keys. The columns of the batch are the key columns, by
// their names in the table.
func (q *Queue) DeleteKeys(ctx context.Context, keys arrow.RecordBatch, o Options) (Result, error) {
	r, err := change.NewDeleteKeys(keys, o)
	if err != nil {
		return Result{}, err
	}
	return q.change(ctx, &request{Request: r})
}

// A request is an upsert or a delete by keys.
type request struct {
	*change.Request
	conflicts []*conflict.Conflict // of the groups that it was in, and that gave way
}

func (q *Queue) change(ctx context.Context, r *request) (Result, error) {
	reply := q.target.BeginAnswer()
	budget := q.target.NewBudget(r.Options().Options)
	a := q.submit(ctx, r, budget)
	if a.route != final {
		a.Result, a.err = r.InFiles(ctx, q.target.Within(budget))
	}
	return afterConflicts(r.conflicts, a.Result), reply(ctx, r.Options().Actions, a.err)
}

// afterConflicts adds the attempts that a call has lost in the queue to its result.
func afterConflicts(earlier []*conflict.Conflict, r Result) Result {
	r.Attempts += len(earlier)
	r.Conflicts = slices.Concat(earlier, r.Conflicts)
	return r
}

// submit waits for the answer to a request. Unless that is final, the caller must carry out the request alone.
func (q *Queue) submit(ctx context.Context, r *request, budget *retry.Budget) answer {
	c := q.newCall(ctx, r.Options().Options, r.Options().Actions, budget)
	c.request = r
	err := host.Guard(func() error {
		c.rows = r.Batch().NumRows()
		c.bytes = (&datafile.Rows{RecordBatch: r.Batch()}).Bytes()
		return nil
	})
	if err != nil {
		return answer{err: err}
	}
	if c.rows > maxCallRows || c.bytes > maxCallBytes || !mayShare(c.options, c.actions) {
		return goOn
	}
	r.Small = true
	q.keyed.Add(1)
	defer q.keyed.Add(-1)
	return q.await(c)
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

// An admission chooses the calls of a group: requests, which become an upsert, or transactions, which become a bundle.
type admission struct {
	first       *call
	rows, bytes int64
	predicates  int
	apps        map[string]bool // a commit has at most one batch of an application
	full        bool
}

// newGroup admits the oldest call, and the calls that fit into one commit with it. It skips the others, so that calls
// of different kinds or options take turns instead of cutting each other's groups short. Any order is right for calls
// that are under way together. None starves, because skipped calls come first in the next group.
//
// Calls wait here for the process's turn among replicas, and for the table's interval. A group that waited in the
// committer would have read an old version. It would also leave out the calls that arrive meanwhile.
func (q *Queue) newGroup() gather.Group[*call] {
	table := q.target.Table
	wait := holdup.Behind(q.waits.Attach(table.Life), table.CommitWaits())
	table.AwaitTurn(2 * q.preparing) // being late would waste a part of each interval
	wait.End()
	g := &admission{apps: map[string]bool{}}
	return gather.Group[*call]{Admit: g.admit}
}

func (g *admission) admit(c *call) (joins, complete bool) {
	g.first = cmp.Or(g.first, c)
	repeats := slices.ContainsFunc(c.apps, func(app string) bool { return g.apps[app] })
	for _, app := range c.apps { // also of calls that are skipped, so that skipping changes no order of batches
		g.apps[app] = true
	}
	if c.kind() != g.first.kind() {
		return false, g.full
	}
	if g.full || repeats || !g.fits(c) {
		return false, true // the next group has work already, so this one begins at once
	}
	g.rows += c.rows
	g.bytes += c.bytes
	g.predicates += c.predicates
	g.full = c != g.first && (g.rows > maxGroupRows || g.bytes > maxGroupBytes || g.predicates > maxGroupPredicates)
	return !g.full, g.full || c == g.first && c.slow // it did not come with the callers of the last group
}

// fits reports whether a call has the keys and the options of the group.
func (g *admission) fits(c *call) bool {
	if c == g.first {
		return true
	}
	return sameOptions(g.first.options, c.options) &&
		(c.request == nil || c.request.hasKeysOf(g.first.request))
}

func (r *request) hasKeysOf(other *request) bool {
	return slices.EqualFunc(r.Options().Keys, other.Options().Keys, strings.EqualFold)
}

func sameOptions(a, b Options) bool {
	if a.Files.Allocator != b.Files.Allocator {
		return false
	}
	a.Files.Allocator, b.Files.Allocator = nil, nil // their state may be changing
	return reflect.DeepEqual(a, b)
}
