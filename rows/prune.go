package rows

import (
	"context"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A wantedRange is a range of rows of a row group, with the reads that may match some of its rows.
type wantedRange struct {
	rowRange
	reads []int
}

// nulls is how many of a range of rows are NULL: none, some or all.
type nulls int64

const (
	noNull   nulls = iota
	someNull       // or unknown
	allNull
)

// A summary has the statistics of a column for a range of rows. The bounds have the format of leaf.Chunk.
type summary struct {
	min, max []byte
	nulls    nulls
}

func summarise(min, max []byte, nullCount, rows int64) summary {
	sum := summary{min: min, max: max, nulls: someNull}
	switch nullCount {
	case 0:
		sum.nulls = noNull
	case rows:
		sum.nulls = allNull
	}
	return sum
}

// A wantedGroup is a row group in which some read may match.
type wantedGroup struct {
	rowRange
	number int
	ranges []wantedRange
	// chunks is parallel to scan.columns. It has nil for columns without statistics, and is nil if none are used.
	chunks  []*leaf.Chunk
	indexes map[*leaf.Node][]leaf.Page // the page indexes that have chosen the ranges
}

// selectRows returns the rows of the file that some read may match. It checks the statistics in the footer first. Then
// it gets the page indexes of the remaining row groups in one round trip, and checks these.
func (s *scan) selectRows(ctx context.Context) ([]*wantedGroup, error) {
	var groups []*wantedGroup
	var chunks []*leaf.Chunk
	var rows rowRange
	for number := range s.parquet.RowGroups() {
		rows = rowRange{rows.end, rows.end + s.parquet.GroupRows(number)}
		if !s.anyWanted(rows) {
			continue
		}
		g := &wantedGroup{rowRange: rows, number: number}
		if err := s.pruneGroup(g); err != nil {
			return nil, err
		}
		if len(g.ranges) > 0 {
			groups = append(groups, g)
			chunks = append(chunks, g.chunks...)
		}
	}
	chunks = slices.DeleteFunc(chunks, func(c *leaf.Chunk) bool { return c == nil })
	indexes, err := s.parquet.PagesOfAll(ctx, chunks, nil)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		pages := make([][]leaf.Page, len(g.chunks))
		for i, c := range g.chunks {
			if c != nil {
				pages[i], indexes = indexes[0], indexes[1:]
			}
		}
		if err := s.prunePages(g, pages); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(groups, func(g *wantedGroup) bool { return len(g.ranges) == 0 }), nil
}

// unpruned returns some rows as a range that every read may match.
func (s *scan) unpruned(rows rowRange) []wantedRange {
	all := wantedRange{rowRange: rows}
	for read := range s.reads {
		all.reads = append(all.reads, read)
	}
	return []wantedRange{all}
}

// pruneGroup sets the chunks of a row group, and its ranges according to the footer.
func (s *scan) pruneGroup(g *wantedGroup) (err error) {
	everyRow := len(s.reads) == 1 && s.reads[0] == nil
	short := s.values && g.end-g.first <= blockRows // reading them takes no longer than judging their statistics
	if everyRow || short {
		g.ranges = s.unpruned(g.rowRange)
		return nil
	}
	g.chunks = make([]*leaf.Chunk, len(s.columns))
	sums := make([][]summary, len(s.columns))
	for i := range s.columns {
		c := &s.columns[i]
		sums[i] = []summary{c.unread()}
		if !c.ordered || c.node == nil {
			continue
		}
		found, err := s.parquet.Chunks(g.number, c.node)
		if err != nil {
			return fmt.Errorf("column %s: %w", c, err)
		}
		g.chunks[i] = &found[0]
		sums[i][0] = summarise(found[0].Min, found[0].Max, found[0].Nulls, found[0].Entries)
	}
	if s.likely && !slices.ContainsFunc(g.chunks, func(c *leaf.Chunk) bool { return c == nil || !c.Paged() }) {
		g.ranges = s.unpruned(g.rowRange)
		return nil
	}
	g.ranges, err = s.judge([]rowRange{g.rowRange}, sums)
	return err
}

// unread returns what is known about a column without statistics. Partition values are handled separately.
func (c *columnSource) unread() summary {
	if c.node == nil && !c.Partition {
		return summary{nulls: allNull}
	}
	return summary{nulls: someNull}
}

// prunePages splits a row group at the page boundaries of all columns and checks each range. Columns have different
// page boundaries, so each range lies within one page of every column. pages is parallel to the chunks.
func (s *scan) prunePages(g *wantedGroup, pages [][]leaf.Page) (err error) {
	cuts := []int64{0, g.end - g.first}
	for _, column := range pages {
		for _, p := range column {
			cuts = append(cuts, p.First)
		}
	}
	slices.Sort(cuts)
	cuts = slices.Compact(cuts)
	n := len(cuts) - 1
	if n == 1 || n > colstats.MaxBatchLen {
		return nil
	}
	ranges := make([]rowRange, n)
	for j := range ranges {
		ranges[j] = rowRange{g.first + cuts[j], g.first + cuts[j+1]}
	}
	sums := make([][]summary, len(pages))
	g.indexes = map[*leaf.Node][]leaf.Page{}
	for i, c := range g.chunks {
		if c != nil {
			g.indexes[c.Node] = pages[i]
		}
		page := 0
		for _, cut := range cuts[:n] {
			sum := s.columns[i].unread()
			if len(pages[i]) > 0 {
				for cut >= pages[i][page].First+pages[i][page].Rows {
					page++
				}
				p := &pages[i][page]
				sum = summarise(p.Min, p.Max, p.Nulls, p.Rows)
			}
			sums[i] = append(sums[i], sum)
		}
	}
	g.ranges, err = s.judge(ranges, sums)
	return err
}

// judge finds the ranges that each read may match, and merges adjacent ranges that have the same reads. sums has the
// statistics of the ranges, by column.
func (s *scan) judge(ranges []rowRange, sums [][]summary) ([]wantedRange, error) {
	if err := s.evaluateSums(len(ranges), sums); err != nil {
		return nil, err
	}
	var wanted []wantedRange
	for j, rows := range ranges {
		p := wantedRange{rowRange: rows}
		for read, may := range s.may {
			if may[j/64]>>(j%64)&1 != 0 {
				p.reads = append(p.reads, read)
			}
		}
		switch last := len(wanted) - 1; {
		case len(p.reads) == 0:
		case last >= 0 && wanted[last].end == p.first && slices.Equal(wanted[last].reads, p.reads):
			wanted[last].end = p.end
		default:
			wanted = append(wanted, p)
		}
	}
	return wanted, nil
}

// evaluateSums sets s.may: for each read, which of the n ranges may match. The program treats each range as a file.
func (s *scan) evaluateSums(n int, sums [][]summary) error {
	raw := &colstats.Raw{Len: n}
	var made []arrow.Array
	defer func() {
		for _, a := range made {
			a.Release()
		}
	}()
	keep := func(a arrow.Array) arrow.Array {
		made = append(made, a)
		return a
	}
	// Pretend that each range has two rows. Then the null counts 0, 1 and 2 mean none, some and all, as in the type
	// nulls.
	raw.NumRecords = keep(s.repeatInt(int64(allNull), n))
	layout := s.program.Layout()
	for _, d := range layout.Demands {
		var demand colstats.RawDemand
		for i := range s.columns {
			c := &s.columns[i]
			if c.Column != d.Column {
				continue
			}
			if c.Partition {
				demand.ValueText = keep(s.repeatText(s.file.PartitionValues[c.Physical[0]], n))
				demand.HasValueText = ones(n)
				continue
			}
			counts := array.NewInt64Builder(s.o.Allocator)
			mins, maxs := make([][]byte, n), make([][]byte, n)
			for j, sum := range sums[i] {
				counts.Append(int64(sum.nulls))
				mins[j], maxs[j] = sum.min, sum.max
			}
			demand.NullCount = keep(counts.NewArray())
			counts.Release()
			if c.ordered && c.node != nil {
				demand.Min = keep(c.data.Bounds(mins, s.o.Allocator))
				demand.Max = keep(c.data.Bounds(maxs, s.o.Allocator))
			}
		}
		raw.Demands = append(raw.Demands, demand)
	}
	batch, err := colstats.NewBatch(layout, raw, colstats.Options{Allocator: s.o.Allocator, Zone: s.o.Zone})
	if err != nil {
		return err
	}
	defer batch.Release()
	return s.program.EvalEach(s.may, batch, &s.scratch)
}

func ones(n int) []uint64 {
	bitmap := make([]uint64, (n+63)/64)
	for i := range n {
		bitmap[i/64] |= 1 << (i % 64)
	}
	return bitmap
}

func (s *scan) repeatInt(v int64, n int) arrow.Array {
	b := array.NewInt64Builder(s.o.Allocator)
	defer b.Release()
	for range n {
		b.Append(v)
	}
	return b.NewArray()
}

// repeatText returns an array with n copies of text; nil is NULL.
func (s *scan) repeatText(text *string, n int) arrow.Array {
	b := array.NewStringBuilder(s.o.Allocator)
	defer b.Release()
	for range n {
		if text == nil {
			b.AppendNull()
		} else {
			b.Append(*text)
		}
	}
	return b.NewArray()
}
