package fileindex

import "iter"

// bytesPerEntry is about how much memory an entry of a map takes, or a [file] without its text.
const bytesPerEntry = 100

// slackShare is the share of the limit, as a divisor, below which freeing or using memory isn't worth any work.
const slackShare = 64

// A usage is the memory of a generation, in bytes.
type usage struct {
	needed int64 // the recent commits, the columns, and the checkpoint's own
	trees  int64
	cache  int64
}

func (u usage) total() int64 { return u.needed + u.trees + u.cache }

func (g *generation) usage() usage {
	u := usage{needed: g.recent.view.Load().bytes + g.earlyBytes.Load()}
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

// roomForColumns returns the bytes that more columns may take. They displace trees and cached adds.
func (g *generation) roomForColumns() int64 { return g.limit - g.usage().needed }

// spare returns the bytes that are free, or taken by cached adds.
func (g *generation) spare() int64 {
	u := g.usage()
	return g.limit - u.needed - u.trees
}

// forgetOldVersions frees removed files, until there is some room. The newest versions go last, because transactions
// that have just begun read them.
func (g *generation) forgetOldVersions() {
	slack := g.limit / slackShare
	for kept := int64(keptVersions); g.spare() < slack && g.recent.view.Load().deadBytes > slack; kept /= 2 {
		g.recent.forgetRemoved(kept)
	}
}

// shrink frees memory until the generation is within its limit. It frees first what costs least to be without: cached
// adds, then the files of older versions, the trees, and the checkpoint's columns. It returns errTooLarge if the recent
// commits alone don't fit.
func (g *generation) shrink() error {
	if g.usage().total() <= g.limit {
		return nil
	}
	if g.stored != nil {
		g.stored.cache.shrinkTo(g.spare())
	}
	if g.spare() < 0 {
		g.forgetOldVersions()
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
