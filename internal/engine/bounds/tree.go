package bounds

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/base/boxes"
)

const (
	// fanOut is how many files or hulls a hull covers.
	fanOut = 32
	// minTreeFiles is the number of files from which on a search is faster than a scan.
	minTreeFiles = 4096
)

// A tree has hulls over the files of a column, in the order of their lower bounds.
type tree struct {
	order []int32 // the files
	// Hull i of levels[0] covers the i-th group of fanOut files in order. Each further level covers the level before it
	// in the same way. The last one has at most fanOut hulls.
	levels []*Column
}

// HasTree reports whether the column has a tree.
func (c *Column) HasTree() bool { return c.tree != nil }

// NeedsTree reports whether a tree would make searches faster.
func (c *Column) NeedsTree() bool { return c.tree == nil && c.lower != nil && c.n >= minTreeFiles }

// TreeBytes returns about how much memory a tree for the column takes.
func (c *Column) TreeBytes() int64 {
	plain := c.Bytes()
	if c.codes != nil && c.lower != nil { // hulls have two bounds, and no codes
		plain = 2 * c.lower.bytes() / int64(c.entries) * int64(c.n)
	}
	return 4*int64(c.n) + plain/(fanOut-1)
}

// WithoutTree returns the column without its tree.
func (c *Column) WithoutTree() *Column {
	plain := *c
	plain.tree = nil
	return &plain
}

// WithTree returns a column that needs a tree, with one. That takes about as long as a hundred scans.
func (c *Column) WithTree() *Column {
	ranges := c.withoutCodes().withoutNaNBounds()
	t := &tree{order: ranges.byLowerBound()}
	for level := ranges.take(t.order); level.n > fanOut; {
		level = level.hulls()
		t.levels = append(t.levels, level)
	}
	searchable := *c
	searchable.tree = t
	return &searchable
}

// withoutNaNBounds returns the column with unknown bounds in place of NaN. Facts allow NaN only as both bounds, and a
// hull might get it as one.
func (c *Column) withoutNaNBounds() *Column {
	if !arrow.IsFloating(c.upper.typ.ID()) {
		return c
	}
	key, _ := c.upper.sortKeys()
	nan := boxes.FloatKey(math.NaN())
	ranges := *c
	ranges.bounded = newBitmap(c.n)
	for file := range c.n {
		ranges.bounded.setIf(file, c.bounded.has(file) && key(file) != nan)
	}
	return &ranges
}

// byLowerBound returns the files in the order of their lower bounds. Files without bounds come last, so that they
// spoil few hulls.
func (c *Column) byLowerBound() []int32 {
	var bounded, onlyNulls, unknown []int32
	keys := boxes.Builder{Expected: c.n}
	number, text := c.lower.sortKeys()
	for file := range c.n {
		switch {
		case c.allNull.has(file):
			onlyNulls = append(onlyNulls, int32(file))
		case !c.bounded.has(file):
			unknown = append(unknown, int32(file))
		case number != nil:
			bounded = append(bounded, int32(file))
			keys.AddNumber(number(file))
		default:
			bounded = append(bounded, int32(file))
			keys.AddText(text(file))
		}
	}
	order := make([]int32, len(bounded), c.n)
	sortByCode(order, bounded, keys.Column())
	order = append(order, onlyNulls...)
	return append(order, unknown...)
}

// sortByCode copies files to dst by a counting sort. Row i of keys has the key of files[i].
func sortByCode(dst, files []int32, keys *boxes.Column) {
	next := make([]int32, len(files)+1) // by code: the place of the next file
	for i := range files {
		next[keys.Code(int32(i))+1]++
	}
	for code := range files {
		next[code+1] += next[code]
	}
	for i, file := range files {
		code := keys.Code(int32(i))
		dst[next[code]] = file
		next[code]++
	}
}

// hulls returns the hull of each group of fanOut files (invariant 1).
func (c *Column) hulls() *Column {
	n := (c.n + fanOut - 1) / fanOut
	h := &Column{n: n, bounded: newBitmap(n), noNull: newBitmap(n), allNull: newBitmap(n), mayNaN: newBitmap(n)}
	least := make([]int32, n)    // by hull: the file with the least lower bound
	greatest := make([]int32, n) // and the file with the greatest upper bound
	lowerLess := c.lower.less()
	upperLess := c.upper.less()
	for i := range n {
		var hasValues, hasNulls, unbounded bool
		for file := i * fanOut; file < min((i+1)*fanOut, c.n); file++ {
			hasNulls = hasNulls || !c.noNull.has(file)
			h.mayNaN.setIf(i, c.mayNaN.has(file))
			if c.allNull.has(file) { // it has no value that the bounds must include
				continue
			}
			unbounded = unbounded || !c.bounded.has(file)
			if !hasValues || lowerLess(file, int(least[i])) {
				least[i] = int32(file)
			}
			if !hasValues || upperLess(int(greatest[i]), file) {
				greatest[i] = int32(file)
			}
			hasValues = true
		}
		h.bounded.setIf(i, hasValues && !unbounded)
		h.noNull.setIf(i, !hasNulls)
		h.allNull.setIf(i, !hasValues)
	}
	h.mayNaN = h.mayNaN.trimmed()
	h.lower = c.lower.take(least)
	h.upper = c.upper.take(greatest)
	return h
}
