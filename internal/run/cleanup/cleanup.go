// Package cleanup deletes what a call has left behind, without holding up the caller. Cleanup often follows a failure
// of the store, or the end of the caller's context, so it is the work that is most likely to wait.
//
//	Run ── work is done in time ──────────────────────────► return
//	    └─ it isn't ─┬─ the context has an Owner ─────────► return; the work goes on, and Owner.Wait waits for it
//	                 └─ it has none, and has ended ───────► cancel the work, and return
//
// No result depends on a cleanup. A file that stays is one that no commit names, and VACUUM deletes it.
package cleanup

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

const (
	// Limit is the longest time that a cleanup takes.
	Limit = 30 * time.Second
	// patience is how long a caller waits for a cleanup that an owner can take over.
	patience = 2 * time.Second
	// grace is how long a caller waits after its context has ended. A store that works needs less, so that even a
	// canceled call usually returns with nothing left behind.
	grace = 500 * time.Millisecond
)

// An Owner is an open table or a committer. It takes over the cleanups that callers don't wait for.
type Owner struct {
	life    context.Context
	running sync.WaitGroup

	mu     sync.Mutex
	closed bool
}

// NewOwner returns an owner whose cleanups are canceled when life ends.
func NewOwner(life context.Context) *Owner { return &Owner{life: life} }

type ownerKey struct{ host.Private }

// Adopt returns a context whose cleanups belong to o. o may be nil.
func (o *Owner) Adopt(ctx context.Context) context.Context {
	if o == nil {
		return ctx
	}
	return context.WithValue(ctx, ownerKey{}, o)
}

// Wait waits for the owner's cleanups. Later ones have no owner.
func (o *Owner) Wait() {
	o.mu.Lock()
	o.closed = true
	o.mu.Unlock()
	o.running.Wait()
}

// Go runs work that may outlast its caller in a new goroutine, for which Wait waits. The work must heed the owner's
// life. Go returns false, and runs nothing, if the owner has been closed.
func (o *Owner) Go(work func()) bool { return o.start(work, func() {}) }

// start runs a cleanup in a new goroutine, unless there is no owner to wait for it.
func (o *Owner) start(run, cancel func()) bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed || o.life.Err() != nil {
		return false
	}
	o.running.Go(func() {
		defer context.AfterFunc(o.life, cancel)()
		run()
	})
	return true
}

// Run calls work with a context that outlasts ctx. work may still be running when Run returns, so it must not use what
// the caller goes on to change. A panic of work is ignored.
func Run(ctx context.Context, work func(context.Context)) {
	working, cancel := alarm.WithTimeout(context.WithoutCancel(ctx), Limit)
	done := make(chan struct{})
	run := func() {
		defer close(done)
		defer cancel()
		defer func() { _ = recover() }() // the store has panicked, and no caller may be left to tell
		work(working)
	}
	if owner, _ := ctx.Value(ownerKey{}).(*Owner); owner.start(run, cancel) {
		await(ctx, done, patience)
		return
	}
	go run()
	await(ctx, done, Limit)
	cancel()
	<-done
}

// await waits until done is closed, for at most a given time, and only for the grace period after the end of ctx.
func await(ctx context.Context, done <-chan struct{}, longest time.Duration) {
	select {
	case <-done:
		return
	case <-time.After(longest):
		return
	case <-ctx.Done():
	}
	left := grace
	if deadline, ok := ctx.Deadline(); ok { // all cleanups of one call share the grace period
		left = min(left, time.Until(deadline)+grace)
	}
	select {
	case <-done:
	case <-time.After(left):
	}
}
