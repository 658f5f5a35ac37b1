package deltalog

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/base/refusal"
	"github.com/deltaskip/deltaskip/logstore"
)

// Each commit between a checkpoint and its checksum file costs a request, so their distance is limited.
const (
	nearVersions = 100
	// tailVersions is the limit for later files, as long as no other checkpoint lies between.
	tailVersions = 1000
)

// A witness is a checksum file with which a checkpoint is compared.
type witness struct {
	name    string
	version int64
	summary summary
	commits []CommitFile // between the file's version and the checkpoint's, in either order
}

// A witnessSearch finds the witnesses for a segment. Its methods return nil if there is none.
//
// Without a witness, callers trust the checkpoint. So a file that is deleted during the search is an error.
type witnessSearch struct {
	log    *Log
	way    *segment
	around *listing // the versions near the checkpoint; nil until they are needed
}

// earlier returns the newest witness up to the checkpoint's version. With tryOwn, it asks for the checksum file of that
// version before it lists the log. An older file may stand in for one that the store refuses, because it doesn't
// depend on the checkpoint either.
func (s *witnessSearch) earlier(ctx context.Context, tryOwn bool) (*witness, error) {
	if len(s.way.checkpoint.names) == 0 {
		return nil, nil
	}
	version := s.way.checkpoint.version
	if tryOwn {
		w, err := s.log.readWitness(ctx, CommitFile{version, logstore.Entry{Name: checksumName(version)}}, nil)
		if w != nil || err != nil && !errors.Is(err, logstore.ErrNotFound) && !refusal.Is(err) {
			return w, err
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
		w, err := s.log.readWitness(ctx, file, commits)
		if refusal.Is(err) {
			refused = err
		} else if w != nil || err != nil {
			return w, err
		}
	}
	return nil, refused
}

func (s *witnessSearch) listAround(ctx context.Context) (err error) {
	set := s.way.checkpoint
	last := set.version + min(tailVersions, math.MaxInt64-set.version)
	if s.around, err = s.log.listBetween(ctx, set.version-nearVersions, last); err != nil {
		return err
	}
	// An open checkpoint may stay readable after a clean-up has deleted it together with its witness.
	if len(checkpointsBetween(s.around.checkpoints, set.version, set.version)) == 0 {
		return &checkpoint.Error{File: set.names[0], RowGroup: -1, Err: logstore.ErrNotFound}
	}
	return nil
}

// newest returns the newest witness among the segment's commits. It also shows a loss in an earlier commit, but
// only if each checksum file since was derived from the previous one. After a gap, a writer counts the files again.
func (s *witnessSearch) newest(ctx context.Context) (*witness, error) {
	for _, file := range slices.Backward(s.way.checksums) {
		if w, err := s.log.readWitness(ctx, file, between(s.way.commits, 0, file.Version)); w != nil || err != nil {
			return w, err
		}
	}
	return nil, nil
}

// beyond returns the first witness after the segment's version, among the files that earlier has listed.
func (s *witnessSearch) beyond(ctx context.Context) (*witness, error) {
	ls := s.around
	if ls == nil {
		return nil, nil
	}
	first := s.way.checkpoint.version + 1
	for _, file := range ls.checksums {
		if file.Version <= s.way.version {
			continue
		}
		commits := between(ls.commits, first, file.Version)
		superseded := len(checkpointsBetween(ls.checkpoints, first, file.Version)) > 0
		if gaps(commits, first, file.Version) != nil || superseded && len(commits) > nearVersions {
			break
		}
		if w, err := s.log.readWitness(ctx, file, commits); w != nil || err != nil {
			return w, err
		}
	}
	return nil, nil
}

// canVerifyBy reads a checksum file, and reports whether [Snapshot.Compare] can use it.
func (l *Log) canVerifyBy(ctx context.Context, checksum logstore.Entry) (bool, error) {
	w, err := l.readWitness(ctx, CommitFile{Entry: checksum}, nil)
	return w != nil, err
}

// readWitness reads a checksum file. It returns nil if the file is invalid, or has no number of files.
func (l *Log) readWitness(ctx context.Context, file CommitFile, commits []CommitFile) (*witness, error) {
	sum, err := l.checksum(ctx, file)
	if err != nil || sum.NumFiles == nil {
		return nil, failedRequest(err)
	}
	size := &Size{*sum.NumFiles, unknownBytes}
	if sum.TableSizeBytes != nil {
		size.Bytes = *sum.TableSizeBytes
	}
	return &witness{
		name: file.Entry.Name, version: file.Version, commits: commits,
		summary: summary{size: size, protocol: sum.Protocol, metadata: sum.Metadata},
	}, nil
}
