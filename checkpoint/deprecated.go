package checkpoint

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/logstore"
)

// Bytes estimates how much memory the open checkpoint keeps.
//
// Deprecated: Use conflict.Index, which limits the memory of its checkpoint.
func (c *Checkpoint) Bytes() int64 { return c.keptBytes() }

// Uses reports whether one of the checkpoint's Parquet files had this entry when it was opened.
//
// Deprecated: Use conflict.Index, which keeps the files of a table up to date.
func (c *Checkpoint) Uses(e logstore.Entry) bool { return c.uses(e) }

// MostAdds returns an upper limit of the number of adds, by the footers.
//
// Deprecated: Use [Checkpoint.Rows] for an upper limit, or deltalog.Snapshot.Size for the number of files.
func (c *Checkpoint) MostAdds() (n int64) { return c.mostAdds() }

// CountAdds returns the number of adds, and the total size of their files.
//
// Deprecated: Use deltalog.Snapshot.Size.
func (c *Checkpoint) CountAdds(ctx context.Context) (files, bytes int64, err error) {
	t, err := c.totals(ctx)
	return t.Files, t.Bytes, err
}

// BriefAdds is the same as Adds.
//
// Deprecated: Use [Checkpoint.Adds], or [Checkpoint.Batches] to read only some columns.
func (c *Checkpoint) BriefAdds(ctx context.Context, seen Seen) iter.Seq2[[]byte, error] {
	return c.Adds(ctx, seen)
}

// ParsedRemoves yields the tombstones that [Checkpoint.Removes] yields, as actions.
//
// Deprecated: Use deltalog.Snapshot.Removes.
func (c *Checkpoint) ParsedRemoves(ctx context.Context, seen Seen) iter.Seq2[*action.Remove, error] {
	return c.parsedRemoves(ctx, seen)
}

// BriefRemoves is like [Checkpoint.ParsedRemoves], but may set only paths, times, and the locations of deletion
// vectors.
//
// Deprecated: Use deltalog.Snapshot.Removes.
func (c *Checkpoint) BriefRemoves(ctx context.Context, seen Seen) iter.Seq2[*action.Remove, error] {
	return c.briefRemoves(ctx, seen)
}

// CheckedActions yields the actions of all kinds as lines of JSON, and fails if any page is damaged.
//
// Deprecated: To check a checkpoint, run deltaskip doctor. Package maintenance runs this check by itself.
func (c *Checkpoint) CheckedActions(ctx context.Context) iter.Seq2[[]byte, error] {
	return withTombstones(ctx, c, func(c *Checkpoint) iter.Seq2[[]byte, error] {
		return c.checkedLines(ctx, slices.Sorted(maps.Keys(keyLeaves)))
	})
}

// CheckedLiveActions is like [Checkpoint.CheckedActions], but leaves out tombstones. It still checks them.
//
// Deprecated: To check a checkpoint, run deltaskip doctor. Package maintenance runs this check by itself.
func (c *Checkpoint) CheckedLiveActions(ctx context.Context) iter.Seq2[[]byte, error] {
	return c.checkedLiveActions(ctx)
}

// HashKey returns the hash of a file for [State.SeenHashes]. It takes the arguments of [Seen].
//
// Deprecated: Use deltalog.Snapshot.SeenHashes, or write the checkpoint with maintenance.Checkpoint.
func HashKey(path, deletionVector []byte) uint64 { return filehash.Of(path, deletionVector) }
