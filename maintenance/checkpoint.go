package maintenance

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/internal/base/property"
	"github.com/deltaskip/deltaskip/internal/engine/upkeep"
	"github.com/deltaskip/deltaskip/logstore"
)

// Due reports whether a checkpoint should follow the commit of a version. delta.checkpointInterval is the number of
// commits from one to the next; 10 if it is missing or invalid. In that case, an open table leaves out those that don't
// pay off, and so does a [Schedule].
func Due(m *action.Metadata, version int64) bool {
	every, _ := upkeep.Interval(m)
	return version > 0 && version%every == 0
}

// CheckpointOptions control [Checkpoint]. The zero value works.
type CheckpointOptions struct {
	Version *int64         // nil means the newest
	Zone    *time.Location // as in [checkpoint.WriteOptions]
	Now     time.Time      // zero means the current time. Tombstones that have expired by then are left out.

	Workers  int           // as in [checkpoint.WriteOptions]
	Progress *atomic.Int64 // as in [checkpoint.WriteOptions]

	// VerifySidecars is as in [checkpoint.WriteOptions]. It also applies if [deltalog.Log.NoticedDamage] is true.
	VerifySidecars bool
	// NoChecksum leaves out the version's checksum file. By default, a table that has such files gets one beside each
	// checkpoint, so that later maintenance can verify the checkpoint with one request. After a mismatch, the file is
	// written in any case, because it records the decision.
	NoChecksum bool
}

// A Written describes a checkpoint.
type Written struct {
	Version int64
	Existed bool  // the version had a checkpoint, so none was written. The fields below are then 0.
	Files   int64 // in the table
	Bytes   int64
	// Corrected means that the previous checkpoint had the wrong files. Open tables and indexes may have them, too.
	Corrected bool
}

// Checkpoint writes a checkpoint of a version, unless the version has one. Table properties decide on its kind
// (delta.checkpointPolicy), and on the form of its statistics (delta.checkpoint.writeStatsAsJson and
// writeStatsAsStruct). It never replaces a checkpoint, so several processes may call it at once.
//
// If the previous checkpoint is damaged or wrong, Checkpoint starts from an older one: see
// [deltalog.Snapshot.Verified].
//
// In a catalog-managed table, Checkpoint first publishes the commits that the catalog has accepted.
//
// Checkpoint reuses what hasn't changed since the previous checkpoint, and holds a few compressed row groups at a time.
// A store without [logstore.Creator] needs memory for a whole file: for all of a classic checkpoint, or for 131,072
// files of one by the policy v2.
func Checkpoint(ctx context.Context, log *deltalog.Log, o CheckpointOptions) (*Written, error) {
	return writeCheckpoint(ctx, log, o, false)
}

// writeCheckpoint is [Checkpoint]. With mustChecksum, the version gets a checksum file even if that takes a count of
// the table's files.
func writeCheckpoint(ctx context.Context, log *deltalog.Log, o CheckpointOptions, mustChecksum bool) (*Written, error) {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: o.Version, LowMemory: true})
	if err != nil {
		return nil, errtext.Errorf("maintenance: %w", err)
	}
	defer s.Close() // only read: nothing is lost when closing fails
	arbiter := logstore.ArbiterOf(log.Guarded())
	if err := checkSupported(s.Protocol, s.Metadata); err != nil {
		return nil, err
	}
	if arbiter != nil {
		err = publish(ctx, arbiter, s.Version)
	} else {
		err = checkNoCatalog(s.Protocol)
	}
	if err != nil {
		return nil, err
	}
	done := &Written{Version: s.Version}
	if done.Existed, err = hasCheckpoint(ctx, log.Guarded(), s.Version); err != nil || done.Existed {
		return done, err
	}
	form := checkpoint.WriteOptions{Zone: o.Zone, Workers: o.Workers, Progress: o.Progress}
	form.V2 = upkeep.IsV2(s.Metadata) && slices.Contains(s.Protocol.ReaderFeatures, "v2Checkpoint")
	form.VerifySidecars = log.NoticedDamage() || o.VerifySidecars
	// If the retention is invalid, all tombstones stay. Readers need checkpoints, and the clean-up reports the
	// property.
	if kept, err := property.FilesKept(s.Metadata.Configuration); err == nil {
		form.TombstonesSince = clock(o.Now).Add(-kept)
	}
	w, err := writeVerified(ctx, log, s, form)
	if errors.Is(err, logstore.ErrExists) { // another process was faster
		done.Existed = true
		return done, nil
	}
	if err != nil {
		return nil, errtext.Errorf("maintenance: %w", err)
	}
	done.Files, done.Bytes = w.last.NumAdds, w.last.SizeInBytes
	done.Corrected = w.corrected
	switch {
	case o.NoChecksum, w.corrected:
	case w.head != nil && w.head.Size.Files == w.last.NumAdds: // the sum is wrong if a commit has added a file again
		_ = log.WriteChecksum(ctx, w.head) // without it, the next verification starts from an earlier file
	case mustChecksum:
		if err := writeCounted(ctx, log, s); err != nil {
			return done, errtext.Errorf("maintenance: version %d got a checkpoint, but no checksum file: %w",
				s.Version, err)
		}
	}
	return done, nil
}

// writeCounted counts the files of a snapshot and writes its checksum file, unless the version has one.
func writeCounted(ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot) error {
	if sum, err := s.Checksum(ctx); sum != nil || err != nil {
		return err
	}
	size, err := s.Size(ctx)
	if err != nil {
		return err
	}
	head := s.Head()
	head.Size = &size
	return log.WriteChecksum(ctx, head)
}

// A verifiedWrite is the result of writeVerified.
type verifiedWrite struct {
	last      *checkpoint.LastCheckpoint
	head      *deltalog.Head // see [deltalog.Snapshot.Verify]
	corrected bool           // the previous checkpoint was wrong
}

// errDisputed stops a write that has assumed that the previous checkpoint agrees with its checksum file.
var errDisputed = errors.New("the previous checkpoint contradicts a checksum file")

// writeVerified is like writeIfAbsent, but copies no fault of the snapshot's own checkpoint.
func writeVerified(
	ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot, o checkpoint.WriteOptions,
) (w verifiedWrite, err error) {
	if o.Progress == nil {
		o.Progress = new(atomic.Int64)
	}
	before := o.Progress.Load()
	write := func(s *deltalog.Snapshot, check func() error) (err error) {
		o.Progress.Store(before)
		w.last, err = writeIfAbsent(ctx, log.Guarded(), s, o, check)
		o.VerifySidecars = true // another attempt means that the log isn't healthy
		return err
	}
	// The writer's first pass counts the files, so verifying after it saves a request for each row group.
	err = s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		return write(s, func() error {
			m, head, err := s.Verify(ctx)
			w.head = head
			if m != nil {
				w.corrected = m.CheckpointWrong
				return errDisputed
			}
			return err
		})
	})
	if !errors.Is(err, errDisputed) {
		return w, err
	}
	err = s.Verified(ctx, func(s *deltalog.Snapshot, m *deltalog.Mismatch) error {
		if m == nil && w.corrected { // the checkpoint is no better for having lost its witness
			return fmt.Errorf("%w, and the log was cleaned up in the meantime", errDisputed)
		}
		w.corrected = m != nil && m.CheckpointWrong
		if err := write(s, nil); err != nil || m == nil {
			return err
		}
		// The correction only shortens the next search, and needs the permission to delete.
		if size, err := s.Size(ctx); err == nil {
			_ = correctChecksum(ctx, log, s, size)
		}
		return nil
	})
	return w, err
}

// writeIfAbsent writes a checkpoint of a snapshot, or fails with [logstore.ErrExists]. check is that of
// [checkpoint.State].
func writeIfAbsent(
	ctx context.Context, store logstore.Store, s *deltalog.Snapshot, o checkpoint.WriteOptions, check func() error,
) (*checkpoint.LastCheckpoint, error) {
	state, err := s.StateSinceCheckpoint(ctx)
	if err != nil {
		return nil, err
	}
	state.Removes = thenCheck(state.Removes, func() error { return stillThere(ctx, store, s.Head().Entry) })
	state.Check = check
	o.IfAbsent = true
	return checkpoint.Write(ctx, store, state, o)
}

// addClassic gives a version that has only V2 checkpoints a classic one, too. Old readers ignore V2 checkpoints.
// Once the first commits are gone, they need the classic one to find the protocol, and so to fail with a clear error.
func addClassic(ctx context.Context, log *deltalog.Log, version int64) error {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	if checkSupported(s.Protocol, s.Metadata) != nil {
		return nil // a feature that was dropped later may have needed more in a checkpoint
	}
	if _, err = writeVerified(ctx, log, s, checkpoint.WriteOptions{}); errors.Is(err, logstore.ErrExists) {
		return nil
	}
	return err
}

// publish makes sure that the commits up to a version are in the folder of the log, as a checkpoint requires. In a
// catalog-managed table, an accepted commit gets there later.
func publish(ctx context.Context, arbiter logstore.Arbiter, version int64) error {
	newest, err := arbiter.Publish(ctx)
	if err == nil && newest < version {
		err = fmt.Errorf("the catalog has accepted version %d, but only version %d and those before it are published",
			version, newest)
	}
	if err != nil {
		return errtext.Errorf("maintenance: no checkpoint: %w", err)
	}
	return nil
}

// thenCheck yields tombstones, and then the error of a check. They come last in a checkpoint, so the check takes place
// just before readers can see it.
func thenCheck(removes iter.Seq2[*action.Remove, error], check func() error) iter.Seq2[*action.Remove, error] {
	return func(yield func(*action.Remove, error) bool) {
		for r, err := range removes {
			if !yield(r, err) {
				return
			}
		}
		if err := check(); err != nil {
			yield(nil, err)
		}
	}
}

// stillThere returns an error if a commit is no longer in the log. Somebody may replace the table, or restore it from a
// backup, while a checkpoint is being written. Readers would take the old files for those of the new table.
func stillThere(ctx context.Context, store logstore.Store, commit logstore.Entry) error {
	if commit.Name == "" { // it was gone before
		return nil
	}
	for e, err := range store.List(ctx, deltalog.Dir, strings.TrimSuffix(commit.Name, ".json")) {
		if err != nil {
			return err
		}
		if e == commit {
			return nil
		}
		if e.Name >= commit.Name {
			break
		}
	}
	return fmt.Errorf("%s was deleted or replaced in the meantime", commit.Name)
}

// hasCheckpoint reports whether a version has a complete checkpoint.
func hasCheckpoint(ctx context.Context, store logstore.Store, version int64) (bool, error) {
	var sets checkpointSets
	for e, err := range store.List(ctx, deltalog.Dir, fmt.Sprintf("%s/%020d", deltalog.Dir, version)) {
		if err != nil {
			return false, errtext.Errorf("maintenance: listing the log: %w", err)
		}
		f, ok := parseLogFile(path.Base(e.Name))
		if ok && f.version > version {
			break
		}
		if sets.add(e.Name, f) != nil {
			return true, nil
		}
	}
	return false, nil
}
