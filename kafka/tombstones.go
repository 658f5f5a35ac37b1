package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A compacted topic removes a delete for good, some time after its tombstone. All that is left is a gap in the offsets,
// as for any message that a newer one has replaced. So a gap is suspect only if the sink was away for that long.

// mayLackTombstones reports whether compaction may have removed a tombstone from some time on.
func (t *topic) mayLackTombstones(since time.Time) bool {
	return t.dropsTombstones && time.Since(since).Milliseconds() >= t.tombstoneMillis
}

// findAbsences notes the lagging partitions that had their last commits longer ago than the topic keeps tombstones.
func (b *builder) findAbsences(ctx context.Context) error {
	if !b.topic.dropsTombstones || b.table == nil || !b.hasKeys() || len(b.lagging) == 0 {
		return nil
	}
	txns, err := b.table.LastBatches(ctx)
	if err != nil {
		return err
	}
	b.absences = map[int32]int64{}
	for partition := range b.lagging {
		txn := txns[b.offsetApp(partition)]
		if txn == nil || txn.LastUpdated == nil {
			continue
		}
		if b.topic.mayLackTombstones(time.UnixMilli(*txn.LastUpdated)) {
			b.absences[partition] = b.progress.of(b.offsetApp(partition))
		}
	}
	return nil
}

// checkGap warns if messages are missing from the time when the sink was away.
func (b *builder) checkGap(m *kgo.Record) {
	last, wasAway := b.absences[m.Partition]
	if !wasAway || !b.lagging[m.Partition] {
		return
	}
	if m.Offset > last+1 {
		b.warnOnce("the sink was away for longer than the topic's delete.retention.ms, and compaction has removed " +
			"messages since, so the table may keep deleted rows: take a new snapshot with --prune-by-snapshot, " +
			"or write a new table")
	}
	b.absences[m.Partition] = m.Offset
}
