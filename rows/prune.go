package rows

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
)

// zones are the statistics of n row groups or pages, parallel to scan.columns.
type zones struct {
	n       int
	columns []datacolumn.Statistics
}

// A zoneFilter returns the zones whose rows have to be read.
type zoneFilter func(*scan, zones) (datacolumn.RowSet, error)

// selectRows returns the rows of the file that a filter keeps, going by the file's statistics.
func (s *scan) selectRows(ctx context.Context, keep zoneFilter) ([]datacolumn.GroupRuns, error) {
	selector := datacolumn.Selector[zones]{
		Columns:  s.dataColumns(),
		Wanted:   s.file.mask(),
		Convert:  func(n int, columns []datacolumn.Statistics) (zones, int64) { return zones{n, columns}, 0 },
		MayMatch: func(z zones, _ int) (datacolumn.RowSet, error) { return keep(s, z) },
	}
	return selector.Select(ctx, s.parquet)
}

// mayMatch returns the zones in which some read may match.
func (s *scan) mayMatch(z zones) (datacolumn.RowSet, error) {
	if z.n > colstats.MaxBatchLen || s.anyNil {
		return ones(z.n), nil
	}
	batch, err := s.batchOf(z.n, s.leavesOf(z))
	if err != nil {
		return nil, err
	}
	defer batch.Release()
	verdicts, err := s.program.Eval(batch, s.scratch)
	return verdicts.May, err
}

// A leafReader returns the statistics of one of scan.columns, which isn't a partition column. The caller releases them.
type leafReader func(column int) colstats.RawDemand

// leavesOf returns the reader for the statistics of zones.
func (s *scan) leavesOf(z zones) leafReader {
	return func(i int) colstats.RawDemand {
		leaves := colstats.RawDemand{NullCount: s.counts(z.columns[i].Nulls)}
		if c := &s.columns[i]; c.ordered && c.Data.HasBounds() {
			leaves.Min = c.Data.Bounds(z.columns[i].Min, s.o.Allocator)
			leaves.Max = c.Data.Bounds(z.columns[i].Max, s.o.Allocator)
		}
		return leaves
	}
}

// batchOf returns the statistics that the program demands, with each of n zones as a file. The caller releases them.
func (s *scan) batchOf(n int, leaves leafReader) (*colstats.Batch, error) {
	raw := &colstats.Raw{Len: n}
	var made []arrow.Array
	defer func() { datacolumn.Release(made) }()
	keep := func(a arrow.Array) arrow.Array {
		made = append(made, a)
		return a
	}
	// Pretend that each zone has two rows, so that the values of datacolumn.Nulls are its null counts.
	raw.NumRecords = keep(s.counts(slices.Repeat([]datacolumn.Nulls{datacolumn.AllNull}, n)))
	layout := s.program.Layout()
	raw.Demands = make([]colstats.RawDemand, len(layout.Demands))
	for j, d := range layout.Demands {
		i := slices.Index(s.Matcher.columns, d.Column)
		if i < 0 {
			continue
		}
		c, demand := s.Matcher.columns[i], &raw.Demands[j]
		if c.Partition {
			demand.ValueText = keep(s.repeatText(s.file.PartitionValues[c.Physical[0]], n))
			demand.HasValueText = ones(n)
			continue
		}
		*demand = leaves(i)
		made = append(made, demand.NullCount, demand.Min, demand.Max)
	}
	// Unlike a null count in the log, a footer's count is the leaf's own, even without bounds.
	o := colstats.Options{Allocator: s.o.Allocator, Zone: s.o.Zone, Trust: colstats.OwnNulls}
	return colstats.NewBatch(layout, raw, o)
}

func ones(n int) datacolumn.RowSet { return datacolumn.Mask{}.In(datacolumn.Run{To: int64(n)}, nil) }

func (s *scan) counts(nulls []datacolumn.Nulls) arrow.Array {
	b := array.NewInt64Builder(s.o.Allocator)
	defer b.Release()
	b.Reserve(len(nulls))
	for _, n := range nulls {
		b.Append(int64(n))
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
