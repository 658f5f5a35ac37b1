package strays

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
)

const (
	// EntryBytes is about how much memory an entry takes in a map that has just grown.
	EntryBytes = 64
	// MaxBytes limits a [Recent] under any budget. It takes a lookup for each 16,384 removes.
	MaxBytes = 1 << 20
	// maxCheckpoints is how many checkpoints a transaction's version may be behind before it needs a lookup.
	maxCheckpoints = 16
)

// A checkpoint is one that the log has, or had.
type checkpoint struct {
	version int64
	end     int64 // the newest version when the checkpoint was first seen
}

// A Recent has the removes since the newest checkpoint, for all users of one log. It is safe for concurrent use.
type Recent struct {
	wantsPlain atomic.Bool
	bytes      atomic.Int64
	turn       *semaphore.Weighted // see [Recent.TakeTurn]

	mu          sync.Mutex
	record      *Record
	checkpoints []checkpoint       // in ascending order
	limit       int                // of the entries
	resized     *func(bytes int64) // of the owner; may be nil
}

// NewRecent returns the removes of a log of which nothing has been read.
func NewRecent() *Recent {
	const limit = MaxBytes / EntryBytes
	return &Recent{record: newRecord(limit), limit: limit, turn: semaphore.NewWeighted(1)}
}

// TakeTurn waits until no other caller completes a view. Waiting callers then needn't read the same commits.
func (r *Recent) TakeTurn(ctx context.Context) (end func(), err error) {
	if err := r.turn.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	return func() { r.turn.Release(1) }, nil
}

// Own lowers the limit, in bytes, and calls resized with each new size. A later owner takes over. release frees the
// entries, and ends the calls.
func (r *Recent) Own(bytes int64, resized func(bytes int64)) (release func()) {
	r.change(func() {
		r.disown()
		r.resized = &resized
		r.limit = int(min(bytes, MaxBytes) / EntryBytes)
		r.record.setLimit(r.limit)
	})
	return func() {
		r.change(func() {
			if r.resized == &resized {
				r.record.evict()
				r.disown()
			}
		})
	}
}

// disown ends the count of the owner. The caller holds mu.
func (r *Recent) disown() {
	if r.resized != nil {
		(*r.resized)(0)
	}
	r.resized = nil
	r.bytes.Store(0) // so that the next owner is told the size
}

// Bytes returns about how much memory the entries take. r may be nil.
func (r *Recent) Bytes() int64 {
	if r == nil {
		return 0
	}
	return r.bytes.Load()
}

// WantPlain records that the table may have fragile files. Until then, readers skip the commits whose removes are all
// plain, with neither a deletion vector nor several spellings. These count as unseen, so a wrong guess hides no remove.
func (r *Recent) WantPlain() { r.wantsPlain.Store(true) }

// WantsPlain reports whether [Recent.WantPlain] has been called.
func (r *Recent) WantsPlain() bool { return r.wantsPlain.Load() }

// SeeProtocol calls [Recent.WantPlain] if a protocol allows deletion vectors. p may be nil.
func (r *Recent) SeeProtocol(p *action.Protocol) {
	if p != nil && slices.Contains(p.ReaderFeatures, "deletionVectors") {
		r.WantPlain()
	}
}

// NewRecord returns an empty record with the same limit, for [Recent.Merge].
func (r *Recent) NewRecord() *Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return newRecord(r.limit)
}

// See is like [Record.See].
func (r *Recent) See(c *Commit) {
	r.change(func() {
		r.record.See(c)
		if len(c.Removed) > 0 && c.Version <= r.newestCheckpoint() {
			r.endEntries()
		}
	})
}

// Merge takes over what another record has seen.
func (r *Recent) Merge(other *Record) {
	r.change(func() {
		r.record.merge(other)
		r.endEntries()
	})
}

// Settle records the result of a lookup. Among the view's commits, it keeps only the removes that have missed a file.
// missed has the Data of these files. The view must be a snapshot's, and complete.
func (r *Recent) Settle(v View, missed []uint64) {
	stray := v.record.only(missed)
	r.change(func() { r.record.replace(v.commits, stray) })
}

// SeeCheckpoint records the newest checkpoint among some versions, which end with the newest one of the log. It is -1
// if there is none.
func (r *Recent) SeeCheckpoint(version int64, listed Range) {
	r.change(func() {
		r.checkpoints = slices.DeleteFunc(r.checkpoints, func(c checkpoint) bool {
			return c.version > version && c.version >= listed.First // it was deleted
		})
		if version <= r.newestCheckpoint() {
			return
		}
		r.insertCheckpoint(len(r.checkpoints), checkpoint{version: version, end: listed.Last})
		r.endEntries()
	})
}

// SeeOwnCheckpoint records a checkpoint that this process has written. It says nothing about other checkpoints.
func (r *Recent) SeeOwnCheckpoint(version int64) {
	r.SeeCheckpoint(version, Range{First: math.MaxInt64, Last: version})
}

// SeeOlderCheckpoint records the checkpoint from which a version was read, or -1. The newest one is already known.
func (r *Recent) SeeOlderCheckpoint(version int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := slices.IndexFunc(r.checkpoints, func(c checkpoint) bool { return c.version >= version })
	if version >= 0 && next >= 0 && r.checkpoints[next].version > version {
		r.insertCheckpoint(next, checkpoint{version: version, end: r.checkpoints[next].end})
	}
}

// insertCheckpoint drops the oldest checkpoint if there are too many. The caller holds mu.
func (r *Recent) insertCheckpoint(i int, c checkpoint) {
	r.checkpoints = slices.Insert(r.checkpoints, i, c)
	if len(r.checkpoints) > maxCheckpoints {
		r.checkpoints = slices.Delete(r.checkpoints, 0, 1)
	}
}

func (r *Recent) newestCheckpoint() int64 {
	if len(r.checkpoints) == 0 {
		return -1
	}
	return r.checkpoints[len(r.checkpoints)-1].version
}

// endEntries goes on with a record that lacks the entries up to the newest checkpoint. Views keep the old one.
// The caller holds mu.
func (r *Recent) endEntries() {
	r.record = r.record.after(r.newestCheckpoint())
}

// Evict frees the memory of the entries.
func (r *Recent) Evict() {
	r.change(func() { r.record.evict() })
}

// Restart forgets the commits, because the log may no longer have them as they were read.
func (r *Recent) Restart() {
	r.change(func() { r.record = newRecord(r.limit) })
}

// change runs a function under mu, and reports the new size.
func (r *Recent) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	bytes := int64(r.record.len()) * EntryBytes
	if r.bytes.Swap(bytes) != bytes && r.resized != nil {
		(*r.resized)(bytes)
	}
}

// View returns the view for files of a version that are selected from now on.
func (r *Recent) View(version int64) View {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := r.record.View(Range{0, version})
	for _, c := range r.checkpoints {
		if c.version <= version {
			v.commits.First = c.version + 1
			v.isEarly = version <= c.end
		}
	}
	return v
}

// Renew returns a view of the same commits, with all that has been read since.
func (r *Recent) Renew(v View) View {
	r.mu.Lock()
	defer r.mu.Unlock()
	v.record = r.record
	return v
}
