package hedge

import (
	"context"
	"iter"

	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// pageEntries is how many entries object stores list in one request.
	pageEntries = 1000
	// portionEntries is how many entries are taken from a listing at a time. It divides a page, so a caller that stops
	// early doesn't pay for the next one.
	portionEntries = 100
)

type entries = iter.Seq2[logstore.Entry, error]

// List implements [logstore.Store]. A listing that stalls begins again after its last entry.
func (g *guard) List(ctx context.Context, dir, startAfter string) entries {
	return func(yield func(logstore.Entry, error) bool) {
		l := listing{guard: g, name: dir, last: startAfter, resumes: true}
		l.begin = func(ctx context.Context, after string) entries { return g.inner.List(ctx, dir, after) }
		l.run(ctx, yield)
	}
}

// Walk implements [logstore.Walker]. A walk has no order, so it can begin again only before its first entry.
func (w walker) Walk(ctx context.Context, skip func(dir string) bool) entries {
	return func(yield func(logstore.Entry, error) bool) {
		caller := newGate()
		defer caller.close()
		ask := func(dir string) bool {
			skipped := true
			caller.pass(func() { skipped = skip(dir) })
			return skipped
		}
		l := listing{guard: w.g, name: "all files"}
		l.begin = func(ctx context.Context, _ string) entries { return w.g.inner.(logstore.Walker).Walk(ctx, ask) }
		l.run(ctx, yield)
	}
}

// A listing takes the entries of a store in portions. Each portion is a call.
type listing struct {
	guard   *guard
	name    string
	begin   func(ctx context.Context, after string) entries
	resumes bool // begin heeds after

	last   string
	taken  int     // entries from cursor
	cursor *cursor // nil before the first portion, while a copy uses it, and after the end
}

// A cursor is a listing of the store that has been begun.
type cursor struct {
	origin *attempt // its context
	next   func() (logstore.Entry, error, bool)
	stop   func()
}

func (c *cursor) close() {
	if c != nil {
		c.origin.cancel()
		c.stop()
	}
}

// A portion is the next entries. cursor is nil if they are the last ones.
type portion struct {
	entries []logstore.Entry
	cursor  *cursor
}

func (l *listing) run(ctx context.Context, yield func(logstore.Entry, error) bool) {
	if guarded(ctx) {
		l.begin(ctx, l.last)(yield)
		return
	}
	defer l.stop(ctx)
	for {
		listed, err := l.next(ctx)
		for _, e := range listed {
			if err := ctx.Err(); err != nil {
				yield(logstore.Entry{}, err)
				return
			}
			if !yield(e, nil) {
				return
			}
			l.last = e.Name
		}
		if err != nil {
			yield(logstore.Entry{}, err)
		}
		if l.cursor == nil {
			return
		}
	}
}

// next returns the next entries, and the error that follows them.
func (l *listing) next(ctx context.Context) ([]logstore.Entry, error) {
	if err := ctx.Err(); err != nil {
		l.stop(ctx)
		return nil, err
	}
	old, after := l.cursor, l.last
	l.cursor = nil
	r := Request{Kind: Listing, Name: l.name, uncounted: l.taken%pageEntries != 0}
	if l.resumes || old == nil {
		r.Repeat = l.guard.slow
	}
	c := call[portion]{lasting: true, drop: func(b portion) { b.cursor.close() }}
	c.send = func(a *attempt) (portion, error) {
		if a.first && old != nil {
			return old.resume(a)
		}
		fresh := &cursor{origin: a}
		fresh.next, fresh.stop = iter.Pull2(l.recovering(l.begin(a, after)))
		return fresh.take(a)
	}
	b, err := c.await(ctx, c.start(ctx, &l.guard.sender, r))
	if b.cursor != old {
		l.taken = 0
	}
	l.cursor = b.cursor
	l.taken += len(b.entries)
	return b.entries, err
}

// recovering ends a listing with an error if it panics. [iter.Pull2] would pass the panic on without its stack.
func (l *listing) recovering(listed entries) entries {
	return func(yield func(logstore.Entry, error) bool) {
		if panicked := host.Try(func() { listed(yield) }); panicked != nil {
			yield(logstore.Entry{}, Request{Kind: Listing, Name: l.name}.unanswered(panicked))
		}
	}
}

// resume takes a portion for a later copy than the one that has begun the listing.
func (c *cursor) resume(a *attempt) (portion, error) {
	defer a.cancel()
	defer context.AfterFunc(a, c.origin.cancel)()
	a.reports.Store(c.origin.reports.Load())
	c.origin.heir.Store(a)
	return c.take(a)
}

func (c *cursor) take(a *attempt) (b portion, err error) {
	for len(b.entries) < portionEntries {
		e, err, ok := c.next()
		if !ok || err != nil {
			c.close()
			return b, err
		}
		b.entries = append(b.entries, e)
		a.move()
	}
	b.cursor = c
	return b, nil
}

// stop ends a listing that has more entries. The store's code runs in another goroutine, like all of it.
func (l *listing) stop(ctx context.Context) {
	if c := l.cursor; c != nil {
		l.cursor = nil
		_ = l.guard.cleanUp(ctx, Request{Kind: Listing, Name: l.name}, func() error {
			c.close()
			return nil
		})
	}
}

// cleanUp calls f even if ctx has ended, but then waits only briefly for it.
func (g *guard) cleanUp(ctx context.Context, r Request, f func() error) error {
	r.uncounted = true
	c := call[struct{}]{send: func(*attempt) (struct{}, error) { return struct{}{}, f() }}
	_, err := c.await(ctx, c.start(ctx, &g.sender, r))
	return err
}
