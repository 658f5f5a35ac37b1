package conflict

import "github.com/deltaskip/deltaskip/internal/engine/budget"

// A SharedLimit bounds the memory and the maintenance of many tables together. Make one for the process, and set it as
// GroupOptions.SharedLimit of each committer, and as Options.Commit.SharedLimit of each deltaskip.Table. It also sizes
// a single committer. It affects only speed.
//
// Its bytes cover what the tables keep between calls: indexes of files, recent commits, and caches of data files. An
// index may take half. When memory is short, the least recently used caches are evicted. Calls and jobs in flight need
// memory on top of that. Allow at least 256 KiB for each open table, because about 64 KiB of it can't be evicted.
// Neither can the record of recent commits that detects overwrites. It takes about 100 bytes for each commit of the
// table's last five busy minutes.
//
// Its jobs are compactions and scheduled checkpoints, including those of a compaction.Schedule and a
// maintenance.Schedule that use the committer or its log. Commits don't wait for queued jobs. A job doesn't count while
// its store hangs or its table is paused, nor after it has run for five minutes.
//
// The zero value has the default sizes. A SharedLimit is safe for concurrent use, and needs no Close.
type SharedLimit budget.Shared

// NewSharedLimit returns a limit of some bytes, under which the given number of jobs run at once. For bytes, 0 means
// 512 MiB, and a negative number means as little as possible. For jobs, 0 or less means four.
func NewSharedLimit(bytes int64, jobs int) *SharedLimit {
	return (*SharedLimit)(budget.NewShared(bytes, jobs))
}

func (l *SharedLimit) shared() *budget.Shared { return (*budget.Shared)(l) }
