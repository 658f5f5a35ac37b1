package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/upkeep"
	"github.com/deltaskip/deltaskip/internal/delta/property"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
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

	// VerifySidecars is as in [checkpoint.WriteOptions]. It also applies after a read has met a damaged page.
	// The whole checkpoint is then read from the store, even if a disk cache has it.
	VerifySidecars bool
	// NoChecksum leaves out the version's checksum file. By default, a table that has such files gets one beside each
	// checkpoint, so that later maintenance can verify the checkpoint with one request. After a mismatch, the file is
	// written in any case, because it records the decision.
	NoChecksum bool
	// Automatic says that no person has asked for this checkpoint. It then fails with [logstore.ErrNotWritten] if it
	// would undo a remove by Trino. Set it if your program writes checkpoints by a rule of its own.
	Automatic bool
}

// A Written describes a checkpoint.
type Written struct {
	Version int64
	Existed bool  // the version had a checkpoint, so none was written. Files and Bytes are then 0.
	Files   int64 // in the table
	Bytes   int64
	// Corrected means that the previous checkpoint lacked files, which this one has again. Open tables and indexes may
	// lack them, too.
	Corrected bool
	Findings
}

// Checkpoint writes a checkpoint of a version, unless the version has one. Table properties decide on its kind
// (delta.checkpointPolicy), and on the form of its statistics (delta.checkpoint.writeStatsAsJson and
// writeStatsAsStruct). It never replaces a checkpoint, so several processes may call it at once.
//
// Checkpoint first compares the version with checksum files: see [deltalog.Snapshot.Compare]. If the previous
// checkpoint is damaged or lacks files, it starts from an older one.
//
// If _last_checkpoint doesn't name the files of a complete checkpoint, Checkpoint replaces it, even if the version has
// a checkpoint. That includes a hint without the path of a V2 checkpoint, which Trino needs.
//
// Trino's OPTIMIZE can leave a file in the table that only Trino's own checkpoint drops. Until that checkpoint
// exists, Checkpoint fails with [logstore.ErrNotWritten], for at most five minutes after the commit. After that time,
// and after Trino's DELETE, it keeps the file and warns, unless CheckpointOptions.Automatic is set.
//
// In a catalog-managed table, Checkpoint first publishes the commits that the catalog has accepted.
//
// Checkpoint reuses what hasn't changed since the previous checkpoint, and holds a few compressed row groups at a time.
// A store without [logstore.Creator] needs memory for a whole file: for all of a classic checkpoint, or for a few
// sidecars of one by the policy v2.
func Checkpoint(ctx context.Context, log *deltalog.Log, o CheckpointOptions) (*Written, error) {
	return writeCheckpoint(ctx, log, o, false)
}

// writeCheckpoint is [Checkpoint]. With mustChecksum, the version gets a checksum file even if that takes a count of
// the table's files.
func writeCheckpoint(ctx context.Context, log *deltalog.Log, o CheckpointOptions, mustChecksum bool) (*Written, error) {
	if !o.VerifySidecars && !log.SharedState().Damaged.Load() {
		if done, err := attemptCheckpoint(ctx, log, o, mustChecksum); !errors.Is(err, errAskStore) {
			return done, err
		}
	}
	return attemptCheckpoint(ctx, log.Uncached(), o, mustChecksum)
}

// cachedStore returns the store through which a log reads its checkpoints.
func cachedStore(log *deltalog.Log) logstore.Store { return log.SharedState().Cached(log.Guarded()) }

// errAskStore stops a checkpoint that would verify or correct the log by what a disk cache holds.
var errAskStore = errors.New("the cached log is in doubt")

// attemptCheckpoint is like writeCheckpoint, but may fail with errAskStore.
func attemptCheckpoint(
	ctx context.Context, log *deltalog.Log, o CheckpointOptions, mustChecksum bool,
) (*Written, error) {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: o.Version, LowMemory: true})
	if err != nil {
		return nil, refusal.WithRemedy(err)
	}
	defer s.Close() // only read: nothing is lost when closing fails
	ctx, end := labels.Begin(ctx, labels.Checkpoint, "", s.Metadata)
	defer end()
	arbiter := storekind.ArbiterOf(log.Guarded())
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
	done := &Written{Version: s.Version, Existed: s.HasCheckpoint()}
	if done.Existed {
		return done, mendHint(ctx, log, s, &done.Findings)
	}
	if err := checkKept(ctx, s, o, &done.Findings); err != nil {
		return nil, fmt.Errorf("no checkpoint: %w", err)
	}
	damaged := log.SharedState().Damaged.Swap(false)
	form := checkpoint.WriteOptions{Zone: o.Zone, Workers: o.Workers, Progress: o.Progress}
	form.V2 = upkeep.IsV2(s.Metadata) && slices.Contains(s.Protocol.ReaderFeatures, "v2Checkpoint")
	form.VerifySidecars = damaged || o.VerifySidecars
	form.TombstonesSince = tombstonesSince(clock(o.Now), s.Metadata)
	endWriting := log.SharedState().Ledger.Writing(s.Version)
	w, err := writeVerified(ctx, log, s, form, &done.Findings)
	if form.V2 && refusal.Is(err) { // every table may have classic checkpoints, which need no folder of sidecars
		done.warnRefused("the checkpoint is a classic one instead of V2", err)
		form.V2 = false
		w, err = writeVerified(ctx, log, s, form, &done.Findings)
	}
	endWriting(err == nil)
	if err != nil && damaged { // the next checkpoint has to look for it
		log.SharedState().Damaged.Store(true)
	}
	if errors.Is(err, logstore.ErrExists) { // another process was faster
		done.Existed = true
		if w.Mismatch != nil {
			done.note(w.Verification)
		}
		return done, mendHint(ctx, log, s, &done.Findings)
	}
	if err != nil {
		return nil, refusal.WithRemedy(err)
	}
	log.SharedState().Strays.SeeOwnCheckpoint(s.Version)
	done.Files, done.Bytes = w.last.NumAdds, w.last.SizeInBytes
	done.Corrected = w.Mismatch != nil && w.Mismatch.CheckpointWrong
	done.note(w.Verification)
	if done.Corrected {
		done.warn("the checkpoint of version %d has these files again. Changes that were made in between have missed "+
			"their rows, so check these changes, and reopen the table in other programs", s.Version)
	}
	if w.Head != nil && w.Head.Size != nil && w.Head.Size.Files < done.Files {
		done.warn("version %d has %d files, but the adds and removes of its commits leave %d. A remove names a file "+
			"that the table lacks. If its path is damaged, deleted rows are back: restore that commit from a backup, "+
			"and move the checkpoint of this version out of the log", s.Version, done.Files, w.Head.Size.Files)
		s.Forget()       // the damage may be that of a response
		return done, nil // a checksum file would confirm the count
	}
	if o.NoChecksum && w.Mismatch == nil {
		return done, nil
	}
	// Without the file, the next verification starts from an earlier one.
	switch err := w.writeChecksum(ctx, log, s, mustChecksum, &done.Findings); {
	case err == nil, !mustChecksum:
	case refusal.Is(err): // after an error, callers leave out the clean-up
		done.warnRefused("the checkpoint has no checksum file", err)
	default:
		return done, fmt.Errorf("version %d got a checkpoint, but no checksum file: %w",
			s.Version, err)
	}
	return done, nil
}

// checkKept refuses or reports a checkpoint that keeps a file which Trino takes for removed. Without the checkpoint,
// no clean-up can delete that remove, so Trino's next checkpoint still drops the file.
func checkKept(ctx context.Context, s *deltalog.Snapshot, o CheckpointOptions, found *Findings) error {
	kept, err := s.CheckKept(ctx, clock(o.Now))
	if err != nil || kept == "" {
		return err
	}
	const remedy = "repeat Trino's delete with deltaskip or Spark. After an OPTIMIZE, look for doubled rows instead"
	if o.Automatic {
		held := fmt.Errorf("%s, as Trino before 484 does, and a checkpoint would bring its rows back for good: %w",
			kept, logstore.ErrNotWritten)
		// Like a refusal by the store, this lasts until a person acts. So an open table doesn't report it each time.
		return refusal.Advise(held, "let Trino write a checkpoint. Or run `deltaskip checkpoint`, and then "+remedy)
	}
	found.Warning = fmt.Errorf("%s, so the table keeps that file: %s", kept, remedy)
	return nil
}

// tombstonesSince returns the time before which tombstones have expired by the retentions of all given versions.
func tombstonesSince(now time.Time, versions ...*action.Metadata) time.Time {
	var longest time.Duration
	for _, m := range versions {
		kept, err := property.FilesKept(m.Configuration)
		if err != nil { // all tombstones stay: readers need checkpoints, and the clean-up reports the property
			return time.Time{}
		}
		longest = max(longest, kept)
	}
	return now.Add(-longest)
}

// A verifiedWrite is the result of writeVerified. After a mismatch, its Head has the counted size.
type verifiedWrite struct {
	deltalog.Verification
	last *checkpoint.LastCheckpoint
}

// errDisputed stops a write that has assumed that the previous checkpoint agrees with the checksum files.
var errDisputed = errors.New("the previous checkpoint contradicts a checksum file")

// writeVerified is like writeIfAbsent, but copies no fault of the snapshot's own checkpoint.
func writeVerified(
	ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot, o checkpoint.WriteOptions, found *Findings,
) (w verifiedWrite, err error) {
	if o.Progress == nil {
		o.Progress = new(atomic.Int64)
	}
	before := o.Progress.Load()
	cached := caching.Serves(cachedStore(log))
	write := func(s *deltalog.Snapshot, check func() error) (err error) {
		o.Progress.Store(before)
		if cached && o.VerifySidecars {
			return errAskStore
		}
		w.last, err = writeIfAbsent(ctx, log, s, o, check)
		o.VerifySidecars = true // another attempt means that the log isn't healthy
		if w.last != nil && refusal.Is(asRefusal(err)) {
			found.warnRefused("the checkpoint is written, but _last_checkpoint is out of date", err)
			return nil
		}
		return err
	}
	err = s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		// The writer's first pass counts the files, so comparing after it saves a request for each row group.
		err := write(s, func() (err error) {
			w.Verification, err = s.Compare(ctx)
			switch {
			case cached && (w.Mismatch != nil || errors.Is(err, deltalog.ErrMismatch)):
				return errAskStore
			case w.Mismatch != nil:
				return errDisputed
			}
			return err
		})
		if !errors.Is(err, errDisputed) {
			return err
		}
		return s.WithCorrection(ctx, w.Mismatch, func(s *deltalog.Snapshot) (err error) {
			if w.Head, err = countedHead(ctx, s); err != nil {
				return err
			}
			if err := write(s, nil); err != nil { // the checkpoint may exist even so
				return fmt.Errorf("correcting the log, in which %v: %w", w.Mismatch, err)
			}
			return nil
		})
	})
	return w, err
}

// writeChecksum gives the checkpoint's version a checksum file, if its size is known or must be counted.
func (w verifiedWrite) writeChecksum(
	ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot, mustCount bool, found *Findings,
) error {
	switch {
	case w.Mismatch != nil:
		return recordChecksum(ctx, log, s, w.Head, w.Mismatch, found)
	case w.Head == nil: // the version has one
		return nil
	case w.Head.Size != nil && w.Head.Size.Files == w.last.NumAdds: // the sum is wrong if a file was added twice
		return log.WriteChecksum(ctx, w.Head)
	case !mustCount:
		return nil
	}
	head, err := countedHead(ctx, s)
	if err != nil {
		return err
	}
	return log.WriteChecksum(ctx, head)
}

// countedHead returns the head of a snapshot with its size.
func countedHead(ctx context.Context, s *deltalog.Snapshot) (*deltalog.Head, error) {
	size, err := s.Size(ctx)
	if err != nil {
		return nil, err
	}
	head := s.Head()
	head.Size = &size
	return head, nil
}

// writeIfAbsent writes a checkpoint of a snapshot, or fails with [logstore.ErrExists]. check is that of
// [checkpoint.State].
func writeIfAbsent(
	ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot, o checkpoint.WriteOptions, check func() error,
) (*checkpoint.LastCheckpoint, error) {
	state, err := s.StateSinceCheckpoint(ctx)
	if err != nil {
		return nil, err
	}
	state.SeenHashes = func() ([]uint64, error) { return s.SeenHashes(ctx) }
	state.Check = check
	o.IfAbsent = true
	confirm := func() error { return stillThere(ctx, log, s.Head()) }
	return checkpoint.WriteConfirmed(ctx, cachedStore(log), state, o, confirm)
}

// addClassic gives a version that has only V2 checkpoints a classic one, too. Old readers ignore V2 checkpoints.
// Once the first commits are gone, they need the classic one to find the protocol, and so to fail with a clear error.
func (c *logCleaner) addClassic(ctx context.Context, log *deltalog.Log, version int64, newest *action.Metadata) error {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	if checkSupported(s.Protocol, s.Metadata) != nil {
		return nil // a feature that was dropped later may have needed more in a checkpoint
	}
	// The log is usually kept for longer than tombstones, so none of them has to be read.
	form := checkpoint.WriteOptions{TombstonesSince: tombstonesSince(c.now, s.Metadata, newest)}
	w, err := writeVerified(ctx, log, s, form, c.found)
	if err == nil || w.Mismatch != nil {
		c.found.note(w.Verification)
	}
	if errors.Is(err, logstore.ErrExists) {
		return nil
	}
	return err
}

// publish makes sure that the commits up to a version are in the folder of the log, as a checkpoint requires. In a
// catalog-managed table, an accepted commit gets there later.
func publish(ctx context.Context, arbiter storekind.Arbiter, version int64) (err error) {
	defer host.Recover(&err) // no guard stands in front of this method
	newest, err := arbiter.Publish(ctx)
	if err == nil && newest < version {
		err = fmt.Errorf("the catalog has accepted version %d, but only version %d and those before it are published",
			version, newest)
	}
	if err != nil {
		return fmt.Errorf("no checkpoint: %w", err)
	}
	return nil
}

// stillThere returns an error if a commit is no longer in the log. Somebody may replace the table, or restore it from a
// backup, while a checkpoint is being written. Readers would take the old files for those of the new table.
func stillThere(ctx context.Context, log *deltalog.Log, head *deltalog.Head) error {
	commit := head.Entry
	if commit.Name == "" { // it was gone before
		return nil
	}
	for e, err := range log.Guarded().List(ctx, deltalog.Dir, strings.TrimSuffix(commit.Name, ".json")) {
		if err != nil {
			return err
		}
		if e.Name == commit.Name && ledger.SameEntry(e, commit) {
			return nil
		}
		if e.Name >= commit.Name {
			break
		}
	}
	if _, continued, err := log.Following(ctx, head); err != nil || continued { // compares the contents
		return err
	}
	return fmt.Errorf("%s was deleted or replaced in the meantime", commit.Name)
}
