package conflict

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// TrackCall begins a call of a program. The caller defers explain, which adds to the call's error what it has waited
// for. requests are those of the table's store.
func TrackCall(ctx context.Context, requests *holdup.Record) (_ context.Context, explain func(*error)) {
	ctx, call := holdup.Track(ctx, requests)
	return ctx, func(err *error) {
		defer call.End()
		unknown, ok := (*err).(*OutcomeUnknownError)
		if !ok {
			*err = call.Explain(*err)
			return
		}
		own := *unknown // programs may rely on the type, and other calls may have the same error
		own.Err = call.Explain(own.Err)
		*err = &own
	}
}
