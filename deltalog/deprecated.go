package deltalog

import (
	"context"
	"iter"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// Verify returns the Mismatch of [Snapshot.Compare], and its Head if that has a size.
//
// Deprecated: Use [Snapshot.Compare], which also reports whether there was anything to compare with.
func (s *Snapshot) Verify(ctx context.Context) (*Mismatch, *Head, error) {
	v, err := s.Compare(ctx)
	if v.Head == nil || v.Head.Size == nil {
		return v.Mismatch, nil, err
	}
	return v.Mismatch, v.Head, err
}

// VerifyCheckpoint is like [Log.CompareCheckpoint], but compares only the size.
//
// Deprecated: Use [Log.CompareCheckpoint].
func (l *Log) VerifyCheckpoint(ctx context.Context, names []string, size Size) (Verification, error) {
	return l.CompareCheckpoint(ctx, names, &Head{Size: &size})
}

// Verified is like [Snapshot.WithFallback], but first compares the snapshot as [Snapshot.Compare] does. read gets the
// snapshot of [Snapshot.WithCorrection], and the mismatch or nil.
//
// Deprecated: Use the functions of package maintenance. Or call [Snapshot.Compare] within [Snapshot.WithFallback], and
// stop if its Mismatch says CheckpointWrong.
func (s *Snapshot) Verified(ctx context.Context, read func(*Snapshot, *Mismatch) error) error {
	return s.verified(ctx, read)
}

// WithCorrection calls read with the snapshot, unless m says that its checkpoint is wrong. Then read gets the version
// as older files of the log describe it, in a snapshot that is valid only during the call. m may be nil.
//
// Deprecated: Use the functions of package maintenance, which do this themselves.
func (s *Snapshot) WithCorrection(ctx context.Context, m *Mismatch, read func(*Snapshot) error) error {
	return s.withCorrection(ctx, m, read)
}

// ValidateHead is like Validate, for a head of the same version that was derived from single commits.
//
// Deprecated: Compare h with [Snapshot.Head] and [Snapshot.Size].
func (s *Snapshot) ValidateHead(ctx context.Context, h *Head) error { return s.validateHead(ctx, h) }

// BriefRemoves is like [Snapshot.Removes], but may set only paths, times, and the locations of deletion vectors.
//
// Deprecated: Use [Snapshot.Removes].
func (s *Snapshot) BriefRemoves(ctx context.Context) iter.Seq2[*action.Remove, error] {
	return s.briefRemoves(ctx)
}

// NewestAt returns a time, by this machine's clock, at which the snapshot's version was the newest one of the table.
//
// Deprecated: Use the field NewestAt of [Snapshot.Head].
func (s *Snapshot) NewestAt() time.Time { return s.newestAt() }

// CanVerifyBy reads a checksum file, and reports whether [Snapshot.Compare] can use it.
//
// Deprecated: Use [Snapshot.Compare], which reports whether it has found a usable file.
func (l *Log) CanVerifyBy(ctx context.Context, checksum logstore.Entry) (bool, error) {
	return l.canVerifyBy(ctx, checksum)
}

// NoticedDamage reports whether a snapshot of this log has met a damaged page since the last call.
//
// Deprecated: Use maintenance.Checkpoint, which verifies its sidecars after a snapshot has met damage.
func (l *Log) NoticedDamage() bool { return l.state.Damaged.Swap(false) }

// NoteDamage makes the next call of [Log.NoticedDamage] return true.
//
// Deprecated: Set VerifySidecars in the options of maintenance.Checkpoint.
func (l *Log) NoteDamage() { l.state.Damaged.Store(true) }

// Following returns the commits after a head. If continued is false, the caller has to read the table again.
//
// Deprecated: Use conflict.Index to keep the files of a table up to date, or [Log.CheckNotReplaced] and [Log.Walk].
func (l *Log) Following(ctx context.Context, known *Head) (commits []CommitFile, continued bool, err error) {
	return l.following(ctx, known)
}

// PartsAfterHead is like [Log.Parts]. If h has just come from [Log.Head], it returns the parts of that version instead.
//
// Deprecated: Use [Log.Parts].
func (l *Log) PartsAfterHead(ctx context.Context, h *Head) (*Parts, error) {
	return l.partsAfterHead(ctx, h)
}

// AddOffset returns where the text of [Commit.AddLine] begins in the commit's file, in bytes.
//
// Deprecated: Use conflict.Index, which keeps the files of a table up to date.
func (c *Commit) AddOffset(i int) int64 { return c.addOffset(i) }

// RemovesBefore returns how many of the Removes come before the i-th add.
//
// Deprecated: Use conflict.Index, which keeps the files of a table up to date.
func (c *Commit) RemovesBefore(i int) int { return c.removesBefore(i) }
