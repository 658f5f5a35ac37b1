package conflict

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// These are the causes of a committer's waits. Package claims describes pauses and claims.
var (
	forRecovery = holdup.Cause{Kind: holdup.Store, Text: "the store (requests have failed, and are being retried)"}
	forBuild    = holdup.Cause{Kind: holdup.Program, Text: "the function Build of the Joiner"}
	forTurn     = holdup.Cause{Kind: holdup.Turn, Text: "its turn (several busy processes write to the table)"}
	forInterval = holdup.Cause{Kind: holdup.Turn, Text: "its turn (the table has " + IntervalProperty + ")"}
	forDecision = holdup.Cause{Kind: holdup.Turn, Text: "its turn (it was offered for a shared version)"}
)

func (c *Committer) track(ctx context.Context) (_ context.Context, explain func(*error)) {
	return TrackCall(ctx, hedge.Requests(c.log.Guarded()))
}
