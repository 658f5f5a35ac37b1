package fileindex

import (
	"context"
	"math"
	"runtime"
	"slices"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// This file decides when columns get search trees, and who waits for them.

const (
	// treeUses is how often a column is used before it gets a tree. A program that scans a table once needs none.
	treeUses = 2
	// If crowd selections are about to search the checkpoint, they wait for trees. Their scans would take as long as
	// the builder does, and would leave it no processor.
	crowd = 128
	// maxTreeWorkers bounds the temporary memory for a tree. Each worker sorts a chunk.
	maxTreeWorkers = 4
)

// roomForTrees returns the bytes that more trees may take. They displace whole adds.
func (g *generation) roomForTrees() int64 { return g.spare() - g.slack() }

// needsTree reports whether a column lacks a tree for which there is room.
func (g *generation) needsTree(c *column) bool {
	facts := c.facts.Load()
	return facts.NeedsTree(math.MaxInt64) && facts.NeedsTree(g.roomForTrees()) // adding up the room takes locks
}

// nextTree returns a column that needs a tree, among those with at least the given uses, or nil.
func (g *generation) nextTree(uses int64) *column {
	room := g.roomForTrees()
	for c := range g.columns() {
		if c.uses.Load() >= uses && c.facts.Load().NeedsTree(room) {
			return c
		}
	}
	return nil
}

// buildTrees gives trees to the columns with at least the given uses, as far as there is room.
func (g *generation) buildTrees(ctx context.Context, uses int64) {
	for c := g.nextTree(uses); c != nil; c = g.nextTree(uses) {
		if g.awaitTrees(ctx, c) != nil || c.facts.Load().TreeBytes() == 0 { // the index is closed, or the room is taken
			return
		}
	}
}

// awaitTrees returns once some columns have the trees for which there is room.
func (g *generation) awaitTrees(ctx context.Context, columns ...*column) error {
	for _, c := range columns {
		if !g.needsTree(c) {
			continue
		}
		select {
		case <-g.growTree(c):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// growTree builds the tree of a column in the background, unless that is under way. So callers that give up waste no
// work. The result is closed at the end.
func (g *generation) growTree(c *column) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.growing != nil {
		return c.growing
	}
	done := make(chan struct{})
	c.growing = done
	g.inBackground(func(ctx context.Context) {
		defer c.endGrowing()
		c.buildTree(ctx, g.roomForTrees())
		g.shrink()
	})
	return done
}

// buildTree gives the column a tree of at most room bytes, if it needs one.
func (c *column) buildTree(ctx context.Context, room int64) {
	plain := c.facts.Load()
	if !plain.NeedsTree(room) {
		return
	}
	searchable, err := plain.WithTree(ctx, room, min(runtime.GOMAXPROCS(0), maxTreeWorkers))
	if host.IsPanic(err) { // of a worker
		panic(err)
	}
	if err == nil {
		c.facts.Store(searchable)
	}
}

func (c *column) endGrowing() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.growing)
	c.growing = nil
}

// dropTrees frees trees until the columns fit. Those of the checkpoint save the most time, so they go last. A
// smaller one may then take their place.
func (g *generation) dropTrees() {
	for _, column := range slices.Backward(slices.Collect(g.columns())) {
		if c := column.facts.Load(); c.TreeBytes() > 0 && g.spare() < 0 {
			column.facts.Store(c.WithoutTree())
		}
	}
}
