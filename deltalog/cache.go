package deltalog

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// This file connects the log with a disk cache. Package caching has the rules.

// Uncached returns the log without any disk cache, for work that verifies or deletes files. All that is opened through
// the result reads the store itself. Both logs share everything else.
func (l *Log) Uncached() *Log {
	if caching.IsUncached(l.store) {
		return l
	}
	other := *l
	other.given = caching.Uncached(l.given)
	other.store = caching.Uncached(l.store)
	return &other
}

// uncached returns the snapshot with an uncached log. The checkpoint that is open may still come from a cache.
func (s *Snapshot) uncached() *Snapshot { return s.through(s.log.Uncached()) }

// through returns a snapshot that shares all with s, but makes its further requests through another log.
func (s *Snapshot) through(l *Log) *Snapshot {
	if s.log == l {
		return s
	}
	other := *s
	other.log = l
	return &other
}

// cached returns the store for the contents of commits, checksum files and checkpoints.
func (l *Log) cached() logstore.Store { return l.SharedState().Cached(l.store) }

// listedCommit is [Log.Commit] for a file of the caller's listing.
func (l *Log) listedCommit(ctx context.Context, f CommitFile) (*Commit, error) {
	return l.Commit(caching.Listed(ctx, f.Entry), f.Version)
}

// damaged is like [corrupt], for bytes that may have come from the cache in a store. The next read asks the store.
func damaged(store logstore.Store, file logstore.Entry, line int, err error) error {
	caching.Forget(store, file)
	return corrupt(file.Name, line, err)
}

// damagedCheckpoint is like [damaged] for an action of a checkpoint, which may be in any of its parts.
func (l *Log) damagedCheckpoint(set checkpointSet, err error) error {
	caching.Forget(l.cached(), set.entries...)
	return corrupt(set.names[0], 0, err)
}

// forgetVersion drops the commit and the checksum file of a version, because what was read of them isn't in the store.
func (l *Log) forgetVersion(ctx context.Context, version int64) {
	if caching.Limit(l.cached()) == 0 {
		return
	}
	if ls, err := l.listBetween(ctx, version, version); err == nil { // otherwise the next comparison drops them
		l.forget(&segment{commits: ls.commits, checksums: ls.checksums})
	}
}

// Forget drops all files of a snapshot, because it contradicts a checksum file.
func (s *Snapshot) Forget() {
	s.log.forget(s.segment)
	if s.checkpoint != nil {
		s.checkpoint.Checkpoint.Forget()
	}
}

// forget drops the files that a segment lists, because one of them seems wrong. It lists no sidecars.
func (l *Log) forget(seg *segment) {
	store := l.cached()
	caching.Forget(store, seg.checkpoint.entries...)
	files := [][]CommitFile{seg.commits, seg.checksums}
	if s := seg.shortcut; s != nil {
		files = append(files, s.commits, []CommitFile{s.checksum})
	}
	for _, list := range files {
		for _, f := range list {
			caching.Forget(store, f.Entry)
		}
	}
}

// A tableState is what can be built from a segment.
type tableState interface{ metadata() *action.Metadata }

func (h *Head) metadata() *action.Metadata     { return h.Metadata }
func (s *Snapshot) metadata() *action.Metadata { return s.Metadata }
func (p *Parts) metadata() *action.Metadata    { return p.Metadata }

// forgetIfUnusable calls forget if a segment's state can't be used, and no error has named a file. A changed byte may
// hide an action, or spoil a feature's name or the schema.
func (l *Log) forgetIfUnusable(seg *segment, state tableState, err error) {
	if caching.Limit(l.cached()) == 0 {
		return
	}
	_, unusable := errors.AsType[*UnsupportedError](err)
	unusable = unusable || errors.Is(err, ErrNoProtocol) || errors.Is(err, ErrNoMetadata)
	if err == nil && state.metadata() != nil {
		m := state.metadata()
		_, invalid := schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
		unusable = invalid != nil
	}
	if unusable {
		l.forget(seg)
	}
}
