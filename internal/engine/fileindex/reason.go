package fileindex

import (
	"context"
	"errors"
	"time"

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

// reportScan tells the owner of a scan that has just ended.
func (o *Options) reportScan(ctx context.Context, at Version, cause error, began time.Time) {
	if o.Scanned != nil {
		o.Scanned(ctx, ScanReport{Version: at.Number, Reason: reasonOf(cause), Duration: time.Since(began)})
	}
}
