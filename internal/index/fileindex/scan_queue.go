package fileindex

import (
	"context"
	"errors"
	"math"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/checkpoint"
)

// A ScanReport describes a selection that the files in memory couldn't answer. It converts to conflict.Scanned, which
// documents the fields.
type ScanReport struct {
	Version  int64
	Reason   string
	Duration time.Duration
}

// The reasons for a scan.
const (
	ReasonMemory     = "memory"
	ReasonOldVersion = "oldVersion"
	ReasonCheckpoint = "checkpoint"
	ReasonClosed     = "closed"
	ReasonFailure    = "failure"
)

// reasonOf names the cause of a scan.
func reasonOf(cause error) string {
	_, inCheckpoint := errors.AsType[*checkpoint.Error](cause)
	switch {
	case errors.Is(cause, errClosed):
		return ReasonClosed
	case errors.Is(cause, errTooLarge):
		return ReasonMemory
	case errors.Is(cause, errVersion):
		return ReasonOldVersion
	case inCheckpoint, errors.Is(cause, checkpoint.ErrCorrupt), errors.Is(cause, errDoubtful):
		return ReasonCheckpoint
	}
	return ReasonFailure
}

// maxScans is how many selections scan at once. Each scan uses all processors and many requests, and takes tens of
// megabytes. So more would gain nothing, and hundreds of callers would exhaust the memory.
const maxScans = 32

// A scanQueue lets the selections that have to scan take turns, and reports them.
type scanQueue struct {
	turns  *semaphore.Weighted
	report func(context.Context, ScanReport) // may be nil
}

func newScanQueue(o Options) *scanQueue {
	turns := int64(maxScans)
	if o.Memory.Limit() == 0 { // scans are then the rule, and those of a small table only wait for the store
		turns = math.MaxInt64
	}
	return &scanQueue{turns: semaphore.NewWeighted(turns), report: o.Scanned}
}

// begin waits for a turn. The caller calls end after its scan.
func (s *scanQueue) begin(ctx context.Context, at Version, cause error) (end func(), err error) {
	began := time.Now()
	if err := s.turns.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	return func() {
		s.turns.Release(1)
		s.tell(ctx, at, cause, began)
	}, nil
}

// tell reports a selection that has scanned, by itself or in a shared pass.
func (s *scanQueue) tell(ctx context.Context, at Version, cause error, began time.Time) {
	if s.report != nil && !errors.Is(cause, errManyFiles) { // a large selection streams by design
		s.report(ctx, ScanReport{Version: at.Number, Reason: reasonOf(cause), Duration: time.Since(began)})
	}
}
