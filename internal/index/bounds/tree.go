package bounds

import (
	"context"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

const (
	// fanOut is how many files or hulls a hull covers.
	fanOut = 32
	// topHulls limits the last level. Testing that many hulls costs less than making a batch for one more level.
	topHulls = 512
	// minTreeFiles is the number of files from which on a search is faster than a scan.
	minTreeFiles = 4096
)

// A tree has hulls over the files of a column, in the order of their lower bounds. If memory is short, it covers only
// the first chunks, and each search scans the others.
type tree struct {
	bytes int64
	order []int32 // the files
	// Hull i of levels[0] covers the i-th group of fanOut files in order. Each further level covers the level before it
	// in the same way. The last one has at most topHulls hulls.
	// There is no level if the hulls exceed Arrow's offsets.
	levels []*Column
}

// TreeBytes returns about how much memory the column's tree takes, or 0 if it has none.
func (c *Chunked) TreeBytes() int64 {
	if c.tree == nil {
		return 0
	}
	return c.tree.bytes
}

// NeedsTree reports whether the column has no tree, and one of at most room bytes would make searches faster.
func (c *Chunked) NeedsTree(room int64) bool {
	if c.tree != nil || c.n < minTreeFiles {
		return false
	}
	covered, _ := c.fitting(room)
	return covered.n >= minTreeFiles && slices.ContainsFunc(covered.chunks, (*Column).hasBounds)
}

// fitting returns the first chunks, as many as a tree of room bytes can cover, and the size of that tree.
func (c *Chunked) fitting(room int64) (covered *Chunked, bytes int64) {
	for i, chunk := range c.chunks {
		if bytes+chunk.treeBytes() > room {
			return Join(c.chunks[:i]...), bytes
		}
		bytes += chunk.treeBytes()
	}
	return c, bytes
}

// treeBytes returns the share of a chunk in the memory of a tree.
func (c *Column) treeBytes() int64 {
	plain := c.Bytes()
	if c.codes != nil { // hulls have none
		plain = c.expandedBytes
	}
	return 4*int64(c.n) + plain/(fanOut-1)
}

// WithoutTree returns the column without its tree.
func (c *Chunked) WithoutTree() *Chunked {
	plain := *c
	plain.tree = nil
	return &plain
}

// WithTree returns a column that needs a tree, with one. That takes about as long as a hundred or two scans. It fails
// only if ctx ends, or a worker panics.
func (c *Chunked) WithTree(ctx context.Context, room int64, workers int) (*Chunked, error) {
	covered, bytes := c.fitting(room)
	order, err := covered.byLowerBound(ctx, workers)
	if err != nil {
		return nil, err
	}
	level, err := covered.lowestHulls(ctx, workers, order)
	if err != nil {
		return nil, err
	}
	searchable := *c
	searchable.tree = &tree{order: order, levels: levelsFrom(level), bytes: bytes}
	return &searchable, nil
}

// levelsFrom returns the levels of a tree, given the first one or nil.
func levelsFrom(level *Column) (levels []*Column) {
	if level == nil {
		return nil
	}
	level.lower.trim()
	level.upper.trim()
	for ; level.n > topHulls; level = level.hulls() {
		levels = append(levels, level)
	}
	level.prepareScans() // each search tests all of them
	return append(levels, level)
}

// slabFiles is how many files are gathered at once for their hulls. It bounds the temporary memory.
const slabFiles = 1024 * fanOut

// lowestHulls returns the first level of a tree, or nil if its bounds are too long.
func (c *Chunked) lowestHulls(ctx context.Context, workers int, order []int32) (*Column, error) {
	hullsOf := func(_ context.Context, slab []int32) (*Column, error) {
		if files := c.reordered(slab); files != nil {
			return files.withoutNaNBounds().hulls(), nil
		}
		return nil, nil
	}
	var parts []*Column
	slabs := slices.Collect(slices.Chunk(order, slabFiles))
	for hulls, err := range ordered.Map(ctx, workers, ordered.Items(slabs), hullsOf, nil) {
		if hulls == nil {
			return nil, err
		}
		parts = append(parts, hulls)
	}
	if err := ctx.Err(); err != nil { // a level that lacks hulls would hide their files
		return nil, err
	}
	return concat(parts), nil
}

// withoutNaNBounds returns the column with unknown bounds in place of NaN. Facts allow NaN only as both bounds, and a
// hull might get it as one.
func (c *Column) withoutNaNBounds() *Column {
	if !c.hasBounds() || !arrow.IsFloating(c.upper.typ.ID()) {
		return c
	}
	key, _ := c.upper.sortKeys()
	nan := boxes.FloatKey(math.NaN())
	ranges := *c
	ranges.bounded = bitset.New(c.rows())
	for row := range c.rows() {
		bitset.SetIf(ranges.bounded, row, bitset.Has(c.bounded, row) && key(row) != nan)
	}
	return &ranges
}

// hulls returns the hull of each group of fanOut files (invariant 1).
func (c *Column) hulls() *Column {
	n := (c.n + fanOut - 1) / fanOut
	h := &Column{n: n, bounded: bitset.New(n), noNull: bitset.New(n), allNull: bitset.New(n), mayNaN: bitset.New(n)}
	least := make([]int32, n)    // by hull: the row with the least lower bound
	greatest := make([]int32, n) // and the row with the greatest upper bound
	lowerLess := c.lower.less()
	upperLess := c.upper.less()
	for i := range n {
		var hasValues, hasNulls, unbounded bool
		for file := i * fanOut; file < min((i+1)*fanOut, c.n); file++ {
			row := c.row(file)
			hasNulls = hasNulls || !bitset.Has(c.noNull, row)
			bitset.SetIf(h.mayNaN, i, bitset.Has(c.mayNaN, row))
			if bitset.Has(c.allNull, row) { // it has no value that the bounds must include
				continue
			}
			unbounded = unbounded || !bitset.Has(c.bounded, row)
			if !hasValues || lowerLess(row, int(least[i])) {
				least[i] = int32(row)
			}
			if !hasValues || upperLess(int(greatest[i]), row) {
				greatest[i] = int32(row)
			}
			hasValues = true
		}
		bitset.SetIf(h.bounded, i, hasValues && !unbounded)
		bitset.SetIf(h.noNull, i, !hasNulls)
		bitset.SetIf(h.allNull, i, !hasValues)
	}
	h.mayNaN = h.mayNaN.trimmed()
	h.lower = c.lower.take(least)
	h.upper = c.upper.take(greatest)
	return h
}
