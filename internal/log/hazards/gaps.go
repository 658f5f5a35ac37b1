package hazards

import (
	"context"
	"iter"
	"slices"
	"sort"
	"time"
)

// A gap is some consecutive versions whose commits nobody has read.
type gap struct {
	first, last int64
	skipped     time.Time // when all of them were known to exist, by the machine's clock
	stamp       time.Time // no commit of them has a later timestamp
	opening     bool      // they are from before the program opened the table
	floor       int64     // no search for VACUUMs reads an earlier version
}

// reaches reports whether a commit of the gap may have been made after some time.
func (g gap) reaches(t time.Time) bool {
	return g.skipped.After(t) && latest(g.stamp.UnixMilli()) >= t.UnixMilli()
}

// latest returns the last millisecond that a timestamp may stand for. S3 and Azure cut times to whole seconds.
func latest(timestamp int64) int64 {
	const second = 1000
	if timestamp%second == 0 {
		return timestamp + second - 1
	}
	return timestamp
}

// addGap makes a gap of the unknown versions up to one with a timestamp, which may be nil. The caller holds mu.
func (r *Record) addGap(version int64, timestamp *int64) {
	if version < r.next {
		return
	}
	now := time.Now()
	g := gap{first: r.next, last: version, skipped: now, stamp: now}
	if timestamp != nil {
		g.stamp = time.UnixMilli(*timestamp)
	}
	if r.next == 0 { // the log has just been opened, by whatever call
		g.floor = version + 1 - searchedBack
	}
	r.next = version + 1
	r.gaps = append(r.gaps, g)
	// A search for VACUUMs reads few commits of this age, so old gaps become one. That keeps their number bounded.
	for len(r.gaps) > 1 && now.Sub(r.gaps[1].skipped) > usualSweep {
		r.gaps[1].first = r.gaps[0].first
		r.gaps[1].floor = r.gaps[0].floor
		r.gaps = r.gaps[1:]
	}
}

// fill marks the version of a commit as seen, and reports whether it wasn't before. It returns the earliest time at
// which the commit is known to have existed. The caller holds mu.
func (r *Record) fill(c *Commit) (existed time.Time, isNew bool) {
	if c.Version >= r.next {
		r.addGap(c.Version-1, new(c.Timestamp))
		r.next = c.Version + 1
		return time.Now(), true
	}
	i := r.gapUpTo(c.Version)
	if i < 0 || r.gaps[i].last < c.Version {
		return time.Time{}, false
	}
	whole := r.gaps[i]
	before, after := whole, whole
	before.last = c.Version - 1
	before.stamp = time.UnixMilli(c.Timestamp)
	after.first = c.Version + 1
	rest := slices.DeleteFunc([]gap{before, after}, func(g gap) bool { return g.last < g.first })
	r.gaps = slices.Replace(r.gaps, i, i+1, rest...)
	return whole.skipped, true
}

// gapUpTo returns the position of the last gap that begins at a version or earlier, or -1. The caller holds mu.
func (r *Record) gapUpTo(version int64) int {
	return sort.Search(len(r.gaps), func(i int) bool { return r.gaps[i].first > version }) - 1
}

// lastGap returns the newest unseen versions up to a given one, or false if all have been seen.
func (r *Record) lastGap(version int64) (gap, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addGap(version, nil) // invariant 2
	i := r.gapUpTo(version)
	if i < 0 {
		return gap{}, false
	}
	g := r.gaps[i]
	g.last = min(g.last, version)
	return g, true
}

// Skipped reports whether the program has skipped commits up to a version after some time, and hasn't read them since.
// Unlike [Record.Misses], it doesn't rely on the store's clock.
func (r *Record) Skipped(since time.Time, version int64) bool {
	g, ok := r.lastGap(version)
	return ok && !g.opening && g.skipped.After(since)
}

// Misses reports whether an unseen commit up to a version may have been made after some time.
func (r *Record) Misses(since time.Time, version int64) bool {
	g, ok := r.lastGap(version)
	return ok && g.reaches(since)
}

// unseenWhile returns a source of the unseen versions from a given one down, for as long as their gaps are wanted.
func (r *Record) unseenWhile(version int64, wanted func(gap) bool) func(context.Context) iter.Seq2[int64, error] {
	return func(context.Context) iter.Seq2[int64, error] {
		return func(yield func(int64, error) bool) {
			g, ok := r.lastGap(version)
			for ok && wanted(g) && yield(g.last, nil) {
				g, ok = r.lastGap(g.last - 1)
			}
		}
	}
}
