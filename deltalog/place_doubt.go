package deltalog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/logtail"
	"github.com/deltaskip/deltaskip/logstore"
)

// A clean-up frees the names of old commits, in any order, and may stop at any point. A late write can then fill the
// only gap, so that the log looks complete to a reader with an older version:
//
//	the table   0  1  2  3  4      with a checkpoint of version 3
//	the log        1  x  3  4      the clean-up has deleted 0 and 2, and x was written afterwards
//
// So a commit counts as missing if both of these hold (invariant 10):
//
//   - It is late: its file is newer than a file of a later version, or than the listing said. That alone proves
//     nothing, because copying a table or setting the store's clock has the same effect.
//   - It is cut off: the commits before it don't lead back to version 0 or to a checkpoint. Clean-ups delete these
//     first.
//
// The first test costs no request, and the second is made only for late commits.

// late returns the versions from first on whose commits may have been written behind a checkpoint.
func (ls *listing) late(first int64) (versions []int64) {
	if len(ls.checkpoints) == 0 || ls.checkpoints[0].version < first {
		return nil
	}
	last := ls.checkpoints[0].version // no clean-up frees a later name
	newest, _ := ls.newest()
	var oldestCommit, oldestCheckpoint time.Time // of the versions after c
	checkpoints := ls.checkpoints
	for _, c := range slices.Backward(between(ls.commits, first, newest)) {
		for ; len(checkpoints) > 0 && checkpoints[0].version > c.Version; checkpoints = checkpoints[1:] {
			oldestCheckpoint = earlier(oldestCheckpoint, checkpoints[0].time)
		}
		written := c.Entry.ModTime
		afterCheckpoint := !oldestCheckpoint.IsZero() && written.After(oldestCheckpoint)
		if c.Version <= last && (afterCheckpoint || logtail.MuchLater(written, oldestCommit)) {
			versions = append(versions, c.Version)
		}
		oldestCommit = earlier(oldestCommit, written)
	}
	return versions
}

// earlier returns the earlier of two times. It ignores one that is unknown.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// cutOff returns the set of those versions whose commits are gone or cut off.
func (l *Log) cutOff(ctx context.Context, versions ...int64) (map[int64]bool, error) {
	if len(versions) == 0 || l.arbitrated { // a catalog accepts no version twice
		return nil, nil
	}
	ls, err := l.list(ctx, 0)
	if err != nil {
		return nil, err
	}
	cut := map[int64]bool{}
	for _, version := range versions {
		cut[version] = true
	}
	anchored := int64(-1) // the last version so far that leads back to version 0 or to a checkpoint
	for _, c := range ls.commits {
		follows := c.Version == anchored+1
		if follows {
			delete(cut, c.Version)
		}
		if follows || ls.hasCheckpointOf(c) {
			anchored = c.Version
		}
	}
	return cut, nil
}

// hasCheckpointOf reports whether a commit has a checkpoint that shows that no clean-up has passed it.
func (ls *listing) hasCheckpointOf(c CommitFile) bool {
	own := checkpointsBetween(ls.checkpoints, c.Version, c.Version)
	return slices.ContainsFunc(own, func(set checkpointSet) bool {
		outlasted := logtail.MuchLater(c.Entry.ModTime, set.time) // it was made of another commit
		return !outlasted && !ls.isLate(set)
	})
}

// isLate reports whether a checkpoint was written long after one of a later version. A frozen writer may deliver a
// checkpoint together with its next commit.
func (ls *listing) isLate(set checkpointSet) bool {
	return slices.ContainsFunc(ls.checkpoints, func(other checkpointSet) bool {
		return other.version > set.version && logtail.MuchLater(set.time, other.time)
	})
}

// trustedAfter is like [listing.after], but a commit that may not be part of the table counts as missing.
func (l *Log) trustedAfter(ctx context.Context, ls *listing, version int64) ([]CommitFile, error) {
	doubted, err := l.cutOff(ctx, ls.late(version+1)...)
	if err != nil {
		return nil, err
	}
	if len(doubted) == 0 {
		return ls.after(version)
	}
	trusted := *ls
	trusted.commits = slices.DeleteFunc(slices.Clone(ls.commits), func(c CommitFile) bool { return doubted[c.Version] })
	return trusted.after(version)
}

// checkStillListed returns an error that matches [logstore.ErrNotFound] if a clean-up may have deleted a listed commit,
// and another file was read in its place.
func (l *Log) checkStillListed(ctx context.Context, version int64, listed, read logstore.Entry) error {
	if !logtail.MuchLater(read.ModTime, listed.ModTime) {
		return nil
	}
	doubted, err := l.cutOff(ctx, version)
	if doubted[version] {
		return fmt.Errorf("deltalog: %s was cleaned up and written again: %w", listed.Name, logstore.ErrNotFound)
	}
	return err
}
