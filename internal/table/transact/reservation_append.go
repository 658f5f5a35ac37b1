package transact

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/retry"
	"github.com/deltaskip/deltaskip/internal/table/change"
)

// AdmitAppend waits until a blind append disturbs no function or group that has reserved its reads. Such appends ignore
// claims, so nothing else keeps that work from starving. batches is nil for a stream. Unless AdmitAppend fails, the
// caller commits, and then calls end.
func (q *Queue) AdmitAppend(ctx context.Context, batches []arrow.RecordBatch) (end func(), err error) {
	reservations := q.reservations
	c := q.newCall(ctx, Options{}, nil, &retry.Budget{})
	writes := func(v *change.View) *footprint { return appendPrint(v, batches) }
	for {
		endCommit := reservations.beginCommit(true)
		if !reservations.holdBack(c, writes) {
			return func() {
				endCommit()
				c.reservation.release()
			}, nil
		}
		endCommit()
		_ = reservations.wait(ctx, c.heldBy.released, c.budget) // a queue that closes waits for the call
		if ctx.Err() != nil {
			c.reservation.release()
			return nil, change.NotCommitted(ctx)
		}
	}
}

// LetsAppendShare reports whether an append should wait for others, to share their files. It should if it is small, and
// upserts are under way. While rows are reserved, each append goes alone, so that only those with such rows wait.
func (q *Queue) LetsAppendShare(batch arrow.RecordBatch) bool {
	if q.keyed.Load() == 0 || q.target.Table.NoteCall() || q.reservations.anyGranted() {
		return false
	}
	var bytes int64
	err := host.Guard(func() error {
		bytes = (&datafile.Rows{RecordBatch: batch}).Bytes()
		return nil
	})
	return err == nil && batch.NumRows() > 0 && batch.NumRows() <= maxCallRows && bytes <= maxCallBytes
}

// holdBackAppends reserves the keys of a group for one attempt, if the group has lost to a blind append. Appends commit
// beside the queue, so a steady stream of them with the group's keys would win every time.
func (g *groupRun) holdBackAppends(ctx context.Context, loss change.Loss) (release func()) {
	if !slices.ContainsFunc(loss.Conflicts, func(c *conflict.Conflict) bool { return c.Winner.BlindAppend }) {
		return func() {}
	}
	reservations := g.queue.reservations
	reads := footprintOfReads(loss.View, loss.Reads)
	reads.lostToAppend = true
	r, appends := reservations.seize(reads)
	waiting, cancel := alarm.WithTimeout(ctx, patience)
	defer cancel()
	for _, ended := range appends {
		_ = reservations.wait(waiting, ended, loss.Budget) // if the wait fails, the attempt may only lose again
	}
	r.limitTo(g.preparing)
	return r.release
}

// appendPrint returns the footprint of an append. It has the rows only if they are few.
func appendPrint(v *change.View, batches []arrow.RecordBatch) *footprint {
	var rows, bytes int64
	for _, batch := range batches {
		rows += batch.NumRows()
		bytes += (&datafile.Rows{RecordBatch: batch}).Bytes()
	}
	unknown := &footprint{view: v, blindAppend: true, appendsUnknown: true}
	if batches == nil || rows > maxCallRows || bytes > maxCallBytes {
		return unknown
	}
	f := &footprint{view: v, blindAppend: true}
	for _, batch := range batches {
		if err := host.Guard(func() error { return f.addAppended(batch) }); err != nil {
			return unknown
		}
	}
	return f
}

func (f *footprint) addAppended(batch arrow.RecordBatch) error {
	rows, err := f.view.Appended(batch)
	f.changed = append(f.changed, rows...)
	return err
}

// lostToAppend reports whether a call has lost to added rows, or to more rows than it could compare.
func lostToAppend(losses []*conflict.Conflict) bool {
	return slices.ContainsFunc(losses, func(c *conflict.Conflict) bool {
		return c.Kind == conflict.ConcurrentAppend || c.Reason == conflict.SkippingFailed
	})
}
