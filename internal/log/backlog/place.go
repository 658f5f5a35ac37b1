package backlog

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// Share puts the checkpoints and compactions of the log under a limit.
func (m *Meter) Share(limit *budget.Shared) { m.limit.Store(limit) }

// AwaitPlace waits until the limit, if there is one, lets a scheduled job begin. It sets job.Silence from the log's
// guarded store.
func (m *Meter) AwaitPlace(ctx context.Context, guarded logstore.Store, job budget.Job) (*budget.Place, error) {
	job.Silence = func() time.Duration {
		_, since := hedge.Waiting(guarded)
		return since
	}
	return m.limit.Load().AwaitPlace(ctx, job)
}
