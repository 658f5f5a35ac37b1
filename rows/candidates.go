package rows

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/run/errtext"
	"github.com/deltaskip/deltaskip/schema"
)

// Candidates are consecutive rows of a data file that may match. They are valid until the next iteration.
type Candidates struct {
	First int64 // position of the first row in the data file
	// Values has an array for each column that was asked for, of the type that colstats.ArrowType gives.
	Values []arrow.Array
	Live   []uint64 // bitmap of the rows that are not deleted, and that File.Among includes
}

// Candidates iterates over the rows that some read may match, going by the statistics in the file. It evaluates no
// predicate on rows, so callers have to compare the values themselves. It is meant for reads with thousands of
// constants, for which a hash table is faster. The columns must have an Arrow type and a single value per row.
// Iteration stops at the first error.
func (m *Matcher) Candidates(ctx context.Context, f *File, columns []*schema.Column) iter.Seq2[*Candidates, error] {
	return func(yield func(*Candidates, error) bool) {
		err := m.candidates(ctx, f, columns, func(c *Candidates) bool { return yield(c, nil) })
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, errtext.Errorf("rows: %w", err))
		}
	}
}

func (m *Matcher) candidates(
	ctx context.Context, f *File, columns []*schema.Column, emit func(*Candidates) bool,
) error {
	wider := *m
	wider.columns = slices.Clone(m.columns)
	for _, c := range columns {
		if !slices.Contains(wider.columns, c) { // binding a predicate can remove a column from it
			wider.columns = append(wider.columns, c)
		}
	}
	found := Candidates{Values: make([]arrow.Array, len(columns))}
	_, err := wider.scan(ctx, f, (*scan).mayMatch, func(s *scan, b *block) error {
		if err := s.exact(columns); err != nil {
			return err
		}
		for i, c := range columns {
			found.Values[i] = b.Of(c)
		}
		found.First, found.Live = b.batch.First(), b.batch.Wanted()
		if !emit(&found) {
			return errStopped
		}
		return nil
	})
	return err
}

// exact returns an error if the values of some column can't be compared.
func (s *scan) exact(columns []*schema.Column) error {
	for i := range s.columns {
		switch c := &s.columns[i]; {
		case !slices.Contains(columns, c.Column):
		case !c.ordered:
			return fmt.Errorf("column %s: values of type %s can't be compared", c, c.Type)
		case c.upper != nil:
			return fmt.Errorf("column %s: the time zone of the partition value %q is unknown: set it in the options",
				c, *s.file.PartitionValues[c.Physical[0]])
		}
	}
	return nil
}
