package rows

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/memory/zeroed"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/schema"
)

// openColumns opens a file to read columns without a predicate.
func openColumns(f *File, table *schema.Table, columns []*schema.Column, o Options) (*scan, error) {
	o.Allocator = zeroed.Allocator(o.Allocator)
	s := &scan{Matcher: &Matcher{columns: columns, table: table, o: o}, file: f}
	if err := leaf.Guard(s.open); err != nil {
		s.putBuffers()
		return nil, err
	}
	s.parquet = s.parquet.ForSearch()
	return s, nil
}

// Summarise returns what the footer of a data file says about the given columns, and the number of rows in each row
// group. The caller releases the summaries.
func Summarise(
	f *File, table *schema.Table, columns []*schema.Column, o Options,
) (groups []int64, summaries []datacolumn.FooterSummary, err error) {
	s, err := openColumns(f, table, columns, o)
	if err != nil {
		return nil, nil, err
	}
	defer s.putBuffers()
	for g := range s.parquet.RowGroups() {
		groups = append(groups, s.parquet.GroupRows(g))
	}
	summaries = make([]datacolumn.FooterSummary, len(columns))
	for i := range s.columns {
		c := &s.columns[i]
		if err := leaf.Guard(func() error { return s.summarise(c, &summaries[i]) }); err != nil {
			for j := range summaries {
				summaries[j].Release()
			}
			return nil, nil, fmt.Errorf("column %s: %w", c, err)
		}
	}
	return groups, summaries, nil
}

// summarise sets sum to what the footer says about a column.
func (s *scan) summarise(c *columnSource, sum *datacolumn.FooterSummary) error {
	var mins, maxs [][]byte
	for g := range s.parquet.RowGroups() {
		if c.node == nil { // the file lacks the column
			sum.Nulls = append(sum.Nulls, s.parquet.GroupRows(g))
			continue
		}
		if !c.node.FlatLeaf() { // the footer counts the entries of leaves, not the rows of nested columns
			sum.Nulls = append(sum.Nulls, -1)
			continue
		}
		found, err := s.parquet.Chunks(g, c.node)
		if err != nil {
			return err
		}
		sum.Nulls = append(sum.Nulls, found[0].Nulls)
		mins, maxs = append(mins, found[0].Min), append(maxs, found[0].Max)
	}
	if !c.ordered || c.node == nil {
		return nil
	}
	var err error
	if sum.Lower, err = s.bounds(c, mins); err != nil {
		return err
	}
	sum.Upper, err = s.bounds(c, maxs)
	return err
}

// bounds converts the minima or maxima of row groups to the type of a column. Those that have no such value become
// null.
func (s *scan) bounds(c *columnSource, encoded [][]byte) (arrow.Array, error) {
	stored := c.Data.Bounds(encoded, s.o.Allocator)
	defer stored.Release()
	if stored.DataType().ID() == arrow.NULL { // bounds of this type are unreliable
		return array.MakeArrayOfNull(s.o.Allocator, c.arrow, stored.Len()), nil
	}
	empty := array.NewSlice(stored, 0, 0)
	defer empty.Release()
	none, err := datacolumn.Convert(empty, c.Type, c.arrow, s.o.Allocator)
	if err != nil { // the file has another type
		return nil, err
	}
	none.Release()
	parts := make([]arrow.Array, stored.Len())
	defer func() {
		for _, p := range parts {
			if p != nil {
				p.Release()
			}
		}
	}()
	for i := range parts {
		one := array.NewSlice(stored, int64(i), int64(i+1))
		converted, err := datacolumn.Convert(one, c.Type, c.arrow, s.o.Allocator)
		one.Release()
		if err != nil {
			converted = array.MakeArrayOfNull(s.o.Allocator, c.arrow, 1)
		}
		parts[i] = converted
	}
	if len(parts) == 0 {
		return array.MakeArrayOfNull(s.o.Allocator, c.arrow, 0), nil
	}
	return array.Concatenate(parts, s.o.Allocator)
}
