package live

import (
	"errors"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/conflict"
)

// ownVersions are the newest versions that have a transaction of this process.
type ownVersions struct {
	mu        sync.Mutex
	versions  []int64
	forgotten int64 // the newest version that was dropped from the list
}

const maxOwnVersions = 1024

func (o *ownVersions) add(version int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.versions = append(o.versions, version)
	if len(o.versions) > maxOwnVersions {
		o.forgotten = max(o.forgotten, o.versions[0])
		o.versions = o.versions[1:]
	}
}

// IsForeign reports whether an error is a conflict with a version that this process is not known to have a part in.
func (t *Table) IsForeign(err error) bool {
	c, ok := errors.AsType[*conflict.Conflict](err)
	t.own.mu.Lock()
	defer t.own.mu.Unlock()
	return ok && c.Winner.Version > t.own.forgotten && !slices.Contains(t.own.versions, c.Winner.Version)
}
