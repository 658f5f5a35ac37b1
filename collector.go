package deltaskip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/logstore"
)

// A Collector appends the rows of many callers together, so that the table gets few large files. Set Table; everything
// else may be zero. Callers may use it at the same time. It needs no Close: when all calls of Append have returned,
// nothing is left to do.
type Collector struct {
	Table    *Table
	Options  AppendOptions // its Actions are part of every commit
	MaxDelay time.Duration // how long rows wait for those of other callers; 0 means one second
	MaxRows  int64         // with this many rows, a commit begins earlier; 0 means a million

	// Once Drain is closed, rows no longer wait for MaxDelay. Close it when the program starts to shut down. Append
	// still works.
	Drain <-chan struct{} `json:"-"`

	setUp sync.Once
	queue gather.Queue[*collected]
	waits holdup.Record
}

// lastCommit is how long rows may still take after their caller's deadline.
const lastCommit = time.Second

// collected are the rows of one call.
type collected struct {
	ctx    context.Context // in a Collector, it ends only lastCommit after the caller's deadline
	batch  *Txn            // nil if the rows have no number
	rows   []arrow.RecordBatch
	schema *arrow.Schema // of the first batch; nil if there is none
	count  int64
	done   chan struct{} // is closed when there is a result:
	result ChangeResult
	err    error
}

func newCollected(ctx context.Context, rows []arrow.RecordBatch) *collected {
	one := &collected{ctx: ctx, rows: rows, done: make(chan struct{})}
	if len(rows) > 0 {
		one.schema = rows[0].Schema()
	}
	for _, batch := range rows {
		one.count += batch.NumRows()
	}
	return one
}

// answer gives the call its result, unless its caller has left with an earlier one.
func (one *collected) answer(result ChangeResult, err error) {
	select {
	case <-one.done:
	default:
		one.result = result
		one.err = live.WithCause(one.ctx, err)
		close(one.done)
	}
}

func sameSource(a, b *collected) bool {
	return a.batch != nil && b.batch != nil && a.batch.AppID == b.batch.AppID
}

func notAppended(ctx context.Context) error {
	return fmt.Errorf("the rows were not appended: %w", ctx.Err())
}

// Append appends rows together with those of other callers, and returns when they are committed. Rows that can't be
// committed don't affect those of other callers. If a write takes over a minute, later rows no longer wait for it.
//
// A source that numbers its batches can send one again until it is acknowledged: the table gets it once. Afterwards the
// error matches [ErrAlreadyCommitted]. This holds after every error, also after [ErrOutcomeUnknown],
// and in all programs that write to the table. Numbers increase, and a source sends a batch only after the one before
// it is acknowledged: otherwise it may get [ErrOvertaken]. If source is empty, the rows have no number.
//
// Canceling ctx doesn't withdraw the rows, and Append still waits for their outcome. At the deadline of ctx, the rows
// stop waiting for others, and get a second or two to be committed. If that isn't enough, they are left out, or the
// outcome is unknown if the commit is being written.
func (c *Collector) Append(
	ctx context.Context, source string, batch int64, rows ...arrow.RecordBatch,
) (Committed, error) {
	if c.Table == nil {
		return Committed{}, errors.New("deltaskip: the Collector has no table: set its field Table")
	}
	return c.Table.observeAppend(ctx, func(ctx context.Context) (ChangeResult, error) {
		return c.collect(ctx, source, batch, rows)
	})
}

// collect does the work of [Collector.Append].
func (c *Collector) collect(
	ctx context.Context, source string, batch int64, rows []arrow.RecordBatch,
) (ChangeResult, error) {
	if ctx.Err() != nil {
		return ChangeResult{}, notAppended(ctx)
	}
	if err := checkBatches(rows); err != nil {
		return ChangeResult{}, err
	}
	own := newCollected(context.WithoutCancel(ctx), rows)
	actions := c.Options.Actions
	if source != "" {
		own.batch = &Txn{AppID: source, Version: batch, LastUpdated: new(time.Now().UnixMilli())}
		actions = append(slices.Clip(actions), own.batch)
	}
	numbers := c.Table.live.Batches() // a higher number may commit while the rows wait
	result, err := c.await(ctx, own)
	return result, numbers.UnlessOvertaken(context.WithoutCancel(ctx), actions, err)
}

// await joins the queue, and returns the outcome of the rows. ctx is the caller's.
func (c *Collector) await(ctx context.Context, own *collected) (_ ChangeResult, err error) {
	c.setUp.Do(func() {
		c.queue = gather.Queue[*collected]{Begin: c.newGroup, Commit: c.commit, InOrder: sameSource}
		c.queue.Spare = &gather.Queue[*collected]{Begin: c.newGroup, Commit: c.commit}
	})
	deadline, limited := ctx.Deadline()
	if limited {
		var cancel context.CancelFunc
		own.ctx, cancel = alarm.WithDeadline(own.ctx, deadline.Add(lastCommit))
		defer cancel()
	}
	tracked, explain := c.Table.track(own.ctx)
	defer explain(&err)
	defer holdup.Behind(tracked, &c.waits).End()
	c.queue.Join(own) // the queue is never closed
	if limited {
		defer alarm.AfterFunc(time.Until(deadline), func() { c.queue.Hurry(own) }).Stop()
	}
	select {
	case <-own.done:
		return own.result, own.err
	case <-own.ctx.Done():
	}
	if !c.queue.LeaveBefore(own, own.done) {
		return own.result, own.err
	}
	return ChangeResult{}, notAppended(own.ctx)
}

// newGroup admits rows of one schema. Rows of other schemas follow at once, because they have waited as long.
func (c *Collector) newGroup() gather.Group[*collected] {
	var first *collected
	var rows int64
	admit := func(one *collected) (joins, complete bool) {
		first = cmp.Or(first, one)
		rows += one.count
		return one.schema.Equal(first.schema), rows >= cmp.Or(c.MaxRows, 1_000_000)
	}
	return gather.Group[*collected]{Admit: admit, Delay: max(cmp.Or(c.MaxDelay, time.Second), 0), Hurry: c.Drain}
}

// commit appends rows in one transaction.
func (c *Collector) commit(group []*collected) gather.Outcome[*collected] {
	o := c.Options
	o.Actions = slices.Clone(o.Actions)
	var staying []*collected
	var callers []context.Context
	var rows []arrow.RecordBatch
	for _, one := range group {
		if one.ctx.Err() != nil {
			one.answer(ChangeResult{}, notAppended(one.ctx))
			continue
		}
		staying = append(staying, one)
		callers = append(callers, one.ctx)
		rows = append(rows, one.rows...)
		if one.batch != nil {
			o.Actions = append(o.Actions, one.batch)
		}
	}
	if len(staying) == 0 {
		return gather.Outcome[*collected]{}
	}
	tell := func(i int, unknown error) { staying[i].answer(ChangeResult{}, unknown) }
	ctx, stop := gather.Share(context.Background(), callers, tell)
	defer stop()
	var result ChangeResult
	var err error
	panicked := host.Guard(func() error {
		defer c.Table.enter().Leave(ctx)
		result, err = c.Table.appendAlone(c.waits.Attach(host.Shared(ctx, c.Table.live.Life)), o, rows)
		return nil
	})
	if panicked != nil { // it may have come from a callback of the commit
		err = fmt.Errorf("committing rows of several callers: %w: %w", ErrOutcomeUnknown, panicked)
	}
	if len(staying) > 1 && err != nil && !errors.Is(err, ErrOutcomeUnknown) && ctx.Err() != nil {
		return c.commit(group) // without the callers that have left
	}
	if len(staying) > 1 && err != nil && !concernsAll(err) {
		return gather.Outcome[*collected]{Split: true}
	}
	result.Shared = len(staying) - 1
	for i, one := range staying {
		result.Position = i
		result.RowsInserted = one.count
		one.answer(result, err)
	}
	return gather.Outcome[*collected]{}
}

// concernsAll reports whether an error of an append is known not to come from the rows of one caller.
func concernsAll(err error) bool {
	_, exhausted := errors.AsType[*conflict.RetriesExhaustedError](err)
	return exhausted || slices.ContainsFunc([]error{
		ErrOutcomeUnknown, ErrClosed, logstore.ErrNotWritten, logstore.ErrDenied, logstore.ErrGone,
	}, func(e error) bool { return errors.Is(err, e) })
}
