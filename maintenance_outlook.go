package deltaskip

import (
	"log/slog"
	"strings"
	"sync"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

// loggerFor returns the logger for warnings about a table.
func (o Options) loggerFor(head *deltalog.Head) *slog.Logger {
	return labels.Logger(o.Logger, o.Commit.Table, head.Metadata)
}

func (t *Table) logger() *slog.Logger { return t.o.loggerFor(t.Head()) }

// rewrites is the state of the warning about changes that rewrite whole files.
type rewrites struct {
	mu      sync.Mutex
	changes upkeep.Changes
	warned  bool
}

// warnOfRewrites counts a committed change, and says once if the changes so far were wasteful.
func (t *Table) warnOfRewrites(txn *conflict.Transaction) {
	r, m := &t.rewrites, txn.Metadata
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.warned || upkeep.HasVectors(m) {
		return
	}
	r.changes.Count(txn.CommitInfo)
	if r.changes.Wasteful(m) {
		r.warned = true
		advice := strings.Join(r.changes.Remedies(m), ". Also ")
		t.logger().Warn("deltaskip: for cheaper changes of this table, " + advice)
	}
}

// warnOfOtherFile warns if a new table's folder has a file of something else. name is empty if it has none.
func warnOfOtherFile(o Options, created *deltalog.Head, name string) {
	if name == "" || filename.IsOf(created.Metadata.ID, name) { // another process may be writing already
		return
	}
	logger := o.loggerFor(created)
	logger.Warn("deltaskip: the table was created in a directory that has other files. The automatic vacuum "+
		"leaves them alone, but another engine's VACUUM would delete them, and so can a vacuum by hand if they are "+
		"named like a Delta writer's files: move them, or give the table a directory of its own", "file", name)
}
