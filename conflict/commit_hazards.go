package conflict

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/base/property"
	"github.com/deltaskip/deltaskip/internal/engine/claims"
	"github.com/deltaskip/deltaskip/logstore"
)

// The committer watches the log for VACUUMs, pauses and changes of the retention. After one of these hazards, it has to
// confirm that a transaction's files still exist (commit_files.go).

// A moment is a point in the table's life. Times alone would miss events that are close together.
type moment struct {
	at      time.Time
	version int64 // the newest one then
}

// after reports whether a moment is later than another by either measure.
func (m moment) after(o moment) bool { return m.version > o.version || m.at.After(o.at) }

// A sweep is a VACUUM of another engine that has logged its start, and not yet its end. It has chosen its files, so
// that a file still exists proves nothing. A sweepMark is one of these two commits.
type sweepMark struct {
	version int64
	starts  bool
	cutoff  time.Time // the sweep deletes the uncommitted files that were written until then; zero if that is unknown
	until   time.Time // after that the mark no longer counts
}

// longestSweep is after which time a VACUUM that has logged no end counts as dead.
const longestSweep = time.Hour

func sweepMarkOf(c *deltalog.Commit) sweepMark {
	m := sweepMark{
		version: c.Version,
		starts:  c.Info.Operation() == "VACUUM START",
		until:   time.UnixMilli(c.Timestamp()).Add(longestSweep),
	}
	p := c.Info.OperationParameters()
	millis, err := strconv.ParseInt(cmp.Or(p["specifiedRetentionMillis"], p["defaultRetentionMillis"]), 10, 64)
	if err == nil {
		m.cutoff = time.UnixMilli(c.Timestamp() - millis)
	}
	return m
}

func (m sweepMark) expired() bool { return !time.Now().Before(m.until) }

// chooses reports whether the mark starts a sweep of the files of some time.
func (m sweepMark) chooses(written time.Time) bool {
	return m.starts && !m.expired() && !written.After(m.cutoff)
}

// hazards records the last signs in the log that uncommitted files may have been deleted.
type hazards struct {
	mu        sync.Mutex
	last      moment // of all signs but pauses
	pause     moment
	retention string      // of files, as the table property says
	vacuum    int64       // the newest version of any VACUUM
	marks     []sweepMark // by version
	gap       time.Time   // when the committer last skipped commits
	followed  time.Time   // since when it has seen every commit; zero if that is unknown
	searched  moment      // findSweep has read the commits from that time up to that version
}

// begin records the version with which the committer begins. It knows nothing about earlier ones.
func (h *hazards) begin(newest *deltalog.Head) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last.version = max(h.last.version, newest.Version)
	h.followed = time.Now()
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
		h.followed = h.gap
	case c.Metadata != nil && c.Metadata.Configuration[property.FileRetention] != h.retention:
		h.retention = c.Metadata.Configuration[property.FileRetention]
		h.last = moment{time.Now(), max(c.Version, h.last.version)}
	}
}

// seeOperation records a VACUUM or a pause. Commits may come in any order, and more than once: a transaction from
// before a gap reads the commits that the committer has skipped.
func (h *hazards) seeOperation(c *deltalog.Commit) {
	vacuum, pause := isVacuum(c), claims.AnnouncesPause(c.Info)
	h.mu.Lock()
	defer h.mu.Unlock()
	if vacuum {
		h.addMark(sweepMarkOf(c))
	}
	switch {
	case vacuum && c.Version > h.vacuum:
		h.last = moment{time.Now(), max(c.Version, h.last.version)}
		h.vacuum = c.Version
	case pause && c.Version > h.pause.version:
		h.pause = moment{time.Now(), c.Version}
	}
}

// addMark records a mark, unless it is known. The caller holds h.mu.
func (h *hazards) addMark(m sweepMark) {
	h.marks = slices.DeleteFunc(h.marks, func(old sweepMark) bool { return old.expired() || old.version == m.version })
	h.marks = append(h.marks, m)
	slices.SortFunc(h.marks, func(a, b sweepMark) int { return cmp.Compare(a.version, b.version) })
}

// sweeping returns the version in which a VACUUM began that may be deleting the files of some time, or false. An end
// doesn't name its start, so overlapping VACUUMs all count as running until the last of them has ended.
func (h *hazards) sweeping(written time.Time) (version int64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	running := 0
	for _, m := range h.marks {
		switch {
		case m.expired():
		case m.starts:
			running++
		case running > 0:
			running--
		}
		if m.chooses(written) {
			version, ok = m.version, true
		}
		ok = ok && running > 0
	}
	return version, ok
}

// chosen reports whether a recent VACUUM has chosen the files of some time, even one that seems to have ended.
func (h *hazards) chosen(written time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.marks, func(m sweepMark) bool { return m.chooses(written) })
}

// needsSweepSearch reports whether an ordinary VACUUM may choose a member's files, or whether one seems to be running
// whose end may have been skipped.
func (c *Committer) needsSweepSearch(m *member) bool {
	kept, _ := property.FilesKept(m.candidate.metadata.Configuration) // 0 if it is invalid
	expired := time.Since(m.written) >= max(kept, longestSweep)
	_, swept := c.hazards.sweeping(m.written)
	return swept || expired || m.candidate.txn.restores()
}

// findSweep searches the commits that the committer hasn't seen for those of VACUUMs, if the member needs that. It
// takes a request for each commit.
func (c *Committer) findSweep(ctx context.Context, m *member) error {
	if !c.needsSweepSearch(m) {
		return nil
	}
	alive := moment{time.Now().Add(-longestSweep), m.candidate.next - 1}
	if m.written.After(alive.at) {
		// A VACUUM from before the files spares them. It matters only if its end could be taken for that of another.
		if err := c.readMarks(ctx, moment{m.written, alive.version}); err != nil {
			return err
		}
		if _, swept := c.hazards.sweeping(m.written); swept || !c.hazards.chosen(m.written) {
			return nil
		}
	}
	return c.readMarks(ctx, alive)
}

// readMarks records the VACUUMs among the commits from a time up to a version.
func (c *Committer) readMarks(ctx context.Context, span moment) error {
	known := c.hazards.knownUpTo(span)
	if known >= span.version {
		return nil
	}
	versions := func(context.Context) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			for v := span.version; v > known && yield(v, nil); v-- {
			}
		}
	}
	for commit, err := range ordered.Map(ctx, maxFollowed, versions, c.log.Commit, nil) {
		if err != nil && !errors.Is(err, logstore.ErrNotFound) {
			return err
		}
		if err != nil || commit.Timestamp() < span.at.UnixMilli() { // cleaned up, or too old
			break
		}
		if isVacuum(commit) {
			c.hazards.seeOperation(commit)
		}
	}
	c.hazards.noteSearch(span)
	return nil
}

// knownUpTo returns the version after which the commits from a time up to a version may have an unknown VACUUM.
func (h *hazards) knownUpTo(span moment) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case !h.followed.IsZero() && h.followed.Before(span.at):
		return span.version
	case span.at.Before(h.searched.at):
		return 0
	}
	return h.searched.version
}

func (h *hazards) noteSearch(span moment) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.searched = span
}

// since reports which signs the log has had after a moment.
func (h *hazards) since(m moment) (vacuum, pause bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last.after(m), h.pause.after(m)
}

// skippedFor reports whether the committer has skipped commits while the files of a stream or a compaction were
// written. Such a transaction begins on its version afterwards, so it never reads them.
func (h *hazards) skippedFor(txn *Transaction) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	since := txn.WrittenSince
	if since.IsZero() || !h.gap.After(since) {
		return false
	}
	beganBefore := txn.head != nil && !txn.head.NewestAt.IsZero() && !txn.head.NewestAt.After(since)
	streamed := txn.operation() == "WRITE" && !beganBefore // an unknown time proves nothing
	return streamed || txn.operation() == "OPTIMIZE"
}

func isVacuum(c *deltalog.Commit) bool {
	return c.Info != nil && strings.HasPrefix(c.Info.Operation(), "VACUUM")
}
