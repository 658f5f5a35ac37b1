package ledger

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/operation"
	"github.com/deltaskip/deltaskip/internal/base/sentinel"
	"github.com/deltaskip/deltaskip/logstore"
)

// A remove is stray if it names a data file of the table, but with another deletion vector or another spelling. By the
// protocol, the file stays. But the remove's writer has moved or deleted the rows, and may leave the file out of its
// next checkpoint, as Trino does after OPTIMIZE. A commit that adds the file again, or copies its rows, outlives that
// checkpoint, and the table has these rows twice.
//
// Only a lookup shows whether a remove is stray. So the ledger remembers all removes that may be, and a commit takes
// that lookup only if it reuses one of their files.

// removalsKept is for how long a removal is remembered although a checkpoint has it. A transaction may have selected
// its file before that checkpoint.
const removalsKept = 24 * time.Hour

// ErrStrayRemove matches each [StrayRemoveError].
var ErrStrayRemove = sentinel.New("try again after the next checkpoint", logstore.ErrNotWritten)

// A StrayRemoveError says why a file can't be changed.
type StrayRemoveError struct {
	Version int64    // of the stray remove
	Paths   []string // all doubted files of a refused transaction, so that its caller can leave them out; may be nil
}

func (e *StrayRemoveError) Error() string {
	return fmt.Sprintf("version %d removes the file with another deletion vector or spelling, as Trino's OPTIMIZE "+
		"does, so only a checkpoint shows whether the table still has it: %v. If that version's writer writes none, "+
		"run `deltaskip checkpoint TABLE`, which keeps the file, and check the table for doubled rows",
		e.Version, ErrStrayRemove)
}

func (e *StrayRemoveError) Unwrap() error { return ErrStrayRemove }

// FileActions are the data files that a commit names, as results of filehash.DataFile.
type FileActions struct {
	Version        int64
	Exact          bool // see [MatchesExactly]
	Added, Removed []uint64
}

// MatchesExactly reports whether a commit's writer is known to keep a file in its checkpoints after a stray remove. Its
// removes then leave no doubt. delta-rs respells paths in removes, but since 1.0 it keeps the file. info may be nil.
func MatchesExactly(info *action.CommitInfo) bool {
	if info == nil {
		return false
	}
	engine := info.EngineInfo()
	client := info.Get("clientVersion")
	isDeltaRS := strings.HasPrefix(engine, "delta-rs:") || bytes.HasPrefix(client, []byte(`"delta-rs.`))
	return operation.FollowsSpark(engine) || isDeltaRS && !Respells(info)
}

// A removal is what the commits that were seen have last done to a data file.
type removal struct {
	removed int64 // the version
	settled int64 // the last version that is known to have the file for good; -1 if there is none
	seen    time.Time
}

// isOpen reports whether the remove is the file's last action, and is in one of the versions first to last.
func (r removal) isOpen(first, last int64) bool {
	return r.removed > r.settled && first <= r.removed && r.removed <= last
}

// HasRemovals reports whether the ledger remembers any remove. If it doesn't, adds are of no interest.
func (l *Ledger) HasRemovals() bool { return l.hasRemovals.Load() }

// SeeFiles records the file actions of a commit. Each view reports its commits in order, so an add is seen after the
// remove that it undoes. SeeFiles retains nothing.
func (l *Ledger) SeeFiles(c *FileActions) {
	removes := len(c.Removed) > 0 && !c.Exact
	if !removes && !l.HasRemovals() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.pruned) > time.Hour {
		maps.DeleteFunc(l.removals, func(_ uint64, r removal) bool {
			return r.removed <= l.newest.Version && now.Sub(r.seen) > removalsKept
		})
		l.pruned = now
	}
	if removes {
		for _, file := range c.Removed {
			if r, known := l.removals[file]; !known || r.removed < c.Version {
				l.removals[file] = removal{removed: c.Version, settled: -1, seen: now}
			}
		}
	}
	for _, file := range c.Added {
		l.settle(file, c.Version)
	}
	l.hasRemovals.Store(len(l.removals) > 0)
}

func (l *Ledger) settle(file uint64, version int64) {
	if r, known := l.removals[file]; known && r.settled < version {
		r.settled = version
		l.removals[file] = r
	}
}

// Removers returns the versions from first to last whose removes may be stray, in ascending order.
func (l *Ledger) Removers(first, last int64) []int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	versions := map[int64]bool{}
	for _, r := range l.removals {
		if r.isOpen(first, last) {
			versions[r.removed] = true
		}
	}
	return slices.Sorted(maps.Keys(versions))
}

// HasRemovals reports whether [Basis.Remover] may find anything.
func (b Basis) HasRemovals() bool { return b.ledger != nil && b.ledger.HasRemovals() }

// Remover returns the version that has removed a data file, if no commit has added the file since. It only looks at
// versions up to the given one. If that version has the file nonetheless, the remove is stray.
func (b Basis) Remover(file uint64, upTo int64) (version int64, found bool) {
	if !b.HasRemovals() {
		return 0, false
	}
	b.ledger.mu.Lock()
	defer b.ledger.mu.Unlock()
	r, known := b.ledger.removals[file]
	return r.removed, known && r.isOpen(0, upTo)
}

// Settle records that a version has a data file for good, because a checkpoint has kept it.
func (b Basis) Settle(file uint64, version int64) {
	if b.ledger == nil {
		return
	}
	b.ledger.mu.Lock()
	defer b.ledger.mu.Unlock()
	b.ledger.settle(file, version)
}
