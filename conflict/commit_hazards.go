package conflict

import (
	"cmp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/property"
	"github.com/deltaskip/deltaskip/internal/engine/claims"
)

// A moment is a point in the table's life. Times alone would miss events that are close together.
type moment struct {
	at      time.Time
	version int64 // the newest one then
}

// after reports whether a moment is later than another by either measure.
func (m moment) after(o moment) bool { return m.version > o.version || m.at.After(o.at) }

// A sweep is a VACUUM of another engine that has logged its start, and not yet its end. It has chosen its files, so
// that a file still exists proves nothing.
type sweep struct {
	version int64     // of the last commit of any VACUUM
	cutoff  time.Time // it deletes the uncommitted files that were written until then
	until   time.Time // after that it counts as dead; zero if none is running
}

// sweepOf returns the sweep that is running after a commit of a VACUUM.
func sweepOf(c *deltalog.Commit) sweep {
	const longest = time.Hour
	p := c.Info.OperationParameters()
	millis, err := strconv.ParseInt(cmp.Or(p["specifiedRetentionMillis"], p["defaultRetentionMillis"]), 10, 64)
	if c.Info.Operation() != "VACUUM START" || err != nil {
		return sweep{version: c.Version}
	}
	began := c.Timestamp()
	return sweep{version: c.Version, cutoff: time.UnixMilli(began - millis), until: time.UnixMilli(began).Add(longest)}
}

// hazards records the last signs in the log that uncommitted files may have been deleted.
type hazards struct {
	mu        sync.Mutex
	last      moment // of all signs but pauses
	pause     moment
	retention string // of files, as the table property says
	sweep     sweep
	gap       time.Time // when the committer last skipped commits
}

// begin records the version with which the committer begins. It knows nothing about earlier ones.
func (h *hazards) begin(newest *deltalog.Head) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last.version = max(h.last.version, newest.Version)
	h.retention = newest.Metadata.Configuration[property.FileRetention]
}

// see is called with each commit that the committer writes or reads, and with nil after a gap.
func (h *hazards) see(c *deltalog.Commit) {
	if c != nil {
		h.seeOperation(c)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case c == nil:
		// Gaps are common in a busy table, and a transaction reads the commits after its own version anyway. So a gap
		// is no sign against files of the last minute, except as skippedFor says.
		h.gap = time.Now()
		if at := h.gap.Add(-time.Minute); at.After(h.last.at) {
			h.last.at = at
		}
		h.sweep.until = time.Time{} // its end may be in the gap
	case c.Metadata != nil && c.Metadata.Configuration[property.FileRetention] != h.retention:
		h.retention = c.Metadata.Configuration[property.FileRetention]
		h.last = moment{time.Now(), max(c.Version, h.last.version)}
	}
}

// seeOperation records a VACUUM or a pause. Commits may come in any order, and more than once: a transaction from
// before a gap reads those that the committer has skipped.
func (h *hazards) seeOperation(c *deltalog.Commit) {
	vacuum, pause := isVacuum(c), claims.AnnouncesPause(c.Info)
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case vacuum && c.Version > h.sweep.version:
		h.last = moment{time.Now(), max(c.Version, h.last.version)}
		h.sweep = sweepOf(c)
	case pause && c.Version > h.pause.version:
		h.pause = moment{time.Now(), c.Version}
	}
}

// sweeping returns the version in which a VACUUM began that is deleting the files of some time, or false.
func (h *hazards) sweeping(written time.Time) (version int64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sweep.version, time.Now().Before(h.sweep.until) && !written.After(h.sweep.cutoff)
}

// since reports which signs the log has had after a moment.
func (h *hazards) since(m moment) (vacuum, pause bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last.after(m), h.pause.after(m)
}

// skippedFor reports whether the committer has skipped commits while the files of a stream were written. Such a
// transaction begins on its version afterwards, so it never reads them.
func (h *hazards) skippedFor(txn *Transaction) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	since := txn.WrittenSince
	return !since.IsZero() && h.gap.After(since) && txn.head != nil && txn.head.NewestAt.After(since) &&
		txn.operation() == "WRITE"
}

func isVacuum(c *deltalog.Commit) bool {
	return c.Info != nil && strings.HasPrefix(c.Info.Operation(), "VACUUM")
}
