package conflict

import (
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
)

// AwaitInterval waits until the next version is due by [IntervalProperty], less the time lead.
//
// Deprecated: [GroupCommitter.Commit] waits for the interval itself. To gather calls into one transaction, use a
// [Joiner].
func (g *GroupCommitter) AwaitInterval(lead time.Duration) { g.awaitTurn(lead) }

// Restarts returns how often the committer has found that the log doesn't continue the versions that it knew.
//
// Deprecated: Use [Index], which keeps the files of a table up to date.
func (g *GroupCommitter) Restarts() int { return g.c.tail.restartCount() }

// SetSize records the Size of a version whose files the caller has counted.
//
// Deprecated: Use [deltalog.Snapshot.Size] to count files. A deltaskip.Table counts them for its checksum files.
func (g *GroupCommitter) SetSize(counted *deltalog.Head) { g.setSize(counted) }
