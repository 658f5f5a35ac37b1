package backlog

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/hedge"
	"github.com/deltaskip/deltaskip/internal/engine/budget"
)

// Share puts the checkpoints and compactions of the log under a limit.
func (m *Meter) Share(limit *budget.Shared) { m.limit.Store(limit) }

// AwaitPlace waits until the limit of a log, if it has one, lets a scheduled job begin. urgent may be nil.
func AwaitPlace(ctx context.Context, log *deltalog.Log, urgent func() bool) (*budget.Place, error) {
	return AwaitPlaceFor(ctx, log, budget.Job{Urgent: urgent})
}

// AwaitPlaceFor is [AwaitPlace] for any kind of job. It sets job.Silence.
func AwaitPlaceFor(ctx context.Context, log *deltalog.Log, job budget.Job) (*budget.Place, error) {
	job.Silence = func() time.Duration {
		_, since := hedge.Waiting(log.Guarded())
		return since
	}
	return Of(log).limit.Load().AwaitPlace(ctx, job)
}
