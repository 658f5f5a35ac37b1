package compaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/strays"
	"github.com/deltaskip/deltaskip/internal/run/cleanup"
	"github.com/deltaskip/deltaskip/internal/store/refusal"
)

// exclusions has what compaction leaves alone after a failure: archived, damaged or doubted files, partitions that
// can't be written, and sorts that need a temporary folder. Each plan would otherwise choose them again, and fail. The
// zero value has none. It is safe for concurrent use.
type exclusions struct {
	mu       sync.Mutex
	all      map[subject]exclusion
	changed  map[string]int32 // see changes
	ended    []string         // the partitions in which one has ended since takeEnded
	now      time.Time        // of the last call of expire, so that nothing returns during a compaction
	next     time.Time        // nothing expires before it
	report   error            // about the first exclusion since takeReport that is worth one
	reported time.Time
}

// A subject is a file, or a whole partition if the hash of the path is zero.
type subject struct {
	partition string
	path      uint64
}

// An exclusion is the time for which a subject is left alone.
type exclusion struct {
	backoff
	until time.Time
	room  int64 // the smallest files of a partition are still merged, if they have fewer bytes than this together
}

// add leaves a subject alone. Damage lasts, but an error of the store may end soon, so its pause begins short.
func (x *exclusions) add(s subject, room int64, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.all == nil {
		x.all = map[subject]exclusion{}
		x.changed = map[string]int32{}
	}
	x.changed[s.partition]++
	x.next = time.Time{}
	e, known := x.all[s]
	if isDamage(err) {
		e.pause = maxErrorPause
	}
	if e.until.After(x.now) {
		e.room = min(e.room, room)
	} else {
		e.room = room
		e.until = time.Now().Add(e.after(err))
	}
	x.all[s] = e
	if x.report == nil && (!known || time.Since(x.reported) >= maxErrorPause) {
		x.report = fmt.Errorf("compacting the table: %w", err)
		x.reported = time.Now()
	}
}

// changes returns how often an exclusion has begun or ended in a partition.
func (x *exclusions) changes(partition string) int32 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.changed[partition]
}

// has reports whether a file is left alone by itself.
func (x *exclusions) has(partition string, path uint64) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.all[subject{partition: partition, path: path}].until.After(x.now)
}

// limits reports whether a partition is left alone, apart from its smallest files.
func (x *exclusions) limits(partition string) bool { return x.has(partition, 0) }

// filter removes the files that are left alone because of their partition.
func (x *exclusions) filter(partition string, files []*file) []*file {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.all[subject{partition: partition}]
	if !e.until.After(x.now) {
		return files
	}
	slices.SortStableFunc(files, func(a, b *file) int { return cmp.Compare(a.size, b.size) })
	var bytes int64
	for i, f := range files {
		bytes += max(f.size, 0)
		if bytes >= e.room {
			return files[:i]
		}
	}
	return files
}

// expire ends each exclusion whose time is up. It forgets a subject that has not failed since its last retry.
func (x *exclusions) expire() {
	x.mu.Lock()
	defer x.mu.Unlock()
	before := x.now
	x.now = time.Now()
	if x.now.Before(x.next) {
		return
	}
	x.next = x.now.Add(maxErrorPause)
	for s, e := range x.all {
		switch {
		case e.until.After(x.now):
			if e.until.Before(x.next) {
				x.next = e.until
			}
		case e.until.After(before):
			x.changed[s.partition]++
			x.ended = append(x.ended, s.partition)
		case before.Sub(e.until) > maxErrorPause:
			delete(x.all, s)
		}
	}
}

// takeEnded returns the partitions in which an exclusion has ended since its last call.
func (x *exclusions) takeEnded() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	ended := x.ended
	x.ended = nil
	return ended
}

// takeReport returns why something was excluded since its last call. It returns nil if that was reported recently.
func (x *exclusions) takeReport() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	report := x.report
	x.report = nil
	return report
}

// exclude excludes what has made a group fail, so that the next plan has less. It returns false if the cause is
// unknown, and may affect all groups.
func (c *compactor) exclude(ctx context.Context, g *group, err error) bool {
	partition := subject{partition: g.partition}
	switch {
	case ctx.Err() != nil:
		return false
	case errors.Is(err, errNoTemp): // the log doesn't tell how much memory rows take, so halving finds what fits
		c.excluded.add(partition, g.Bytes/2, err)
		return true
	case c.findUnreadable(ctx, g):
		return true
	case refusal.Is(err):
		c.excludeRefused(g, err)
		return true
	}
	return false
}

// excludeDoubted excludes the files that a stray remove has left in doubt, and gives up their groups. It returns the
// other groups.
func (c *compactor) excludeDoubted(groups []*group, paths []string, err error) (left []*group) {
	doubted := map[string]bool{}
	for _, path := range paths {
		doubted[path] = true
	}
	for _, g := range groups {
		for _, f := range g.sources {
			if doubted[f.Path] {
				c.excluded.add(subject{partition: g.partition, path: fileindex.PathHash(f.Path)}, 0, err)
				g.failed = true
			}
		}
		if !g.failed {
			left = append(left, g)
		}
	}
	return left
}

// findDoubted makes a dry run exclude the files that the commit would.
func (c *compactor) findDoubted(ctx context.Context, groups []*group) error {
	if !c.txn.MayHaveStrays() {
		return nil
	}
	for len(groups) > 0 {
		n := c.inOneCommit(groups)
		loaded, err := c.loadSources(ctx, groups[:n], true)
		if err != nil {
			return err
		}
		var sources []*action.Add
		for _, g := range loaded {
			sources = append(sources, g.sources...)
		}
		err = c.txn.CheckReuse(ctx, sources)
		if doubt, ok := errors.AsType[*strays.Error](err); ok {
			c.excludeDoubted(loaded, doubt.Paths, err)
		} else if err != nil {
			return err
		}
		for _, g := range loaded {
			g.sources = nil
		}
		groups = groups[n:]
	}
	return nil
}

func (c *compactor) excludeRefused(g *group, err error) {
	const text = "the partition of %s is left out for now: let this user read and write its directory: %w"
	c.excluded.add(subject{partition: g.partition}, 0, fmt.Errorf(text, g.sources[0].Path, err))
	c.setbacks.refused.Store(true)
}

// isRefused excludes a group's partition if the store refuses an empty file in it. A merge would find that out only
// after reading its sources. The test begins after a refused partition, and ends with the first one that isn't.
func (c *compactor) isRefused(ctx context.Context, g *group) bool {
	if !c.setbacks.refused.Load() {
		return false
	}
	// It is named like the output, so that the same permissions apply, and a vacuum deletes it if it stays.
	name := c.files.MovedName(g.sources[0])
	store := c.table.Source.Table
	err := store.Put(ctx, name, nil)
	if refusal.Is(err) {
		c.excludeRefused(g, err)
		return true
	}
	c.setbacks.refused.Store(false)
	cleanup.Run(ctx, func(ctx context.Context) { _ = store.Delete(ctx, name) })
	return false
}

// failedPartitions returns the keys of the partitions in which a group has failed.
func failedPartitions(groups []*group) map[string]bool {
	failed := map[string]bool{}
	for _, g := range groups {
		if g.failed {
			failed[g.partition] = true
		}
	}
	return failed
}
