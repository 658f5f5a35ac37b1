package deltalog

import (
	"context"
	"errors"
	"fmt"
	"path"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/schema"
)

// SnapshotOptions select a version. The zero value selects the newest.
type SnapshotOptions struct {
	Version *int64
	// Time selects the newest version at this time, which must not be in the future; can't be combined with Version.
	Time time.Time

	// LowMemory is for callers that read all files once. The snapshot caches at most 1 MiB of commits, and Adds and
	// Removes parse fewer lines ahead. A snapshot without a checkpoint also drops its index of files, about 40 bytes
	// for each. Next then has to read the log from the start.
	LowMemory bool
}

// A Snapshot is the state of a table at one version. It is immutable and safe for concurrent use. Call Close when done.
type Snapshot struct {
	Version  int64
	Protocol *action.Protocol
	Metadata *action.Metadata
	Txns     map[string]*action.Txn            // by application id
	Domains  map[string]*action.DomainMetadata // by domain, without removed ones
	Info     *action.CommitInfo                // of the commit that made the version; nil if that has none or is gone

	log        *Log
	segment    *segment
	replay     *replay
	checkpoint *openCheckpoint // nil if there is no checkpoint
	table      func() (*schema.Table, error)
	close      func() error

	lowMemory bool // see SnapshotOptions

	// See snapshot_fallback.go.
	fallback *fallback
	rejected []checkpointSet // unusable checkpoints that this snapshot avoids
	pinned   bool            // reads fail instead of using the fallback
	skip     checkpoint.Seen // the files that an interrupted read has delivered; nil if there are none
}

func (l *Log) newSnapshot() *Snapshot {
	return &Snapshot{
		Txns: map[string]*action.Txn{}, Domains: map[string]*action.DomainMetadata{}, log: l, fallback: newFallback(),
	}
}

// Snapshot reads the table's state at a version. If a checkpoint is damaged or incomplete, Snapshot tries older
// checkpoints and the commits themselves. So do later reads: see [Snapshot.WithFallback].
//
// Once Snapshot has returned, canceling ctx doesn't affect the result. The caller closes it.
func (l *Log) Snapshot(ctx context.Context, o SnapshotOptions) (*Snapshot, error) {
	version := o.Version
	if !o.Time.IsZero() {
		if version != nil {
			return nil, errors.New("a snapshot takes a version or a time, not both")
		}
		at, err := l.VersionAt(ctx, o.Time)
		if err != nil {
			return nil, err
		}
		version = &at
	}
	h := l.hint(ctx)
	if version != nil && h.version > *version {
		h = hint{}
	}
	hinted := l.openCheckpointEarly(ctx, h)
	defer hinted.discard()
	head := l.openCommitEarly(ctx, h, version)
	defer head.discard()
	s, err := buildVersion(ctx, l, version, h, func(ctx context.Context, seg *segment) (*Snapshot, error) {
		s, err := l.build(ctx, seg, l.newReplay(o.LowMemory), hinted, head)
		if err != nil {
			return nil, err
		}
		if err := s.checkStrayRemoves(ctx, seg.newestCheckpoint()); err != nil {
			s.Close() // err explains more than an error from Close
			return nil, err
		}
		return s, nil
	})
	if err == nil && o.LowMemory {
		s.lowMemory = true
		if s.checkpoint == nil { // no file of a checkpoint has to be looked up
			s.replay.last = new(keyIndex)
		}
	}
	return s, err
}

// buildVersion builds the state of a version, or of the newest version if it is nil. The hint must not be newer than
// the version. If a clean-up deletes a file after the listing, the next listing shows another segment, or that the
// version has expired.
func buildVersion[T tableState](
	ctx context.Context, l *Log, version *int64, h hint, build func(context.Context, *segment) (T, error),
) (state T, err error) {
	buildChecked := func(ctx context.Context, seg *segment) (T, error) {
		state, err := build(ctx, seg)
		l.forgetIfUnusable(seg, state, err)
		if err == nil {
			l.state.End.SeeMetadata(state.metadata())
			l.state.Strays.SeeOlderCheckpoint(seg.checkpoint.version)
		}
		return state, err
	}
	for range listings {
		if state, err = listAndBuild(ctx, l, version, h, buildChecked); !errors.Is(err, logstore.ErrNotFound) {
			break
		}
		h = hint{}
	}
	return state, err
}

// listAndBuild lists the log, and tries the segments of a version until one works.
func listAndBuild[T any](
	ctx context.Context, l *Log, version *int64, h hint, build func(context.Context, *segment) (T, error),
) (state T, err error) {
	if h.version > 0 {
		// Ignore errors here: the complete listing below gives a better error, or succeeds.
		if ls, err := l.listHinted(ctx, h); err == nil && len(ls.checkpoints) > 0 {
			if segments, err := ls.segments(version); err == nil && len(segments[0].checkpoint.names) > 0 {
				if state, err = build(ctx, segments[0]); err == nil || !isBadCheckpoint(err) {
					return state, err
				}
			}
		}
	}
	segments, err := withoutGaps(func() ([]*segment, error) {
		ls, err := l.list(ctx, 0)
		if err != nil {
			return nil, err
		}
		return ls.segments(version)
	})
	if err != nil {
		return state, err
	}
	var first error
	for _, seg := range segments {
		state, err := build(ctx, seg)
		if first != nil && errors.Is(err, errStrayRemove) {
			return state, fmt.Errorf("%w; restore it from a backup: %w", first, err)
		}
		if err == nil || !isBadCheckpoint(err) {
			return state, err
		}
		if first == nil {
			first = err
		}
	}
	return state, first
}

// isBadCheckpoint reports whether an error means that a checkpoint is damaged or missing. Another segment of the same
// version may then succeed.
func isBadCheckpoint(err error) bool {
	if invalid, ok := errors.AsType[*CorruptError](err); ok {
		_, inCheckpoint := checkpoint.ParseName(path.Base(invalid.File))
		return inCheckpoint
	}
	_, inCheckpoint := errors.AsType[*checkpoint.Error](err)
	return errors.Is(err, checkpoint.ErrCorrupt) || inCheckpoint && errors.Is(err, logstore.ErrNotFound)
}

// build reads the part of a snapshot that is kept in memory. It reads the checkpoint and the commits at the same time.
func (l *Log) build(
	ctx context.Context, seg *segment, empty *replay,
	hinted *earlyOpen[*checkpoint.Checkpoint], head *earlyOpen[logstore.File],
) (*Snapshot, error) {
	s := l.newSnapshot()
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	commits := make(chan tail, 1)
	based := make(chan struct{})
	go func() { commits <- l.tail(reading, seg, empty, based, head) }()
	err := s.open(ctx, seg.checkpoint, hinted)
	l.state.Strays.SeeProtocol(s.Protocol)
	close(based)
	if err != nil {
		cancel()
	}
	t := <-commits
	if err == nil {
		err = s.advance(seg, t)
	}
	if err != nil {
		s.Close() // err explains more than an error from Close
		return nil, err
	}
	return s, nil
}

// open opens a checkpoint, and reads its actions that aren't about files.
func (s *Snapshot) open(ctx context.Context, set checkpointSet, hinted *earlyOpen[*checkpoint.Checkpoint]) error {
	if len(set.names) == 0 {
		return nil
	}
	opened, err := s.log.openCheckpoint(ctx, set, hinted)
	if err != nil {
		return err
	}
	s.checkpoint = &openCheckpoint{Checkpoint: opened, users: 1}
	s.close = sync.OnceValue(s.checkpoint.end)
	for text, err := range s.checkpoint.Actions(ctx) {
		if err != nil {
			return err
		}
		a, err := action.Parse(text)
		if err != nil {
			return s.log.damagedCheckpoint(set, err)
		}
		s.apply(a)
	}
	s.checkpoint.protocol, s.checkpoint.metadata = s.Protocol, s.Metadata
	return nil
}

// A tail is the content of a segment's commits, except for those that an earlier replay has read.
type tail struct {
	replay  *replay
	actions []action.Action // those that aren't about files, in log order; with err, those before the invalid line
	err     error
}

// tail reads the commits of a segment. before is the earlier replay, or an empty one. based is as for
// [Log.collectRemoves]. head may be nil.
func (l *Log) tail(
	ctx context.Context, seg *segment, before *replay, based <-chan struct{}, head *earlyOpen[logstore.File],
) (t tail) {
	note := func(a action.Action) { t.actions = append(t.actions, a) }
	t.replay, t.err = l.replay(ctx, seg.commits, before, based, note)
	if t.err != nil || seg.head == nil || len(seg.commits) > 0 {
		return t
	}
	// The checkpoint includes everything in the commit except its commitInfo.
	info, err := l.headInfo(ctx, *seg.head, head)
	if err != nil && !errors.Is(err, ErrCorrupt) {
		t.err = err
	}
	if info != nil {
		t.actions = append(t.actions, info)
	}
	return t
}

// advance moves the snapshot to the version of a segment, by applying the commits in t.
func (s *Snapshot) advance(seg *segment, t tail) error {
	s.Version = seg.version
	s.segment = seg
	s.replay = t.replay
	s.Info = nil
	before := s.Metadata
	for _, a := range t.actions {
		s.apply(a)
	}
	if s.Protocol != nil {
		if unsupported := checkReadable(s.Protocol, s.log.arbitrated); unsupported != nil {
			return unsupported // takes precedence over errors in lines: the unsupported feature may explain them
		}
	}
	switch {
	case t.err != nil:
		return t.err
	case s.Protocol == nil:
		return fmt.Errorf("version %d: %w", s.Version, ErrNoProtocol)
	case s.Metadata == nil:
		return fmt.Errorf("version %d: %w", s.Version, ErrNoMetadata)
	}
	if s.table == nil || s.Metadata != before {
		m := s.Metadata
		s.table = sync.OnceValues(func() (*schema.Table, error) {
			return schema.Parse(m.SchemaString, m.PartitionColumns, m.Configuration)
		})
	}
	return nil
}

// apply adds an action that isn't about files. Later actions override earlier ones.
func (s *Snapshot) apply(a action.Action) {
	switch a := a.(type) {
	case *action.Protocol:
		s.Protocol = a
	case *action.Metadata:
		s.Metadata = a
	case *action.Txn:
		s.Txns[a.AppID] = a
	case *action.DomainMetadata:
		if a.Removed {
			delete(s.Domains, a.Domain)
		} else {
			s.Domains[a.Domain] = a
		}
	case *action.CommitInfo:
		s.Info = a
	}
}

// Log returns the log that the snapshot was read from.
func (s *Snapshot) Log() *Log { return s.log }

// Close closes the checkpoint's files, unless another snapshot uses them. Call it after the last loop over the
// snapshot has ended. From then on, a read gives its whole result or an error.
func (s *Snapshot) Close() error {
	if s.close == nil {
		return nil
	}
	return errors.Join(s.close(), s.fallback.close())
}

// Timestamp returns the time of the version's commit like [Commit.Timestamp], or nil if the commit is gone.
func (s *Snapshot) Timestamp() *int64 {
	if s.Info != nil && s.Info.InCommitTimestamp() != nil {
		return s.Info.InCommitTimestamp()
	}
	if s.segment == nil || s.segment.head == nil {
		return nil
	}
	millis := s.segment.head.Entry.ModTime.UnixMilli()
	return &millis
}

// HasCheckpoint reports whether the log had a complete checkpoint of the snapshot's version, even a damaged one.
func (s *Snapshot) HasCheckpoint() bool { return s.segment.newestCheckpoint() == s.Version }

// Table returns the schema. It always returns the same value.
func (s *Snapshot) Table() (*schema.Table, error) { return s.table() }
