package filecache

import (
	"sync"

	"github.com/deltaskip/deltaskip/deltalog"
)

// VectorCosts counts the bytes of the deletion vectors that all writers have committed for each data file. It only sees
// the commits that the process follows, so its counts may be too low. It is safe for concurrent use.
type VectorCosts struct {
	mu    sync.Mutex
	bytes map[string]int64 // by path; nil until Watch is called
}

// Watch begins counting.
func (v *VectorCosts) Watch() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.bytes == nil {
		v.bytes = map[string]int64{}
	}
}

// Of returns the count of a file.
func (v *VectorCosts) Of(path string) int64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.bytes[path]
}

// moved counts the vectors of a commit, and forgets the files that it takes out of the table.
func (v *VectorCosts) moved(c *deltalog.Commit, removals func() removals) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if c == nil { // a gap, in which any file may have gone
		clear(v.bytes)
		return
	}
	if v.bytes == nil || len(c.Removes) == 0 {
		return
	}
	for _, a := range removals().marked {
		v.bytes[a.Path] += int64(a.DeletionVector.SizeInBytes)
	}
	for _, path := range removals().gone {
		delete(v.bytes, path)
	}
}
