package transact

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/live"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
	"github.com/deltaskip/deltaskip/internal/table/scan"
)

// slowPoll is the time from which a poll of the log is worth overlapping with a read.
const slowPoll = 5 * time.Millisecond

// A latePoll is the poll of the log of a run that has begun without one. The first use of the Tx makes it, and
// meanwhile fetches its rows from the version that is known. That saves a round trip unless there is a newer version.
// Nothing returns from the Tx before the poll has ended, so the function never sees an old version.
type latePoll struct {
	ctx     context.Context // of the transaction
	known   live.Version    // that the run began on
	polling *semaphore.Weighted

	done atomic.Bool // not after a poll that was cut short by the context of a call: the next call makes it again
	err  error       // ends the transaction
}

func newLatePoll(ctx context.Context, known *change.View) *latePoll {
	return &latePoll{ctx: ctx, known: live.VersionOf(known.Txn), polling: semaphore.NewWeighted(1)}
}

// crowd is the number of transactions under way above which the processors are the bottleneck.
const crowd = 128

func (s *Transactor) crowded() bool { return s.active.Load() > crowd }

// pollsLate reports whether the first run should begin before the poll. If a commit lands during the poll, the rows
// are fetched twice. Most pages are then in the cache, but a crowd can't spare the processors.
func (t *transaction) pollsLate() bool {
	return t.statement == nil && !t.crowded() && time.Duration(t.pollTook.Load()) >= slowPoll
}

// QueryFor returns a query that depends on the transaction's version. Asking for [Tx.Version] instead would make a late
// poll with nothing to fetch.
func (tx *Tx) QueryFor(ctx context.Context, query func(live.Version) scan.Query) scan.Query {
	if err := tx.poll(ctx, query); err != nil { // the query reports it
		return query(tx.late.known)
	}
	return query(tx.Version())
}

// poll makes the late poll, unless there is none or it has been made. Every method calls it before it uses the
// snapshot. If next isn't nil, the caller goes on with that query.
func (tx *Tx) poll(ctx context.Context, next func(live.Version) scan.Query) error {
	late := tx.late
	if late == nil {
		return nil
	}
	if late.done.Load() {
		return late.err
	}
	if err := late.polling.Acquire(ctx, 1); err != nil {
		return err
	}
	defer late.polling.Release(1)
	if late.done.Load() {
		return late.err
	}
	defer tx.noteWait(time.Now())
	err := host.Guard(func() error { return tx.pollAndFetch(ctx, next) })
	if err == errCallEnded {
		return ctx.Err()
	}
	late.err = err
	late.done.Store(true)
	return err
}

var errCallEnded = errors.New("the context of the call has ended")

func (tx *Tx) pollAndFetch(ctx context.Context, next func(live.Version) scan.Query) error {
	known := tx.snapshot
	var fetching sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	defer fetching.Wait()
	defer cancel()
	if next != nil {
		fetching.Go(func() { // an error occurs again in the query
			_ = host.Guard(func() error { return known.fetchFor(ctx, next(live.VersionOf(known.Txn)), &tx.room) })
		})
	}
	polling, stopPolling := context.WithCancel(tx.late.ctx)
	defer stopPolling()
	defer context.AfterFunc(ctx, stopPolling)()
	v, err := tx.t.begin(polling, true)
	if err != nil && ctx.Err() != nil {
		return errCallEnded
	}
	if err != nil {
		return err
	}
	// A table that has taken the place of this one may have as many versions, but not the same Metadata.
	if v.Txn.ReadVersion == known.Txn.ReadVersion && v.Definition() == known.Definition() {
		fetching.Wait()
		return nil
	}
	tx.snapshot = &snapshot{View: v, state: known.state}
	if !v.HoldsRows() {
		_, err = tx.toSandbox(tx.late.ctx)
	}
	return err
}

// fetchFor puts the rows of a query into the cache, if the query would do so.
func (s *snapshot) fetchFor(ctx context.Context, q scan.Query, room *overlay.Room) error {
	b, err := bindQuery(s.View, q)
	if err == nil && b.wholeRows && !q.Ordered {
		_, err = s.rows(ctx, b.chosen, room)
	}
	return err
}
