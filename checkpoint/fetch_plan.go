package checkpoint

import (
	"context"
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A leafSet says which leaves of some adds are read.
type leafSet int

const (
	addLeaves   leafSet = iota // all that make up an add
	textLeaves                 // stats
	fieldLeaves                // those of fetchMode.fields
)

// A fetchMode says how adds are fetched. The zero value is the cheapest way to whole adds, and nearly always enough.
type fetchMode struct {
	leaves       leafSet
	fields       storedadds.Fields // for fieldLeaves
	identities   bool              // for fieldLeaves: also read the path, and the location of the deletion vector
	withStruct   bool              // read stats_parsed, even if the row group has statistics as text
	withoutIndex bool              // find the pages by their headers
}

// A fetchPlan says where some leaves of the adds of a row group are. It is safe for concurrent use.
type fetchPlan struct {
	leaves leafSet
	root   *leaf.Node   // the columns to read
	chunks []leaf.Chunk // in the order of a rowReader's cursors
	// requiredText is add.stats if the plan leaves out leaves of stats_parsed. An add that has only this struct then
	// needs another plan.
	requiredText *leaf.Node
	bytes        int64       // memory of the plan
	hasKept      atomic.Bool // see [fetchTask.keepTinyChunks]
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

// planFetches sets the plans of row groups. The page indexes that are missing take one round trip together.
func planFetches(ctx context.Context, groups []*fetchTask, mode fetchMode) error {
	planners, ctx := errgroup.WithContext(ctx)
	planners.SetLimit(ahead.Requests)
	for _, g := range groups {
		if g.plan = g.c.plans.get(planKey{g.rowGroup, mode}); g.plan != nil {
			continue
		}
		planners.Go(func() (err error) {
			g.plan, err = g.rowGroup.plan(ctx, mode)
			return err
		})
	}
	return planners.Wait()
}

// plan is newPlan, unless the checkpoint has kept the result.
func (g rowGroup) plan(ctx context.Context, mode fetchMode) (plan *fetchPlan, err error) {
	k := planKey{g, mode}
	if plan = k.c.plans.get(k); plan != nil {
		return plan, nil
	}
	defer k.file.recovered(&err)
	if plan, err = k.newPlan(ctx); err != nil {
		return nil, k.file.fail(k.group, nil, err)
	}
	k.c.plans.put(k, plan)
	return plan, nil
}

// newPlan chooses the columns of a row group, and reads their page indexes.
func (k planKey) newPlan(ctx context.Context) (*fetchPlan, error) {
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
	for i := range plan.chunks {
		// Bookmarks pay for whole adds, which transactions select again and again. Our own pages are small, and our
		// encoder of Snappy makes no fragments.
		if k.leaves == addLeaves && !k.file.isOwn() {
			k.c.marks.Attach(k.file.File, &plan.chunks[i])
		}
		plan.chunks[i].ShareRowCounts()
		plan.bytes += plan.chunks[i].Memory()
	}
	return plan, nil
}

// chooseColumns returns a plan without chunks. It leaves out the fields that no add of the row group has. Maps stay,
// because only their levels show whether they are null or empty.
func (k planKey) chooseColumns() *fetchPlan {
	add := k.file.trustedColumns("add")
	if k.leaves == fieldLeaves {
		return &fetchPlan{leaves: k.leaves, root: k.chooseFields(add)}
	}
	path, text := add.Child("path"), add.Child("stats")
	isUnwanted := func(n *leaf.Node) bool {
		if k.leaves == addLeaves {
			return parsedTwin(n)
		}
		return n != text
	}
	isEmpty := func(n *leaf.Node) bool { return n != text && n != path && k.values(n) == 0 }
	root := without(add, func(n *leaf.Node) bool { return isUnwanted(n) || isEmpty(n) })
	plan := &fetchPlan{leaves: k.leaves, root: root}
	if k.leaves == addLeaves {
		k.chooseStatistics(plan, add)
	}
	return plan
}

// chooseStatistics adds the leaves of stats_parsed that a plan for whole adds needs.
func (k planKey) chooseStatistics(plan *fetchPlan, add *leaf.Node) {
	text, parsed := add.Child("stats"), add.Child("stats_parsed")
	if parsed == nil {
		return
	}
	texts, adds := k.values(text), k.values(add.Child("path"))
	if k.withStruct || !text.FlatLeaf() || texts >= 0 && texts <= adds/2 {
		plan.root.Children = append(plan.root.Children, parsed)
		return
	}
	plan.requiredText = text
	// The level of any leaf shows whether an add without a text has a struct. The footer often can't show that every
	// add has a text: Spark omits the null count of long strings.
	if records := parsed.Child("numRecords"); records.FlatLeaf() && (texts < 0 || texts != adds) {
		plan.root.Children = append(plan.root.Children, onlyNumRecords(parsed))
	}
}

func onlyNumRecords(parsed *leaf.Node) *leaf.Node {
	records := parsed.Child("numRecords")
	return without(parsed, func(n *leaf.Node) bool { return n != records })
}

// values returns how many rows have a value of a flat leaf, or -1 if the footer doesn't show that.
func (g rowGroup) values(n *leaf.Node) int64 {
	if !n.FlatLeaf() {
		return -1
	}
	chunks, err := g.file.Chunks(g.group, n)
	if err != nil || chunks[0].Nulls < 0 { // the reader reports the error
		return -1
	}
	return chunks[0].Entries - chunks[0].Nulls
}

// locateByIndex finds the pages of the chunks that have a valid offset index.
func (p *parquetFile) locateByIndex(ctx context.Context, chunks []leaf.Chunk) error {
	file := p.File
	if p.remote != nil {
		var indexes []ahead.Range
		for i := range chunks {
			indexes = append(indexes, p.OffsetIndexRange(&chunks[i]))
		}
		w := ahead.NewWindow(ctx, maxIndexBytes)
		defer w.Close()
		held, err := w.Fetch(ctx, p.remote, indexes)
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

// rowsBefore returns the rows that are less than end. rows must be sorted.
func rowsBefore(rows []int64, end int64) []int64 {
	n, _ := slices.BinarySearch(rows, end)
	return rows[:n]
}

// cutRows returns how many of some rows make up the next task, and the ranges of the file that they need. parts is
// as for [taskBytes].
func cutRows(chunks []leaf.Chunk, rows []int64, picks bool, parts int) (n int, ranges []ahead.Range) {
	var bytes, limit int64
	for n, needed := range newRanges(chunks, rows, picks) {
		bytes += ahead.Total(needed)
		if n == 0 {
			limit = taskBytes(chunks, bytes, parts)
		}
		if bytes > limit {
			return n, ranges
		}
		ranges = append(ranges, needed...)
	}
	return len(rows), ranges
}

// taskBytes returns how much a task may read if its first row needs the given bytes. It divides the usual size into
// some parts, as far as the dictionaries allow.
func taskBytes(chunks []leaf.Chunk, first int64, parts int) int64 {
	// Each task decodes dictionaries and some pages again, so a task must be several times as large as these.
	const growth = 4
	var dictionaries int64
	for i := range chunks {
		bytes, _ := chunks[i].DictionaryReach()
		dictionaries += bytes
	}
	usual := max(pieceBytes, min(growth*first, heldBytes))
	least := min(usual, max(first, growth*dictionaries))
	return first + max(least, usual/int64(parts))
}

// newRanges yields the indexes of rows that may need other ranges of the file than the rows before, and these ranges.
func newRanges(chunks []leaf.Chunk, rows []int64, picks bool) iter.Seq2[int, []ahead.Range] {
	return func(yield func(int, []ahead.Range) bool) {
		var needed []ahead.Range
		ends := make([]int64, len(chunks)) // the rows before these need no further page
		counters := make([]leaf.ValueCounter, len(chunks))
		listed := map[ahead.Range]bool{}
		for n := 0; n < len(rows); n++ {
			row := rows[n]
			needed = needed[:0]
			next := int64(math.MaxInt64) // no earlier row needs a further page
			for i := range chunks {
				c := &chunks[i]
				switch {
				case picks:
					needed = c.PickedRanges(needed, row, &counters[i])
				case n == 0 || c.Located() && c.Reach(row+1) > ends[i]:
					needed = c.Ranges(needed, row, row+1)
					ends[i] = c.PageEnd(row + 1)
				}
				if c.Located() {
					next = min(next, ends[i]-c.Reach(0))
				}
			}
			needed = slices.DeleteFunc(needed, func(r ahead.Range) bool { return listed[r] })
			for _, r := range needed {
				listed[r] = true
			}
			if !yield(n, needed) {
				return
			}
			skipped, _ := slices.BinarySearch(rows[n+1:], next)
			n += skipped
		}
	}
}
