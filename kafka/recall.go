package kafka

import (
	"context"
	"fmt"
	"time"
)

// A deleted row has no position, so the commit can't keep an older event from bringing it back. The sink does that with
// the deletes that it remembers, which are only the last few thousand of this process. When an event arrives that may
// be older than a forgotten delete, the sink recalls the deletes since then from the topic.

const (
	maxRecalled = 1 << 18          // deletes, which take about 25 MiB
	recallLife  = 10 * time.Minute // after the last late event
)

// A recall has the newest delete of each key, from some time on.
type recall struct {
	deletes map[uint64]trace // by the hashes of their keys
	since   int64            // in microseconds
	limit   int              // of the deletes
	isFull  bool             // it lacks some
	used    time.Time
}

func (r *recall) add(e *event) {
	last, ok := r.deletes[e.key]
	switch {
	case !ok && len(r.deletes) >= r.limit:
		r.isFull = true
	case !ok || !e.trace.precedes(last):
		r.deletes[e.key] = e.trace
	}
}

// skipIfDeleted returns errSkip if the source deleted the row of an event later, and the sink has had that delete.
func (b *builder) skipIfDeleted(ctx context.Context, e *event) error {
	d, isRemembered := b.mirror.deletes.of(e.key)
	switch {
	case e.Delete && e.resent && !e.Tombstone:
		return nil // a repeated insert may have brought the row back, if its key had another type
	case isRemembered && b.mirror.hasPositions && e.position.before(d.position):
		return errSkip
	case e.Delete || e.Op == "t" || e.Op == "u" && e.OldKey != nil || b.replaying:
		return nil
	case isRemembered && e.trace.precedes(d.trace):
		return errSkip
	case !b.mayPrecedeForgotten(e):
		return nil
	}

	if b.recalled == nil || e.trace.earliest() < b.recalled.since {
		if err := b.recallDeletes(ctx, e.trace.earliest()-clockSlack.Microseconds()); err != nil {
			return err
		}
	}
	b.recalled.used = time.Now()
	if last, ok := b.recalled.deletes[e.key]; ok && e.trace.precedes(last) {
		return errSkip
	}
	if !b.recalled.isFull {
		return nil
	}
	if e.resent || !b.hasMovedOn(e.message) {
		b.warnf("events arrive again, after more than %d deletes, so deleted rows may come back until those "+
			"deletes arrive again, too", b.recalled.limit)
		return nil
	}
	return b.allowAt(ctx, e.message, doubt{
		loss: lateEvents,
		reason: fmt.Sprintf("keys have moved to other partitions, and their older events arrive after more than %d "+
			"deletes, so they may bring back deleted rows", b.recalled.limit),
		remedy: "Add partitions only while the sink has no lag. Now, only a new snapshot with --prune-by-snapshot " +
			"can remove those rows",
	})
}

// mayPrecedeForgotten reports whether a forgotten delete may be a newer event of an event's key.
func (b *builder) mayPrecedeForgotten(e *event) bool {
	r := &b.mirror.deletes
	// An early time alone is no sign of a repetition. Changes during a snapshot have one, and so do slow ones in MySQL.
	mayRepeat := e.resent || e.wentBack && e.own.Log != "" && e.Op != "r" && e.own.Micros < e.position.Micros
	if mayRepeat && !e.isFirstTime && e.own.Micros <= r.forgotten[e.message.Partition] {
		return true
	}
	return e.own.Micros <= r.lastForgotten && b.hasMovedOn(e.message)
}

// recallDeletes reads the deletes from a time up to the messages that the attempt has had.
func (b *builder) recallDeletes(ctx context.Context, since int64) error {
	if err := b.lastCommit.wait(); err != nil {
		return err
	}
	b.recalled = nil
	offsets, err := b.offsetsSince(ctx, since)
	if err != nil {
		return err
	}
	b.config.Logger.Info("events arrive late or again: reading the deletes that followed them",
		"since", time.UnixMicro(since).UTC())
	r := &recall{deletes: map[uint64]trace{}, since: since, limit: b.mirror.maxRecalled}
	for partition, first := range offsets {
		last, inBatch := b.batch.last[partition]
		if !inBatch {
			last = b.progress.of(b.offsetApp(partition))
		}
		for e, err := range b.reread(ctx, partition, first.Offset, last) {
			if err != nil {
				return err
			}
			if e.Delete {
				r.add(e)
			}
			if r.isFull {
				break
			}
		}
	}
	b.recalled = r
	return nil
}

// dropUnusedRecall frees the memory of the recalled deletes when no more late events arrive.
func (b *builder) dropUnusedRecall() {
	if b.recalled != nil && time.Since(b.recalled.used) > recallLife {
		b.recalled = nil
	}
}
