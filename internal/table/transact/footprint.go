package transact

import (
	"slices"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/table/change"
	"github.com/deltaskip/deltaskip/internal/table/overlay"
)

// A footprint is what is known of the rows that a call reads and changes. It only decides which calls wait for each
// other, so it may be incomplete. It never changes.
type footprint struct {
	view *change.View // has the definition of the table that the rest belongs to

	reads overlay.Selection
	seen  []*overlay.Row // rows of these reads

	removes overlay.Selection
	changed []*overlay.Row // old and new rows

	// Comparing the rows of a large append would take too long. It disturbs the readers that have lost to an append.
	appendsUnknown, lostToAppend bool
	// Under WriteSerializable, a blind append can't make a change lose, so it needn't wait for that change.
	blindAppend, ignoresAppends bool
}

// disturbs reports whether the call is likely to change a row that another one reads.
func (f *footprint) disturbs(reader *footprint) (likely bool) {
	if len(reader.reads) == 0 || !f.view.Definition().Same(reader.view.Definition()) {
		return false
	}
	if f.blindAppend && reader.ignoresAppends {
		return false
	}
	if f.appendsUnknown {
		return reader.lostToAppend
	}
	err := host.Guard(func() error { // the queue's goroutine must survive any row
		likely = f.removes.Overlaps(reader.reads) ||
			reader.reads.MayChoose(f.changed) ||
			f.removes.MayChoose(reader.seen)
		return nil
	})
	return likely || err != nil
}

// writePrint returns the footprint of the writes of a run that has ended.
func (tx *Tx) writePrint() *footprint {
	f := &footprint{view: tx.snapshot.View}
	if tx.refusal == nil {
		f.removes = tx.own.Removes
		f.changed = slices.Concat(tx.own.Net())
	}
	return f
}

// footprint is like writePrint, with the reads.
func (tx *Tx) footprint() *footprint {
	f := tx.writePrint()
	f.reads = tx.reads
	f.lostToAppend = lostToAppend(tx.t.conflicts)
	f.seen = slices.Clone(f.changed)
	for _, s := range tx.reads {
		_, rows := tx.snapshot.cache.Placed(s)
		f.seen = append(f.seen, rows...)
	}
	return f
}

// writePrint returns the keys and the new rows of an upsert or a delete by keys. The old rows would take a search.
func (r *request) writePrint(v *change.View) *footprint {
	f := &footprint{view: v}
	_ = host.Guard(func() error { return f.addWrites(r) }) // the upsert reports what is wrong with the request
	return f
}

func (f *footprint) addWrites(r *request) error {
	chosen, rows, err := r.Writes(f.view)
	if chosen != nil {
		f.removes.Add(chosen)
	}
	f.changed = rows
	return err
}

// footprintOfReads returns the footprint of a change that works on files. Each row of other calls is compared with its
// predicates, so it gets no more of them than a transaction in memory may have.
func footprintOfReads(v *change.View, reads []conflict.Read) *footprint {
	f := &footprint{view: v}
	var bytes int64
	for _, read := range reads[:min(len(reads), maxCallPredicates)] {
		bound, err := v.Bind(read)
		if err != nil {
			continue
		}
		chosen := overlay.ByPredicate(bound.Root, bound)
		bytes += chosen.Bytes()
		if bytes > maxCallBytes {
			break
		}
		f.reads.Add(chosen)
	}
	return f
}
