package kafka

import "context"

// Some events show that the table lacks a delete. An insert that replaces a row corrects that row, and the others may
// be stale since a migration, so it is only a warning. An event that would add to the stale rows stops the table.

const replacingInsert = "an insert shows that the table had a row which the source no longer had. Unless the " +
	"connector has just resent events, it leaves out TRUNCATE or deletes: set skipped.operations=none, don't drop " +
	"deletes in a transformation, and take a new snapshot with --prune-by-snapshot"

// checkInsert warns if an insert shows that a delete is missing. The commit looks at the rows of earlier batches.
func (b *builder) checkInsert(e *event) {
	// Without a place in the log, an event that is sent again seems to be ahead.
	e.isNew = e.Op == "c" && e.isAhead && e.own.Log != "" && !b.othersLag(e.message.Partition)
	partition, hasRow := b.batch.keys[e.key]
	if e.isNew && hasRow && partition == e.message.Partition {
		b.warnOnce(replacingInsert)
	}
}

// checkDeletes stops at an event that would leave a row in the table under its old key.
func (b *builder) checkDeletes(ctx context.Context, e *event) error {
	switch {
	case b.hasTold(missedDeletes) || e.isOutdated || b.mayBeDone(e):
		return nil
	case e.BlankKey:
		return b.checkBlankKey(ctx, e)
	case e.OldKey == nil || e.Op == "u" || len(b.topic.ends) > 1 || b.config.KeepDeleted || b.replaying:
		return nil
	}
	_, isDeleted := b.mirror.deletes.of(hashKey(e.OldKey))
	// The delete comes right before the insert. If compaction has removed it, a newer message of the old key follows.
	isCompacted := b.topic.dropsTombstones && b.unmoved.offset < e.message.Offset-1
	if isDeleted || isCompacted {
		return nil
	}
	if isLeft, err := b.hasRow(ctx, e.OldKey); !isLeft || err != nil {
		return err
	}
	return b.allowAt(ctx, e.message, doubt{
		loss:   missedDeletes,
		reason: "a row has changed its key, and no delete has come for its old key, so the table would have it twice",
		remedy: "Set the connector's skipped.operations=none, and drop no deletes in a transformation" +
			forSentMessages,
	})
}

// checkBlankKey stops at an old row whose blank key is no key of the source.
func (b *builder) checkBlankKey(ctx context.Context, e *event) error {
	d := doubt{
		loss: missedDeletes,
		reason: "the old row of an event has 0 or an empty text as its key. If the source has no such row, its " +
			"REPLICA IDENTITY lacks the key columns, and the table misses deletes",
		remedy: setFullIdentity + forSentMessages,
	}
	if !e.Delete {
		return b.allowAt(ctx, e.message, d)
	}
	isReal, err := b.hasRow(ctx, e.Key)
	if err != nil {
		return err
	}
	if isReal {
		b.warnOnce(d.reason + ". " + setFullIdentity)
		return nil
	}
	return b.allowAt(ctx, e.message, d)
}
