package deltalog

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

// Each commit between a checkpoint and its checksum file costs a request, so their distance is limited.
const (
	nearVersions = 100
	// tailVersions is the limit for later files, as long as no other checkpoint lies between.
	tailVersions = 1000
)

// A checksumFile is a checksum file with which a checkpoint is compared.
type checksumFile struct {
	name    string
	version int64
	summary summary
	commits []CommitFile // between the file's version and the checkpoint's, in either order
}

// A checksumSearch finds the checksum files for a segment. Its methods return nil if there is none.
//
// Without a checksum file, callers trust the checkpoint. So a file that is deleted during the search is an error.
type checksumSearch struct {
	log    *Log
	seg    *segment
	around *listing // the versions near the checkpoint; nil until they are needed
}

// earlier returns the newest checksum file up to the checkpoint's version. With tryOwn, it asks for the checksum file
// of that version before it lists the log. An older file may stand in for one that the store refuses, because it
// doesn't depend on the checkpoint either.
func (s *checksumSearch) earlier(ctx context.Context, tryOwn bool) (*checksumFile, error) {
	if len(s.seg.checkpoint.names) == 0 {
		return nil, nil
	}
	version := s.seg.checkpoint.version
	if tryOwn {
		crc, err := s.log.readChecksumFile(ctx, CommitFile{version, logstore.Entry{Name: checksumName(version)}}, nil)
		if crc != nil || err != nil && !errors.Is(err, logstore.ErrNotFound) && !refusal.Is(err) {
			return crc, err
		}
	}
	if err := s.listAround(ctx); err != nil {
		return nil, err
	}
	var refused error
	for _, file := range slices.Backward(between(s.around.checksums, 0, version)) {
		commits := between(s.around.commits, file.Version+1, version)
		if gaps(commits, file.Version+1, version) != nil {
			break
		}
		crc, err := s.log.readChecksumFile(ctx, file, commits)
		if refusal.Is(err) {
			refused = err
		} else if crc != nil || err != nil {
			return crc, err
		}
	}
	return nil, refused
}

func (s *checksumSearch) listAround(ctx context.Context) (err error) {
	set := s.seg.checkpoint
	last := set.version + min(tailVersions, math.MaxInt64-set.version)
	if s.around, err = s.log.listBetween(ctx, set.version-nearVersions, last); err != nil {
		return err
	}
	// An open checkpoint may stay readable after a clean-up has deleted it together with its checksum file.
	if len(checkpointsBetween(s.around.checkpoints, set.version, set.version)) == 0 {
		return &checkpoint.Error{File: set.names[0], RowGroup: -1, Err: logstore.ErrNotFound}
	}
	return nil
}

// newest returns the newest checksum file among the segment's commits. It also shows a loss in an earlier commit, but
// only if each checksum file since was derived from the previous one. After a gap, a writer counts the files again.
func (s *checksumSearch) newest(ctx context.Context) (*checksumFile, error) {
	for _, file := range slices.Backward(s.seg.checksums) {
		crc, err := s.log.readChecksumFile(ctx, file, between(s.seg.commits, 0, file.Version))
		if crc != nil || err != nil {
			return crc, err
		}
	}
	return nil, nil
}

// beyond returns the first checksum file after the segment's version, among the files that earlier has listed.
func (s *checksumSearch) beyond(ctx context.Context) (*checksumFile, error) {
	ls := s.around
	if ls == nil {
		return nil, nil
	}
	first := s.seg.checkpoint.version + 1
	for _, file := range ls.checksums {
		if file.Version <= s.seg.version {
			continue
		}
		commits := between(ls.commits, first, file.Version)
		superseded := len(checkpointsBetween(ls.checkpoints, first, file.Version)) > 0
		if gaps(commits, first, file.Version) != nil || superseded && len(commits) > nearVersions {
			break
		}
		if crc, err := s.log.readChecksumFile(ctx, file, commits); crc != nil || err != nil {
			return crc, err
		}
	}
	return nil, nil
}

// CanVerifyBy reads a checksum file, and reports whether [Snapshot.Compare] can use it.
func (l *Log) CanVerifyBy(ctx context.Context, checksum logstore.Entry) (bool, error) {
	crc, err := l.readChecksumFile(ctx, CommitFile{Entry: checksum}, nil)
	return crc != nil, err
}

// readChecksumFile reads a checksum file. It returns nil if the file is invalid, or has no number of files.
func (l *Log) readChecksumFile(ctx context.Context, file CommitFile, commits []CommitFile) (*checksumFile, error) {
	sum, err := l.checksum(ctx, file)
	if err != nil || sum.NumFiles == nil {
		return nil, failedRequest(err)
	}
	size := &Size{*sum.NumFiles, unknownBytes}
	if sum.TableSizeBytes != nil {
		size.Bytes = *sum.TableSizeBytes
	}
	return &checksumFile{
		name: file.Entry.Name, version: file.Version, commits: commits,
		summary: summary{size: size, protocol: sum.Protocol, metadata: sum.Metadata},
	}, nil
}
