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

// inspect reports whether a deletion may rely on a checkpoint. It reads the checkpoint, and compares it with a checksum
// file. A mismatch beside a sound checkpoint means that the checksum file is wrong. needed is that of readCheckpoint.
func inspect(
	ctx context.Context, log *deltalog.Log, names []string, needed *fileNames,
) (sound bool, m *deltalog.Mismatch, err error) {
	size, err := readCheckpoint(ctx, log.Guarded(), names, needed)
	if err == nil {
		m, err = log.VerifyCheckpoint(ctx, names, size)
	}
	for _, unusable := range []error{checkpoint.ErrCorrupt, action.ErrCorrupt, action.ErrLimit, logstore.ErrNotFound} {
		if errors.Is(err, unusable) {
			return false, nil, nil
		}
	}
	return err == nil && (m == nil || !m.CheckpointWrong), m, err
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

// keepVerdict gives the version of a checkpoint a checksum file with what the older files of the log prove about it.
// Once those are deleted, this checkpoint and the next ones are verified by that file. If they prove nothing, it writes
// none.
func keepVerdict(ctx context.Context, log *deltalog.Log, version int64) error {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if _, ok := errors.AsType[*deltalog.UnsupportedError](err); ok {
		return nil // the version has a feature that was dropped later
	}
	if err != nil {
		return err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	return s.WithFallback(ctx, func(s *deltalog.Snapshot) error {
		m, head, err := s.Verify(ctx)
		if m != nil && !m.CheckpointWrong {
			return correctChecksum(ctx, log, s)
		}
		if head == nil {
			return err
		}
		if err := stillThere(ctx, log.Guarded(), head.Entry); err != nil {
			return err
		}
		err = log.WriteChecksum(ctx, head)
		if errors.Is(err, fs.ErrPermission) || isDiskFull(err) { // the deletion itself is safe, and may be the remedy
			return nil
		}
		return err
	})
}

// correctChecksum gives the version of a verified snapshot a checksum file with the right size. Writers derive each
// checksum file from the previous one, so a wrong count comes back. With this file, the version's checkpoint can decide
// the next mismatch, even after the older files of the log have expired.
func correctChecksum(ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot) error {
	size, err := s.Size(ctx)
	if err != nil {
		return err
	}
	sum, err := s.Checksum(ctx)
	if err != nil && !errors.Is(err, deltalog.ErrCorrupt) && !errors.Is(err, logstore.ErrNotFound) {
		return err
	}
	is := func(stated *int64, n int64) bool { return stated != nil && *stated == n }
	if sum != nil && is(sum.NumFiles, size.Files) && is(sum.TableSizeBytes, size.Bytes) {
		return nil
	}
	if err := stillThere(ctx, log.Guarded(), s.Head().Entry); err != nil {
		return err
	}
	// In a local folder, Hadoop keeps a hidden checksum of each file, and would reject the new content.
	for _, format := range []string{"%s/.%020d.crc.crc", "%s/%020d.crc"} {
		err := log.Guarded().Delete(ctx, fmt.Sprintf(format, deltalog.Dir, s.Version))
		if err != nil && !errors.Is(err, logstore.ErrNotFound) {
			return err
		}
	}
	head := s.Head()
	head.Size = &size
	return log.WriteChecksum(ctx, head)
}
