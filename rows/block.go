package rows

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/cell"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
)

// A block holds the values of consecutive rows of a row group, by column. It reads the row group from front to back.
type block struct {
	cell.Row // the arrays, which are parallel to scan.columns, and the current row in them
	scan     *scan
	group    *datacolumn.Group
	start    int64 // first row of the row group, counted in the file
	n        int   // number of rows
}

// dataColumns returns the columns as the file has them; nil for partition columns.
func (s *scan) dataColumns() []*datacolumn.Column {
	columns := make([]*datacolumn.Column, len(s.columns))
	for i := range s.columns {
		columns[i] = s.columns[i].data
	}
	return columns
}

// newBlock prepares to read row group g, whose first row in the file is start.
func (s *scan) newBlock(ctx context.Context, g int, start int64, o datacolumn.GroupOptions) (*block, error) {
	o.Allocator = s.o.Allocator
	open := s.parquet.OpenGroup
	if s.cursor != nil {
		open = s.cursor.OpenGroup
	}
	group, err := open(ctx, g, s.dataColumns(), o)
	if err != nil {
		return nil, err
	}
	return &block{Row: cell.Row{Columns: s.Matcher.columns}, scan: s, group: group, start: start}, nil
}

func (b *block) close() {
	datacolumn.Release(b.Arrays)
	b.group.Close()
}

// load reads the given rows. They must not precede the rows of the previous call.
func (b *block) load(rows rowRange) (err error) {
	datacolumn.Release(b.Arrays)
	b.Arrays, b.n = nil, int(rows.end-rows.first)
	for at := rows.first; at < rows.end; {
		n, err := b.group.Read(at-b.start, int(rows.end-at))
		if err != nil {
			return err
		}
		at += int64(n)
	}
	if b.Arrays, err = b.group.Arrays(nil); err != nil {
		return err
	}
	for i := range b.scan.columns {
		if c := &b.scan.columns[i]; c.constant != nil {
			if b.Arrays[i], err = datacolumn.Repeat(c.constant, b.n, b.scan.o.Allocator); err != nil {
				return datacolumn.ColumnError(c.String(), err)
			}
		}
	}
	return nil
}

// evaluate sets s.may: for each read, the rows of the block that may match.
func (s *scan) evaluate(b *block) error {
	return s.withFacts(b, func(facts *colstats.Batch) error { return s.program.EvalEach(s.may, facts, &s.scratch) })
}

// withFacts calls f with the rows of a block as files of one row each.
func (s *scan) withFacts(b *block, f func(*colstats.Batch) error) error {
	layout := s.program.Layout()
	values, upper := make([]arrow.Array, len(layout.Demands)), make([]arrow.Array, len(layout.Demands))
	for i, d := range layout.Demands {
		values[i] = b.Of(d.Column)
		for _, c := range s.columns {
			if c.Column != d.Column || c.upper == nil {
				continue
			}
			most, err := datacolumn.Repeat(c.upper, b.n, s.o.Allocator)
			if err != nil {
				return err
			}
			defer most.Release()
			upper[i] = most
		}
	}
	batch, err := colstats.BatchBetween(layout, b.n, values, upper)
	if err != nil {
		return err
	}
	defer batch.Release()
	return f(batch)
}
