package checkpoint

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// A region is a range of rows of a row group with known bounds: the whole group, or a range that the page index
// describes.
type region struct {
	g        *groupPlan
	from, to int64 // rows
	// pages has, for each leaf with a page index, the chunk with the bounds of the page that holds the rows.
	pages map[*leaf.Node]leaf.Chunk
}

// chunk returns what is known about a leaf in the region.
func (r *region) chunk(n *leaf.Node) leaf.Chunk {
	if c, ok := r.pages[n]; ok {
		return c
	}
	return r.g.chunk(n)
}

// complete reports whether every add of the region is known to have a leaf. A page without nulls shows that, even if
// an add in another page lacks the leaf.
func (r *region) complete(n *leaf.Node) bool {
	page, paged := r.pages[n]
	return r.g.complete(n) || paged && page.Nulls == 0
}

// prune finds the row groups that may hold a surviving add. It returns a bitmap over groups, or nil for all groups.
func (p *parquetFile) prune(s *Scan, groups []*groupPlan) ([]uint64, error) {
	if !s.prunesRegions() {
		return nil, nil
	}
	regions := make([]region, len(groups))
	for i, g := range groups {
		regions[i] = region{g: g, to: g.rows}
	}
	return p.pruneRegions(s, regions)
}

// prunePages uses the page index to find the rows of a row group that may hold a surviving add. It returns regions and
// a bitmap over them, or no regions if all rows may hold one.
func (p *parquetFile) prunePages(s *Scan, g *groupPlan) ([]region, []uint64, error) {
	if !s.prunesRegions() || g.readsMap() {
		return nil, nil, nil
	}
	pages := map[*leaf.Node][]leaf.Page{}
	starts := []int64{0}
	for _, n := range g.bounded() {
		c := g.chunk(n)
		if !c.Paged() || !g.complete(n) && c.Nulls < 0 { // the footer's null count confirms those of the pages
			continue
		}
		list, err := p.during(s.call).Pages(&c)
		if err != nil {
			return nil, nil, p.fail(g.group, n, err)
		}
		if len(list) == 0 {
			continue
		}
		pages[n] = list
		for _, page := range list {
			starts = append(starts, page.First)
		}
	}
	slices.Sort(starts)
	starts = slices.Compact(starts)
	if len(starts) == 1 {
		return nil, nil, nil
	}
	regions := make([]region, len(starts))
	for i, from := range starts {
		r := region{g: g, from: from, to: g.rows, pages: make(map[*leaf.Node]leaf.Chunk, len(pages))}
		if i+1 < len(starts) {
			r.to = starts[i+1]
		}
		for n, list := range pages {
			for len(list) > 1 && list[1].First <= from {
				list = list[1:]
			}
			pages[n] = list
			c := g.chunk(n)
			c.Min, c.Max, c.Nulls = list[0].Min, list[0].Max, list[0].Nulls
			r.pages[n] = c
		}
		regions[i] = r
	}
	keep, err := p.pruneRegions(s, regions)
	if keep == nil || err != nil {
		return nil, nil, err
	}
	return regions, keep, nil
}

// bounded lists the leaves whose bounds can prove something.
func (g *groupPlan) bounded() (nodes []*leaf.Node) {
	all := []*leaf.Node{g.numRecords}
	for _, d := range g.demands {
		if d.bounds {
			all = append(all, d.min, d.max)
		} else if g.mayLackBounds(&d) {
			all = append(all, d.min)
		}
		all = append(all, d.nulls, d.parsed)
	}
	for _, n := range all {
		if n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// pruneRegions calls Scan.Prune to find the regions that may hold a surviving add. It returns a bitmap, or nil for all
// regions.
func (p *parquetFile) pruneRegions(s *Scan, regions []region) ([]uint64, error) {
	if len(regions) == 0 {
		return nil, nil
	}
	var keep []uint64
	for len(regions) > 0 {
		n := min(len(regions), colstats.MaxBatchLen)
		b, err := p.hulls(s, regions[:n])
		if err != nil {
			return nil, p.fail(-1, nil, err)
		}
		words := func() []uint64 {
			defer b.Release()
			return s.Prune(b)
		}()
		if words == nil {
			return nil, nil
		}
		words = words[:(n+63)/64]
		if keep == nil {
			keep = words // no later call of Prune reuses it
		} else {
			keep = append(keep, words...)
		}
		regions = regions[n:]
	}
	return keep, nil
}

// hulls presents each region as one add with wide bounds, from what the footer and the page index say about the leaves
// of its adds.
func (p *parquetFile) hulls(s *Scan, regions []region) (*colstats.Batch, error) {
	raw := &colstats.Raw{Len: len(regions), Hull: true, Demands: make([]colstats.RawDemand, len(s.Layout.Demands))}
	var made []arrow.Array
	defer func() {
		for _, a := range made {
			a.Release()
		}
	}()
	// bounds makes an array of a leaf's minima or maxima. It has null for a region in which some add may lack the leaf,
	// or may have its statistics as text.
	bounds := func(n *leaf.Node, usable func(*region) bool, of func(leaf.Chunk) []byte) arrow.Array {
		if n == nil {
			return nil
		}
		values := make([][]byte, len(regions))
		for i := range regions {
			if r := &regions[i]; r.complete(n) && usable(r) && p.ordered(r.chunk(n)) {
				values[i] = of(r.chunk(n))
			}
		}
		a := leaf.Bounds(n, values, s.Stats.Allocator)
		made = append(made, a)
		return a
	}
	structs := func(r *region) bool { return r.complete(r.g.numRecords) && !r.g.footerBounds }
	// Old versions of Delta cut a character in half, and wrote a question mark for it, followed by U+FFFD. Such a
	// maximum stands for texts that are far greater, and the greater maximum of another add can hide it. Files by this
	// package have none.
	whole := func(c *schema.Column) func(*region) bool {
		return func(r *region) bool {
			return structs(r) && (c.Type.Kind != schema.String || p.isOwn())
		}
	}
	least := func(c leaf.Chunk) []byte { return c.Min }
	greatest := func(c leaf.Chunk) []byte { return c.Max }
	f := regions[0].g.filePlan
	raw.NumRecords = bounds(f.numRecords, structs, least)
	for i := range f.demands {
		d, r := &f.demands[i], &raw.Demands[i]
		if d.column.Partition {
			parsed := func(r *region) bool { return r.g.trustParsed(d) }
			r.Min, r.Max = bounds(d.parsed, parsed, least), bounds(d.parsed, parsed, greatest)
			continue
		}
		if d.bounds {
			r.Min, r.Max = bounds(d.min, structs, least), bounds(d.max, whole(d.column), greatest)
		}
		r.NullCount = bounds(d.nulls, structs, greatest)
		// Without the least count, a hull doesn't rule out NULL.
		confirmed := func(r *region) bool { return structs(r) && !r.mayLackBounds(d) }
		r.LeastNullCount = bounds(d.nulls, confirmed, least)
	}
	return colstats.NewBatch(s.Layout, raw, s.Stats)
}

// ordered reports whether a chunk's bounds enclose all its values. Floats are the exception: most writers leave out NaN
// and don't say so, and an add whose minimum is NaN may hold anything. Up to version 1.17 the Java writer counted NaN
// as the greatest value, so the bounds show it. Files by this package have no NaN among the bounds.
func (p *parquetFile) ordered(c leaf.Chunk) bool {
	switch c.Node.Physical {
	case leaf.Float, leaf.Double:
	default:
		return true
	}
	return p.isOwn() || javaShowsNaN(p.CreatedBy) && !isNaN(c.Min) && !isNaN(c.Max)
}

// javaShowsNaN reports whether a file was written by a version of parquet-java that includes NaN in the bounds of
// floats.
func javaShowsNaN(createdBy string) bool {
	var minor int
	_, err := fmt.Sscanf(createdBy, "parquet-mr version 1.%d.", &minor)
	return err == nil && minor < 18
}

func isNaN(b []byte) bool {
	switch len(b) {
	case 4:
		return math.IsNaN(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))))
	case 8:
		return math.IsNaN(math.Float64frombits(binary.LittleEndian.Uint64(b)))
	}
	return true
}
