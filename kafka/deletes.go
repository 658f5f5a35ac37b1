package kafka

import (
	"hash/maphash"
	"maps"
	"slices"
)

// deletesPerGeneration bounds the deletes that a table remembers. With two generations, they take about a MiB.
const deletesPerGeneration = 4096

// recentDeletes has the last deletes, by the hashes of their keys. Those that move a row are also there by
// [hashMove], because the old key may be used and deleted again before the insert arrives.
type recentDeletes struct {
	young, old map[uint64]deletion
	incomplete bool // the table has had deletes that are not here
	// forgotten has a time for each partition, in microseconds. No forgotten delete is later than that, unless another
	// instance has written it during the attempt.
	forgotten     map[int32]int64
	lastForgotten int64 // of all partitions
}

// A deletion is the delete of a key.
type deletion struct {
	position stamp
	trace    trace
	message  position
	isWhole  bool  // the event has had the values of the row, so the source leaves out none
	version  int64 // if the row has moved to another key, the table has its last values in this version
}

func (r *recentDeletes) of(key uint64) (deletion, bool) {
	d, ok := r.young[key]
	if !ok {
		d, ok = r.old[key]
	}
	return d, ok
}

func (r *recentDeletes) add(key uint64, d deletion) {
	if r.young == nil || len(r.young) >= deletesPerGeneration {
		r.incomplete = r.incomplete || len(r.old) > 0
		for _, d := range r.old {
			r.forget(d.message.Partition, d.position.Micros)
		}
		r.old = r.young
		r.young = map[uint64]deletion{}
	}
	r.young[key] = d
}

func (r *recentDeletes) forget(partition int32, micros int64) {
	if r.forgotten == nil {
		r.forgotten = map[int32]int64{}
	}
	r.forgotten[partition] = max(r.forgotten[partition], micros)
	r.lastForgotten = max(r.lastForgotten, micros)
}

// resumeDeletes forgets the deletes that the attempt will read again.
func (b *builder) resumeDeletes() {
	r := &b.mirror.deletes
	isAhead := func(_ uint64, d deletion) bool {
		return d.message.Offset > b.progress.of(b.offsetApp(d.message.Partition))
	}
	maps.DeleteFunc(r.young, isAhead)
	maps.DeleteFunc(r.old, isAhead)

	for partition := range b.topic.ends { // other processes may have written since the last attempt
		r.forget(partition, b.progress.of(b.timeApp(partition)))
	}
	othersWrote := b.hasOffsets && !b.mirror.hasStarted
	r.incomplete = r.incomplete || b.othersWrite() || othersWrote
	b.mirror.hasStarted = true
}

// othersWrite reports whether other instances have some partitions of the topic.
func (b *builder) othersWrite() bool { return len(b.partitions) < len(b.topic.ends) }

var keySeed = maphash.MakeSeed()

// hashKey returns the hash by which the sink remembers a key. Two of the keys that it remembers are too
// unlikely to share 64 random bits.
func hashKey(key []byte) uint64 { return maphash.Bytes(keySeed, key) }

// hashMove returns the hash that the delete and the insert of a change of the key share.
func hashMove(oldKey, newKey []byte, s stamp) uint64 {
	return hashKey(slices.Concat(oldKey, newKey, []byte(s.Log)))
}
