package caching

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

// Uncached returns a store whose reads neither use nor fill any cache in s. That includes reads of the files that it
// opens. [Forget] and [Limit] still find these caches, and they still keep the checkpoints that are written.
//
// A program may have wrapped its cache in stores of its own, which must see each request and may hide the cache. So
// the result always wraps s, and marks the context of each request.
func Uncached(s logstore.Store) logstore.Store {
	if s == nil || IsUncached(s) {
		return s
	}
	u := &uncached{s}
	return u.public()
}

// IsUncached reports whether a store is a result of [Uncached].
func IsUncached(s logstore.Store) bool {
	_, ok := s.(interface{ isUncached() })
	return ok
}

type bypassKey struct{ host.Private }

func bypass(ctx context.Context) context.Context { return context.WithValue(ctx, bypassKey{}, true) }

// Bypassed tells a cache whether a request comes from an [Uncached] store.
func Bypassed(ctx context.Context) bool { return ctx.Value(bypassKey{}) != nil }

// An uncached store has the optional methods that have an equivalent in every store.
type uncached struct {
	inner logstore.Store // not embedded, because a new method of it would skip the mark
}

func (*uncached) isUncached() {}

// These types add the optional methods by which callers decide what to do.
type (
	tailOpener struct{ inner logstore.TailOpener }
	creator    struct{ inner logstore.Creator }
	walker     struct{ inner logstore.Walker }
)

// public returns the store with those of these methods that the inner one has.
func (u *uncached) public() logstore.Store {
	var (
		t                     tailOpener
		c                     creator
		w                     walker
		tails, creates, walks bool
	)
	t.inner, tails = u.inner.(logstore.TailOpener)
	c.inner, creates = u.inner.(logstore.Creator)
	w.inner, walks = u.inner.(logstore.Walker)
	switch {
	case tails && creates && walks:
		return struct {
			*uncached
			tailOpener
			creator
			walker
		}{u, t, c, w}
	case tails && creates:
		return struct {
			*uncached
			tailOpener
			creator
		}{u, t, c}
	case tails && walks:
		return struct {
			*uncached
			tailOpener
			walker
		}{u, t, w}
	case creates && walks:
		return struct {
			*uncached
			creator
			walker
		}{u, c, w}
	case tails:
		return struct {
			*uncached
			tailOpener
		}{u, t}
	case creates:
		return struct {
			*uncached
			creator
		}{u, c}
	case walks:
		return struct {
			*uncached
			walker
		}{u, w}
	}
	return u
}

// Unwrap implements [logstore.Wrapper].
func (u *uncached) Unwrap() logstore.Store { return u.inner }

// Behind implements hedge.Front, so that a guarded store gets no second guard.
func (u *uncached) Behind() logstore.Store { return u.inner }

// List implements [logstore.Store].
func (u *uncached) List(ctx context.Context, dir, startAfter string) iter.Seq2[logstore.Entry, error] {
	return u.inner.List(bypass(ctx), dir, startAfter)
}

// Get implements [logstore.Store].
func (u *uncached) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	return u.inner.Get(bypass(ctx), name, limit)
}

// Open implements [logstore.Store].
func (u *uncached) Open(ctx context.Context, name string) (logstore.File, error) {
	return u.inner.Open(bypass(ctx), name)
}

// Reopen implements [logstore.Reopener].
func (u *uncached) Reopen(ctx context.Context, e logstore.Entry) (logstore.File, error) {
	return logstore.Reopen(bypass(ctx), u.inner, e)
}

// PutIfAbsent implements [logstore.Store].
func (u *uncached) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return u.inner.PutIfAbsent(bypass(ctx), name, data)
}

// CreateEntry implements [logstore.EntryCreator].
func (u *uncached) CreateEntry(ctx context.Context, name string, data []byte) (logstore.Entry, error) {
	return logstore.CreateEntry(bypass(ctx), u.inner, name, data)
}

// Put implements [logstore.Store].
func (u *uncached) Put(ctx context.Context, name string, data []byte) error {
	return u.inner.Put(bypass(ctx), name, data)
}

// Delete implements [logstore.Store].
func (u *uncached) Delete(ctx context.Context, name string) error {
	return u.inner.Delete(bypass(ctx), name)
}

// OpenTail implements [logstore.TailOpener].
func (t tailOpener) OpenTail(ctx context.Context, name string, n int64) (logstore.File, []byte, error) {
	return t.inner.OpenTail(bypass(ctx), name, n)
}

// Create implements [logstore.Creator].
func (c creator) Create(ctx context.Context, name string) (logstore.Upload, error) {
	return c.inner.Create(bypass(ctx), name)
}

// Walk implements [logstore.Walker].
func (w walker) Walk(ctx context.Context, skip func(dir string) bool) iter.Seq2[logstore.Entry, error] {
	return w.inner.Walk(bypass(ctx), skip)
}
