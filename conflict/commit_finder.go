package conflict

import (
	"context"
	"errors"
	"math"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/gather"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A lentFinder is a caller's [RowFinder] for the time of its call of [GroupCommitter.Commit]. A commit group may
// outlive that call, and all other callers wait for the group.
type lentFinder struct {
	inner   RowFinder
	timeout time.Duration   // of each call; 0 means none
	lent    context.Context // has the caller's values, and ends when the caller takes the finder back
	end     context.CancelFunc
	running *semaphore.Weighted // each call holds 1
}

const allCalls = math.MaxInt64

var errCallerLeft = errors.New("the caller of Commit has left")

// lendFinder returns the finder that a commit group may use. budget is CommitOptions.Budget.
func lendFinder(caller context.Context, inner RowFinder, budget time.Duration) *lentFinder {
	f := &lentFinder{inner: inner, running: semaphore.NewWeighted(allCalls)}
	if budget > 0 {
		f.timeout = max(budget, minAnswerTime)
	}
	f.lent, f.end = context.WithCancel(host.Detach(caller))
	return f
}

// find is a [RowFinder]. It doesn't wait for a function that ignores the end of its context.
func (f *lentFinder) find(ctx context.Context, add *action.Add, wanted func(row int64) bool) (int64, bool, error) {
	if f.running.Acquire(f.lent, 1) != nil {
		return 0, false, errCallerLeft
	}
	ctx, cancel := f.limit(host.WithValuesOf(ctx, f.lent))
	defer cancel()
	defer context.AfterFunc(f.lent, cancel)()

	var x rowSearchResult
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer f.running.Release(1)
		defer host.Recover(&x.err)
		x.hit.Row, x.found, x.err = f.inner(ctx, add, wanted)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil { // an interrupted search proves nothing, whatever it has returned
		return 0, false, err
	}
	return x.hit.Row, x.found, x.err
}

// limit returns the context for one call.
func (f *lentFinder) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if f.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return alarm.WithTimeout(ctx, f.timeout)
}

// takeBack prevents further calls, cancels those that are running, and gives them a moment to return.
func (f *lentFinder) takeBack() {
	f.end()
	ctx, cancel := context.WithTimeout(context.Background(), gather.LeaveDelay)
	defer cancel()
	_ = f.running.Acquire(ctx, allCalls) // fails only for a function that ignores its context
}
