package deltalog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// This file finds out whether a checksum file differs from a replay only because its writer has added up commits that
// repeat an add or a remove.

// upTo returns the checkpoint and the commits up to a version.
func (s *segment) upTo(version int64) *segment {
	return &segment{checkpoint: s.checkpoint, commits: between(s.commits, 0, version)}
}

// sumExplains reports whether repeated adds or removes in a segment explain why a checksum file differs from the replay
// of its version. A lower sum may also mean that a remove has missed its file. The checksum file is then right, and the
// error is errMissedFile.
func (l *Log) sumExplains(ctx context.Context, seg *segment, crc *checksumFile, replayed summary) (bool, error) {
	start, found, err := l.startOfSum(ctx, seg, crc)
	if found && crc.summary.size.Files < replayed.size.Files {
		err = l.checkRemoves(ctx, seg.upTo(start), between(seg.commits, start+1, crc.version))
	}
	return found && err == nil, err
}

// startOfSum looks for a version whose replay, plus the later commits, gives the numbers of a checksum file. It tries
// the segment's checkpoint, and then the version at which a writer has last counted the files.
func (l *Log) startOfSum(ctx context.Context, seg *segment, crc *checksumFile) (start int64, found bool, _ error) {
	summaryChanges, err := l.summaryChanges(ctx, between(seg.commits, 0, crc.version))
	if err != nil {
		return 0, false, err
	}
	first := seg.checkpoint.version
	startsAt := func(version int64) (bool, error) {
		s, err := l.replaySummary(ctx, seg.upTo(version))
		return err == nil && s.plus(summaryChanges[version-first:]).agrees(crc.summary), err
	}
	if found, err := startsAt(first); found || err != nil {
		return first, found, err
	}
	// Each checksum file is derived from an earlier one, unless its writer has counted.
	counted := crc
	files := slices.Clone(between(seg.checksums, first+1, crc.version-1))
	slices.Reverse(files)
	read := func(ctx context.Context, file CommitFile) (*checksumFile, error) {
		return l.readChecksumFile(ctx, file, nil)
	}
	for earlier, err := range readEach(ctx, files, read) {
		if err != nil {
			return 0, false, err
		}
		if earlier == nil {
			continue
		}
		since := summaryChanges[earlier.version-first : counted.version-first]
		if !earlier.summary.plus(since).agrees(counted.summary) {
			break
		}
		counted = earlier
	}
	if counted == crc {
		return 0, false, nil
	}
	found, err = startsAt(counted.version)
	return counted.version, found, err
}

var errMissedFile = errors.New("the table has no file with that spelling and deletion vector")

// checkRemoves returns errMissedFile unless each remove in the commits after a segment names a live file, or a path
// that was removed before and is no longer live.
func (l *Log) checkRemoves(ctx context.Context, before *segment, commits []CommitFile) error {
	s, err := l.replayed(ctx, before)
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	key := func(k action.Key) filehash.Key { return filehash.KeyOf([]byte(k.Path), []byte(k.DV)) }
	file := func(path string) filehash.Key { return key(action.Key{Path: logpath.Canonical(path)}) }
	var removed filehash.Key
	keys := map[filehash.Key]filehash.Key{} // for each known file: the key of its live add, or removed
	for r, err := range s.BriefRemoves(ctx) {
		if err != nil {
			return err
		}
		keys[file(r.Path)] = removed
	}
	for c, err := range s.Columns(ctx, storedadds.Identity) {
		if err != nil {
			return err
		}
		for i, path := range c.Paths {
			keys[file(path)] = key(c.ActionKey(i))
		}
	}
	read := func(ctx context.Context, c CommitFile) (*Commit, error) { return l.Commit(ctx, c.Version) }
	for c, err := range readEach(ctx, commits, read) {
		if err != nil {
			return err
		}
		for _, r := range c.Removes {
			if live, known := keys[file(r.Path)]; !known || live != removed && live != key(r.Key()) {
				return fmt.Errorf("version %d removes %s, but %w", c.Version, r.Path, errMissedFile)
			}
			keys[file(r.Path)] = removed
		}
		for a, err := range c.Adds() {
			if err != nil {
				return err
			}
			keys[file(a.Path)] = key(a.Key())
		}
	}
	return nil
}

// readEach reads files concurrently, and yields the results in order.
func readEach[T any](
	ctx context.Context, files []CommitFile, read func(context.Context, CommitFile) (T, error),
) iter.Seq2[T, error] {
	source := func(context.Context) iter.Seq2[CommitFile, error] {
		return func(yield func(CommitFile, error) bool) {
			for _, file := range files {
				if !yield(file, nil) {
					return
				}
			}
		}
	}
	return ordered.Map(ctx, openedAtOnce, source, read, nil)
}
