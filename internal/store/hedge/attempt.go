package hedge

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// An attempt is one copy of a request, and the context that the store gets for it.
type attempt struct {
	context.Context
	cancel context.CancelFunc
	sender *Sender
	sent   time.Time
	first  bool
	retry  bool

	instant   bool  // the store has answered without a round trip
	delivered bool  // its call has the result; Sender.mu protects this
	withdrawn bool  // its call has canceled it, and waits for an older copy
	size      int64 // of a file that it has read whole

	moved    atomic.Int64 // 1 + the nanoseconds from sent to the last progress; 0 if none was reported
	paused   atomic.Bool  // it waits for the caller
	resumed  atomic.Int64 // like moved, for the end of the last pause
	pauses   time.Duration
	reports  atomic.Bool // the store has promised to report all progress
	returned atomic.Bool
	// heir gets the reports of progress instead. A listing keeps the context of its first request.
	heir atomic.Pointer[attempt]
}

type attemptKey struct{ host.Private }

// Value implements [context.Context].
func (a *attempt) Value(key any) any {
	if key == (attemptKey{}) {
		return a
	}
	return a.Context.Value(key)
}

// attemptOf returns the running copy that a context belongs to, or nil.
func attemptOf(ctx context.Context) *attempt {
	a, _ := ctx.Value(attemptKey{}).(*attempt)
	if a == nil {
		return nil
	}
	if heir := a.heir.Load(); heir != nil {
		a = heir
	}
	if a.returned.Load() {
		return nil
	}
	return a
}

// guarded reports whether a call is part of a request that a guard further up looks after.
func guarded(ctx context.Context) bool { return attemptOf(ctx) != nil }

// Progress returns a function by which a store reports that bytes of a request have arrived. Calling Progress promises
// to report all of them. The request is then judged by the time since the last report, whatever its size.
func Progress(ctx context.Context) (moved func()) {
	a := attemptOf(ctx)
	if a == nil {
		return func() {}
	}
	a.reports.Store(true)
	return func() { cmp.Or(a.heir.Load(), a).move() }
}

// IsRetry reports whether a request follows one that got no response. It should use a new connection, because the idle
// ones may all be dead.
func IsRetry(ctx context.Context) bool {
	a := attemptOf(ctx)
	return a != nil && a.retry
}

// Refused reports that the server has failed a request which its library will send again. That counts as a hedge
// against the budget.
func Refused(ctx context.Context) {
	if a := attemptOf(ctx); a != nil {
		a.sender.mu.Lock()
		defer a.sender.mu.Unlock()
		a.sender.budget.charge()
	}
}

func (a *attempt) move() { a.moved.Store(1 + int64(time.Since(a.sent))) }

func (a *attempt) movedSince(t time.Time) bool {
	return a.sent.Add(time.Duration(a.moved.Load())).After(t)
}

// pause calls f, and doesn't count that time against the store. Only the copy's goroutine may call it.
func (a *attempt) pause(f func()) {
	began := time.Now()
	a.paused.Store(true)
	f()
	a.pauses += time.Since(began)
	a.resumed.Store(1 + int64(time.Since(a.sent)))
	a.paused.Store(false)
}

// still returns the time since the copy last made progress or waited for the caller, if it has done either.
func (a *attempt) still(now time.Time) (d time.Duration, ok bool) {
	if a.paused.Load() {
		return 0, true
	}
	last := max(a.moved.Load(), a.resumed.Load())
	return now.Sub(a.sent) - time.Duration(last), last > 0
}

// isLive reports whether the call still counts on the copy.
func (a *attempt) isLive() bool { return !a.delivered && !a.withdrawn }
