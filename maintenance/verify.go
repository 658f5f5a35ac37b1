package maintenance

import (
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
	"github.com/deltaskip/deltaskip/internal/store/volume"
	"github.com/deltaskip/deltaskip/logstore"
)

// An inspection is what is known about a checkpoint that was read to its end.
type inspection struct {
	deltalog.Verification
	size     *deltalog.Size
	metadata *action.Metadata
	sound    bool // a deletion may rely on the checkpoint. A mismatch then means that the checksum file is wrong.
}

// inspect reads a checkpoint, compares it with a checksum file, and notes the result in found. needed is that of
// readCheckpoint.
func inspect(
	ctx context.Context, log *deltalog.Log, names []string, needed *fileNames, found *Findings,
) (inspection, error) {
	var v deltalog.Verification
	content, err := readCheckpoint(ctx, log.Guarded(), names, needed)
	if refusal.Is(err) {
		found.warnRefused("no deletion relies on a checkpoint that can't be read", err)
		return inspection{}, nil
	}
	if err == nil {
		v, err = log.CompareCheckpoint(ctx, names, content)
	}
	switch {
	case errors.Is(err, checkpoint.ErrCorrupt), errors.Is(err, action.ErrCorrupt):
		log.SharedState().Damaged.Store(true) // the newest checkpoint may share the damaged sidecar
		found.warn("%s is damaged, so no deletion relies on it: %s. Run `deltaskip doctor` to check the newest "+
			"checkpoint", names[0], err)
		return inspection{}, nil
	case errors.Is(err, action.ErrLimit):
		return inspection{}, nil
	case errors.Is(err, logstore.ErrNotFound): // another clean-up may be running, and a missing sidecar is never reused
		return inspection{}, nil
	case err != nil:
		return inspection{}, err
	}
	found.note(v)
	sound := v.Mismatch == nil || !v.Mismatch.CheckpointWrong
	return inspection{Verification: v, size: content.Size, metadata: content.Metadata, sound: sound}, nil
}

// A baseChoice chooses the checkpoint on which a deletion relies. It is offered the newest one first.
type baseChoice struct {
	sawLoss bool // a newer checkpoint lacks files, and may have copied that fault from an older one
}

func (b *baseChoice) accepts(i inspection) bool {
	if i.Mismatch != nil && i.Mismatch.CheckpointWrong {
		b.sawLoss = true
	}
	return i.sound && (i.Verified || !b.sawLoss)
}

// readCheckpoint counts the files of a checkpoint, and adds them to needed. If needed is nil, the checkpoint is to
// replace other files of the log. Then all of its actions and pages have to be readable, and the result also has its
// protocol and metadata.
func readCheckpoint(
	ctx context.Context, store logstore.Store, names []string, needed *fileNames,
) (*deltalog.Head, error) {
	c, err := checkpoint.Open(ctx, store, names, checkpoint.Options{Workers: 1})
	if err != nil {
		return nil, err
	}
	defer c.Close() // only read: nothing is lost when closing fails
	if needed == nil {
		return checkActions(ctx, c, names[0])
	}
	var totals storedadds.Totals
	for files, err := range c.Columns(ctx, nil, storedadds.Identity|storedadds.Size) {
		if err == nil {
			err = needed.addFiles(files)
		}
		if err != nil {
			return nil, err
		}
		totals.Add(files)
	}
	return &deltalog.Head{Size: &deltalog.Size{Files: totals.Files, Bytes: totals.Bytes}}, nil
}

// checkActions is readCheckpoint for a checkpoint that is to replace other files.
func checkActions(ctx context.Context, c *checkpoint.Checkpoint, name string) (*deltalog.Head, error) {
	content := &deltalog.Head{Size: &deltalog.Size{}}
	for line, err := range c.CheckedLiveActions(ctx) {
		var a action.Action
		if err == nil {
			a, err = action.Parse(line)
		}
		if err != nil {
			return nil, err
		}
		switch a := a.(type) {
		case *action.Add:
			content.Size.Files++
			content.Size.Bytes += a.Size
		case *action.Protocol:
			content.Protocol = a
		case *action.Metadata:
			content.Metadata = a
		}
	}
	if content.Protocol == nil || content.Metadata == nil {
		return nil, fmt.Errorf("%s lacks the protocol or the metadata: %w", name, checkpoint.ErrCorrupt)
	}
	return content, nil
}

// record writes the size of a sound checkpoint to the checksum file of its version. Once the older files of the log are
// deleted, this checkpoint and the next ones are verified by that file.
func (i inspection) record(ctx context.Context, log *deltalog.Log, version int64, found *Findings) error {
	s, err := log.Snapshot(ctx, deltalog.SnapshotOptions{Version: &version, LowMemory: true})
	if err == nil {
		defer s.Close() // only read: nothing is lost when closing fails
		head := s.Head()
		head.Size = i.size
		err = recordChecksum(ctx, log, s, head, i.Mismatch, found)
	}
	// The deletion itself is safe, so an obstacle that won't pass doesn't stop it. But a wrong checksum file must not
	// outlast the commits that explain it.
	_, unsupported := errors.AsType[*deltalog.UnsupportedError](err)
	droppedFeature := unsupported || errors.Is(err, deltalog.ErrCatalogManaged)
	if i.Mismatch == nil && (droppedFeature || refusal.Is(err) || volume.IsFull(err)) {
		return nil
	}
	return err
}

// recordChecksum gives the version of a snapshot the checksum file of a verified head. An existing file is evidence. It
// is replaced only if it has no number of files, or if m has found it wrong. m may be nil.
func recordChecksum(
	ctx context.Context, log *deltalog.Log, s *deltalog.Snapshot, head *deltalog.Head, m *deltalog.Mismatch,
	found *Findings,
) error {
	name := fmt.Sprintf("%s/%020d.crc", deltalog.Dir, s.Version)
	sum, err := s.Checksum(ctx)
	invalid := errors.Is(err, deltalog.ErrCorrupt) || sum != nil && sum.NumFiles == nil
	if err != nil && !invalid && !errors.Is(err, logstore.ErrNotFound) {
		return err
	}
	wrong := sum != nil && m != nil && !m.CheckpointWrong && m.Checksum == name
	replaces := invalid || wrong
	text := head.Checksum()
	if text == nil || sum != nil && !replaces {
		return nil
	}
	if err := stillThere(ctx, log, head); err != nil {
		return err
	}
	dropHadoopChecksum(ctx, log.Guarded(), name)
	if !replaces {
		return log.WriteChecksum(ctx, head)
	}
	if err := log.Guarded().Put(ctx, name, text); err != nil {
		return err
	}
	found.warn("%s was wrong or unreadable, and has been replaced", name)
	return nil
}

// dropHadoopChecksum deletes the hidden file by which Spark would reject new content under a name. [logstore.Local]
// does that by itself, but a user's own store over a local folder may not.
func dropHadoopChecksum(ctx context.Context, store logstore.Store, name string) {
	_ = store.Delete(ctx, path.Join(path.Dir(name), "."+path.Base(name)+".crc")) // most stores have no such file
}
