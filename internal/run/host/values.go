package host

import (
	"context"
	"runtime/pprof"
)

// Private marks a context key of the library: embed it in the key's type. Such a value changes what the library does,
// so it must not reach other work together with the program's values.
type Private struct{}

func (Private) private() {}

func isPrivate(key any) bool {
	_, ok := key.(interface{ private() })
	return ok
}

// Detach returns a context for work that outlives a call. It never ends, and has none of the library's values.
func Detach(ctx context.Context) context.Context { return detached{context.WithoutCancel(ctx)} }

type detached struct{ context.Context }

func (d detached) Value(key any) any {
	if isPrivate(key) {
		return nil
	}
	return d.Context.Value(key)
}

// WithValuesOf returns ctx with the program's values of another context in place of its own. The result keeps the end,
// the profiler labels and the library's values of ctx. If other is nil, it is ctx.
func WithValuesOf(ctx, other context.Context) context.Context {
	if other == nil {
		return ctx
	}
	return &mixed{ctx, other}
}

type mixed struct {
	context.Context
	values context.Context
}

func (m *mixed) Value(key any) any {
	if isPrivate(key) || runtimeValues.Value(key) != nil {
		return m.Context.Value(key)
	}
	return m.values.Value(key)
}

// runtimeValues has values only for the unexported keys by which Go finds a context's cancellation and its labels.
var runtimeValues = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return pprof.WithLabels(ctx, pprof.Labels())
}()

type noCallerKey struct{ Private }

// NoCaller is the context for the reads of a method that takes none. The file supplies the values: see [OrValuesOf].
var NoCaller = context.WithValue(context.Background(), noCallerKey{}, true)

// OrValuesOf is [WithValuesOf] for a context that comes from [NoCaller]. It returns any other context as it is.
func OrValuesOf(ctx, other context.Context) context.Context {
	if ctx.Value(noCallerKey{}) == nil {
		return ctx
	}
	return WithValuesOf(ctx, other)
}

type callerKey struct{ Private }

// OnBehalfOf returns ctx for work whose events belong to a caller. If caller is nil, it returns ctx.
func OnBehalfOf(ctx, caller context.Context) context.Context {
	if caller == nil {
		return ctx
	}
	return context.WithValue(ctx, callerKey{}, ForEvent(caller))
}

// ForEvent returns the context to pass to an observer.
func ForEvent(ctx context.Context) context.Context {
	caller, _ := ctx.Value(callerKey{}).(context.Context)
	return WithValuesOf(ctx, caller)
}

// Shared returns the context for work that calls wait for, given one with the values of the first. The program's values
// in opened, which may be nil, fill in what is missing. They come second, because a token in them may have expired.
func Shared(ctx, opened context.Context) context.Context {
	return &shared{ctx, WithValuesOf(ctx, opened)}
}

type shared struct {
	context.Context
	fallback context.Context
}

func (s *shared) Value(key any) any {
	if value := s.Context.Value(key); value != nil {
		return value
	}
	return s.fallback.Value(key)
}
