package checkpoint

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A fetchMode says how adds are fetched. The zero value is the cheapest way, and nearly always enough.
type fetchMode struct {
	withStruct   bool // read stats_parsed, even if the row group has statistics as text
	withoutIndex bool // find the pages by their headers
}

// A fetchPlan says where the whole adds of a row group are. It is immutable.
type fetchPlan struct {
	root   *leaf.Node   // the columns to read
	chunks []leaf.Chunk // in the order of a rowReader's cursors
	// requiredText is add.stats if the plan leaves out stats_parsed. An add without the text then needs another plan.
	requiredText *leaf.Node
	pageBytes    int64 // memory of one page of each leaf
	bytes        int64 // memory of the plan
}

// maxPlanBytes limits the plans that a checkpoint keeps. That is enough for 200 GB in the usual pages of a megabyte.
const maxPlanBytes = 8 << 20

// A planCache keeps plans between calls. The zero value is empty.
type planCache struct {
	mu    sync.Mutex
	plans map[planKey]*fetchPlan
	bytes int64
}

type planKey struct {
	rowGroup
	fetchMode
}

func (c *planCache) get(key planKey) *fetchPlan {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.plans[key]
}

// put keeps a plan, and evicts random ones until the rest fits.
func (c *planCache) put(key planKey, plan *fetchPlan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.plans[key] != nil {
		return
	}
	if c.plans == nil {
		c.plans = map[planKey]*fetchPlan{}
	}
	c.plans[key] = plan
	c.bytes += plan.bytes
	for key, evicted := range c.plans {
		if c.bytes <= maxPlanBytes {
			break
		}
		delete(c.plans, key)
		c.bytes -= evicted.bytes
	}
}

func (c *planCache) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// walkBytes limits the memory for finding the pages of remote chunks by their headers.
const walkBytes = 4 * streamBytes

// planFetches sets the plans of row groups. The page indexes that are missing take one round trip together.
func planFetches(ctx context.Context, groups []*fetchTask, mode fetchMode) error {
	planners, ctx := errgroup.WithContext(ctx)
	planners.SetLimit(ahead.Requests)
	memory := semaphore.NewWeighted(walkBytes)
	for _, g := range groups {
		key := planKey{g.rowGroup, mode}
		if g.plan = g.c.plans.get(key); g.plan != nil {
			continue
		}
		planners.Go(func() (err error) {
			defer recovered(g.file.name, &err)
			if g.plan, err = key.plan(ctx, memory); err != nil {
				return g.file.fail(g.group, nil, err)
			}
			g.c.plans.put(key, g.plan)
			return nil
		})
	}
	return planners.Wait()
}

// plan chooses the columns of a row group, and finds their pages.
func (k planKey) plan(ctx context.Context, memory *semaphore.Weighted) (*fetchPlan, error) {
	plan := k.chooseColumns()
	r, err := newRowReader(k.file, k.group, plan.root)
	if err != nil {
		return nil, err
	}
	for _, c := range r.cursors() {
		plan.chunks = append(plan.chunks, c.chunk)
	}
	if !k.withoutIndex {
		if err := k.file.locateByIndex(ctx, plan.chunks); err != nil {
			return nil, err
		}
	}
	if err := k.file.locateByHeaders(ctx, plan.chunks, memory); err != nil {
		return nil, err
	}
	for i := range plan.chunks {
		if !k.file.isOwn() { // our pages are small, and our encoder of Snappy makes no fragments
			k.c.marks.Attach(k.file.File, &plan.chunks[i])
		}
		plan.pageBytes += plan.chunks[i].PageBytes()
		plan.bytes += plan.chunks[i].Memory()
	}
	return plan, nil
}

// chooseColumns returns a plan without chunks. It leaves out the fields that no add of the row group has. Maps stay,
// because only their levels show whether they are null or empty.
func (k planKey) chooseColumns() *fetchPlan {
	allNull := func(n *leaf.Node) bool {
		if !n.FlatLeaf() {
			return false
		}
		chunks, err := k.file.Chunks(k.group, n)
		return err == nil && chunks[0].Nulls == chunks[0].Entries // the reader reports the error
	}
	add := k.file.believed("add")
	text := add.Child("stats")
	parsed := add.Child("stats_parsed")
	plan := &fetchPlan{}
	plan.root = without(add, func(n *leaf.Node) bool { return parsedTwin(n) || n != text && allNull(n) })
	switch {
	case parsed == nil:
	case k.withStruct || !text.FlatLeaf() || allNull(text):
		plan.root.Children = append(plan.root.Children, parsed)
	default: // the footer can't show that every add has a text: Spark omits the null count of long strings
		plan.requiredText = text
	}
	return plan
}

// locateByIndex finds the pages of the chunks that have a valid offset index.
func (p *parquetFile) locateByIndex(ctx context.Context, chunks []leaf.Chunk) error {
	file := p.File
	if p.far != nil {
		var indexes []ahead.Range
		for i := range chunks {
			indexes = append(indexes, p.OffsetIndexRange(&chunks[i]))
		}
		w := ahead.NewWindow(ctx, maxIndexBytes)
		defer w.Close()
		held, err := w.Fetch(ctx, p.far, indexes)
		if err != nil {
			return err
		}
		defer held.Release()
		file = file.Through(held)
	}
	for i := range chunks {
		if err := file.Locate(&chunks[i]); err != nil {
			return err
		}
	}
	return nil
}

// locateByHeaders finds the pages of the large chunks that aren't located yet. It downloads a remote chunk for that,
// because a request for each header would take much longer. Later reads then need only their own pages.
func (p *parquetFile) locateByHeaders(ctx context.Context, chunks []leaf.Chunk, memory *semaphore.Weighted) error {
	walks, ctx := errgroup.WithContext(ctx)
	for i := range chunks {
		c := &chunks[i]
		if c.Located() || c.Bytes <= wholeChunk {
			continue
		}
		walks.Go(func() (err error) {
			defer recovered(p.name, &err)
			if p.far == nil {
				return p.LocateByHeaders(c)
			}
			lead := min(c.Bytes, streamBytes)
			if err := memory.Acquire(ctx, lead); err != nil {
				return err
			}
			defer memory.Release(lead)
			w := ahead.NewWindow(ctx, 0)
			defer w.Close()
			stream := w.Stream(p.far, ahead.Range{Offset: c.Offset, Bytes: c.Bytes}, lead)
			return p.Through(stream).LocateByHeaders(c)
		})
	}
	return walks.Wait()
}

// cut returns how many of some adds make up the next task, and the ranges of the file that they need.
func (f *fetchPlan) cut(adds []wantedAdd, picks bool) (n int, ranges []ahead.Range) {
	// Each task reads dictionaries and some pages again, so a task must be several times as large as these.
	const growth = 4
	var bytes, limit int64
	var needed []ahead.Range
	ends := make([]int64, len(f.chunks)) // the rows before these need no further page
	listed := map[ahead.Range]bool{}
	for n, add := range adds {
		needed = needed[:0]
		for i := range f.chunks {
			switch c := &f.chunks[i]; {
			case picks:
				needed = c.PickedRanges(needed, add.row)
			case n == 0 || c.Located() && c.Reach(add.row+1) > ends[i]:
				needed = c.Ranges(needed, add.row, add.row+1)
				ends[i] = c.PageEnd(add.row + 1)
			}
		}
		needed = slices.DeleteFunc(needed, func(r ahead.Range) bool { return listed[r] })
		bytes += ahead.Total(needed)
		if n == 0 {
			limit = bytes + max(pieceBytes, min(growth*bytes, heldBytes))
		}
		if bytes > limit {
			return n, ranges
		}
		for _, r := range needed {
			listed[r] = true
		}
		ranges = append(ranges, needed...)
	}
	return len(adds), ranges
}
