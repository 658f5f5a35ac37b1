package deltaskip

import (
	"context"
	"reflect"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// A service that upserts for each request also appends for each request. A file for each of these appends would slow
// down the upserts, which search the files. So small appends that wait together beside upserts share a file, in a
// version without the upserts. They use the groups of a Collector, but wait for no delay, and their callers may leave.

// setUpSharedAppends prepares the queue of the appends that share files.
func (t *Table) setUpSharedAppends() {
	c := &Collector{Table: t, MaxDelay: -1}
	commit := func(group []*collected) gather.Outcome[*collected] {
		began := time.Now()
		outcome := c.commit(group)
		outcome.Took = time.Since(began)
		return outcome
	}
	t.appendWaits = &c.waits
	t.appends = gather.Queue[*collected]{Begin: c.newGroup, Commit: commit}
}

// appendShared appends rows to the files of other appends. If shared is false, nothing was written.
func (t *Table) appendShared(
	ctx context.Context, o AppendOptions, batches []arrow.RecordBatch,
) (_ ChangeResult, shared bool, _ error) {
	number, plain := o.onlyNumber()
	if !plain || len(batches) != 1 || !t.queue.LetsAppendShare(batches[0]) {
		return ChangeResult{}, false, nil
	}
	own := newCollected(ctx, batches)
	own.batch = number
	if !t.appends.Join(own) {
		return ChangeResult{}, false, nil
	}
	defer holdup.Behind(ctx, t.appendWaits).End()
	select {
	case <-own.done:
		return own.result, true, own.err
	case <-ctx.Done():
	case <-time.After(gather.LeaveDelay): // it can commit by itself, however long the groups before it take
	}
	switch {
	case !t.appends.LeaveBefore(own, own.done):
		return own.result, true, own.err
	case ctx.Err() != nil:
		return ChangeResult{}, true, notAppended(ctx)
	}
	return ChangeResult{}, false, nil
}

// onlyNumber reports whether the options set nothing but the number of one batch. The number is nil if there is none.
func (o AppendOptions) onlyNumber() (number *Txn, ok bool) {
	if o.AddColumns || o.UserMetadata != "" || !reflect.ValueOf(o.Files).IsZero() || len(o.Actions) > 1 {
		return nil, false
	}
	if len(o.Actions) == 0 {
		return nil, true
	}
	given, _ := o.Actions[0].(*Txn)
	if given == nil {
		return nil, false
	}
	return new(*given), true // a caller that has left may change its own
}
