package fileindex

import "iter"

// bytesPerEntry is about how much memory an entry of a map takes, or a [file] without its line.
const bytesPerEntry = 100

// slackShare is the share of the limit, as a divisor, below which freeing or using memory isn't worth any work.
const slackShare = 64

func (g *generation) slack() int64 { return g.limit / slackShare }

// A usage is the memory of a generation, in bytes.
type usage struct {
	needed int64 // what the recent commits did, their newest lines, the columns, and the checkpoint's own
	trees  int64
	lines  int64 // the other lines of the recent commits
	cache  int64
}

func (u usage) total() int64 { return u.needed + u.trees + u.lines + u.cache }

func (g *generation) usage() usage {
	v := g.recent.view.Load()
	newest := min(v.lineBytes, g.slack()) // without them, no segments could be merged
	u := usage{needed: v.bytes + newest + g.earlyBytes.Load(), lines: v.lineBytes - newest}
	if s := g.stored; s != nil {
		u.cache = s.cache.bytes()
		u.needed += s.checkpoint.Bytes()
		if sources := s.sources.Load(); sources != nil {
			u.needed += sources.bytes
		}
	}
	for _, r := range g.runs() {
		c := r.Load()
		u.needed += c.Bytes()
		if c.HasTree() {
			u.trees += c.TreeBytes()
		}
	}
	return u
}

// runs yields the runs of all columns, beginning with the checkpoint's.
func (g *generation) runs() iter.Seq2[*column, *run] {
	return func(yield func(*column, *run) bool) {
		if g.stored != nil && !g.stored.facts.eachRun(yield) {
			return
		}
		for _, s := range g.recent.view.Load().segments {
			if !s.facts.eachRun(yield) {
				return
			}
		}
	}
}

func (f *facts) eachRun(yield func(*column, *run) bool) bool {
	for _, c := range f.columns() {
		for _, r := range c.runs {
			if !yield(c, r) {
				return false
			}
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

// shrinkLines fits the lines of the recent commits into the spare memory, and leaves the slack for the next ones.
//
// Forgetting removed files costs the newest version no request. But their segments are then decoded again, so it is
// only done if they take half as much memory as all lines. The newest versions go last, because transactions that have
// just begun read them.
func (g *generation) shrinkLines() {
	room := func() int64 { return max(g.spare(), g.slack()) }
	for kept := int64(keptVersions); kept > 0; kept /= 2 {
		lines := g.recent.view.Load().lineBytes
		if lines <= room() || g.recent.deadBytes() <= lines/2 {
			break
		}
		g.recent.forgetRemoved(kept)
	}
	g.recent.dropLines(room())
}

// shrink frees memory until the generation is within its limit. It frees first what costs least to be without: cached
// adds of the checkpoint, then the lines of the recent commits, the trees, and the checkpoint's columns. It returns
// errTooLarge if the recent commits don't fit even without their lines.
func (g *generation) shrink() error {
	u := g.usage()
	if u.total() <= g.limit {
		return nil
	}
	if g.stored != nil {
		g.stored.cache.shrinkTo(g.spare() - u.lines)
	}
	if u.lines > g.spare() {
		g.shrinkLines()
	}
	for _, r := range g.runs() {
		if c := r.Load(); c.HasTree() && g.spare() < 0 {
			r.Store(c.WithoutTree())
		}
	}
	if g.roomForColumns() < 0 && g.stored != nil {
		g.stored.streaming.Store(retryAfter)
		g.stored.facts.dropColumns()
	}
	if g.roomForColumns() < 0 {
		return errTooLarge
	}
	return nil
}
