package deltalog

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/base/errtext"
	"github.com/deltaskip/deltaskip/logstore"
)

// ErrMismatch means that a checkpoint contradicts a checksum file, and that the log doesn't show which one is wrong.
var ErrMismatch = errors.New("no older checkpoint or commits show which is right")

// A Mismatch is a checkpoint that contradicts a checksum file. Older files of the log have shown which one is wrong.
type Mismatch struct {
	Checkpoint, Checksum string // file names, relative to the table's root
	CheckpointWrong      bool   // otherwise the checksum file is wrong

	version   int64 // at which the two were compared
	got, want Size  // by the checkpoint, and by the checksum file
	reference int64 // the version of the checkpoint that has decided; -1 for the commits alone
}

func (m *Mismatch) String() string {
	return fmt.Sprintf("version %d has %s according to %s, but %s according to %s",
		m.version, m.got.text(), m.Checkpoint, m.want.text(), m.Checksum)
}

func (m *Mismatch) undecided() error {
	return fmt.Errorf("deltalog: %v, and %w: if rows are missing, restore the older files of the log from a "+
		"backup; otherwise stop the writers and delete %s/*.crc", m, ErrMismatch, Dir)
}

// A Verification is the result of [Log.VerifyCheckpoint]. It is zero if no checksum file is near.
type Verification struct {
	Mismatch *Mismatch // nil unless the checkpoint contradicts a checksum file
	// UsedOlderFiles means that the result rests on files of the log from before the checkpoint's version.
	UsedOlderFiles bool

	confirmed *Size // of the checkpoint, if a checksum file confirms it
}

// Verified is like [Snapshot.WithFallback], for work that can't be undone. It first verifies the snapshot's checkpoint
// by [Log.VerifyCheckpoint]. If the checkpoint is wrong, read gets the version as older files of the log describe it.
// read also gets the mismatch, or nil. Its snapshot is valid only during the call.
func (s *Snapshot) Verified(ctx context.Context, read func(*Snapshot, *Mismatch) error) error {
	return s.WithFallback(ctx, func(s *Snapshot) error {
		v, err := s.verify(ctx)
		if err != nil {
			return err
		}
		m := v.Mismatch
		if m == nil || !m.CheckpointWrong {
			return read(s, m)
		}
		right, err := s.rebuild(ctx, m.reference, "")
		if errors.Is(err, errStrayRemove) { // the checksum file may come from a replay with the same fault
			return m.undecided()
		}
		if err != nil {
			return errtext.Errorf("deltalog: %v: %w", m, err)
		}
		defer right.Close() // only read: nothing is lost when closing fails
		return right.Verified(ctx, func(s *Snapshot, _ *Mismatch) error { return read(s, m) })
	})
}

// Verify is the first step of [Snapshot.Verified], without a fallback. If a checksum file confirms the checkpoint and
// the snapshot's version has none, Verify also returns the head for [Log.WriteChecksum]. That head is nil unless the
// commits show the size of the table.
func (s *Snapshot) Verify(ctx context.Context) (*Mismatch, *Head, error) {
	v, err := s.verify(ctx)
	if v.confirmed == nil || s.segment.checksum != nil {
		return v.Mismatch, nil, err
	}
	head := s.Head()
	head.Size, err = s.log.sizeAfter(ctx, *v.confirmed, s.segment.commits, s.replay.tallies)
	if head.Size == nil || head.Size.Bytes == unknownBytes {
		return nil, nil, err
	}
	return nil, head, nil
}

// verify is [Log.verify] for the snapshot's checkpoint.
func (s *Snapshot) verify(ctx context.Context) (v Verification, _ error) {
	if s.state == nil {
		if s.segment.shortcut != nil { // the table has checksum files, and every table starts empty
			v.confirmed = &Size{}
		}
		return v, nil
	}
	return s.log.verify(ctx, s.segment.checkpoint, s.replay.tallies, func() (Size, error) {
		files, bytes, err := s.state.CountAdds(ctx)
		if err != nil {
			return Size{}, errtext.Errorf("deltalog: %w", err)
		}
		return Size{files, bytes}, nil
	})
}

// VerifyCheckpoint compares a checkpoint with the nearest checksum file, which usually takes one request. names are
// those of [checkpoint.Open], and size is what the caller has counted in its adds. If the two differ, an older
// checkpoint and the commits decide. If they can't, the error matches [ErrMismatch].
func (l *Log) VerifyCheckpoint(ctx context.Context, names []string, size Size) (Verification, error) {
	if len(names) == 0 {
		return Verification{}, errors.New("deltalog: a checkpoint needs at least one file")
	}
	name, ok := checkpoint.ParseName(path.Base(names[0]))
	if !ok {
		return Verification{}, fmt.Errorf("deltalog: %s is not the name of a checkpoint", names[0])
	}
	set := checkpointSet{version: name.Version, names: names}
	return l.verify(ctx, set, nil, func() (Size, error) { return size, nil })
}

// verify is like VerifyCheckpoint. It calls count only if there is something to compare with. known has the tallies of
// the first commits after the checkpoint, or none.
func (l *Log) verify(
	ctx context.Context, set checkpointSet, known []commitTally, count func() (Size, error),
) (Verification, error) {
	v, err := l.verifyOnce(ctx, set, known, count)
	if !errors.Is(err, logstore.ErrNotFound) && !errors.Is(err, ErrMismatch) {
		return v, err
	}
	// A clean-up may have deleted the older files meanwhile. Before its first deletion, it gives the checkpoint that
	// stays a right checksum file, so one more attempt is enough.
	set.lacksChecksum = false
	return l.verifyOnce(ctx, set, known, count)
}

func (l *Log) verifyOnce(
	ctx context.Context, set checkpointSet, known []commitTally, count func() (Size, error),
) (Verification, error) {
	w, err := l.findWitness(ctx, set)
	if w == nil {
		return Verification{}, err
	}
	size, err := count()
	if err != nil {
		return Verification{}, err
	}
	derived, err := l.sizeAfter(ctx, size, w.commits, known)
	if err != nil {
		return Verification{}, err
	}
	if derived != nil && derived.matches(w.size) {
		older := w.name < checksumName(set.version) // names sort by version
		return Verification{UsedOlderFiles: older, confirmed: &size}, nil
	}
	// Sums of adds and removes are wrong after unusual commits, so only a replay counts against the checkpoint.
	size, err = l.sizeOf(ctx, &segment{checkpoint: set, commits: w.commits})
	if err != nil || size.matches(w.size) {
		return Verification{}, err
	}
	m := &Mismatch{Checkpoint: set.names[0], Checksum: w.name, version: w.version, got: size, want: w.size}
	if err := l.decide(ctx, set, m); err != nil {
		return Verification{}, err
	}
	return Verification{Mismatch: m, UsedOlderFiles: true}, nil
}

// decide finds out which side of a mismatch is wrong.
func (l *Log) decide(ctx context.Context, suspect checkpointSet, m *Mismatch) error {
	way, size, err := l.reference(ctx, suspect, m)
	if err != nil {
		return err
	}
	// A third result decides nothing, because commits can be wrong, too: see [Log.continued].
	if way == nil || size != m.got && !size.matches(m.want) {
		return m.undecided()
	}
	m.CheckpointWrong = size != m.got
	m.reference = way.checkpoint.version
	return nil
}

// reference returns the most credible way to the version of a mismatch that avoids a checkpoint, or nil, and the size
// that it leads to.
//
// Each checkpoint copies the one before it, so the previous one may have the same loss. The best way starts at a
// checkpoint that a checksum file confirms, or at the first commit. Failing that, it starts as early as possible.
func (l *Log) reference(ctx context.Context, suspect checkpointSet, m *Mismatch) (*segment, Size, error) {
	version := m.version
	ls, err := l.listBetween(ctx, 0, version)
	if err != nil {
		return nil, Size{}, err
	}
	ways, _ := ls.segments(&version) // an error means that there is no way
	var unchecked []*segment
	for _, way := range ways {
		if way.checkpoint.version > suspect.version || slices.Equal(way.checkpoint.names, suspect.names) {
			continue
		}
		checked, agrees, err := l.compareStart(ctx, ls, way.checkpoint)
		switch {
		case avoidable(err):
		case err != nil:
			return nil, Size{}, err
		case agrees:
			if size, err := l.sizeOf(ctx, way); !avoidable(err) {
				return way, size, err
			}
		case checked:
			unchecked = nil // they may be copies of this one
		case way.checkpoint.version < suspect.version:
			unchecked = append(unchecked, way)
		}
	}
	for _, way := range slices.Backward(unchecked) {
		size, err := l.sizeOf(ctx, way)
		if avoidable(err) {
			continue
		}
		// The suspect may be a copy of this checkpoint, so their agreement can't disprove that files are missing.
		if err == nil && size == m.got && !size.hasSurplusOver(m.want) {
			if confirmed, err := l.confirmsOnTheWay(ctx, m.Checksum, way); !confirmed {
				return nil, Size{}, err
			}
		}
		return way, size, err
	}
	return nil, Size{}, nil
}

// confirmsOnTheWay reports whether a checksum file from before the end of a way agrees with a replay of its own
// version. Then the file misses nothing, and a mismatch comes from the sum over the later commits.
func (l *Log) confirmsOnTheWay(ctx context.Context, checksum string, way *segment) (bool, error) {
	version, _ := versionOf(path.Base(checksum), ".crc")
	if version < way.checkpoint.version || version >= way.version {
		return false, nil
	}
	w, err := l.readWitness(ctx, CommitFile{version, logstore.Entry{Name: checksum}})
	if w == nil {
		return false, err
	}
	size, err := l.sizeOf(ctx, &segment{checkpoint: way.checkpoint, commits: between(way.commits, 0, version)})
	return err == nil && size.matches(w.size), err
}

// compareStart compares the start of a way with a checksum file of its version or an earlier one.
func (l *Log) compareStart(ctx context.Context, ls *listing, set checkpointSet) (checked, agrees bool, _ error) {
	if len(set.names) == 0 {
		return true, true, nil // every table starts empty
	}
	w, err := l.earlierWitness(ctx, ls, set.version)
	if w == nil {
		return false, false, err
	}
	size, err := l.sizeOf(ctx, &segment{checkpoint: set})
	return true, size.matches(w.size), err
}

// sizeOf counts the files of a segment, without a fallback.
func (l *Log) sizeOf(ctx context.Context, way *segment) (Size, error) {
	s := l.newSnapshot()
	defer s.Close() // only read: nothing is lost when closing fails
	s.segment = way
	if err := s.open(ctx, way.checkpoint, nil); err != nil {
		return Size{}, err
	}
	t := l.tail(ctx, way, l.newReplay(false), nil)
	if t.err != nil {
		return Size{}, t.err
	}
	s.replay = t.replay
	return s.size(ctx)
}
