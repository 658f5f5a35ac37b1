package checkpoint

import (
	"context"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// A store's file dies with the context that opened it. So the files of a checkpoint have a context of their own, and
// each read of a remote file must also be bound to the context of its call.

// A lifetime is the context of a checkpoint's files.
type lifetime struct {
	context.Context
	cancel context.CancelCauseFunc
}

// newLifetime returns a lifetime with the values of ctx. It ends with ctx only until detach is called, which reports
// whether it came in time.
func newLifetime(ctx context.Context) (_ *lifetime, detach func() bool) {
	lasting, takeBack := hedge.LendDeadline(context.WithoutCancel(ctx), ctx)
	l := new(lifetime)
	l.Context, l.cancel = context.WithCancelCause(lasting)
	if ctx.Err() != nil { // AfterFunc would let the first request start
		l.cancel(ctx.Err())
	}
	stop := context.AfterFunc(ctx, func() { l.cancel(ctx.Err()) })
	return l, func() bool {
		takeBack()
		return stop() && ctx.Err() == nil
	}
}

// Err tells a deadline from a cancellation, because package hedge abandons a request sooner after a deadline.
func (l *lifetime) Err() error { return context.Cause(l.Context) }

// end ends the lifetime. l may be nil.
func (l *lifetime) end() {
	if l != nil {
		l.cancel(nil)
	}
}

// A call lends its context to reads that take none, such as that of a batch's path. Batches may outlive their call and
// its context, so only Close ends their later reads. A nil call has ended.
type call struct {
	ctx atomic.Pointer[context.Context]
}

func beginCall(ctx context.Context) *call {
	c := new(call)
	c.ctx.Store(&ctx)
	return c
}

func (c *call) end() { c.ctx.Store(nil) }

// context returns the context for a read that begins now.
func (c *call) context() context.Context {
	if c != nil {
		if ctx := c.ctx.Load(); ctx != nil {
			return *ctx
		}
	}
	return host.NoCaller
}

// during returns the file for the reads of a call that weren't planned.
func (p *parquetFile) during(c *call) *parquetFile {
	if p.remote == nil { // local reads don't wait
		return p
	}
	bound := *p
	bound.File = p.Through(ahead.Until(p.PageReader(), c.context))
	return &bound
}
