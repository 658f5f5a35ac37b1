package deltalog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
)

// Each commit between a checkpoint and its checksum file costs a request, so their distance is limited.
const (
	nearVersions = 100
	// tailVersions is the limit for later files, as long as no other checkpoint lies between.
	tailVersions = 1000
)

// unknownBytes takes the place of Size.Bytes if only the number of files is known.
const unknownBytes = -1

func (s Size) matches(other Size) bool {
	return s.Files == other.Files && (s.Bytes == other.Bytes || s.Bytes == unknownBytes || other.Bytes == unknownBytes)
}

// hasSurplusOver reports whether s has more files than other, and no fewer bytes.
func (s Size) hasSurplusOver(other Size) bool { return s.Files > other.Files && s.Bytes >= other.Bytes }

func (s Size) text() string {
	if s.Bytes == unknownBytes {
		return fmt.Sprintf("%d files", s.Files)
	}
	return fmt.Sprintf("%d files of %d bytes", s.Files, s.Bytes)
}

// A witness is what a checksum file implies for the version of a checkpoint, or for a later one.
type witness struct {
	name    string
	version int64
	size    Size
	commits []CommitFile // after the checkpoint, up to version
}

// findWitness returns the witness for a checkpoint, or nil. It prefers earlier checksum files, because the writer of a
// later one may have counted the checkpoint's adds.
//
// Without a witness, callers trust the checkpoint. So a file that is deleted during the search is an error.
func (l *Log) findWitness(ctx context.Context, set checkpointSet) (*witness, error) {
	version := set.version
	if !set.lacksChecksum {
		own := CommitFile{version, logstore.Entry{Name: checksumName(version)}}
		w, err := l.readWitness(ctx, own)
		if w != nil || err != nil && !errors.Is(err, logstore.ErrNotFound) {
			return w, err
		}
	}
	ls, err := l.listBetween(ctx, version-nearVersions, version+min(tailVersions, math.MaxInt64-version))
	if err != nil {
		return nil, err
	}
	// An open checkpoint may stay readable after a clean-up has deleted it together with its witness.
	if len(checkpointsBetween(ls.checkpoints, version, version)) == 0 {
		return nil, &checkpoint.Error{File: set.names[0], RowGroup: -1, Err: logstore.ErrNotFound}
	}
	if w, err := l.earlierWitness(ctx, ls, version); w != nil || err != nil {
		return w, err
	}
	if w, err := l.laterWitness(ctx, ls, version); w != nil || err != nil {
		return w, err
	}
	if earlier := between(ls.checksums, 0, version-1); len(earlier) > 0 {
		return l.replayedWitness(ctx, earlier[len(earlier)-1], version)
	}
	return nil, nil
}

// earlierWitness derives the size of a version from the newest checksum file up to that version. It may return nil.
func (l *Log) earlierWitness(ctx context.Context, ls *listing, version int64) (*witness, error) {
	for _, file := range slices.Backward(between(ls.checksums, version-nearVersions, version)) {
		commits := between(ls.commits, file.Version+1, version)
		if gaps(commits, file.Version+1, version) != nil {
			break
		}
		w, err := l.readWitness(ctx, file)
		if err != nil {
			return nil, err
		}
		if w == nil {
			continue
		}
		size, err := l.sizeAfter(ctx, w.size, commits, nil)
		if size == nil {
			return nil, err
		}
		return &witness{name: w.name, version: version, size: *size}, nil
	}
	return nil, nil
}

// replayedWitness is like earlierWitness, for commits that can't be added up. It replays them from a state that the
// checksum file confirms, which takes two passes over an older checkpoint.
func (l *Log) replayedWitness(ctx context.Context, file CommitFile, version int64) (*witness, error) {
	ls, err := l.listBetween(ctx, 0, version)
	if err != nil {
		return nil, err
	}
	if len(between(ls.checksums, file.Version, file.Version)) == 0 {
		return nil, fmt.Errorf("deltalog: %s: %w", file.Entry.Name, logstore.ErrNotFound)
	}
	ways, _ := ls.segments(&version) // an error means that there is no way
	i := slices.IndexFunc(ways, func(way *segment) bool { return way.checkpoint.version <= file.Version })
	if i < 0 {
		return nil, nil
	}
	if confirmed, err := l.confirmsOnTheWay(ctx, file.Entry.Name, ways[i]); !confirmed {
		return nil, failedRequest(err)
	}
	size, err := l.sizeOf(ctx, ways[i])
	if err != nil {
		return nil, failedRequest(err)
	}
	return &witness{name: file.Entry.Name, version: version, size: size}, nil
}

// laterWitness returns the first checksum file after a version, or nil.
func (l *Log) laterWitness(ctx context.Context, ls *listing, version int64) (*witness, error) {
	for _, file := range ls.checksums {
		if file.Version <= version {
			continue
		}
		commits := between(ls.commits, version+1, file.Version)
		superseded := len(checkpointsBetween(ls.checkpoints, version+1, file.Version)) > 0
		if gaps(commits, version+1, file.Version) != nil || superseded && len(commits) > nearVersions {
			break
		}
		w, err := l.readWitness(ctx, file)
		if err != nil {
			return nil, err
		}
		if w != nil {
			w.commits = commits
			return w, nil
		}
	}
	return nil, nil
}

// CanVerifyBy reads a checksum file, and reports whether [Log.VerifyCheckpoint] can use it.
func (l *Log) CanVerifyBy(ctx context.Context, checksum logstore.Entry) (bool, error) {
	w, err := l.readWitness(ctx, CommitFile{Entry: checksum})
	return w != nil, err
}

// readWitness reads a checksum file. It returns nil if the file is invalid, or has no number of files.
func (l *Log) readWitness(ctx context.Context, file CommitFile) (*witness, error) {
	sum, err := l.checksum(ctx, file)
	if err != nil || sum.NumFiles == nil {
		return nil, failedRequest(err)
	}
	w := &witness{name: file.Entry.Name, version: file.Version, size: Size{*sum.NumFiles, unknownBytes}}
	if sum.TableSizeBytes != nil {
		w.size.Bytes = *sum.TableSizeBytes
	}
	return w, nil
}

// A commitTally has what decides how a commit changes the size of a table.
type commitTally struct {
	tally
	operation string
}

// sizeAfter adds up the adds and removes of some commits. It returns nil if only a replay can tell the size. known has
// the tallies from the first commit on, as far as the caller has them.
func (l *Log) sizeAfter(ctx context.Context, size Size, commits []CommitFile, known []commitTally) (*Size, error) {
	tallies := slices.Clone(known[:min(len(known), len(commits))])
	changes, err := l.changes(ctx, commits[len(tallies):])
	if err != nil {
		return nil, failedRequest(err)
	}
	for _, c := range changes {
		tallies = append(tallies, commitTally{c.tally, operationOf(c.commit.Info)})
	}
	for _, c := range tallies {
		if next := size.after(c.tally, c.operation); next != nil && size.Bytes != unknownBytes {
			size = *next
			continue
		}
		// The size of a removed file is optional.
		counts := tally{
			adds: Size{Files: c.tally.adds.Files}, removes: Size{Files: c.tally.removes.Files},
			rewrites: c.tally.rewrites,
		}
		next := (&Size{Files: size.Files}).after(counts, c.operation)
		if next == nil {
			return nil, nil
		}
		size = Size{next.Files, unknownBytes}
	}
	return &size, nil
}

// failedRequest returns err, unless it is about an invalid file. Such a file proves nothing.
func failedRequest(err error) error {
	if errors.Is(err, logstore.ErrTooLarge) || errors.Is(err, ErrCorrupt) || errors.Is(err, checkpoint.ErrCorrupt) {
		return nil
	}
	return err
}
