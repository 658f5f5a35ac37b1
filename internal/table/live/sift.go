package live

import (
	"context"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/predicate"
)

// This file selects files for callers that settle most of them by a few columns: see [fileindex.Sieve].

// Sift passes the files of a version in which one of the predicates may be TRUE through a sieve.
func (s *State) Sift(ctx context.Context, v Version, reads []conflict.Read, sieve fileindex.Sieve) error {
	s.rows.inUse.Store(true)
	ctx, end := labels.Begin(ctx, labels.Select, s.o.Commit.Table, v.Metadata)
	defer end()
	program, err := s.compile(v.Metadata, v.Env, reads)
	if err != nil {
		return err
	}
	return s.files.Sift(ctx, fileindex.Version{Number: v.Number, TableID: v.Metadata.ID}, program, sieve)
}

// SiftIn is like [State.Sift], for any version.
func (s *State) SiftIn(
	ctx context.Context, snapshot *deltalog.Snapshot, env predicate.Env, reads []conflict.Read, sieve fileindex.Sieve,
) error {
	s.rows.inUse.Store(true)
	ctx, end := labels.Begin(ctx, labels.Select, s.o.Commit.Table, snapshot.Metadata)
	defer end()
	program, err := s.compile(snapshot.Metadata, env, reads)
	if err != nil {
		return err
	}
	return fileindex.Sift(ctx, snapshot, program, s.statsOptions(), sieve)
}

// SiftFor passes the files that [Table.FilesAt] returns through a sieve. It returns an error of the sieve as it is.
func (t *Table) SiftFor(
	ctx context.Context, txn *conflict.Transaction, reads []conflict.Read, sieve fileindex.Sieve,
) error {
	var shield fileindex.Shield
	err := t.state.Sift(ctx, VersionOf(txn), reads, sieve.Behind(&shield))
	if shield.Err != nil || err == nil {
		return shield.Err
	}
	return selectionFailure(err)
}
