package deltalog

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/logstore"
)

// A clean-up frees the names of old commits, in any order, and may stop at any point. A late write can then fill the
// only gap, so that the log looks complete from version 1 on:
//
//	the table   0  1  2  3  4      with a checkpoint of version 3
//	the log        1  x  3  4      the clean-up has deleted 0 and 2, and x was written afterwards
//
// Only a commit that a checkpoint covers can be late. Such a commit is in force only if it is chained: commits lead
// back from it, without a gap, to a base. A base is version 0 or a checkpoint. The clean-ups of deltaskip and Spark
// delete the bases before the commits that follow them, so a late commit is cut off.
//
// The chain alone is wrong if a base is there although a later name was freed:
//
//   - The clean-up deletes in any order, as that of delta-rs does, or leaves a checkpoint behind.
//   - The base is late itself: version 0, or a checkpoint that a frozen writer delivers with its next commit.
//
// So the next usable checkpoint must not contradict the commit either (place_trace.go).
//
// The times of files prove nothing. A copy gives files new times, clocks can be wrong, and a folder or HDFS dates a
// file before it gets its name. So a time never overrules a checkpoint that shows the commit's changes.

// newestAt returns a time, by this machine's clock, at which the snapshot's version was the newest one of the table. It
// is the time just before the log was listed. It is zero if the log had newer versions.
func (s *Snapshot) newestAt() time.Time {
	if s.segment == nil {
		return time.Time{}
	}
	return s.segment.newestAt
}

// A Place says whether a commit is part of the table. A clean-up frees the names of old commits. A commit that is then
// written under such a name isn't part of the table.
type Place uint8

// These are the possible places.
const (
	Unclear Place = iota // the log no longer shows which
	InForce              // the commit is part of the table
	Buried               // the commit came too late: newer versions were built without it
)

func (p Place) String() string { return [...]string{"unclear", "in force", "buried"}[p] }

// Locate finds the place of a commit that was written under the name of a version. It lists the log, starting one
// version before. If the commit is missing and nothing follows it, the error matches [logstore.ErrNotFound].
//
// A commit that a checkpoint covers is in force only if commits lead back from it, without a gap, to version 0 or to a
// checkpoint. Locate also reads the next checkpoint, which must not lack the commit's changes.
//
// Buried also requires that the commit's file is newer than that checkpoint. So it is reliable only for a commit that
// was written just now: copying a table gives its files new times, in any order.
func (l *Log) Locate(ctx context.Context, version int64) (Place, error) {
	ls, err := l.list(ctx, max(version-1, 0))
	if err != nil {
		return Unclear, err
	}
	newest, _ := ls.newest()
	switch {
	case newest < version:
		return Unclear, fmt.Errorf("%s is not in the listing: %w", CommitName(version), logstore.ErrNotFound)
	case !ls.hasCommit(version):
		return Unclear, nil
	case l.arbitrated || !ls.covers(version): // a catalog accepts no commit twice, and lists no other
		return InForce, nil
	}
	if ls, err = l.listToBase(ctx, ls, version, version); err != nil {
		return Unclear, err
	}
	looksLate := ls.late(version)[version]
	found, err := l.trace(ctx, ls, version, looksLate)
	if err != nil {
		return Unclear, err
	}
	return ls.place(version, found, looksLate), nil
}

// place returns the place of a covered commit, given its trace in the next checkpoint, and whether its file looks late.
func (ls *listing) place(version int64, found trace, looksLate bool) Place {
	chained := ls.isChained(version)
	switch {
	case chained && !found.lacking && found.shown:
		return InForce
	case chained && !found.lacking && !found.gap && !looksLate: // the checkpoint has no sign of it, either way
		return InForce
	case found.shown || found.hidden:
		return Unclear
	case (found.lacking || !chained) && ls.isNewerThanCheckpoint(version):
		// The time is needed too. The commit that removed the files may be gone or replaced, and their tombstones may
		// have expired.
		return Buried
	}
	return Unclear
}

func (ls *listing) hasCommit(version int64) bool {
	return len(between(ls.commits, version, version)) == 1
}

// covers reports whether there is a checkpoint of a version, or of a later one. No clean-up frees any other name.
func (ls *listing) covers(version int64) bool {
	return len(ls.checkpoints) > 0 && ls.checkpoints[0].version >= version
}

// isChained reports whether the listing has a commit, and all commits between it and a base.
func (ls *listing) isChained(version int64) bool { return ls.leadsBack(version, version) }

// leadsBack is like isChained, but a checkpoint only counts up to the version newestBase.
func (ls *listing) leadsBack(version, newestBase int64) bool {
	first := ls.firstOfRun(version)
	switch {
	case first > version:
		return false
	case first == 0:
		return true
	}
	return newestBase >= first-1 && len(checkpointsBetween(ls.checkpoints, first-1, newestBase)) > 0
}

// firstOfRun returns the first version from which the listing has all commits up to last. It returns last+1 if that
// commit is missing.
func (ls *listing) firstOfRun(last int64) int64 {
	commits := between(ls.commits, 0, last)
	n := len(commits)
	i := sort.Search(n, func(i int) bool { return commits[i].Version+int64(n-1-i) == last })
	return last + 1 - int64(n-i)
}

// listToBase adds earlier versions to a listing, until it shows whether [listing.leadsBack] holds.
func (l *Log) listToBase(ctx context.Context, ls *listing, version, newestBase int64) (*listing, error) {
	const growth = 8
	for step := int64(baseDistance); ; step *= growth {
		if ls.leadsBack(version, newestBase) || ls.firstOfRun(version) > ls.from {
			return ls, nil
		}
		older, err := l.listBetween(ctx, max(ls.from-step, 0), ls.from-1)
		if err != nil {
			return nil, err
		}
		longer := *ls
		longer.from = older.from
		longer.commits = slices.Concat(older.commits, ls.commits)
		longer.checkpoints = slices.Concat(ls.checkpoints, older.checkpoints)
		ls = &longer
	}
}

// late returns the covered versions from first on whose files look late: they are newer than a checkpoint that covers
// them, or much newer than a later commit.
func (ls *listing) late(first int64) map[int64]bool {
	late := map[int64]bool{}
	newest, _ := ls.newest()
	var oldestCommit time.Time     // among the commits after c
	var oldestCheckpoint time.Time // among the checkpoints that cover c
	checkpoints := ls.checkpoints
	for _, c := range slices.Backward(between(ls.commits, first, newest)) {
		for ; len(checkpoints) > 0 && checkpoints[0].version >= c.Version; checkpoints = checkpoints[1:] {
			oldestCheckpoint = earlier(oldestCheckpoint, checkpoints[0].time)
		}
		written := c.Entry.ModTime
		afterCheckpoint := !oldestCheckpoint.IsZero() && written.After(oldestCheckpoint)
		if afterCheckpoint || ls.covers(c.Version) && logtail.MuchLater(written, oldestCommit) {
			late[c.Version] = true
		}
		oldestCommit = earlier(oldestCommit, written)
	}
	return late
}

// isNewerThanCheckpoint reports whether the file of a listed commit is newer than a checkpoint that covers it.
func (ls *listing) isNewerThanCheckpoint(version int64) bool {
	written := between(ls.commits, version, version)[0].Entry.ModTime
	return slices.ContainsFunc(ls.checkpoints, func(c checkpointSet) bool {
		return c.version >= version && !c.time.IsZero() && c.time.Before(written)
	})
}

// hasLateCheckpoint reports whether a version has a checkpoint whose file is newer than that of a later checkpoint.
func (ls *listing) hasLateCheckpoint(version int64) bool {
	var oldest time.Time // of the later checkpoints
	for _, c := range checkpointsBetween(ls.checkpoints, version, math.MaxInt64) {
		if c.version > version {
			oldest = earlier(oldest, c.time)
		} else if !oldest.IsZero() && c.time.After(oldest) {
			return true
		}
	}
	return false
}

// earlier returns the earlier of two times. It ignores one that is unknown.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
