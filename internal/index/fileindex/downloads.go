package fileindex

import (
	"context"
	"fmt"
	"math"
	"sync"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/store/caching"
)

// Selections fetch the pages of their adds, and a busy index needs all pages of its checkpoint again and again. This
// file lets them cross the network once, or tells the operator why they can't.

// pageFiles is about how many adds share a page.
const pageFiles = 256

// touched has the pages of a checkpoint that selections have read. It is safe for concurrent use.
type touched struct {
	mu    sync.Mutex
	pages []uint64
}

func (t *touched) init(mostFiles int) { t.pages = bitset.New(mostFiles/pageFiles + 1) }

// note marks the pages of the files at some positions.
func (t *touched) note(files []int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, file := range files {
		if page := file / pageFiles; page < 64*len(t.pages) {
			bitset.Set(t.pages, page)
		}
	}
}

// coversMost reports whether selections have read over half of the pages of some number of files.
func (t *touched) coversMost(files int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return 2*int64(bitset.Count(t.pages))*pageFiles > files
}

// cacheBytes returns the limit of the log's disk cache, or 0 if it has none.
func (x *Index) cacheBytes() int64 { return caching.Limit(x.log.SharedState().Cached(x.log.Guarded())) }

// fetchGroup selections with a cold cache keep a line of 1 Gbit/s busy for about a second.
const fetchGroup = 512

// mostFetching returns how many selections may fetch adds of a checkpoint together. They share pages, but all wait for
// the last page, and only then begin to commit. If the disk keeps the pages, they share them anyway. Then smaller
// groups let the first ones commit while the others download.
func (x *Index) mostFetching(c *checkpoint.Checkpoint) int64 {
	if size, _ := c.Traffic(); size > x.cacheBytes() {
		return math.MaxInt64
	}
	return fetchGroup
}

// prefetch downloads what selections need of a successor's checkpoint to the disk cache, if they have read most of the
// old one. Otherwise they would all wait for it after the switch. It gives way to a caller that needs a new generation,
// and to an overflow, which costs more.
func (x *Index) prefetch(ctx context.Context, old, g *generation, layouts []*colstats.Layout) {
	if old.stored == nil || g.stored == nil || !old.stored.touched.coversMost(old.storedFiles()) {
		return
	}
	room := x.cacheBytes() / 2 // the old checkpoint is still in use
	goOn := func() bool { return x.replacing.Load() == 1 && !old.overflows() }
	g.stored.checkpoint.Prefetch(ctx, layouts, room, goOn)
}

const (
	// wastefulDownloads is how many times its size selections may download of a checkpoint before the warning, apart
	// from loading columns. With a cache that has room, they stay below that, even if their first requests overlap.
	wastefulDownloads = 2
	// cacheFactor is the room that a cache needs, in checkpoints: the one in use, the next one, and room for evictions.
	cacheFactor = 2.5
)

// warnOfDownloads says once that the index keeps downloading its checkpoint.
func (x *Index) warnOfDownloads(g *generation) {
	if g.stored == nil || x.o.Warn == nil || x.warned.Load() {
		return
	}
	size, downloaded := g.stored.checkpoint.Traffic()
	if downloaded <= (wastefulDownloads+g.stored.loads.Load())*size || x.warned.Swap(true) {
		return
	}
	mib := func(bytes int64) int64 { return (bytes + 1<<20 - 1) >> 20 }
	needed := mib(int64(cacheFactor * float64(size)))
	remedy := fmt.Sprintf("Give the log a disk cache of %d MiB: set Options.CacheDir and MaxDiskBytes of a table, or "+
		"wrap the store in diskcache.New", needed)
	if limit := x.cacheBytes(); limit > 0 {
		remedy = fmt.Sprintf("The disk cache has a limit of %d MiB, and needs %d MiB for this log alone: "+
			"raise MaxDiskBytes of a table or diskcache.Options.Bytes, and check that the volume has room",
			mib(limit), needed)
	}
	// The count lacks the neighbors that a cache requests with each page.
	x.o.Warn(fmt.Sprintf("selections keep downloading the checkpoint: %d MiB or more, although it has only %d MiB. %s",
		mib(downloaded), mib(size), remedy))
}
