package hedge

import (
	"context"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

type deadlineKey struct{ host.Private }

// LendDeadline is for a context that outlives a caller, but whose requests end with that caller until takeBack. They
// then have the time that invariant 7 promises. The store doesn't see the deadline, because it could bind a file to it.
func LendDeadline(ctx, caller context.Context) (_ context.Context, takeBack func()) {
	if !hasDeadline(caller) {
		return ctx, func() {}
	}
	takenBack := new(atomic.Bool)
	return context.WithValue(ctx, deadlineKey{}, takenBack), func() { takenBack.Store(true) }
}

func hasDeadline(ctx context.Context) bool {
	if _, own := ctx.Deadline(); own {
		return true
	}
	takenBack, lent := ctx.Value(deadlineKey{}).(*atomic.Bool)
	return lent && !takenBack.Load()
}
