package clustering

import (
	"context"
	"math/bits"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/clusterby"
	"github.com/deltaskip/deltaskip/internal/delta/declared"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// Options specify what to measure. The zero Options works.
type Options struct {
	Columns  []*schema.Column // nil means all columns of the table
	Stats    colstats.Options
	MaxBytes int64 // approximate memory for bounds at a time; 0 means 128 MiB
	// Progress, if set, is called with the number of files scanned since the last call. Each pass counts every file
	// again.
	Progress func(files int)
	// Pass, if set, is called before each pass, with the number of files that it scans; -1 if that is not known yet.
	Pass func(files int64)
}

// A Report is the result of measuring a table.
type Report struct {
	Version int64
	Files   int64
	Columns []Column // in the order of the schema, or of Options.Columns
}

// A Column describes how well the statistics of one column separate files.
type Column struct {
	Column *schema.Column
	Files  int64 // files in the table

	Bounded int64 // files with bounds
	AllNull int64 // files in which every row is NULL; these are as good as files with bounds
	NoNull  int64 // files without NULL
	Points  int64 // files of Bounded that have only one value

	Low, High predicate.Value // minimum and maximum of all bounds; valid if Bounded > 0
	// Width is the median width of the files' ranges, as a fraction of the distance from Low to High. It is negative if
	// no file has bounds, and for types whose values have no distance.
	Width float64
	// Depth is the number of files that a lookup of one value keeps, averaged over all values that are a bound of some
	// file. MaxDepth is the maximum for any value. If no file has bounds, both are the number of files that may hold a
	// value.
	Depth    float64
	MaxDepth int64

	Reason string // why some files lack bounds; empty if all have them

	firstUnbounded int64 // index of the first file without bounds, in log order
	likeNaN        bool  // see [LooksLikeNaN]
}

// Unbounded returns the number of files without statistics that a comparison could use.
func (c *Column) Unbounded() int64 { return c.Files - c.Bounded - c.AllNull }

// Measure measures the columns of a table.
func Measure(ctx context.Context, s *deltalog.Snapshot, o Options) (report *Report, err error) {
	err = s.WithFallback(ctx, func(s *deltalog.Snapshot) (err error) { // passes match files by position
		report, err = measure(ctx, s, o)
		return err
	})
	return report, err
}

func measure(ctx context.Context, s *deltalog.Snapshot, o Options) (*Report, error) {
	table, err := s.Table()
	if err != nil {
		return nil, err
	}
	if o.MaxBytes <= 0 {
		o.MaxBytes = 128 << 20
	}
	if o.Progress == nil {
		o.Progress = func(int) {}
	}
	if o.Pass == nil {
		o.Pass = func(int64) {}
	}
	if o.Columns == nil {
		o.Columns = Columns(table)
	}
	m := &measurer{
		snapshot: s, table: table, o: o, report: &Report{Version: s.Version}, indexed: map[*schema.Column]bool{},
	}
	clusterBy, _ := clusterby.Columns(s.Domains) // writers ignore an invalid domain, too
	for _, c := range declared.StatisticsColumns(table, clusterBy) {
		m.indexed[c] = true
	}
	if err := m.run(ctx); err != nil {
		return nil, err
	}
	return m.report, nil
}

// Columns returns the columns that files may have statistics for, in the order of the schema. Each field of a struct is
// a column of its own.
func Columns(table *schema.Table) (columns []*schema.Column) {
	var walk func(path []string, fields []*schema.Field)
	walk = func(path []string, fields []*schema.Field) {
		for _, f := range fields {
			path := append(slices.Clone(path), f.Name)
			if f.Type.Kind == schema.Struct {
				walk(path, f.Type.Nested.Fields)
			} else if c, err := table.Lookup(path...); err == nil {
				// On error, two names differ only in case, and no query can refer to either.
				columns = append(columns, c)
			}
		}
	}
	walk(nil, table.Fields)
	return columns
}

type measurer struct {
	snapshot *deltalog.Snapshot
	table    *schema.Table
	o        Options
	report   *Report
	indexed  map[*schema.Column]bool
	rows     []int // a buffer of addBounds
}

func (m *measurer) run(ctx context.Context) error {
	m.o.Pass(-1)
	err := m.each(ctx, &colstats.Layout{Table: m.table}, func(b *colstats.Batch) { m.report.Files += int64(b.Len()) })
	if err != nil {
		return err
	}
	for rest := m.o.Columns; len(rest) > 0; {
		layout := &colstats.Layout{Table: m.table}
		room := m.o.MaxBytes
		for len(rest) > 0 && (len(layout.Demands) == 0 || room >= m.cost(rest[0])) {
			room -= m.cost(rest[0])
			layout.Demands = append(layout.Demands, colstats.Demand{Column: rest[0], Bounds: true, Nulls: true})
			rest = rest[1:]
		}
		if err := m.pass(ctx, layout); err != nil {
			return err
		}
	}
	return m.explain(ctx)
}

// cost returns the approximate memory that a column's bounds take, in bytes.
func (m *measurer) cost(c *schema.Column) int64 {
	const widthBytes = 8
	switch c.Type.Kind {
	case schema.String, schema.Binary:
		return m.report.Files * 2 * (16 + 32)
	case schema.Decimal:
		return m.report.Files * (2*(16+decimalBytes) + widthBytes)
	}
	return m.report.Files * (2*8 + widthBytes)
}

// maxWindows limits the passes for one column, whose time would otherwise grow with the square of the files.
const maxWindows = 16

// planFor returns how to read a column within the memory.
func (m *measurer) planFor(c *schema.Column) plan {
	windows := 1 + (m.cost(c)-1)/m.o.MaxBytes
	return plan{files: m.report.Files, windows: int(min(windows, maxWindows))}
}

func (m *measurer) each(ctx context.Context, layout *colstats.Layout, fn func(*colstats.Batch)) error {
	for b, err := range m.snapshot.Batches(ctx, layout, deltalog.BatchOptions{Stats: m.o.Stats}) {
		if err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		fn(b)
		m.o.Progress(b.Len())
	}
	return nil
}

// pass measures the columns of a layout in one pass over the files. A column that exceeds the memory takes more.
func (m *measurer) pass(ctx context.Context, layout *colstats.Layout) error {
	ranges := make([]ranges, len(layout.Demands))
	columns := make([]Column, len(layout.Demands))
	for i, d := range layout.Demands {
		columns[i] = Column{Column: d.Column, Files: m.report.Files, Width: -1, firstUnbounded: -1}
		ranges[i] = newRanges(d.Column.Type.Kind, m.planFor(d.Column))
	}
	var base int64
	m.o.Pass(m.report.Files)
	err := m.each(ctx, layout, func(b *colstats.Batch) {
		for i := range columns {
			columns[i].count(b.Facts(i), base, b.Len())
			m.addBounds(ranges[i], b.Facts(i))
		}
		base += int64(b.Len())
	})
	if err != nil {
		return err
	}
	for i := range columns {
		c := &columns[i]
		unbounded := c.Unbounded()
		c.Depth, c.MaxDepth = float64(unbounded), unbounded
		if c.Bounded == 0 {
			continue
		}
		for ranges[i].endPass() {
			m.o.Pass(m.report.Files)
			err := m.each(ctx, layout, func(b *colstats.Batch) { m.addBounds(ranges[i], b.Facts(i)) })
			if err != nil {
				return err
			}
		}
		ranges[i].measure(c)
	}
	m.report.Columns = append(m.report.Columns, columns...)
	return nil
}

// count counts the facts about the files of one batch. base is the index of its first file in log order.
func (c *Column) count(f *colstats.Facts, base int64, files int) {
	c.NoNull += int64(bitset.Count(f.NoNull))
	c.AllNull += int64(bitset.Count(f.AllNull))
	for w := range (files + 63) / 64 {
		bounded := boundedWord(f, w)
		c.Bounded += int64(bits.OnesCount64(bounded))
		unbounded := bitset.Mask(w, files) &^ bounded &^ bitset.Word(f.AllNull, w)
		if unbounded != 0 && c.firstUnbounded < 0 {
			c.firstUnbounded = base + int64(w*64+bits.TrailingZeros64(unbounded))
		}
	}
}

// boundedWord returns a word of the bitmap of the files that have bounds, and may have values.
func boundedWord(f *colstats.Facts, w int) uint64 {
	if f.Lower == nil {
		return 0
	}
	return bitset.Word(f.Bounded, w) &^ bitset.Word(f.AllNull, w)
}

// addBounds adds the bounds of a batch to the ranges of their column.
func (m *measurer) addBounds(r ranges, f *colstats.Facts) {
	m.rows = m.rows[:0]
	for w := range f.Bounded {
		for row := range bitset.EachIn(w, boundedWord(f, w)) {
			m.rows = append(m.rows, row)
		}
	}
	for rows := range slices.Chunk(m.rows, keysAtOnce) {
		r.add(f, rows)
	}
}

// keysAtOnce keeps the buffers of a column's keys small, because a pass may measure thousands of columns.
const keysAtOnce = 256
