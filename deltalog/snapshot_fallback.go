package deltalog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
)

// A fallback holds a second snapshot of a version, from another checkpoint or from the commits alone. It is opened when
// a read finds damage in the checkpoint of the first snapshot, and is closed with that snapshot.
type fallback struct {
	opening  *semaphore.Weighted // no mutex, because it is held across requests
	snapshot atomic.Pointer[Snapshot]
}

func newFallback() *fallback { return &fallback{opening: semaphore.NewWeighted(1)} }

func (f *fallback) close() error {
	if s := f.snapshot.Load(); s != nil {
		return s.Close()
	}
	return nil
}

// WithFallback calls read with the snapshot. If read returns an error about a damaged or deleted checkpoint,
// WithFallback builds the same version from an older checkpoint and the commits, and calls read again. So read must
// discard the results of an earlier call. A failed request is not damage, and is returned.
//
// Adds, Removes, Batches and Size survive damage by themselves. Use WithFallback if you ask batches for paths or whole
// adds, or if you match files by their positions in several passes. Within one call of read, all passes have the same
// order. read must not close its argument.
func (s *Snapshot) WithFallback(ctx context.Context, read func(*Snapshot) error) error {
	for {
		s = s.current()
		pinned := *s
		pinned.pinned = true
		err := read(&pinned)
		if err == nil {
			return nil
		}
		if s, err = s.fallBack(ctx, err); err != nil {
			return err
		}
	}
}

// spare returns the fallback's snapshot, or nil if none is open. A snapshot shares its fallback with its uncached
// copies, so the result uses the log of s, whichever of them has opened it.
func (s *Snapshot) spare() *Snapshot {
	spare := s.fallback.snapshot.Load()
	if spare == nil {
		return nil
	}
	return spare.through(s.log)
}

// current returns the snapshot from which a read should start.
func (s *Snapshot) current() *Snapshot {
	if spare := s.spare(); spare != nil && !s.pinned {
		return spare.current()
	}
	return s
}

// fallBack returns the snapshot to use after a read has failed. If there is none, the error wraps the failure.
func (s *Snapshot) fallBack(ctx context.Context, failure error) (*Snapshot, error) {
	if s.checkpoint == nil || s.pinned {
		return nil, failure
	}
	if _, ok := errors.AsType[*checkpoint.Error](failure); ok {
		s.checkpoint.failed.Store(true)
	}
	if !isBadCheckpoint(failure) {
		return nil, failure
	}
	damaged := ""
	if e, ok := errors.AsType[*checkpoint.Error](failure); ok {
		damaged = e.File // or missing, which opening the checkpoint doesn't show for a sidecar of tombstones
		if errors.Is(e, checkpoint.ErrCorrupt) {
			s.log.state.Damaged.Store(true)
		}
	}
	spare, err := s.openFallback(ctx, damaged)
	if errors.Is(err, errNoOtherWay) {
		return nil, failure
	}
	if err != nil {
		return nil, fmt.Errorf("%w; reading the version without this checkpoint: %w", failure, err)
	}
	return spare, nil
}

// openFallback returns the fallback's snapshot. The first caller opens it.
func (s *Snapshot) openFallback(ctx context.Context, damaged string) (*Snapshot, error) {
	if err := s.fallback.opening.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer s.fallback.opening.Release(1)
	if spare := s.spare(); spare != nil {
		return spare, nil
	}
	spare, err := s.rebuild(ctx, s.Version, damaged)
	if err != nil {
		return nil, err
	}
	s.fallback.snapshot.Store(spare)
	return spare, nil
}

var errNoOtherWay = errors.New("the log has no other checkpoint or commits that lead to this version")

// isAmong reports whether a checkpoint has been rejected. With other entries it may have been repaired, and gets a
// second try. It gets no third, because some stores show other ETags in each listing.
func (c checkpointSet) isAmong(rejected []checkpointSet) bool {
	tries := 0
	for _, r := range rejected {
		if slices.Equal(c.names, r.names) {
			tries++
		}
	}
	return tries > 1 || slices.ContainsFunc(rejected, c.equal)
}

// rebuild builds the version of s without its checkpoint, and without checkpoints after the given version. damaged
// is the name of a file to avoid, or empty.
func (s *Snapshot) rebuild(ctx context.Context, newestCheckpoint int64, damaged string) (*Snapshot, error) {
	ls, err := s.log.listBetween(ctx, 0, s.Version)
	if err != nil {
		return nil, err
	}
	rejected := append(slices.Clone(s.rejected), s.segment.checkpoint)
	segments, _ := ls.segments(&s.Version) // an error means that there is no segment
	for _, seg := range segments {
		if seg.checkpoint.version > newestCheckpoint || seg.checkpoint.isAmong(rejected) {
			continue
		}
		if s.log.hasSidecar(ctx, seg.checkpoint, damaged) { // hundreds of checkpoints may share it
			continue
		}
		seg.newestAt = s.segment.newestAt
		other, err := s.buildSubstitute(ctx, seg)
		if isBadCheckpoint(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		other.table = s.table // layouts refer to its columns
		other.Metadata = s.Metadata
		other.lowMemory = s.lowMemory
		other.rejected = rejected
		return other, nil
	}
	return nil, errNoOtherWay
}

// hasSidecar reports whether a file is known to be a sidecar of a checkpoint.
func (l *Log) hasSidecar(ctx context.Context, set checkpointSet, name string) bool {
	if path.Dir(name) != Dir+"/_sidecars" {
		return false
	}
	for text, err := range checkpoint.ReadActions(ctx, l.store, set.names, l.o.Checkpoint) {
		if err != nil { // opening the checkpoint reports it
			return false
		}
		sidecar, err := parse[*action.Sidecar](text)
		if err == nil && path.Base(logpath.Canonical(sidecar.Path)) == path.Base(name) {
			return true
		}
	}
	return false
}

// buildSubstitute builds the version of s from another segment. It fails if the result's files may differ from the
// table's.
func (s *Snapshot) buildSubstitute(ctx context.Context, seg *segment) (*Snapshot, error) {
	other, err := s.log.build(ctx, seg, s.log.newReplay(s.lowMemory), nil, nil)
	if err != nil {
		return nil, err
	}
	err = s.log.CheckNotReplaced(ctx, s.Head())
	if err == nil {
		err = other.checkStrayRemoves(ctx, s.segment.newestCheckpoint())
	}
	if err != nil {
		other.Close()
		return nil, err
	}
	return other, nil
}

// A noteFile receives the identity of a file, like [checkpoint.Seen].
type noteFile = func(path, deletionVector []byte)

// resume returns a snapshot with the files that a failed read has yet to deliver. The order of files differs between
// checkpoints, so a count isn't enough. delivered reads their identities again, which spares healthy reads that cost.
func (s *Snapshot) resume(ctx context.Context, failure error, delivered func(noteFile) error) (*Snapshot, error) {
	spare, err := s.fallBack(ctx, failure)
	if err != nil {
		return nil, err
	}
	var keys keyIndex
	err = delivered(func(path, vector []byte) {
		// If a commit has replaced the checkpoint's action, the commit's action has yet to be delivered.
		key := filehash.KeyOf(path, vector)
		if _, replaced := s.replay.last.get(key); !replaced {
			keys.put(keyEntry{key: key})
		}
	})
	if err != nil {
		return nil, fmt.Errorf("%w; finding the files that were read before: %w", failure, err)
	}
	rest := *spare
	rest.skip = s.skip
	if keys.size() > 0 {
		rest.skip = either(s.skip, func(path, vector []byte) bool {
			_, ok := keys.get(filehash.KeyOf(path, vector))
			return ok
		})
	}
	return &rest, nil
}

// noteFirst notes the files of the first n adds or removes.
func noteFirst[A action.Action](files iter.Seq2[A, error], n int64, note noteFile) error {
	if n == 0 {
		return nil
	}
	for a, err := range files {
		if err != nil {
			return err
		}
		switch a := any(a).(type) {
		case *action.Add:
			note([]byte(a.Path), []byte(a.DeletionVector.UniqueID()))
		case *action.Remove:
			note([]byte(a.Path), []byte(a.DeletionVector.UniqueID()))
		}
		n--
		if n == 0 {
			break
		}
	}
	return nil
}

// seen returns the function that reports the files of the checkpoint to leave out, or nil.
func (s *Snapshot) seen() checkpoint.Seen { return either(s.replay.seen(), s.skip) }

func either(a, b checkpoint.Seen) checkpoint.Seen {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	}
	return func(path, vector []byte) bool { return a(path, vector) || b(path, vector) }
}
