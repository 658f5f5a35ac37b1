package conflict

import "github.com/deltaskip/deltaskip/internal/memory/budget"

// A SharedLimit bounds the memory and the maintenance of many tables together. Make one for the process, and set it as
// GroupOptions.SharedLimit of each committer, and as Options.Commit.SharedLimit of each deltaskip.Table. It also sizes
// a single committer. It affects only speed.
//
// Its bytes cover what the tables keep between calls: indexes of files, recent commits, and caches of data files. An
// index may take half. When memory is short, what is cheapest to get back is evicted first, and idle tables yield to
// busy ones. If the indexes of the busy tables don't fit together, some of these tables scan, and report [Scanned].
//
// Calls and jobs in flight need memory on top. Allow at least 256 KiB for each open table: 64 KiB can't be evicted.
// Neither can the record of recent commits that detects overwrites. It takes about 100 bytes for each commit of the
// table's last five busy minutes.
//
// Its jobs are compactions and scheduled checkpoints, including those of a compaction.Schedule and a
// maintenance.Schedule that use the committer or its log. Commits don't wait for queued jobs. A job doesn't count while
// its store hangs or its table is paused, nor after it has run for five minutes. Manual compactions leave one place
// to scheduled jobs. If there is only one, a scheduled job runs beside a manual one that has taken five seconds.
//
// The zero value has the default sizes. A SharedLimit is safe for concurrent use, and needs no Close.
type SharedLimit budget.Shared

// NewSharedLimit returns a limit of some bytes, under which the given number of jobs run at once. For bytes, 0 means
// 512 MiB, and a negative number means as little as possible. For jobs, 0 or less means four.
func NewSharedLimit(bytes int64, jobs int) *SharedLimit {
	return (*SharedLimit)(budget.NewShared(bytes, jobs))
}

// LimitUsage describes a [SharedLimit] at one moment. More fields may be added.
type LimitUsage struct {
	// Bytes estimates what the indexes and caches of all tables hold. They fill up to seven eighths of the limit.
	Bytes int64
	// Evictions counts how often an index or a cache had to free memory. It rises steadily once the limit is full.
	Evictions int64
	// IndexEvictions is the part of Evictions that has hit indexes of files or keys, including those of idle tables.
	// If it keeps rising, a larger limit would save downloads.
	IndexEvictions int64
	// QueuedJobs is how many checkpoints and compactions wait for a place.
	QueuedJobs int
}

// Usage returns the current figures, for metrics. It waits for no table. A nil limit returns zeros.
func (l *SharedLimit) Usage() LimitUsage { return LimitUsage(l.shared().Usage()) }

func (l *SharedLimit) shared() *budget.Shared { return (*budget.Shared)(l) }
