package kafka

import (
	"context"
	"fmt"

	"github.com/deltaskip/deltaskip"
)

// A new snapshot replaces the rows that the source still has. Unless it prunes, the table keeps those that the source
// deleted while the connector wasn't reading.
//
// With one partition and with positions, the sink knows these rows when the last row of the snapshot arrives, and stops
// only if there are any. Otherwise it never knows them, and stops when the snapshot begins.

// checkStaleRows stops at a row of a snapshot that would leave stale rows in the table. isNew is set for the first row
// of it that arrives.
func (b *builder) checkStaleRows(ctx context.Context, e *event, s snapshotNote, isNew bool) error {
	marker := e.Source.Snapshot
	if b.hasTold(staleRows) || !isNew && !isLast(marker) {
		return nil
	}
	isShared, err := b.isShared(ctx)
	if err != nil {
		return err
	}
	d := doubt{
		loss:   staleRows,
		reason: "the table has rows from before a new snapshot, and would keep those that the source has deleted",
		remedy: "Set --prune-by-snapshot, unless the snapshot has a filter",
	}
	var older deltaskip.Query
	if b.mirror.hasPositions {
		older.Where = s.olderRows()
	}

	var mayBeStale bool
	switch earlier := b.source.Snapshot.Start; {
	case isShared: // before the topic's first snapshot, the rows are those of the others
		d.remedy = sharedTable
		mayBeStale = isNew && earlier != stamp{} && earlier.Log != s.Start.Log
	case b.config.PruneBySnapshot:
	case len(b.topic.ends) > 1 || !b.mirror.hasPositions:
		mayBeStale = isNew
	default:
		d.remedy += fmt.Sprintf(", or go on, and then run: deltaskip delete TABLE --where %q", older.Where)
		mayBeStale, err = b.mayEndSnapshot(ctx, e)
	}
	if !mayBeStale || err != nil {
		return err
	}
	if found, err := b.hasOtherRows(ctx, older, e); !found || err != nil {
		return err
	}
	return b.allowAt(ctx, e.message, d)
}

// mayEndSnapshot reports whether a row may be the last one of its snapshot, in a topic with one partition. A snapshot
// of one row marks it as its first, so only the next message can tell.
func (b *builder) mayEndSnapshot(ctx context.Context, e *event) (bool, error) {
	if !isFirst(e.Source.Snapshot) {
		return isLast(e.Source.Snapshot), nil
	}
	ends, err := b.listEnds(ctx)
	if err != nil {
		return false, err
	}
	m := e.message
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
