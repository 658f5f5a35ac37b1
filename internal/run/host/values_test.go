package host

import (
	"context"
	"errors"
	"runtime/pprof"
	"testing"
)

type (
	spanKey struct{}
	ownKey  struct{ Private }
)

// named returns a context in which the program's value, the library's value and a label are the name.
func named(name string) context.Context {
	ctx := pprof.WithLabels(context.Background(), pprof.Labels("name", name))
	return context.WithValue(context.WithValue(ctx, spanKey{}, name), ownKey{}, name)
}

// Invariants 1 to 3.
func TestWhoseValues(t *testing.T) {
	call, open, work := named("call"), named("open"), named("work")
	for _, c := range []struct {
		name                string
		ctx                 context.Context
		request, event, own any
		label               string
	}{
		{"detached", Detach(OnBehalfOf(open, call)), "open", "open", nil, "open"},
		{"shared work", Shared(call, open), "call", "call", "call", "call"},
		{"nothing was opened", Shared(call, nil), "call", "call", "call", "call"},
		{"first call without values", Shared(t.Context(), open), "open", "open", nil, ""},
		{"check for two calls", OnBehalfOf(work, Shared(call, open)), "work", "call", "work", "work"},
		{"caller without values", OnBehalfOf(Shared(call, open), t.Context()), "call", nil, "call", "call"},
		{"no other caller", OnBehalfOf(OnBehalfOf(work, call), nil), "work", "call", "work", "work"},
		{"read with a context", OrValuesOf(call, open), "call", "call", "call", "call"},
		{"read without one", OrValuesOf(NoCaller, open), "open", "open", nil, ""},
	} {
		label, _ := pprof.Label(ForEvent(c.ctx), "name")
		got := [...]any{c.ctx.Value(spanKey{}), ForEvent(c.ctx).Value(spanKey{}), c.ctx.Value(ownKey{}), label}
		if want := [...]any{c.request, c.event, c.own, c.label}; got != want {
			t.Errorf("%s: %v, want %v", c.name, got, want)
		}
	}
}

func TestValuesComeWithoutTheirCancellation(t *testing.T) {
	other, cancelOther := context.WithCancel(t.Context())
	cancelOther()
	own, cancel := context.WithCancelCause(t.Context())
	child, stop := context.WithCancel(WithValuesOf(own, other))
	defer stop()
	if child.Err() != nil || Detach(other).Err() != nil {
		t.Error("the end came with the values")
	}
	cause := errors.New("closed")
	cancel(cause)
	if got := context.Cause(child); got != cause {
		t.Errorf("the cause is %v", got)
	}
}
