package bounds

import (
	"context"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/vectorized"
)

// A Hit is a file in which rows may match.
type Hit struct {
	File int  // its position
	All  bool // every row matches
}

// AppendHits appends the files that a result keeps. first is the position of the batch's first file.
func AppendHits(hits []Hit, first int, r vectorized.Result) []Hit {
	for row := range colstats.EachSet(r.May) {
		hits = append(hits, Hit{File: first + row, All: r.Verdict(row) == vectorized.All})
	}
	return hits
}

// Search returns the files that a program keeps, in order. There is a column of n files for each demand of its layout.
// All are cut into chunks at the same files. Once Search has found more than most files, it may leave out the rest.
func Search(ctx context.Context, p *vectorized.Program, columns []*Chunked, n, most int) ([]Hit, error) {
	files, covered := candidates(ctx, p, columns)
	if len(files) == 0 {
		return scanChunks(ctx, p, columns, covered, n, most)
	}
	taken := make([]*Column, len(columns))
	for i, c := range columns {
		if taken[i] = c.take(files); taken[i] == nil {
			return scanChunks(ctx, p, columns, 0, n, most)
		}
	}
	hits, err := scan(ctx, p, taken, len(files))
	if err != nil {
		return nil, err
	}
	for i := range hits {
		hits[i].File = int(files[hits[i].File])
	}
	slices.SortFunc(hits, func(a, b Hit) int { return a.File - b.File })
	later, err := scanChunks(ctx, p, columns, covered, n, most)
	return append(hits, later...), err
}

// scanChunks is like Search, but tests every file from first on. A chunk must begin there.
func scanChunks(
	ctx context.Context, p *vectorized.Program, columns []*Chunked, first, n, most int,
) (all []Hit, _ error) {
	for first < n && len(all) <= most {
		length := min(n-first, colstats.MaxBatchLen) // a program may need no column
		chunks := make([]*Column, len(columns))
		for i, c := range columns {
			chunks[i] = c.chunks[first/c.chunks[0].n]
			length = chunks[i].n
		}
		hits, err := scan(ctx, p, chunks, length)
		if err != nil {
			return nil, err
		}
		for _, hit := range hits {
			all = append(all, Hit{File: first + hit.File, All: hit.All})
		}
		first += length
	}
	return all, nil
}

// A descent is a search in the tree of one column.
type descent struct {
	demand int
	level  int     // of the tree; -1 once the descent has reached the files
	nodes  []int32 // of that level, whose parents may match

	uncovered int // files that the tree lacks
}

// cost returns what is left to test, in nodes.
func (d *descent) cost() int { return len(d.nodes) + d.uncovered/scanShare }

// scanShare is the share of the files, as a divisor, beyond which scanning all is faster than gathering the candidates.
const scanShare = 8

// candidates returns the files that one of the trees can't exclude, among the first files that it covers. covered is 0
// if no tree helps.
//
// It isn't known in advance which column excludes most. So each step continues the descent with the fewest nodes, and
// a useless tree costs no more than the best one.
func candidates(ctx context.Context, p *vectorized.Program, columns []*Chunked) (files []int32, covered int) {
	var descents []*descent
	for i, c := range columns {
		if c.tree != nil && len(c.tree.levels) > 0 {
			d := &descent{demand: i, level: len(c.tree.levels) - 1, nodes: c.tree.top()}
			d.uncovered = c.n - len(c.tree.order)
			descents = append(descents, d)
		}
	}
	for len(descents) > 0 {
		d := slices.MinFunc(descents, func(a, b *descent) int { return a.cost() - b.cost() })
		c := columns[d.demand]
		if d.cost() > c.n/scanShare {
			break
		}
		if d.level < 0 || len(d.nodes) == 0 {
			return d.nodes, len(c.tree.order)
		}
		if err := d.step(ctx, p, c.tree); err != nil {
			break // a hull may fail where no file does, so the files decide
		}
	}
	return nil, 0
}

// step moves a descent down by one level. The program knows nothing about the other columns, so it keeps every hull
// that they might let match.
func (d *descent) step(ctx context.Context, p *vectorized.Program, t *tree) error {
	hulls := slices.Repeat([]*Column{{}}, len(p.Layout().Demands))
	level := t.levels[d.level]
	if len(d.nodes) < level.n {
		level = level.take(d.nodes)
	}
	hulls[d.demand] = level
	hits, err := scan(ctx, p, hulls, len(d.nodes))
	if err != nil {
		return err
	}
	d.level--
	children := make([]int32, 0, len(hits)*fanOut)
	for _, hit := range hits {
		children = t.appendChildren(children, d.level, int(d.nodes[hit.File]))
	}
	d.nodes = children
	return nil
}

// counting has the numbers below topHulls. Nothing changes it.
var counting = func() (numbers [topHulls]int32) {
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return numbers
}()

// top returns the nodes of the last level.
func (t *tree) top() []int32 { return counting[:t.levels[len(t.levels)-1].n] }

// appendChildren appends the nodes of a level that have the given parent. The nodes of level -1 are the files.
func (t *tree) appendChildren(nodes []int32, level, parent int) []int32 {
	first := parent * fanOut
	if level < 0 {
		return append(nodes, t.order[first:min(first+fanOut, len(t.order))]...)
	}
	for node := first; node < min(first+fanOut, t.levels[level].n); node++ {
		nodes = append(nodes, int32(node))
	}
	return nodes
}

var scratches = sync.Pool{New: func() any { return new(vectorized.Scratch) }}

// scan tests every file of one chunk.
func scan(ctx context.Context, p *vectorized.Program, columns []*Column, n int) (hits []Hit, err error) {
	if n == 0 {
		return nil, nil
	}
	if n <= colstats.MaxBatchLen { // too little work for goroutines
		scratch := scratches.Get().(*vectorized.Scratch)
		defer scratches.Put(scratch)
		b := batchOf(p.Layout(), columns, 0, n)
		defer b.Release()
		r, err := p.Eval(b, scratch)
		return AppendHits(nil, 0, r), err
	}
	batches := func(yield func(*colstats.Batch, error) bool) {
		for from := 0; from < n; from += colstats.MaxBatchLen {
			b := batchOf(p.Layout(), columns, from, min(from+colstats.MaxBatchLen, n))
			more := yield(b, nil)
			b.Release()
			if !more {
				return
			}
		}
	}
	_, err = p.Scan(ctx, batches, func(_ *colstats.Batch, first int64, r vectorized.Result) error {
		hits = AppendHits(hits, int(first), r)
		return nil
	})
	return hits, err
}

// batchOf returns a range of the files as a batch. Its release frees the keys that temporary columns need.
func batchOf(layout *colstats.Layout, columns []*Column, from, to int) *colstats.Batch {
	facts := make([]colstats.Facts, len(columns))
	keys := make([]*colstats.Keys, len(columns))
	for i, c := range columns {
		keys[i] = c.keysFrom(from)
		facts[i] = c.facts(from, to)
		facts[i].Column = layout.Demands[i].Column
		if facts[i].Lower != nil { // the arrays are never freed (invariant 2)
			facts[i].Lower.Retain()
			facts[i].Upper.Retain()
		}
	}
	b := colstats.BatchOfKept(layout, to-from, facts, keys)
	for i, c := range columns {
		e := b.Encoded(i)
		if c.codes != nil {
			e.Len, e.Codes = c.entries, c.codes[from:to]
		}
	}
	return b
}
