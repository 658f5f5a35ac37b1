package deltalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/base/ledger"
	"github.com/deltaskip/deltaskip/internal/base/logtail"
	"github.com/deltaskip/deltaskip/logstore"
)

// A clean-up frees the names of old commits, in any order, and may stop at any point. A late write can then fill the
// only gap, so that the log looks complete to a reader with an older version:
//
//	the table   0  1  2  3  4      with a checkpoint of version 3
//	the log        1  x  3  4      the clean-up has deleted 0 and 2, and x was written afterwards
//
// So a commit is in doubt if all of these hold:
//
//  1. It is late: its file is newer than a file of a later version.
//  2. It is cut off: the commits before it don't lead back to version 0 or to a checkpoint. Clean-ups delete these
//     first.
//  3. Nothing shows that the log was copied. A copy gives the files new times, in any order.
//
// The first test costs no request, and the others are made only for late commits.
//
// Some copies still look like this. So a commit in doubt counts as missing only for writers, which can start over with
// the newest version, and for readers that were under way when it was written (invariant 10). Other readers get it.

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

// strays returns how many of the first commits after a version were written later than the commits that follow them.
// It returns 0 unless the version's own commit is gone and a checkpoint covers them. A clean-up has then come this far,
// so the test doesn't depend on the writers' timestamps.
func (ls *listing) strays(version int64, commits []CommitFile) int {
	if len(between(ls.commits, version, version)) == 1 {
		return 0
	}
	for n := len(commits) - 1; n > 0; n-- {
		covered := len(ls.checkpoints) > 0 && ls.checkpoints[0].version >= commits[n-1].Version
		if covered && commits[n-1].Entry.ModTime.After(commits[n].Entry.ModTime) {
			return n
		}
	}
	return 0
}

// trustedAfter is like [listing.after], but a commit in doubt counts as missing.
func (l *Log) trustedAfter(ctx context.Context, ls *listing, version int64) ([]CommitFile, error) {
	late := ls.late(version + 1)
	if len(late) == 0 || l.arbitrated { // a catalog accepts no version twice
		return ls.after(version)
	}
	doubted, err := l.inDoubt(ctx, late)
	if err != nil {
		return nil, err
	}
	trusted := *ls
	trusted.commits = slices.DeleteFunc(slices.Clone(ls.commits), func(c CommitFile) bool { return doubted[c.Version] })
	return trusted.after(version)
}

// checkStillListed returns an error that matches [logstore.ErrNotFound] if a clean-up may have deleted a listed commit,
// and another file was read in its place.
func (l *Log) checkStillListed(ctx context.Context, version int64, listed, read logstore.Entry) error {
	if !logtail.MuchLater(read.ModTime, listed.ModTime) || ledger.SameEntry(listed, read) || l.arbitrated {
		return nil
	}
	doubted, err := l.inDoubt(ctx, []int64{version})
	if doubted[version] {
		return fmt.Errorf("deltalog: %s was cleaned up and written again: %w", listed.Name, logstore.ErrNotFound)
	}
	return err
}

// inDoubt returns the set of those late versions whose commits are in doubt, or gone by now.
func (l *Log) inDoubt(ctx context.Context, late []int64) (map[int64]bool, error) {
	ls, err := l.list(ctx, 0)
	if err != nil || len(ls.checkpoints) == 0 {
		return nil, err
	}
	doubted := map[int64]bool{}
	for _, version := range late {
		if version <= ls.checkpoints[0].version { // no clean-up frees a later name
			doubted[version] = true
		}
	}
	witnesses := ls.witnesses()
	var cutOff []CommitFile
	var witness *CommitFile // of the last commit in cutOff
	anchored := int64(-1)   // the last version so far that leads back to version 0 or to a checkpoint
	for i, c := range ls.commits {
		switch {
		case c.Version == anchored+1 || ls.hasCheckpointOf(c, witnesses[i]):
			anchored = c.Version
			delete(doubted, c.Version)
		case doubted[c.Version]:
			cutOff = append(cutOff, c)
			witness = witnesses[i]
		}
	}
	if witness == nil {
		return doubted, nil
	}
	age, err := l.ageWhenCopied(ctx, *witness)
	for _, c := range cutOff {
		// A copy takes little time compared with the age of a commit. A late write lags by the log's retention, which
		// is more than a slow writer or a wrong clock adds to that age.
		if c.Entry.ModTime.Sub(witness.Entry.ModTime).Abs() < age {
			delete(doubted, c.Version)
		}
	}
	return doubted, err
}

// witnesses returns, for each commit, the later commit with the oldest file, or nil. Whatever was written late, that
// file was there before.
func (ls *listing) witnesses() []*CommitFile {
	witnesses := make([]*CommitFile, len(ls.commits))
	var oldest *CommitFile
	for i, c := range slices.Backward(ls.commits) {
		witnesses[i] = oldest
		if !c.Entry.ModTime.IsZero() && (oldest == nil || c.Entry.ModTime.Before(oldest.Entry.ModTime)) {
			oldest = &ls.commits[i]
		}
	}
	return witnesses
}

// hasCheckpointOf reports whether a commit has a checkpoint that shows that no clean-up has passed it. It shows nothing
// if only one of the two is late. A frozen writer may deliver either, whereas a copy delays both.
func (ls *listing) hasCheckpointOf(c CommitFile, witness *CommitFile) bool {
	return slices.ContainsFunc(checkpointsBetween(ls.checkpoints, c.Version, c.Version), func(set checkpointSet) bool {
		since := set.time
		if witness != nil {
			since = witness.Entry.ModTime
		}
		return logtail.MuchLater(c.Entry.ModTime, since) == logtail.MuchLater(set.time, since)
	})
}

// ageWhenCopied returns how much newer a commit's file is than the timestamp in it. It returns 0 if that is no sign
// of a copy.
func (l *Log) ageWhenCopied(ctx context.Context, c CommitFile) (time.Duration, error) {
	if logtail.MuchLater(c.Entry.ModTime, time.Now()) { // the store's clock is ahead, so all files look like copies
		return 0, nil
	}
	info, err := l.info(ctx, c)
	if errors.Is(err, ErrCorrupt) { // callers that need the commit will report it
		return 0, nil
	}
	if info == nil || info.Timestamp() == nil {
		return 0, err
	}
	made := time.UnixMilli(*info.Timestamp())
	if !logtail.MuchLater(c.Entry.ModTime, made) {
		return 0, nil
	}
	return c.Entry.ModTime.Sub(made), nil
}
