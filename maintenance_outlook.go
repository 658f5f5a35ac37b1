package deltaskip

import (
	"strings"
	"sync"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/filename"
	"github.com/deltaskip/deltaskip/internal/engine/upkeep"
)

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
		t.o.logger().Warn("deltaskip: for cheaper changes of this table, "+advice, "table", m.ID)
	}
}

// warnOfOtherFile warns if a new table's folder has a file of something else. name is empty if it has none.
func warnOfOtherFile(o Options, created *deltalog.Head, name string) {
	if name == "" || filename.IsOf(created.Metadata.ID, name) { // another process may be writing already
		return
	}
	o.logger().Warn("deltaskip: the table was created in a directory that has other files. The automatic vacuum "+
		"leaves them alone, but VACUUM of any engine and `deltaskip clean --files` would delete them: move them, "+
		"or give the table a directory of its own", "table", created.Metadata.ID, "file", name)
}
