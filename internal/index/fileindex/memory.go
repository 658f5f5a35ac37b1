package fileindex

import (
	"iter"

	"github.com/deltaskip/deltaskip/internal/log/backlog"
)

// bytesPerEntry is about how much memory an entry of a map takes, or a [file] without its line.
const bytesPerEntry = backlog.EntryBytes

// slackShare is the share of the limit, as a divisor, below which freeing or using memory isn't worth any work.
const slackShare = 64

func (g *generation) slack() int64 { return g.limit / slackShare }

// A usage is the memory of a generation, in bytes.
type usage struct {
	needed int64 // what the recent commits did, their newest lines, the columns, and the checkpoint's own
	cold   int64 // the part of needed that the cold columns of segments take
	trees  int64
	lines  int64 // the other lines of the recent commits
	cache  int64

	searched int64 // the lines, needed or not, that a selection has seen
}

func (u usage) total() int64 { return u.needed + u.trees + u.lines + u.cache }

// adds returns the bytes of the whole adds that are cheap to evict. Lines that no selection has seen are not: the
// next one decodes them all, which would take a request for each commit.
func (u usage) adds() int64 { return u.searched + u.cache }

// markSearched notes that selections have seen all lines so far.
func (g *generation) markSearched() { g.searchedLineBytes.Store(g.recent.view.Load().appliedLineBytes) }

// unsearchedBytes returns the bytes of the newest lines of a view, which no selection has seen.
func (g *generation) unsearchedBytes(v *view) int64 {
	applied := max(v.appliedLineBytes-g.searchedLineBytes.Load(), 0)
	return min(applied, v.lineBytes)
}

func (g *generation) usage() usage {
	v := g.recent.view.Load()
	newest := min(v.lineBytes, g.slack()) // without them, no segments could be merged
	u := usage{needed: v.bytes + newest + g.earlyBytes.Load(), lines: v.lineBytes - newest}
	u.searched = v.lineBytes - g.unsearchedBytes(v)
	if s := g.stored; s != nil {
		u.cache = s.cache.bytes()
		u.needed += s.checkpoint.KeptBytes()
		u.addColumns(s.facts.columns(), 0)
		if sources := s.sources.Load(); sources != nil {
			u.needed += sources.bytes
		}
	}
	for _, s := range v.segments {
		columns := s.facts.columns()
		u.addColumns(columns, coldBelow(columns))
	}
	return u
}

// addColumns counts some columns. Those with fewer than leastUses are cold.
func (u *usage) addColumns(columns []*column, leastUses int64) {
	for _, column := range columns {
		c := column.facts.Load()
		u.needed += c.Bytes()
		if column.uses.Load() < leastUses {
			u.cold += c.Bytes()
		}
		u.trees += c.TreeBytes()
	}
}

// idleBytes returns what the idle columns take, without their trees.
func (g *generation) idleBytes() (bytes int64) {
	selections := g.selections.Load()
	for column := range g.columns() {
		if column.isIdle(selections) {
			bytes += column.facts.Load().Bytes()
		}
	}
	return bytes
}

func (g *generation) dropIdleColumns() {
	selections := g.selections.Load()
	isIdle := func(c *column) bool { return c.isIdle(selections) }
	if g.stored != nil {
		g.stored.facts.dropColumnsIf(isIdle)
	}
	for _, s := range g.recent.view.Load().segments {
		s.facts.dropColumnsIf(isIdle)
	}
}

// columns yields all columns, beginning with the checkpoint's.
func (g *generation) columns() iter.Seq[*column] {
	return func(yield func(*column) bool) {
		if g.stored != nil && !g.stored.facts.eachColumn(yield) {
			return
		}
		for _, s := range g.recent.view.Load().segments {
			if !s.facts.eachColumn(yield) {
				return
			}
		}
	}
}

func (f *facts) eachColumn(yield func(*column) bool) bool {
	for _, c := range f.columns() {
		if !yield(c) {
			return false
		}
	}
	return true
}

// roomForColumns returns the bytes that more columns may take. They displace trees and whole adds.
func (g *generation) roomForColumns() int64 { return g.limit - g.usage().needed }

// spare returns the bytes that are free, or taken by whole adds.
func (g *generation) spare() int64 {
	u := g.usage()
	return g.limit - u.needed - u.trees
}

// columnShare is the share of the limit, as a divisor, that commits leave to the columns of a checkpoint. The first
// selection decodes these after the commits were read.
const columnShare = 4

// roomForCommits returns the weight that further commits may have. They displace trees and whole adds. For idle
// columns, see [generation.makeRoom].
func (g *generation) roomForCommits() int64 {
	room := g.roomForColumns() - 2*g.slack() // for their newest lines, and their bounds
	if g.stored != nil && g.stored.sources.Load() == nil {
		room -= g.limit / columnShare
	}
	return room
}

// tail describes the commits of the generation for the schedule of checkpoints.
func (g *generation) tail() backlog.Tail {
	v := g.recent.view.Load()
	room := v.bytes + g.roomForCommits() + g.idleBytes()
	return backlog.Tail{Checkpoint: g.base, Version: v.head.Version, Weight: v.weight, Room: room}
}

// roomForAdds returns the bytes that whole adds may take. They yield to a successor, so that both generations together
// take little more than one.
func (g *generation) roomForAdds() int64 {
	if next := g.successor.Load(); next != nil {
		return g.spare() - next.usage().total()
	}
	return g.spare()
}

// shrinkLines fits the lines of the recent commits into their room, and leaves the slack for the next ones. Removed
// files go first, because that costs the newest versions no request.
func (g *generation) shrinkLines() {
	if g.recent.view.Load().mostlyRemoved() {
		g.recent.forgetRemoved(keptVersions)
	}
	g.recent.dropLines(max(g.roomForAdds(), g.slack()))
}

// makeRoom reports whether a commit of some weight fits. It frees idle columns for that, but none that is in use.
//
// Without a checkpoint, a forgotten file leaves nothing behind, so keeping fewer versions may prevent an overflow for
// good. With one, that would only delay it, and transactions that have just begun would have to scan.
func (g *generation) makeRoom(weight int64) bool {
	if weight <= g.roomForCommits() {
		return true
	}
	g.dropIdleColumns()
	for kept := int64(keptVersions); weight > max(g.roomForCommits(), 0); kept /= 2 {
		if g.stored != nil || kept == 0 || !g.recent.view.Load().mostlyRemoved() {
			return false
		}
		g.recent.forgetRemoved(kept)
	}
	return true
}

// shrink frees memory until the generation is within its limit. It frees first what costs least to be without: cached
// adds of the checkpoint, then the lines of the recent commits, the trees, and the checkpoint's columns.
//
// If the columns alone are too large, the cold ones of the segments go before all that. Otherwise, one unusual query
// would displace what all others use.
func (g *generation) shrink() {
	u := g.usage()
	if u.needed > g.limit {
		for _, s := range g.recent.view.Load().segments {
			s.facts.dropColdColumns()
		}
	}
	if u.cache+u.lines <= g.roomForAdds() {
		return
	}
	if g.stored != nil {
		g.stored.cache.shrinkTo(g.roomForAdds() - u.lines)
	}
	if u.lines > g.roomForAdds() {
		g.shrinkLines()
	}
	g.dropTrees()
	if g.tooLarge() && g.stored != nil {
		g.stored.streaming.Store(retryAfter)
		g.stored.facts.dropColumns()
	}
}

// tooLarge reports whether the generation exceeds its limit after shrink, for example by its checkpoint's footers.
// Cold columns don't count: a selection may have just decoded them, and calls shrink when it ends.
func (g *generation) tooLarge() bool { return g.usage().exceeds(g.limit) }

func (u usage) exceeds(limit int64) bool { return u.needed-u.cold > limit }
