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
// Other errors stay as they are.
func (c *Call) Explain(err error) error {
	if err == nil {
		return nil
	}
	end := c.record.call.Err()
	_, isExplained := errors.AsType[*explained](err)
	if end == nil || !errors.Is(err, end) || isExplained {
		return err
	}
	cause := c.cause()
	if cause.Kind == 0 {
		return err
	}
	return &explained{err: err, waitedFor: cause.Text}
}

func (c *Call) cause() Cause {
	own := c.record.find(time.Time{})
	isShared := c.outer != nil && c.outer.record.call == nil
	if isShared && own.Kind <= Store && own.lasted() < long {
		return Cause{} // the calls that this one serves have waited for longer, and explain the error themselves
	}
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
	waitedFor string
}

func (e *explained) Error() string { return e.err.Error() + ", while waiting for " + e.waitedFor }

func (e *explained) Unwrap() error { return e.err }
