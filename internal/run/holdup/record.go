// Package holdup tells a call whose context has ended what it was waiting for.
//
// Code that waits says so with [For]. The wait goes into the [Record] of its context. A call has a record of its own,
// and so has work that serves several calls, such as a queue. A call that waits for such work is [Behind] its record:
//
//	Table.Upsert ──► the queue of changes ──► Commit ──► the queue of commits ──► a pause
//
// [Call.Explain] follows these links, and names the cause at their end. Nothing but the text of errors depends on it.
package holdup

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A Cause is something that work waits for. The zero Cause is none.
type Cause struct {
	Kind Kind
	Text string // completes "waiting for"
}

// A Kind ranks causes. Work often has several waits at once, and a later kind explains the earlier ones. For example,
// a paused writer polls the store.
type Kind uint8

// These are all kinds.
const (
	shared Kind = iota + 1 // work for several calls, which itself waits for nothing
	Store
	Program // a function of the program
	Memory
	Turn
	Maintenance
	Claim
	Pause
)

// A Record has the waits of some work. The zero Record is ready for concurrent use.
type Record struct {
	call context.Context // nil if the work serves several calls

	mu   sync.Mutex
	open []*Wait
	// cut is the cause that was still there when the end of a context cut a wait short. The wait is gone by the time
	// that the error reaches a caller.
	cut finding
}

type recordKey struct{ host.Private }

// Attach returns a context whose waits go into r.
func (r *Record) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, recordKey{}, r)
}

func recordOf(ctx context.Context) *Record {
	r, _ := ctx.Value(recordKey{}).(*Record)
	return r
}

// A Wait is an entry of a record. Its methods work on nil, which is the wait of a context without a record.
type Wait struct {
	ctx    context.Context
	record *Record
	cause  Cause
	behind *Record // may be nil
	began  time.Time
}

// For records a wait that the end of ctx cuts short. The caller ends it.
func For(ctx context.Context, cause Cause) *Wait { return recordOf(ctx).Begin(ctx, cause) }

// Behind is [For] for a wait for other work, which has the real cause. If that has no record, work is nil.
func Behind(ctx context.Context, work *Record) *Wait {
	return recordOf(ctx).begin(ctx, Cause{shared, "work that it shares with other calls of this process"}, work)
}

// Begin is [For] with a given record.
func (r *Record) Begin(ctx context.Context, cause Cause) *Wait { return r.begin(ctx, cause, nil) }

func (r *Record) begin(ctx context.Context, cause Cause, behind *Record) *Wait {
	if r == nil || cause.Kind == 0 && behind == nil || r.call != nil && r.call.Err() != nil {
		return nil // the cleanup after a call's end is no cause of that end
	}
	w := &Wait{ctx: ctx, record: r, cause: cause, behind: behind, began: time.Now()}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open = append(r.open, w)
	return w
}

// Then returns the wait that takes the place of w. A loop that polls calls it in each round, so that its cause is also
// known between two sleeps.
func (w *Wait) Then(ctx context.Context, cause Cause) *Wait {
	if w != nil && w.cause == cause {
		return w
	}
	defer w.End()
	return For(ctx, cause)
}

// End ends the wait. Its cause is over, unless the wait's context has ended.
func (w *Wait) End() {
	if w != nil {
		w.end(hasEnded(w.ctx))
	}
}

// Abandon ends a wait whose cause may last, whatever its context says.
func (w *Wait) Abandon() {
	if w != nil {
		w.end(true)
	}
}

func (w *Wait) end(isCut bool) {
	r := w.record
	var cut finding
	if isCut && (r.call == nil || hasEnded(r.call)) { // a call outlives the timeouts of its parts
		cut = r.find(time.Time{})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.Index(r.open, w)
	if i < 0 { // it was abandoned
		return
	}
	r.open = slices.Delete(r.open, i, i+1)
	switch {
	case cut.Kind != 0:
		r.cut = cut
	case r.call == nil && w.cause.Kind == r.cut.Kind && r.cut.Kind != Store: // other requests may still fail
		r.cut = finding{}
	}
}

// hasEnded doesn't wait for the timer of a context. Calls with the same deadline may be waiting for each other.
func hasEnded(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && !time.Now().Before(deadline)
}
