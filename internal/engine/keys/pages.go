package keys

import (
	"context"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/base/declared"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// errWholeFile means that a file is better searched as a whole, or that its page index is wrong.
var errWholeFile = errors.New("keys: the pages of the file don't help")

// searchPages compares the keys of the rows in among, or if that is nil, of the pages whose bounds include a key. If
// the file is sorted by the key, each key leads to one page. Nothing relies on that: in any other file, the bounds
// exclude less.
//
// The error is errWholeFile if the rows are many. With manyToo, it is only if the row groups are also large.
func (s *Search) searchPages(
	ctx context.Context, add *action.Add, among *deletionvector.Vector, manyToo bool,
) (matches []Match, err error) {
	f, closeFile, err := s.open(ctx, add)
	if err != nil {
		return nil, err
	}
	defer closeFile() // only read: nothing is lost when closing fails
	err = s.withKeys(f, func(p *keyFile) (err error) {
		most := datacolumn.MaxSparse(p.file.Rows)
		if manyToo && p.hasSmallGroups() {
			most = p.file.Rows
		}
		var runs datacolumn.Runs
		switch {
		case among == nil:
			runs, err = p.candidates(ctx, most)
		case among.Cardinality() > most:
			err = errWholeFile
		default:
			runs = datacolumn.RunsOf(among)
		}
		if err != nil {
			return err
		}
		plans, err := p.plan(ctx, runs, among == nil && p.expectsRows(add))
		if err != nil {
			return err
		}
		reuse := leaf.Perhaps
		if s.o.ReadsRows { // the rows have the keys too, and a transaction goes on to replace them
			reuse = leaf.Soon
		}
		var hashes []uint64
		return p.each(ctx, plans, reuse, func(first int64, values []arrow.Array) {
			hashes = s.set.match(values, allRows[:(values[0].Len()+63)/64], hashes, func(i int, key int32) {
				matches = append(matches, Match{first + int64(i), key})
			})
		})
	})
	if errors.Is(err, leaf.ErrIndex) {
		return nil, errWholeFile
	}
	return matches, err
}

// plan plans reading the keys of some rows. With wholeRows, it includes the other columns if their pages are small.
func (p *keyFile) plan(ctx context.Context, runs datacolumn.Runs, wholeRows bool) ([]*datacolumn.Plan, error) {
	wanted := p.file.GroupsOf(runs)
	if wholeRows {
		plans, err := p.file.Plan(ctx, slices.Concat(p.columns, p.file.AllLeaves()), wanted, true)
		var bytes int64
		for _, plan := range plans {
			bytes += plan.Bytes
		}
		if err == nil && bytes <= datacolumn.EarlyBytes { // an error is left to the reader of the column
			return plans, nil
		}
	}
	return p.file.Plan(ctx, p.columns, wanted, true)
}

// maxEarlyKeys limits the keys whose rows are requested before it is known that the file has them.
const maxEarlyKeys = 4

// expectsRows reports whether the other columns of the candidates are worth requesting together with their keys, which
// saves a round trip. If a key is within the bounds of a large file, the file usually has it. Small files lie above the
// large ones, and usually don't.
func (p *keyFile) expectsRows(add *action.Add) bool {
	whole := p.o.ReadsAllColumns && len(p.file.Leaves) <= maxEarlyLeaves
	return whole && !p.file.Near() && p.file.Keeps() && p.set.Len() <= maxEarlyKeys && add.Size >= largeFileBytes
}

// allRows is a bitmap of a whole block.
var allRows = slices.Repeat([]uint64{^uint64(0)}, blockRows/64)

// boundedColumns returns the positions of the columns that have bounds: first partition columns, then the others.
func boundedColumns(columns []*schema.Column) (partitions, stored []int) {
	for i, c := range columns {
		switch {
		case !hasBounds(c):
		case c.Partition:
			partitions = append(partitions, i)
		default:
			stored = append(stored, i)
		}
	}
	return partitions, stored
}

// excludes reports whether the tags of a file prove that it has none of the keys. The caller has chosen the file by its
// statistics, which say nothing about some types.
func (s *Search) excludes(add *action.Add) bool {
	if s.points == nil || !slices.ContainsFunc(s.set.columns, declared.NeedsBoundsTag) {
		return false
	}
	b := make(box, len(s.partitions)+len(s.stored))
	for i, at := range s.stored {
		c := s.set.columns[at]
		if !declared.NeedsBoundsTag(c) {
			continue
		}
		e := &b[len(s.partitions)+i]
		e.min, e.max = declared.TaggedBounds(add, c)
		if c.Field.Char > 0 {
			e.min = withoutPadding(e.min)
		}
	}
	_, some := b.narrow(s.points)
	return !some
}

// A rowGroup is one in which the given points may be.
type rowGroup struct {
	number int
	first  int64 // row
	points []point
	pages  []*extents // by stored column
}

// candidates returns the rows of the pages that may have a key, or errWholeFile if they are more than most.
func (p *keyFile) candidates(ctx context.Context, most int64) (runs datacolumn.Runs, err error) {
	lacking := func(c int) bool { return p.columns[c].Node == nil }
	if p.points == nil || p.file.Rows == 0 || slices.ContainsFunc(p.stored, lacking) {
		return nil, errWholeFile
	}
	b := make(box, len(p.partitions)+len(p.stored))
	for i, c := range p.partitions {
		b[i] = newExtents(p.set.columns[c], []int64{0, 1}, p.constants[c], p.constants[c]).at(0)
	}
	groups, err := p.groups(ctx, b)
	if err != nil {
		return nil, err
	}
	if err := p.readPageBounds(ctx, groups); err != nil {
		return nil, err
	}
	var rows int64
	for _, g := range groups {
		eachBox(b, g.pages, func(from, to int64) {
			if _, some := b.narrow(g.points); some {
				runs.Add(from, to)
				rows += to - from
			}
		})
		if rows > most {
			return nil, errWholeFile
		}
	}
	return runs, nil
}

// groups returns the row groups that may have one of the points.
func (p *keyFile) groups(ctx context.Context, b box) (groups []*rowGroup, err error) {
	value, err := p.file.Keeper().Keep(ctx, leaf.Part{Kind: p.variant, Offset: -1}, p.readGroupBounds)
	if err != nil {
		return nil, err
	}
	columns := value.([]*extents)
	for g := range p.file.RowGroups() {
		for i, x := range columns {
			b[len(p.partitions)+i] = x.at(g)
		}
		if within, some := b.narrow(p.points); some && p.file.GroupRows(g) > 0 {
			groups = append(groups, &rowGroup{number: g, first: columns[0].rows[g], points: within})
		}
	}
	return groups, nil
}

// readGroupBounds returns the extents of the row groups, by stored column, and their size.
func (p *keyFile) readGroupBounds() (_ any, bytes int64, err error) {
	n := p.file.RowGroups()
	rows := make([]int64, n+1)
	for g := range n {
		rows[g+1] = rows[g] + p.file.GroupRows(g)
	}
	var columns []*extents
	for _, c := range p.stored {
		mins, maxes := make([][]byte, n), make([][]byte, n)
		for g := range n {
			chunk, err := p.chunk(g, c)
			if err != nil {
				return nil, 0, err
			}
			mins[g], maxes[g] = chunk.Min, chunk.Max
		}
		x := p.extents(c, rows, mins, maxes)
		columns = append(columns, x)
		bytes += x.bytes()
	}
	return columns, bytes, nil
}

func (p *keyFile) chunk(group, column int) (*leaf.Chunk, error) {
	found, err := p.file.Chunks(group, p.columns[column].Node)
	if err != nil {
		return nil, datacolumn.ColumnError(p.columns[column].Name, err)
	}
	return &found[0], nil
}

// maxEarlyLeaves limits the columns whose page indexes are requested before it is known that a file has a key.
const maxEarlyLeaves = 32

// readPageBounds sets the pages of row groups. It requests the page indexes that aren't kept all at once.
func (p *keyFile) readPageBounds(ctx context.Context, groups []*rowGroup) error {
	keeper := p.file.Keeper()
	part := func(g *rowGroup) leaf.Part { return leaf.Part{Kind: p.variant, Offset: int64(g.number)} }
	var missing []*rowGroup
	var chunks []*leaf.Chunk
	for _, g := range groups {
		if g.pages, _ = keeper.Kept(part(g)).([]*extents); g.pages != nil {
			continue
		}
		missing = append(missing, g)
		for _, c := range p.stored {
			chunk, err := p.chunk(g.number, c)
			if err != nil {
				return err
			}
			chunks = append(chunks, chunk)
		}
	}
	var others []*leaf.Chunk
	for _, g := range missing {
		if p.o.ReadsRows && !p.file.Near() && len(p.file.Leaves) <= maxEarlyLeaves {
			all, _ := p.file.Chunks(g.number, p.file.Leaves...) // an error is left to the reader of the column
			for i := range all {
				others = append(others, &all[i])
			}
		}
	}
	pages, err := p.file.PagesOfAll(ctx, chunks, others)
	if err != nil {
		return err
	}
	for i, g := range missing {
		value, err := keeper.Keep(ctx, part(g), func() (_ any, bytes int64, _ error) {
			var columns []*extents
			for j, c := range p.stored {
				x := p.pageExtents(g, c, pages[i*len(p.stored)+j])
				columns = append(columns, x)
				bytes += x.bytes()
			}
			return columns, bytes, nil
		})
		if err != nil {
			return err
		}
		g.pages = value.([]*extents)
	}
	return nil
}

// pageExtents returns the extents of a column's pages. Without a page index, the row group is one page without bounds.
func (p *keyFile) pageExtents(g *rowGroup, column int, pages []leaf.Page) *extents {
	if len(pages) == 0 {
		return newExtents(p.set.columns[column], []int64{g.first, g.first + p.file.GroupRows(g.number)}, nil, nil)
	}
	rows := make([]int64, len(pages)+1)
	mins, maxes := make([][]byte, len(pages)), make([][]byte, len(pages))
	for i, page := range pages {
		rows[i], rows[i+1] = g.first+page.First, g.first+page.First+page.Rows
		mins[i], maxes[i] = page.Min, page.Max
	}
	return p.extents(column, rows, mins, maxes)
}

// extents converts bounds as the file has them. A bound that the column's type can't represent exactly is missing.
func (p *keyFile) extents(column int, rows []int64, mins, maxes [][]byte) *extents {
	converted := make([]arrow.Array, 2)
	defer datacolumn.Release(converted)
	for i, encoded := range [][][]byte{mins, maxes} {
		stored := p.columns[column].Bounds(encoded, p.mem)
		if stored == nil {
			continue
		}
		if a, err := Convert(stored, p.set.columns[column].Type, p.mem); err == nil {
			converted[i] = a
		}
		stored.Release()
	}
	return newExtents(p.set.columns[column], rows, converted[0], converted[1])
}
