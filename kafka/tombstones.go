package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/deltaskip/deltaskip"
)

// A compacted topic removes a delete for good, some time after its tombstone. All that is left is a gap in the offsets,
// as for any message that a newer one has replaced. So a gap is suspect only if the sink was away for that long.

// mayLackTombstones reports whether compaction may have removed a tombstone from some time on.
func (t *topic) mayLackTombstones(since time.Time) bool {
	return t.dropsTombstones && time.Since(since).Milliseconds() >= t.tombstoneMillis
}

// checkTombstones stops if compaction has removed messages while the sink was away for longer than the topic keeps
// tombstones. It runs before the attempt commits anything, because a commit would hide the absence from the next one.
func (b *builder) checkTombstones(ctx context.Context) error {
	if !b.topic.dropsTombstones || b.table == nil || !b.hasKeys() || len(b.lagging) == 0 || b.hasTold(lostTombstones) {
		return nil
	}
	txns, err := b.table.LastBatches(ctx)
	if err != nil {
		return err
	}
	for partition := range b.lagging {
		txn := txns[b.offsetApp(partition)]
		if txn == nil || txn.LastUpdated == nil || !b.topic.mayLackTombstones(time.UnixMilli(*txn.LastUpdated)) {
			continue
		}
		rows, err := b.table.Count(ctx, deltaskip.Query{Limit: 1})
		if rows == 0 || err != nil {
			return err
		}
		hasGap, err := b.hasOldGap(ctx, partition, txn.Version+1)
		if err != nil {
			return err
		}
		if hasGap {
			return b.allow(doubt{
				loss: lostTombstones,
				reason: fmt.Sprintf("the sink was away for longer than the topic's delete.retention.ms, and "+
					"compaction has removed messages of partition %d since, so the table may keep deleted rows",
					partition),
				remedy: "Raise delete.retention.ms for the future. If the source never deletes rows, go on. " +
					"Otherwise, write a new table, or go on and take a new snapshot with --prune-by-snapshot",
			})
		}
	}
	return nil
}

// hasOldGap reports whether compaction has removed a message of a partition, from an offset on, that may have been too
// old a tombstone.
func (b *builder) hasOldGap(ctx context.Context, partition int32, next int64) (bool, error) {
	start := b.topic.starts[partition].Offset
	if next < start && b.topic.compacted {
		return true, nil
	}
	next = max(next, start) // resumeAt deals with what retention has deleted
	// The messages of aborted transactions are no gap.
	all := kgo.FetchIsolationLevel(kgo.ReadUncommitted())
	for m, err := range b.fetchAgain(ctx, partition, next, b.topic.ends[partition].Offset-1, all) {
		if err != nil {
			return false, fmt.Errorf("looking for compacted messages in partition %d: %w", partition, err)
		}
		if m.Offset > next || !b.topic.mayLackTombstones(m.Timestamp) { // later tombstones are still there
			return m.Offset > next, nil
		}
		next++
	}
	return next < b.topic.ends[partition].Offset, nil
}
