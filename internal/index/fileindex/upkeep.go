package fileindex

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/schema"
)

// This file has the work in the background. It only affects speed, so its failures aren't reported.

// A generation is rebuilt after minChangesToRebuild changes, and after changes of this share of its files, as a
// divisor. So the cost of rebuilding for each change doesn't depend on the size of the table.
const rebuildShare = 8

// minChangesToRebuild is a variable, so that tests can lower it.
var minChangesToRebuild int64 = 10_000

// startUpkeep starts the work that a generation needs, unless such work is under way.
func (x *Index) startUpkeep(g *generation) {
	if !x.needsRebuild(g) && g.nextTree(treeUses) == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current != g || x.upkeep != nil {
		return
	}
	done := make(chan struct{})
	x.upkeep = done
	g.refs.Add(1)
	go func() {
		defer close(done)
		x.keepUp(g)
		g.release()
		x.settle()
		x.mu.Lock()
		defer x.mu.Unlock()
		x.upkeep = nil
	}()
}

// Wait returns when the current upkeep has ended.
func (x *Index) Wait() {
	x.mu.Lock()
	done := x.upkeep
	x.mu.Unlock()
	if done != nil {
		<-done
	}
}

func (x *Index) keepUp(g *generation) {
	defer x.survivePanic(g)
	g.buildTrees(x.life, treeUses)
	if !x.needsRebuild(g) {
		return
	}
	g.resetChanges() // if this attempt fails, the next one follows after as many changes
	defer g.backOff(time.Now())
	switch {
	case g.overflowsForIdleColumns():
		_, _ = x.replace(x.life, g, ifNotOlder, g.layoutsInUse()...)
	case g.hasNewerCheckpoint(x.life):
		_, _ = x.replace(x.life, g, ifReached, g.layoutsInUse()...)
	}
}

// inBackground starts some work for a generation, beside its upkeep.
func (x *Index) inBackground(g *generation, work func(context.Context)) {
	run := func() {
		defer x.survivePanic(g)
		work(x.life)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.life.Err() != nil { // Close may be waiting already, and the work ends at once
		go run()
		return
	}
	x.others.Go(run)
}

// survivePanic is deferred by work in the background. A bug must not end the caller's program, and the log has the same
// answers.
func (x *Index) survivePanic(g *generation) {
	if recover() != nil {
		x.abandon(g, errPanicked, retryAfter)
	}
}

// overflows reports whether some commits didn't fit.
func (g *generation) overflows() bool { return len(g.recent.view.Load().overflow) > 0 }

// overflowsForIdleColumns reports whether commits have overflowed for columns that have become idle since. A successor
// without these has room for more commits, even if its checkpoint is the same.
func (g *generation) overflowsForIdleColumns() bool {
	return g.overflows() && g.idleBytes() > g.limit/rebuildShare
}

// hasNewerCheckpoint reports whether the log has a file of a later checkpoint. A listing costs far less than opening
// the same large checkpoint again.
func (g *generation) hasNewerCheckpoint(ctx context.Context) bool {
	from := strings.TrimSuffix(deltalog.CommitName(g.base+1), ".json")
	for e, err := range g.log.Guarded().List(ctx, deltalog.Dir, from) {
		if err != nil {
			return false
		}
		if name, ok := checkpoint.ParseName(path.Base(e.Name)); ok && name.Version > g.base {
			return true
		}
	}
	return false
}

// needsRebuild reports whether a newer checkpoint would pay off: many files have changed, the changes have taken a
// share of their room, or selections have to read an overflow.
func (g *generation) needsRebuild() bool {
	v := g.recent.view.Load()
	changes := int64(v.changes) - g.knownChanges.Load()
	growth := v.weight - g.knownWeight.Load()
	return changes > max(minChangesToRebuild, g.storedFiles()/rebuildShare) ||
		growth > max(g.tail().Room/rebuildShare, g.slack()) ||
		len(v.overflow) > 0 && !g.backingOff()
}

// backoffFactor is how many times longer than an attempt to find a successor the pause after it is. A larger one would
// delay the recovery from an overflow.
const backoffFactor = 4

// backOff notes the end of an attempt. An overflow stays, so each selection would otherwise start the next one.
func (g *generation) backOff(began time.Time) {
	g.backoffEnds.Store(new(time.Now().Add(backoffFactor * time.Since(began))))
}

func (g *generation) backingOff() bool {
	ends := g.backoffEnds.Load()
	return ends != nil && time.Now().Before(*ends)
}

func (g *generation) resetChanges() {
	v := g.recent.view.Load()
	g.knownChanges.Store(int64(v.changes))
	g.knownWeight.Store(v.weight)
}

// warmUp prepares a generation to take over from one that can still answer, so that no caller notices the change. It
// decodes some columns, and reads the listed commits and those that arrive meanwhile.
func (g *generation) warmUp(
	ctx context.Context, old *generation, commits []deltalog.CommitFile, layouts []*colstats.Layout,
) error {
	old.successor.Store(g)
	defer old.successor.Store(nil)
	if g.stored != nil {
		for _, layout := range layouts {
			if _, err := g.stored.columnsFor(ctx, layout, g.roomForColumns); err != nil && err != errTooLarge {
				return err
			}
		}
	}
	if err := g.readListed(ctx, commits, layouts); err != nil {
		return err
	}
	g.buildTrees(ctx, 0)
	const rounds = 4 // each is shorter than the one before, and callers read the rest
	for range rounds {
		if err := g.readUpTo(ctx, old.recent.version(), maxBehind, layouts); err != nil {
			return err
		}
	}
	g.shrink()
	return nil
}

// layoutsInUse returns the columns that programs have used, in a layout for each schema. After an
// overflow, it leaves out the idle ones.
func (g *generation) layoutsInUse() []*colstats.Layout {
	layouts := map[*schema.Table]*colstats.Layout{}
	var listed decoded
	for c := range g.columns() {
		unused := c.uses.Load() == 0 || g.overflows() && c.isIdle(g.selections.Load())
		if unused || listed.column(c.layout, c.demand) != nil {
			continue
		}
		listed.columns = append(listed.columns, c)
		table := c.layout.Table
		if layouts[table] == nil {
			layouts[table] = &colstats.Layout{Table: table}
		}
		addDemand(layouts[table], c.layout.Demands[c.demand])
	}
	return slices.Collect(maps.Values(layouts))
}

// addDemand adds a demand to a layout, which has each column once.
func addDemand(layout *colstats.Layout, demand colstats.Demand) {
	for i := range layout.Demands {
		if d := &layout.Demands[i]; d.Column == demand.Column {
			d.Bounds = d.Bounds || demand.Bounds
			d.Nulls = d.Nulls || demand.Nulls
			return
		}
	}
	layout.Demands = append(layout.Demands, demand)
}
