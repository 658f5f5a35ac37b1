package rows

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/cell"
)

// A block holds the values of consecutive rows, by column.
type block struct {
	cell.Row // the arrays, which are parallel to scan.columns, and the current row in them
	batch    *datacolumn.Batch
}

func (s *scan) blockOf(b *datacolumn.Batch) *block {
	return &block{Columns: s.Matcher.columns, Arrays: b.Arrays, batch: b}
}

// position returns where the current row is in the file.
func (b *block) position() int64 { return b.batch.First() + int64(b.Index) }

// dataColumns returns the columns as the file has them; nil for partition columns.
func (s *scan) dataColumns() []*datacolumn.Column {
	columns := make([]*datacolumn.Column, len(s.columns))
	for i := range s.columns {
		columns[i] = s.columns[i].data
	}
	return columns
}

// decoder returns a decoder for the columns of the scan.
func (s *scan) decoder(wanted datacolumn.Mask) *datacolumn.Decoder {
	d := &datacolumn.Decoder{File: s.parquet, Columns: s.dataColumns(), Allocator: s.o.Allocator, Wanted: wanted}
	for i := range s.columns {
		d.Constants = append(d.Constants, s.columns[i].constant)
	}
	return d
}

// evaluate sets s.may: for each read, the rows of the block that may match. Most blocks have none, which one search for
// all reads finds out.
func (s *scan) evaluate(b *block) error {
	return s.withFacts(b, func(facts *colstats.Batch) error {
		s.may = s.may[:0]
		reads := s.numReads()
		if reads > 1 {
			all, err := s.program.Eval(facts, &s.scratch)
			if err != nil || !b.wantsAny(all.May) {
				return err
			}
		}
		s.may = slices.Grow(s.may, reads)[:reads]
		return s.program.EvalEach(s.may, facts, &s.scratch)
	})
}

// wantsAny reports whether the scan wants one of some rows of the block.
func (b *block) wantsAny(rows []uint64) bool {
	for word, wanted := range b.batch.Wanted() {
		if rows[word]&wanted != 0 {
			return true
		}
	}
	return false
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
			most, err := datacolumn.Repeat(c.upper, b.batch.Len, s.o.Allocator)
			if err != nil {
				return err
			}
			defer most.Release()
			upper[i] = most
		}
	}
	batch, err := colstats.BatchBetween(layout, b.batch.Len, values, upper)
	if err != nil {
		return err
	}
	defer batch.Release()
	return f(batch)
}
