package live

import (
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/idcolumn"
)

// identityPools have the identity values that an open table has reserved.
type identityPools struct {
	reserving *semaphore.Weighted // held during a reservation; it only saves conflicts

	mu       sync.Mutex
	epoch    int64 // how often another writer has undone a reservation
	pools    map[poolID]*pool
	observed *action.Metadata // covers all pools; may be nil
}

// A poolID identifies an identity column, even if the table is replaced.
type poolID struct {
	table string
	idcolumn.Sequence
}

// A pool has the reserved values of one column.
type pool struct {
	version int64 // of the last reservation
	mark    int64 // that it has set; it covers all values that were given to rows
	free    idcolumn.Range
	used    int64
}

// take fills the front of dst with reserved values, and returns the part that is left.
func (p *identityPools) take(id poolID, dst []int64) []int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	from := p.pools[id]
	if from == nil {
		return dst
	}
	left := from.free.Take(dst)
	from.used += int64(len(dst) - len(left))
	return left
}

// used returns how many values of a column were given to rows.
func (p *identityPools) used(id poolID) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if of := p.pools[id]; of != nil {
		return of.used
	}
	return 0
}

// add records a reservation, of which some values are used already.
func (p *identityPools) add(id poolID, version, mark int64, free idcolumn.Range, used int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pools == nil {
		p.pools = map[poolID]*pool{}
	}
	if before := p.pools[id]; before != nil {
		if before.version > version {
			return
		}
		used += before.used
	}
	p.pools[id] = &pool{version: version, mark: mark, free: free, used: used}
	p.observed = nil
}

// observe compares the metadata of a version with the reservations before it, and returns the epoch. If a mark has gone
// back, as after REPLACE TABLE or SYNC IDENTITY, other writers may give out the reserved values. Then it drops all of
// them, and begins a new epoch.
func (p *identityPools) observe(version int64, m *action.Metadata) (epoch int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.pools) == 0 || m == p.observed {
		return p.epoch
	}
	columns := idcolumn.In(m)
	p.observed = m
	for id, of := range p.pools {
		switch c, _ := idcolumn.Find(columns, id.Sequence); {
		case m.ID == id.table && c.Covers(of.mark):
		case m.ID == id.table && version < of.version:
			p.observed = nil // a later version may have the same action
		default:
			p.epoch++
			clear(p.pools)
		}
	}
	return p.epoch
}

// moved observes a commit. After a gap, a mark may have gone back and forth unseen, so the free values are dropped.
func (p *identityPools) moved(c *deltalog.Commit) {
	if c != nil {
		if c.Metadata != nil {
			p.observe(c.Version, c.Metadata)
		}
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, of := range p.pools {
		of.free.Len = 0
		of.used = 0
	}
}
