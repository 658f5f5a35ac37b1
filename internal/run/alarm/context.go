package alarm

import (
	"context"
	"sync/atomic"
	"time"
)

// WithTimeout is like [context.WithTimeout]. The timer of that function keeps the parent's values alive even after
// cancel, and these may refer to a table.
func WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return WithDeadline(parent, time.Now().Add(d))
}

// WithDeadline is like [WithTimeout], for a point in time.
func WithDeadline(parent context.Context, at time.Time) (context.Context, context.CancelFunc) {
	if earlier, ok := parent.Deadline(); ok && earlier.Before(at) {
		return context.WithCancel(parent)
	}
	l := &link{}
	l.parent.Store(&parent)
	timed, cancel := context.WithDeadline(l, at)
	return &limited{Context: timed, parent: parent}, func() {
		cancel()
		l.parent.Store(&ended)
	}
}

// A link leads from the context that a timer holds to its parent, until that context is canceled.
type link struct {
	parent atomic.Pointer[context.Context]
}

func (l *link) Deadline() (time.Time, bool) { return time.Time{}, false } // the child's own is earlier
func (l *link) Done() <-chan struct{}       { return (*l.parent.Load()).Done() }
func (l *link) Err() error                  { return (*l.parent.Load()).Err() }
func (l *link) Value(key any) any           { return (*l.parent.Load()).Value(key) }

// ended replaces the parent. It has an error, because package context may have just seen the parent end.
var ended = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// limited is the context that callers get. It keeps the parent's values, which cleanups need after the cancellation.
type limited struct {
	context.Context
	parent context.Context
}

func (c *limited) Value(key any) any {
	if value := c.Context.Value(key); value != nil {
		return value
	}
	return c.parent.Value(key)
}
