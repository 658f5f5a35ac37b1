package maintenance

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// An inspection is what is known about a checkpoint that was read to its end.
type inspection struct {
	deltalog.Verification
	size  deltalog.Size
	sound bool // a deletion may rely on the checkpoint. A mismatch then means that the checksum file is wrong.
}

// inspect reads a checkpoint, and compares it with a checksum file. needed is that of readCheckpoint.
func inspect(ctx context.Context, log *deltalog.Log, names []string, needed *fileNames) (found inspection, err error) {
	found.size, err = readCheckpoint(ctx, log.Guarded(), names, needed)
	if err == nil {
		found.Verification, err = log.VerifyCheckpoint(ctx, names, found.size)
	}
	for _, unusable := range []error{checkpoint.ErrCorrupt, action.ErrCorrupt, action.ErrLimit, logstore.ErrNotFound} {
		if errors.Is(err, unusable) {
			return inspection{}, nil
		}
	}
	found.sound = err == nil && (found.Mismatch == nil || !found.Mismatch.CheckpointWrong)
	return found, err
}

// readCheckpoint counts the files of a checkpoint, and adds them to needed. If needed is nil, the checkpoint is to
// replace other files of the log, so all of its actions and pages have to be readable, too.
func readCheckpoint(
	ctx context.Context, store logstore.Store, names []string, needed *fileNames,
) (size deltalog.Size, _ error) {
	c, err := checkpoint.Open(ctx, store, names, checkpoint.Options{Workers: 1})
	if err != nil {
		return size, err
	}
	defer c.Close() // only read: nothing is lost when closing fails
	lines := c.Adds(ctx, nil)
	if needed == nil {
		lines = c.CheckedActions(ctx)
	}
	for line, err := range lines {
		var a action.Action
		if err == nil {
			a, err = action.Parse(line)
		}
		if err == nil && needed != nil {
			err = needed.addAction(a)
		}
		if err != nil {
			return size, err
		}
		if add, ok := a.(*action.Add); ok {
			size.Files++
			size.Bytes += add.Size
		}
	}
	return size, nil
}

// record writes the size of a sound checkpoint to the checksum file of its version. Once the older files of the log are
// deleted, this checkpoint and the next ones are verified by that file.
func (found inspection) record(ctx context.Context, log *deltalog.Log, version int64) error {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if err == nil {
		defer s.Close() // only read: nothing is lost when closing fails
		err = correctChecksum(ctx, log, s, found.size)
	}
	// The deletion itself is safe, so an obstacle that won't pass doesn't stop it. But a wrong checksum file must not
	// outlast the files that disprove it.
	_, unsupported := errors.AsType[*deltalog.UnsupportedError](err)
	droppedFeature := unsupported || errors.Is(err, deltalog.ErrCatalogManaged)
	if found.Mismatch == nil && (droppedFeature || errors.Is(err, fs.ErrPermission) || isDiskFull(err)) {
		return nil
	}
	return err
}

// correctChecksum gives the version of a snapshot a checksum file with a verified size. Writers derive each checksum
// file from the previous one, so a wrong count comes back. With this file, the version's checkpoint can decide the next
// mismatch, even after the older files of the log have expired.
func correctChecksum(ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot, size deltalog.Size) error {
	sum, err := s.Checksum(ctx)
	if err != nil && !errors.Is(err, deltalog.ErrCorrupt) && !errors.Is(err, logstore.ErrNotFound) {
		return err
	}
	listed := sum != nil || err != nil
	is := func(stated *int64, n int64) bool { return stated != nil && *stated == n }
	if sum != nil && is(sum.NumFiles, size.Files) && is(sum.TableSizeBytes, size.Bytes) {
		return nil
	}
	if err := stillThere(ctx, log.Guarded(), s.Head().Entry); err != nil {
		return err
	}
	// In a local folder, Hadoop keeps a hidden checksum of each file, and would reject the new content.
	stale := []string{"%s/.%020d.crc.crc"}
	if listed { // otherwise the name may by now belong to the right file of another process
		stale = append(stale, "%s/%020d.crc")
	}
	for _, format := range stale {
		err := log.Guarded().Delete(ctx, fmt.Sprintf(format, deltalog.Dir, s.Version))
		if err != nil && !errors.Is(err, logstore.ErrNotFound) {
			return err
		}
	}
	head := s.Head()
	head.Size = &size
	return log.WriteChecksum(ctx, head)
}
