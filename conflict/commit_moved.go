package conflict

import (
	"context"

	"github.com/deltaskip/deltaskip/deltalog"
)

// The tail only records its moves. The committer tells them to the program afterwards, without the tail's lock.

// advance is [tail.add], and tells the move.
func (c *Committer) advance(commit *deltalog.Commit, table string) {
	c.tail.add(commit, table)
	c.tellMoves()
}

// jumpTo is [tail.jumpTo], and tells the gap.
func (c *Committer) jumpTo(s *deltalog.Head) {
	c.tail.jumpTo(s)
	c.tellMoves()
}

// tellMoves returns when moved has been called with all commits so far, by this goroutine or by another one.
func (c *Committer) tellMoves() {
	_ = c.telling.Acquire(context.Background(), 1) // fails only if the context ends
	defer c.telling.Release(1)
	for _, commit := range c.tail.takeMoves() {
		c.moved(commit)
	}
}

// moved is called as CommitOptions.Moved describes.
func (c *Committer) moved(commit *deltalog.Commit) {
	c.noticePause(commit)
	c.hazards.see(commit)
	if c.watch != nil {
		c.watch.see(commit)
	}
	if c.o.Moved != nil {
		c.o.Moved(commit)
	}
}
