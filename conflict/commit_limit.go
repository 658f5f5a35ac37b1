package conflict

import "github.com/deltaskip/deltaskip/internal/memory/budget"

// sizeWinners replaces the default cache of winners by one that fits the owner's budget, or else the limit.
func (c *Committer) sizeWinners(limit *budget.Shared) {
	memory := c.o.owner.Memory
	if memory == nil && limit != nil {
		memory = limit.Table(0, 0)
	}
	if memory != nil && c.o.Cache == nil {
		c.checker.o.Cache = NewWinnerCache(max(memory.Commits/2, 1)) // the tail keeps as much again
	}
}

// join puts the commits and the maintenance of a new committer under a limit.
func (c *Committer) join(limit *budget.Shared) {
	c.checker.o.Cache.join(limit)
	c.tail.handle = limit.Handle(budget.Commits, c.tail.evict)
	listing := c.checker.listed
	listing.handle = limit.Handle(budget.Commits, func(int64) { listing.forget() })
	c.backlog.Share(limit)
	leave := limit.Join()
	c.leaveLimit = func() {
		c.tail.leaveLimit()
		listing.leaveLimit()
		leave()
	}
}

// straysShare is the part of the tail's memory that the removes of other writers may take, as its inverse.
const straysShare = 4

// limitStrays counts the removes that the log's users keep against the committer's memory. limit may be nil.
func (c *Committer) limitStrays(limit *budget.Shared) {
	recent := c.tail.strays
	handle := limit.Handle(budget.Commits, func(int64) { recent.Evict() })
	c.releaseStrays = recent.Own(c.tail.maxBytes/straysShare, handle.Set)
}
