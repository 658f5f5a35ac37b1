package hedge

import (
	"context"
	"io"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/store/memstore"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// Store returns a store whose requests to s always end, and whose stragglers are sent again. It returns s itself if s
// is guarded already, a local directory or in memory. A wrapper around those may wait for anything, so it is guarded.
//
// Guards may be stacked, with other wrappers between them. Only the outermost one acts.
func Store(s logstore.Store) logstore.Store {
	if Needless(s) {
		return s
	}
	g := &guard{inner: s, slow: IfSlow, commits: IfSlow, local: logstore.IsLocal(s)}
	g.sender.Ping = PingOf(s)
	if g.local {
		g.slow = IfSilent // a second request would wait for the same disk
		g.commits = IfSilent
	}
	if storekind.ArbiterOf(s) != nil {
		g.commits = Never // each copy would be a proposal of its own
	}
	return g.public()
}

// Needless reports whether a store is guarded already, or never waits for a network.
func Needless(s logstore.Store) bool {
	switch s := s.(type) {
	case nil, anyGuard, *logstore.Local, *memstore.Store:
		return true
	case Front:
		return Needless(s.Behind())
	}
	needless := exempt[reflect.TypeOf(s)]
	return needless != nil && needless(s)
}

// A Front is an unexported store of the library that waits for nothing but the store behind it.
type Front interface {
	// Behind returns nil if there is no such store.
	Behind() logstore.Store
}

var exempt = map[reflect.Type]func(logstore.Store) bool{}

// Exempt tells [Needless] about an exported type of the library. Call it from an init function. A method wouldn't do:
// a program's wrapper that embeds the type would inherit it.
func Exempt[S logstore.Store](needless func(S) bool) {
	exempt[reflect.TypeFor[S]()] = func(s logstore.Store) bool { return needless(s.(S)) }
}

// Bare undoes [Store].
func Bare(s logstore.Store) logstore.Store {
	if g, ok := s.(anyGuard); ok {
		return g.self().inner
	}
	return s
}

// Count adds the further requests of a guarded store to some counters.
func Count(s logstore.Store, c Counts) {
	if g := guardOf(s); g != nil {
		g.sender.count(c)
	}
}

// Reads returns the counter of a store's requests that read files, or nil if the store isn't guarded.
// The caller may reset it.
func Reads(s logstore.Store) *atomic.Int64 {
	if g := guardOf(s); g != nil {
		return &g.sender.reads
	}
	return nil
}

// Requests returns the record of all requests to a store, or nil if the store isn't guarded.
func Requests(s logstore.Store) *holdup.Record {
	if g := guardOf(s); g != nil {
		return &g.sender.waits
	}
	return nil
}

// Waiting describes the open request of a guarded store that has made no progress for the longest time. what is empty
// if there is none.
func Waiting(s logstore.Store) (what string, since time.Duration) {
	if g := guardOf(s); g != nil {
		if r, since, ok := g.sender.oldest(); ok {
			return r.String(), since
		}
	}
	return "", 0
}

// Drain waits until a guarded store has returned from its abandoned requests, or until a deadline. Only a store that
// ignores its context keeps it waiting.
func Drain(s logstore.Store, deadline time.Time) {
	if g := guardOf(s); g != nil {
		g.sender.orphans.wait(deadline)
	}
}

// guardOf returns the outermost guard among s and the stores that it wraps, or nil.
func guardOf(s logstore.Store) *guard {
	for {
		switch w := s.(type) {
		case anyGuard:
			return w.self()
		case logstore.Wrapper:
			s = w.Unwrap()
		default:
			return nil
		}
	}
}

// A guard is a guarded store. It has the optional methods that have an equivalent in every store.
type guard struct {
	inner   logstore.Store
	sender  Sender
	slow    Repeat // for requests that are safe to repeat
	commits Repeat
	local   bool

	rewritten sync.Map // by name, the newest logstore.Entry of each file that has changed its ETag
}

type anyGuard interface{ self() *guard }

func (g *guard) self() *guard { return g }

// These types add the optional methods by which callers decide what to do.
type (
	tailOpener struct{ g *guard }
	creator    struct{ g *guard }
	walker     struct{ g *guard }
)

// public returns the guard with those of these methods that its store has.
func (g *guard) public() logstore.Store {
	_, tails := g.inner.(logstore.TailOpener)
	_, creates := g.inner.(logstore.Creator)
	_, walks := g.inner.(logstore.Walker)
	t, c, w := tailOpener{g}, creator{g}, walker{g}
	switch {
	case tails && creates && walks:
		return struct {
			*guard
			tailOpener
			creator
			walker
		}{g, t, c, w}
	case tails && creates:
		return struct {
			*guard
			tailOpener
			creator
		}{g, t, c}
	case tails && walks:
		return struct {
			*guard
			tailOpener
			walker
		}{g, t, w}
	case creates && walks:
		return struct {
			*guard
			creator
			walker
		}{g, c, w}
	case tails:
		return struct {
			*guard
			tailOpener
		}{g, t}
	case creates:
		return struct {
			*guard
			creator
		}{g, c}
	case walks:
		return struct {
			*guard
			walker
		}{g, w}
	}
	return g
}

// Unwrap implements [logstore.Wrapper].
func (g *guard) Unwrap() logstore.Store { return g.inner }

// Close closes the store behind the guard, if that is an [io.Closer].
func (g *guard) Close() (err error) {
	defer host.Recover(&err)
	if c, ok := g.inner.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// Resolver implements [logstore.Linker].
func (g *guard) Resolver() func(name string) (string, error) {
	var resolve func(string) (string, error)
	if panicked := host.Try(func() { resolve = storekind.ResolverOf(g.inner) }); panicked != nil {
		return func(string) (string, error) { return "", panicked }
	}
	if resolve == nil {
		return nil
	}
	return func(name string) (_ string, err error) {
		defer host.Recover(&err)
		return resolve(name)
	}
}

// Get implements [logstore.Store].
func (g *guard) Get(ctx context.Context, name string, limit int64) ([]byte, logstore.Entry, error) {
	if guarded(ctx) {
		return g.inner.Get(ctx, name, limit)
	}
	type file struct {
		data  []byte
		entry logstore.Entry
	}
	c := call[file]{send: func(a *attempt) (f file, err error) {
		f.data, f.entry, err = g.inner.Get(a, name, limit)
		a.size = int64(len(f.data))
		return f, err
	}}
	f, err := c.do(ctx, &g.sender, Request{Kind: Getting, Name: name, Repeat: g.slow})
	return f.data, f.entry, err
}
