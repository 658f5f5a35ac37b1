package deltalog

import (
	"math/bits"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
)

// seen returns the function that reports whether a commit has an action for a file of the checkpoint. It returns nil if
// no commit has a file action.
func (r *replay) seen() checkpoint.Seen {
	if r.last.size() == 0 {
		return nil
	}
	r.filtering.Do(r.makeFilter)
	filter := r.filter
	return func(path, deletionVector []byte) bool {
		key := filehash.KeyOf(path, deletionVector)
		if filter[key.Hi&uint64(len(filter)-1)]>>(key.Lo%64)&1 == 0 {
			return false
		}
		_, ok := r.last.get(key)
		return ok
	}
}

// makeFilter sets a bit for each key. Few files of a checkpoint have later actions, and testing a bit is much faster
// than looking into the index.
func (r *replay) makeFilter() {
	r.filter = make([]uint64, 1<<bits.Len(uint(r.last.size())/2))
	mark := func(e keyEntry) { r.filter[e.key.Hi&uint64(len(r.filter)-1)] |= 1 << (e.key.Lo % 64) }
	r.last.eachOwn(mark)
	r.last.base.eachOwn(mark)
}
