package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
)

// Forecast returns what a table will be after a month of its recent load, or nil if that is unknown. The finding never
// fails: it says nothing about whether writers work.
func Forecast(ctx context.Context, log *deltalog.Log, deadline time.Time) (*upkeep.Forecast, Finding) {
	const name = "after a month"
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	head, err := log.Head(ctx)
	if errors.Is(err, deltalog.ErrNoTable) {
		return nil, Finding{name, Skipped, "the directory has no table"}
	}
	var sample *upkeep.Sample
	if err == nil {
		sample, err = upkeep.Measure(ctx, log, head)
	}
	if err != nil {
		return nil, Finding{name, Skipped, err.Error()}
	}
	f := sample.Forecast(head.Metadata)
	if len(f.Advice) > 0 {
		return f, Finding{name, Warning, f.String()}
	}
	return f, Finding{name, OK, f.String()}
}
