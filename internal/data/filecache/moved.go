package filecache

import (
	"sync"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/deltalog"
)

// Moved follows the log, as conflict.CommitOptions.Moved describes. It frees the memory for the files that a commit
// removes, unless it only marks rows of them, and for their old deletion vectors.
func (c *Cache) Moved(commit *deltalog.Commit) {
	removed := sync.OnceValue(func() removals { return removalsOf(commit) }) // it parses all adds, so only on demand
	c.Vectors.moved(commit, removed)
	if commit == nil || len(commit.Removes) == 0 || c.memory.Used() == 0 {
		return
	}
	for _, path := range removed().gone {
		c.Forget(path)
	}
	for _, remove := range commit.Removes {
		if d := remove.DeletionVector; d != nil {
			if name, _, err := deletionvector.Path(d); err == nil { // an inline vector has no file
				c.Replaced(name, int64(d.SizeInBytes))
			}
		}
	}
}

// removals are what a commit does to existing files. A commit that marks rows removes the file, and adds it again.
type removals struct {
	marked []*action.Add // the adds that have a deletion vector
	gone   []string      // paths of the files that leave the table
}

func removalsOf(c *deltalog.Commit) (r removals) {
	stays := map[string]bool{}
	for a, err := range c.Adds() {
		if err == nil && a.DeletionVector != nil {
			stays[a.Path] = true
			r.marked = append(r.marked, a)
		}
	}
	for _, removed := range c.Removes {
		if !stays[removed.Path] {
			r.gone = append(r.gone, removed.Path)
		}
	}
	return r
}
