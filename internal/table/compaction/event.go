package compaction

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/table/live"
)

// notify reports the end of a compaction. The result includes the merges beside heavy work, so these have no events of
// their own.
func (c *compactor) notify(ctx context.Context, began time.Time, r Result, err error) {
	_, automatic := c.owner.(*Auto)
	c.table.Notify(ctx, conflict.Compacted{
		Automatic:    automatic,
		Version:      r.Version,
		Commits:      r.Commits,
		Rows:         r.Rows,
		FilesRemoved: r.FilesRemoved,
		FilesAdded:   r.FilesAdded,
		BytesRemoved: r.BytesRemoved,
		BytesAdded:   r.BytesAdded,
		Duration:     time.Since(began),
		Failure:      live.FailureOf(err),
	})
}
