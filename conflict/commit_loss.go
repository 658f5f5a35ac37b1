package conflict

import (
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
)

// A table finds some conflicts by comparing rows in memory. This file describes them like those of a check.

// NameWinner completes a conflict with one of the versions from a given one to Winner.Version. The winner is the first
// that has removed the conflict's file, or else the last. It makes no request, so it may learn nothing.
func (g *GroupCommitter) NameWinner(c *Conflict, from int64) {
	c.Table = g.c.o.Table
	removesFile := func(r *action.Remove) bool { return r.Path == c.Path }
	var winner *deltalog.Commit
	for version := min(from, c.Winner.Version); version <= c.Winner.Version; version++ {
		winner = g.c.tail.commit(version)
		if winner != nil && slices.ContainsFunc(winner.Removes, removesFile) {
			break
		}
	}
	if winner != nil {
		c.Winner = InfoOf(winner)
	}
}

// NamePendingWinner completes a conflict with a version that this committer has yet to write.
func (g *GroupCommitter) NamePendingWinner(c *Conflict, operation string) {
	c.Table = g.c.o.Table
	c.Winner.Operation = operation
	c.Winner.Engine = g.c.o.Engine
}
