package maintenance

import (
	"cmp"
	"context"
	"errors"
	"iter"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// comparedAhead is how many commits are read at once: as many as are deleted at once.
	comparedAhead = deletions
	// comparedBytes limits the size of the commits in memory. A larger commit is read by itself.
	comparedBytes    = 64 << 20
	smallCommitBytes = comparedBytes / comparedAhead
)

// A stretch is the part of the log that leads to a checkpoint: commits, and an older checkpoint that stands for
// the ones before them.
type stretch struct {
	older    *listedCheckpoint // nil if there is none
	first    int64             // the first commit; it may come before older
	base     listedCheckpoint
	metadata *action.Metadata // of base
	large    map[int64]int64  // see [olderLog]

	// [stretch.compare] sets these.
	log   *deltalog.Log
	found *Findings

	altered *action.Metadata // of the last commit so far that has any; nil if none has
}

// A record is what a file of the log says about a data file.
type record struct {
	kind   recordKind
	path   string
	vector *action.DeletionVector
	source string // the file of the log
}

type recordKind uint8

const (
	adds recordKind = iota
	removes
	addsAndRemoves // in one commit, so that readers disagree on which counts
)

// eachRecord visits the files of the older checkpoint and the actions of the commits, in the order of their versions.
// It skips what is damaged, which couldn't repair the table either. If a skipped commit has removed files, they look
// lost.
func (s *stretch) eachRecord(ctx context.Context, visit func(record) error) error {
	if s.older == nil {
		return s.visitCommits(ctx, s.first, s.base.version, visit)
	}
	if err := s.visitCommits(ctx, s.first, s.older.version, visit); err != nil {
		return err
	}
	err := s.skipDamage(visitCheckpoint(ctx, s.log.Guarded(), s.older.names, visit))
	if err != nil && !errors.Is(err, logstore.ErrNotFound) { // another clean-up has deleted it, or its sidecars
		return err
	}
	return s.visitCommits(ctx, s.older.version+1, s.base.version, visit)
}

// visitCommits visits some commits in order. It reads them side by side, as far as their sizes allow.
func (s *stretch) visitCommits(ctx context.Context, first, last int64, visit func(record) error) error {
	type result struct {
		version int64
		commit  *deltalog.Commit
		err     error
	}
	memory := semaphore.NewWeighted(comparedBytes)
	sizeOf := func(version int64) int64 { return min(max(s.large[version], smallCommitBytes), comparedBytes) }
	versions := func(ctx context.Context) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			for version := first; version <= last; version++ {
				if !yield(version, memory.Acquire(ctx, sizeOf(version))) {
					return
				}
			}
		}
	}
	read := func(ctx context.Context, version int64) (result, error) {
		c, err := s.log.Commit(ctx, version)
		return result{version, c, err}, nil
	}
	for r, err := range ordered.Map(ctx, comparedAhead, versions, read, nil) {
		if err != nil {
			return err
		}
		if r.err == nil {
			s.altered = cmp.Or(r.commit.Metadata, s.altered)
			r.err = visitCommit(r.commit, visit)
		}
		if err := s.skipDamage(r.err); err != nil {
			return err
		}
		memory.Release(sizeOf(r.version))
	}
	return ctx.Err()
}

// isDamage is false for a file beyond a limit, because a person can raise the limit.
func isDamage(err error) bool {
	is := func(kind error) bool { return errors.Is(err, kind) }
	damaged := is(deltalog.ErrCorrupt) || is(checkpoint.ErrCorrupt) || is(action.ErrCorrupt)
	return damaged && !is(action.ErrLimit)
}

// skipDamage warns of a damaged file, and returns other errors.
func (s *stretch) skipDamage(err error) error {
	if !isDamage(err) {
		return err
	}
	s.altered = nil // the file may have had newer metadata
	s.found.warn("an expired file of the log is damaged, so no checkpoint was compared with it: %s", err)
	return nil
}

// visitCommit visits the removes of a commit, and then its adds.
func visitCommit(c *deltalog.Commit, visit func(record) error) error {
	source := deltalog.CommitName(c.Version)
	removed := map[action.Key]bool{}
	for _, r := range c.Removes {
		removed[r.Key()] = true
		if err := visit(record{removes, r.Path, r.DeletionVector, source}); err != nil {
			return err
		}
	}
	for a, err := range c.Adds() {
		if err != nil {
			return err
		}
		kind := adds
		if removed[a.Key()] {
			kind = addsAndRemoves
		}
		if err := visit(record{kind, a.Path, a.DeletionVector, source}); err != nil {
			return err
		}
	}
	return nil
}

// visitCheckpoint visits the files of a checkpoint.
func visitCheckpoint(ctx context.Context, store logstore.Store, names []string, visit func(record) error) error {
	c, err := checkpoint.Open(ctx, store, names, checkpoint.Options{Workers: 1})
	if err != nil {
		return err
	}
	defer c.Close() // only read: nothing is lost when closing fails
	for files, err := range c.Columns(ctx, nil, storedadds.Identity) {
		if err != nil {
			return err
		}
		for i, path := range files.Paths {
			if err := visit(record{adds, path, files.Vectors.At(i), names[0]}); err != nil {
				return err
			}
		}
	}
	return nil
}
