package datacolumn

import (
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// Nulls says how many rows of a zone are NULL.
type Nulls int8

// The values of Nulls. They are the null counts that say the same about two rows.
const (
	NoNull   Nulls = iota
	SomeNull       // or unknown
	AllNull
)

// Statistics describe one column in each of some zones. Pass the bounds to [Column.Bounds]; a missing one is nil.
type Statistics struct {
	Min, Max [][]byte
	Nulls    []Nulls
}

func (s *Statistics) add(least, greatest []byte, nullCount, rows int64) {
	nulls := SomeNull
	switch nullCount {
	case 0:
		nulls = NoNull
	case rows:
		nulls = AllNull
	}
	s.Min = append(s.Min, least)
	s.Max = append(s.Max, greatest)
	s.Nulls = append(s.Nulls, nulls)
}

// addUnknown adds a zone of a column, which may be nil, for which the file has no statistics.
func (s *Statistics) addUnknown(c *Column) {
	if c != nil && c.Node == nil { // the file lacks the column
		s.add(nil, nil, 1, 1)
	} else {
		s.add(nil, nil, -1, 1)
	}
}

// HasBounds reports whether the statistics of a file say something about the values of a column, which may be nil.
func (c *Column) HasBounds() bool { return c != nil && c.leaf != nil && c.isLeaf(c.leaf) }

// WholeFile stands for the number of a row group if the zones are the row groups themselves.
const WholeFile = -1

// A Selector finds the rows that the statistics in a file don't exclude. It asks about zones: first the row groups,
// and then the parts of each remaining row group that lie within one page of every column.
//
// T is the form in which the caller compares the statistics.
type Selector[T any] struct {
	Columns []*Column // may have nils
	Wanted  Mask

	// Convert gets the statistics of n zones, parallel to Columns. It also returns the size of its result.
	Convert func(n int, columns []Statistics) (zones T, bytes int64)
	// MayMatch returns the zones in which a row may match. The result has to stay valid only until the next call.
	MayMatch func(zones T, group int) (RowSet, error)

	// KeepAs is the name under which all readers of the file share the results of Convert. It must differ if the
	// columns or the conversion do. If it is empty, they aren't kept.
	KeepAs string
	// LocatesAll also gets the page indexes of all other columns, in the same round trip.
	LocatesAll bool
}

// zones are consecutive ranges of rows, with their converted statistics.
type zones[T any] struct {
	cuts       []int64 // where each begins, counted in the file, and where the last one ends
	statistics T
}

func (z *zones[T]) rows(i int64) Run { return Run{z.cuts[i], z.cuts[i+1]} }

// A candidate is a row group that the footer doesn't exclude.
type candidate[T any] struct {
	GroupRuns
	pages *zones[T]
}

// Select returns the wanted rows that may match, and some around them. It takes one round trip for the page indexes,
// unless they are known.
func (s *Selector[T]) Select(ctx context.Context, f *File) (selected []GroupRuns, err error) {
	groups, err := s.selectGroups(ctx, f)
	if err != nil {
		return nil, err
	}
	if err := s.loadPages(ctx, f, groups); err != nil {
		return nil, err
	}
	for _, g := range groups {
		if err := s.selectPages(g); err != nil {
			return nil, err
		}
		if len(g.Runs) > 0 {
			selected = append(selected, g.GroupRuns)
		}
	}
	return selected, nil
}

func (s *Selector[T]) selectGroups(ctx context.Context, f *File) (groups []*candidate[T], err error) {
	if f.Rows == 0 {
		return nil, nil
	}
	z, err := s.keep(ctx, f, WholeFile, func() ([]int64, []Statistics, error) { return f.groupZones(s.Columns) })
	if err != nil {
		return nil, err
	}
	may, err := s.MayMatch(z.statistics, WholeFile)
	if err != nil {
		return nil, err
	}
	for g := may.Next(0); g >= 0; g = may.Next(g + 1) {
		if s.Wanted.wantsAny(z.rows(g)) {
			groups = append(groups, &candidate[T]{Number: int(g), First: z.cuts[g]})
		}
	}
	return groups, nil
}

// selectPages sets the runs of a row group.
func (s *Selector[T]) selectPages(g *candidate[T]) (err error) {
	may := RowSet{1} // a single zone is the row group, which may match
	if len(g.pages.cuts) > 2 {
		if may, err = s.MayMatch(g.pages.statistics, g.Number); err != nil {
			return err
		}
	}
	for i := may.Next(0); i >= 0; i = may.Next(i + 1) {
		zone := g.pages.rows(i)
		g.Runs.Add(zone.From-g.First, zone.To-g.First)
	}
	g.Runs = s.Wanted.narrow(g.GroupRuns)
	return nil
}

// loadPages sets the pages of row groups. It requests all missing page indexes at once.
func (s *Selector[T]) loadPages(ctx context.Context, f *File, groups []*candidate[T]) error {
	var missing []*candidate[T]
	var chunks, others []*leaf.Chunk
	for _, g := range groups {
		if g.pages, _ = f.Cache().Get(s.part(g.Number)).(*zones[T]); g.pages != nil {
			continue
		}
		missing = append(missing, g)
		for _, c := range s.Columns {
			if !c.HasBounds() {
				continue
			}
			chunk, err := f.chunkOf(g.Number, c.leaf)
			if err != nil {
				return err
			}
			chunks = append(chunks, chunk)
		}
		if s.LocatesAll {
			all, _ := f.chunksOf(g.Number, leavesOf(f.AllLeaves())) // an error is left to the reader of the column
			others = append(others, all...)
		}
	}
	indexes, err := f.PagesOfAll(ctx, chunks, others)
	if err != nil {
		return err
	}
	for i, g := range missing {
		n := len(indexes) / len(missing)
		rows := Run{g.First, g.First + f.GroupRows(g.Number)}
		g.pages, err = s.keep(ctx, f, g.Number, func() ([]int64, []Statistics, error) {
			cuts, columns := pageZones(rows, s.Columns, indexes[i*n:][:n])
			return cuts, columns, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Selector[T]) part(group int) leaf.Part {
	return leaf.Part{Kind: s.KeepAs, Offset: int64(group)}
}

// keep returns the zones of a row group, or of the [WholeFile]. It calls read unless they are kept.
func (s *Selector[T]) keep(
	ctx context.Context, f *File, group int, read func() ([]int64, []Statistics, error),
) (*zones[T], error) {
	convert := func() (any, int64, error) {
		cuts, columns, err := read()
		if err != nil {
			return nil, 0, err
		}
		statistics, bytes := s.Convert(len(cuts)-1, columns)
		return &zones[T]{cuts, statistics}, bytes + 8*int64(cap(cuts)), nil
	}
	var value any
	var err error
	if s.KeepAs == "" {
		value, _, err = convert()
	} else {
		value, err = f.Cache().GetOrLoad(ctx, s.part(group), convert)
	}
	if err != nil {
		return nil, err
	}
	return value.(*zones[T]), nil
}

// groupZones returns what the footer says about some columns.
func (f *File) groupZones(columns []*Column) (cuts []int64, statistics []Statistics, err error) {
	cuts = make([]int64, f.RowGroups()+1)
	statistics = make([]Statistics, len(columns))
	for g := range f.RowGroups() {
		cuts[g+1] = cuts[g] + f.GroupRows(g)
		for i, c := range columns {
			if !c.HasBounds() || f.GroupRows(g) == 0 {
				statistics[i].addUnknown(c)
				continue
			}
			chunk, err := f.chunkOf(g, c.leaf)
			if err != nil {
				return nil, nil, err
			}
			statistics[i].add(chunk.Min, chunk.Max, chunk.Nulls, chunk.Entries)
		}
	}
	return cuts, statistics, nil
}

// pageZones cuts a row group wherever a page of any column begins. indexes has the pages of each column with bounds.
func pageZones(group Run, columns []*Column, indexes [][]leaf.Page) (cuts []int64, statistics []Statistics) {
	cuts = []int64{group.From, group.To}
	for _, pages := range indexes {
		for i := range pages {
			cuts = append(cuts, group.From+pages[i].First)
		}
	}
	slices.Sort(cuts)
	cuts = slices.Compact(cuts)
	statistics = make([]Statistics, len(columns))
	for i, c := range columns {
		var pages []leaf.Page
		if c.HasBounds() {
			pages, indexes = indexes[0], indexes[1:]
		}
		for _, cut := range cuts[:len(cuts)-1] {
			if len(pages) == 0 {
				statistics[i].addUnknown(c)
				continue
			}
			if cut-group.From == pages[0].First+pages[0].Rows {
				pages = pages[1:]
			}
			statistics[i].add(pages[0].Min, pages[0].Max, pages[0].Nulls, pages[0].Rows)
		}
	}
	return cuts, statistics
}
