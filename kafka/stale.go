package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/deltaskip/deltaskip"
)

// A new snapshot replaces the rows that the source still has. The source may have deleted other rows while the
// connector wasn't reading. Without pruning, these stay in the table. The table stops only if it has such rows.
//
// With one partition, the sink knows them when the last row of the snapshot arrives. With several, it knows them when
// all partitions have caught up with that row. In a shared table, or unless all rows of the snapshot have arrived with
// positions, it never does, and only warns.

// nextRowTime is how long after the first row of a snapshot the second one may reach the brokers.
const nextRowTime = time.Second

const (
	setPruning = "Set --prune-by-snapshot, unless the snapshot has a filter"

	partOfSnapshot = "the sink has missed the beginning of a snapshot, so the table may keep rows that the source " +
		"has deleted. Set --prune-by-snapshot, and take another one"
)

func staleRowsOf(s snapshotNote) doubt {
	return doubt{
		loss:   staleRows,
		reason: "a new snapshot lacks rows of the table, so the table would keep rows that the source has deleted",
		remedy: fmt.Sprintf("Set --prune-by-snapshot, or go on, and then run: deltaskip delete TABLE --where %q. "+
			"But if the snapshot has a filter, those rows may be right, so go on, and delete nothing", s.olderRows()),
	}
}

// checkStaleRows stops at a row of a snapshot that would leave stale rows in the table, or notes that this has to be
// checked later. isNew is set for the first row of it that arrives.
func (b *builder) checkStaleRows(ctx context.Context, e *event, s *snapshotNote, isNew bool) error {
	if !isNew && !isLast(e.Source.Snapshot) || b.config.PruneBySnapshot && !b.source.Several {
		return nil
	}
	isShared, err := b.isShared(ctx)
	if err != nil {
		return err
	}
	var older deltaskip.Query
	if b.mirror.hasPositions {
		older.Where = s.olderRows()
	}
	isExact := b.mirror.hasPositions && !isShared
	hasOnePartition := len(b.topic.ends) == 1
	if !isNew && !(isExact && hasOnePartition) {
		return nil
	}
	s.Unchecked = isExact && !hasOnePartition // a partition that lags may have older rows, too
	if found, err := b.hasOtherRows(ctx, older, e); !found || err != nil {
		return err
	}

	const begun = "a new snapshot has begun. The table keeps the rows that the source deleted while the connector " +
		"wasn't reading. "
	switch {
	case isShared:
		b.warnOnce(begun + sharedTable)
	case !isExact:
		b.warnOnce(begun + "Set --source-columns and --prune-by-snapshot, and take another one")
	case !hasOnePartition:
		b.warnOnce(begun + "If there are any at its end, the sink stops. " + setPruning)
	case !s.Whole:
		b.warnOnce(partOfSnapshot)
	default:
		if isEnd, err := b.endsSnapshot(ctx, e); !isEnd || err != nil {
			return err
		}
		return b.allowAt(ctx, e.message, staleRowsOf(*s))
	}
	return nil
}

// awaitsPartitions reports whether a complete snapshot has yet to be checked for stale rows.
func (b *builder) awaitsPartitions() bool {
	return b.source.Snapshot.Unchecked && b.source.Snapshot.Complete
}

// checkCompleteSnapshot stops if the table has stale rows when all partitions have written their rows of a snapshot.
func (b *builder) checkCompleteSnapshot(ctx context.Context) error {
	if !b.awaitsPartitions() {
		return nil
	}
	if hasAll, err := b.hasWholeSnapshot(ctx); !hasAll || err != nil {
		return err
	}
	note := b.source
	s := &note.Snapshot
	rows, err := b.table.Count(ctx, deltaskip.Query{Where: s.olderRows(), Limit: 1})
	if err != nil {
		return err
	}
	if err := b.checkNotes(ctx); err != nil { // another instance may have got to a newer snapshot
		return err
	}
	s.Unchecked = false
	s.Prunes = b.config.PruneBySnapshot && s.Whole
	switch {
	case rows == 0 || s.Prunes:
	case !s.Whole:
		b.warnOnce(partOfSnapshot)
	default:
		if err := b.allow(staleRowsOf(*s)); err != nil {
			return err
		}
	}
	if err := b.recordSource(ctx, note); err != nil {
		return err
	}
	return b.pruneIfDue(ctx)
}

// hasWholeSnapshot commits the batch, and reports whether the table has all messages that the topic had when the
// snapshot was found complete.
func (b *builder) hasWholeSnapshot(ctx context.Context) (bool, error) {
	if err := b.commitNow(ctx); err != nil {
		return false, err
	}
	if b.snapshotEnds == nil {
		ends, err := b.listEnds(ctx)
		if err != nil {
			return false, err
		}
		b.snapshotEnds = ends
	}
	now, err := b.readProgress(ctx)
	if err != nil {
		return false, err
	}
	for partition, end := range b.snapshotEnds {
		next := max(now.of(b.offsetApp(partition))+1, b.topic.starts[partition].Offset)
		if next < end.Offset {
			return false, nil
		}
	}
	return true, nil
}

// endsSnapshot reports whether a row is the last one of its snapshot, in a topic with one partition. A snapshot of one
// row marks it as its first, so only the next message can tell.
func (b *builder) endsSnapshot(ctx context.Context, e *event) (bool, error) {
	if !isFirst(e.Source.Snapshot) {
		return isLast(e.Source.Snapshot), nil
	}
	m := e.message
	if b.topic.ends[m.Partition].Offset <= m.Offset+1 {
		sleep(ctx, nextRowTime)
	}
	ends, err := b.listEnds(ctx)
	if err != nil {
		return false, err
	}
	for next, err := range b.reread(ctx, m.Partition, m.Offset+1, ends[m.Partition].Offset-1) {
		if err != nil {
			return false, err
		}
		if next.Source != nil {
			return next.Source.Snapshot == "", nil
		}
	}
	return true, nil
}

// hasOtherRows commits the batch, and reports whether a query finds a row that an event doesn't replace.
func (b *builder) hasOtherRows(ctx context.Context, q deltaskip.Query, e *event) (bool, error) {
	if err := b.commitNow(ctx); err != nil {
		return false, err
	}
	q.Limit = 2
	rows, err := b.table.Count(ctx, q)
	if rows != 1 || e.Key == nil || err != nil {
		return rows > 0, err
	}
	q.Keys, err = b.keyBatch(e.Key)
	if err != nil {
		return false, err
	}
	replaced, err := b.table.Count(ctx, q)
	return replaced == 0, err
}
