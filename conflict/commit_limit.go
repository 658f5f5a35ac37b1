package conflict

import "github.com/deltaskip/deltaskip/internal/engine/budget"

// join puts the commits and the maintenance of a new committer under a limit.
func (c *Committer) join(limit *budget.Shared) {
	ownsCache := c.o.Cache == nil
	if ownsCache {
		commitBytes := limit.Table(0, 0).Commits
		c.checker.o.Cache = NewWinnerCache(max(commitBytes/2, 1)) // the tail keeps as much again
	}
	c.checker.o.Cache.join(limit)
	c.tail.handle = limit.Handle(budget.Commits, c.tail.evict)
	listing := c.checker.listed
	listing.handle = limit.Handle(budget.Commits, func(int64) { listing.forget() })
	c.backlog.Share(limit)
	leave := limit.Join()
	c.leaveLimit = func() {
		if ownsCache {
			c.checker.o.Cache.Close()
		}
		c.tail.leaveLimit()
		listing.leaveLimit()
		leave()
	}
}
