package storekind

import (
	"context"

	"github.com/deltaskip/deltaskip/logstore"
)

// An Arbiter is a Store that speaks for the catalog of its table. The versions of a catalog-managed table are decided
// by the catalog: a file in the log's folder isn't a commit before the catalog has accepted it, and an accepted commit
// may be missing there. An Arbiter hides this from its callers:
//
//   - PutIfAbsent of a commit proposes it to the catalog. If the commit changes the table's metadata or protocol, the
//     catalog gets the change in the same request. A change that the catalog can't take is refused by an error that
//     names it.
//   - List, Get and Open have accepted commits under their usual names, and nothing of later versions. The Entry of a
//     commit doesn't change when the commit is published.
//
// Without an Arbiter, tables with the feature catalogManaged can't be opened. Stores that wrap others are looked
// through: see [ArbiterOf].
type Arbiter interface {
	logstore.Store
	// Publish copies accepted commits to their usual names in the log's folder, and reports them to the catalog. It
	// returns the newest version up to which all commits are there. Programs call it in the background after a commit,
	// and before they write a checkpoint. Concurrent calls are safe.
	Publish(ctx context.Context) (newest int64, err error)
}

// ArbiterOf returns the first Arbiter among s and the stores that it wraps, or nil if there is none.
func ArbiterOf(s logstore.Store) Arbiter {
	a, _ := find[Arbiter](s)
	return a
}

// A CompactionArbiter is an [Arbiter] whose catalog may allow its clients to compact the table. By default, the Delta
// protocol forbids that.
type CompactionArbiter interface {
	Arbiter
	// AllowsCompaction returns what the catalog said when it was last asked for the table. It sends no request.
	AllowsCompaction() bool
}

// AllowsCompaction reports whether s, or a store that it wraps, is a [CompactionArbiter] that allows it.
func AllowsCompaction(s logstore.Store) bool {
	a, ok := find[CompactionArbiter](s)
	return ok && a.AllowsCompaction()
}
