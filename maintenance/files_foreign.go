package maintenance

import (
	"context"
	"errors"
	"iter"
	"path"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

// trace searches the commits for the files that the log isn't known to have removed. Their tombstones may have expired,
// they may be change data under an unusual name, or a checkpoint may have lost them.
//
// Files with the table's own names cause no search, because failed writers leave such files in healthy tables. That
// changes if the checkpoint is in doubt: see [Unused.trustsCheckpoint].
//
// With vectors, it also searches for all files of deletion vectors. A checkpoint that has lost a vector still has the
// right number and size of files, and a tombstone accounts for only one of a file's vectors.
func (u *Unused) trace(ctx context.Context, vectors bool) error {
	g := u.garbage
	unexplained := map[string]bool{} // by folded name
	sought := map[string]int{}       // their places in u.Files
	earliest := g.cutoff
	trustsCheckpoint, err := u.trustsCheckpoint(ctx)
	if err != nil {
		return err
	}
	for i, e := range u.Files {
		folded := filename.Fold(e.Name)
		always := vectors && path.Ext(folded) == ".bin"
		if g.removed.has(e.Name) && !always {
			continue
		}
		unexplained[folded] = true
		if g.isOwn(e) && trustsCheckpoint && !always {
			continue
		}
		sought[e.Name] = i
		if e.ModTime.Before(earliest) {
			earliest = e.ModTime
		}
	}
	if len(sought) == 0 {
		return nil
	}
	lost := newUnremoved(func(name string) bool { return unexplained[filename.Fold(name)] })
	first, err := g.firstCheckpoint(ctx)
	if err != nil {
		return err
	}
	for c, err := range g.expiredCommits(ctx, earliest.Add(-tombstoneSlack)) {
		if err == nil && first != nil && c.Version == first.version+1 {
			err = lost.followCheckpoint(ctx, g.store, first)
		}
		// The commit may show that a checkpoint has lost any of these files. If no checksum file speaks against that,
		// the search fails, so that the caller doesn't go on to delete the commit.
		if refusal.Is(err) && !g.found.Unverified {
			g.found.warnRefused("some unused files stay until the log is cleaned of a commit that can't be read", err)
			u.spare(func(e logstore.Entry) bool { return unexplained[filename.Fold(e.Name)] })
			return nil
		}
		if err == nil {
			err = lost.follow(c)
		}
		if err != nil {
			return err
		}
		for _, name := range released(c) {
			// A file that is younger than the commit only has the name of the removed one.
			if i, ok := sought[name]; ok && u.Files[i].ModTime.Sub(c.Entry.ModTime) < tombstoneSlack {
				g.removed.put(name)
				delete(sought, name)
			}
		}
		mayBeRestored := g.found.Unverified // by a later commit, whose add the checkpoint has lost
		if len(sought) == 0 && len(lost.files) == 0 && !mayBeRestored {
			break
		}
	}
	g.keepLost(lost.names())
	if len(sought) > 0 && g.head.Metadata.Enabled(property.ChangeDataFeed) {
		if err := g.keepChangeData(ctx); err != nil {
			return err
		}
	}
	// A checkpoint that has lost some files may have lost others, whose commits the search hasn't read.
	u.spare(func(e logstore.Entry) bool {
		return g.needed.has(e.Name) || len(lost.files) > 0 && !g.removed.has(e.Name)
	})
	return nil
}

// trustsCheckpoint reports whether nothing suggests that the checkpoint has lost one of the files. It is in doubt
//
//   - if no checksum file confirms it;
//   - if a live file is missing from the folder, because its path in the checkpoint may be damaged;
//   - after an incomplete walk, which may have missed the one file that would have caused a search;
//   - if any checkpoint lacks a checksum file, because later sums may have been counted from it.
func (u *Unused) trustsCheckpoint(ctx context.Context) (bool, error) {
	g := u.garbage
	if g.found.Unverified || g.needed.unseen > 0 || u.unlisted != nil {
		return false, nil
	}
	if !slices.ContainsFunc(u.Files, func(e logstore.Entry) bool { return !g.removed.has(e.Name) }) {
		return true, nil // tombstones account for all files, which spares the listing
	}
	var log olderLog
	for e, f := range (&logCleaner{store: g.store}).logFiles(ctx) {
		if f.err != nil {
			return false, f.err
		}
		log.add(e, f.logFile)
	}
	return !slices.ContainsFunc(log.checkpoints, func(c listedCheckpoint) bool { return !c.hasChecksum }), nil
}

// firstCheckpoint returns the oldest checkpoint of a log that has been cleaned, or nil. It is the only record of the
// files from before the commits.
func (g *garbage) firstCheckpoint(ctx context.Context) (*listedCheckpoint, error) {
	var sets checkpointSets
	for e, f := range (&logCleaner{store: g.store}).logFiles(ctx) {
		if f.err != nil || e.Name == deltalog.CommitName(0) {
			return nil, f.err
		}
		if names := sets.add(e.Name, f.logFile); names != nil {
			return &listedCheckpoint{version: f.version, names: names}, nil
		}
	}
	return nil, nil
}

// expiredCommits yields the commits from a time on, up to the oldest version that is kept. One that is cleaned up
// meanwhile is empty.
func (g *garbage) expiredCommits(ctx context.Context, since time.Time) iter.Seq2[*deltalog.Commit, error] {
	versions := func(ctx context.Context) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			for e, f := range (&logCleaner{store: g.store}).logFiles(ctx) {
				if f.err == nil && (f.kind != commitFile || f.hidden || e.ModTime.Before(since)) {
					continue
				}
				if f.version > g.oldest || !yield(f.version, f.err) {
					return
				}
			}
		}
	}
	read := func(ctx context.Context, version int64) (*deltalog.Commit, error) {
		c, err := g.log.Commit(ctx, version)
		if errors.Is(err, logstore.ErrNotFound) {
			return &deltalog.Commit{}, nil
		}
		return c, err
	}
	return ordered.Map(ctx, commitsAhead, versions, read, nil)
}
