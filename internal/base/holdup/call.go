package holdup

import (
	"context"
	"errors"
	"time"
)

// A Call is one call of a program.
type Call struct {
	record Record
	store  *Record
	began  time.Time
	outer  *Wait // of the work that has made this call; may be nil
}

// Track begins a call, and returns the context for its work. store has all requests to the table's store, and may be
// nil. It explains the waits that have no entry, such as that for a cache which another call is filling.
func Track(ctx context.Context, store *Record) (context.Context, *Call) {
	c := &Call{record: Record{call: ctx}, store: store, began: time.Now()}
	c.outer = recordOf(ctx).begin(ctx, Cause{}, &c.record)
	return c.record.Attach(ctx), c
}

// End ends the call. Work that goes on, such as a scan, may still use its context.
func (c *Call) End() { c.outer.End() }

// Explain adds to an error what the call was waiting for, if the end of the call's context has caused the error.
// The result also matches that context's cause. Other errors stay as they are.
func (c *Call) Explain(err error) error {
	ctx := c.record.call
	if err == nil || ctx.Err() == nil {
		return err
	}
	cause := context.Cause(ctx)
	if !errors.Is(err, ctx.Err()) && !errors.Is(err, cause) {
		return err
	}
	e := &explained{err: err, ctx: ctx}
	if inner, ok := errors.AsType[*explained](err); !ok || inner.waitedFor == "" {
		e.waitedFor = c.cause().Text
	}
	if e.waitedFor == "" && errors.Is(err, ctx.Err()) && errors.Is(err, cause) {
		return err
	}
	return e
}

func (c *Call) cause() Cause {
	own := c.record.find(time.Time{})
	if own.Kind > shared {
		return own.Cause
	}
	if request := c.store.find(c.began); request.dominates(time.Since(c.began)) {
		return request.Cause
	}
	return own.Cause
}

// An explained error is that of a call whose context has ended.
type explained struct {
	err       error
	ctx       context.Context
	waitedFor string // empty if it is unknown, or if err says it
}

func (e *explained) Error() string {
	if e.waitedFor == "" {
		return e.err.Error()
	}
	return e.err.Error() + ", while waiting for " + e.waitedFor
}

func (e *explained) Unwrap() error { return e.err }

// Is matches the context's cause, but nothing that the cause wraps. In an errgroup, the cause is the error of another
// call, and what that says about its commit is not true of this one.
func (e *explained) Is(target error) bool {
	cause := context.Cause(e.ctx)
	return target == e.ctx.Err() || errors.Is(cause, target) && errors.Is(target, cause)
}
