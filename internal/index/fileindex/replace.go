package fileindex

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A condition says when a generation is replaced.
type condition int

const (
	always  condition = iota // there is none, or it can't answer
	ifOther                  // it can answer, and stays unless the log leads to another checkpoint
	// ifReached needs a newer checkpoint, and leaves one that is ahead of the owner. The owner's transactions would
	// have to scan the log.
	ifReached
	ifNotOlder // like ifReached, but the same checkpoint will do
)

// holds reports whether a generation that has just been opened should replace the old one.
func (c condition) holds(old, g *generation) bool {
	switch c {
	case ifOther: // a wrong checkpoint may also have been deleted, or rewritten
		return g.base != old.base || g.storedRows() != old.storedRows()
	case ifReached:
		return g.base > old.base && g.base <= old.recent.version()
	case ifNotOlder:
		return g.base >= old.base && g.base <= old.recent.version()
	}
	return true
}

// replace builds the successor of a generation, which may be nil. It does nothing if another goroutine was faster. It
// returns the version of the newest checkpoint, or unlisted if this call hasn't seen it. layouts are the columns that
// selections are about to use.
func (x *Index) replace(
	ctx context.Context, old *generation, when condition, layouts ...*colstats.Layout,
) (newest int64, err error) {
	x.replacing.Add(1)
	defer x.replacing.Add(-1)
	if err := x.building.Acquire(ctx); err != nil {
		return unlisted, err
	}
	defer x.building.Release()
	x.mu.Lock()
	replaced := x.current != old
	resets := x.resets
	x.mu.Unlock()
	if replaced || x.bypass.Load() > 0 || x.life.Err() != nil {
		return unlisted, nil
	}
	g, commits, err := x.open(ctx, old)
	if err != nil {
		return unlisted, err
	}
	defer g.release()
	if !when.holds(old, g) {
		return g.newest, nil
	}
	if when == ifReached { // only the upkeep has time for this
		x.prefetch(ctx, old, g, layouts)
	}
	if when == always {
		err = g.readListed(ctx, commits, layouts)
	} else {
		err = g.warmUp(ctx, old, commits, layouts)
	}
	if err != nil {
		return unlisted, err
	}
	g.resetChanges()
	g.markSearched()
	x.install(g, resets)
	if old == nil { // the listing may have been that of the owner's head
		return unlisted, nil
	}
	return g.newest, nil
}

// unlisted is newer than any checkpoint.
const unlisted = math.MaxInt64

// install makes a generation the current one, unless the index was reset or closed while it was built.
func (x *Index) install(g *generation, resets int) {
	var old *generation
	x.mu.Lock()
	if x.resets == resets && x.life.Err() == nil {
		g.refs.Add(1)
		old = x.swap(g)
	}
	x.mu.Unlock()
	old.release()
}

// open opens the newest checkpoint, and lists the commits after it. Once it has returned, canceling ctx doesn't affect
// the generation, but Close does. The caller releases the generation.
func (x *Index) open(ctx context.Context, old *generation) (*generation, []deltalog.CommitFile, error) {
	gaps := x.gaps.Load() // before the log is read
	began := time.Now()
	var head *deltalog.Head
	if old == nil { // otherwise the head's listing may be the one that has become wrong
		head = x.o.Head()
	}
	reading, cancel := context.WithCancel(host.Detach(host.Shared(ctx, x.life))) // later callers read these files, too
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	parts, err := x.log.PartsAfterHead(reading, head)
	if err != nil {
		return nil, nil, cmp.Or(ctx.Err(), err)
	}
	closing := &deltalog.Parts{Checkpoint: parts.Checkpoint} // the list of commits need not stay in memory
	g := x.newGeneration(parts, context.AfterFunc(x.life, func() { closing.Close() }))
	g.gaps.Store(gaps)
	if g.stored != nil {
		g.stored.expectFetches(began)
	}
	return g, parts.Commits, nil
}
