package rows

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// A Search finds exactly the rows of a file that match, row group by row group. It is safe for concurrent use.
//
//	Matcher.Search ──► Candidates, by statistics ──► Columns, to read ahead ──► Filter, by values
type Search struct {
	// Candidates has the row groups in which live rows may match, each with these rows.
	Candidates []*datacolumn.Selection
	Groups     int // number of row groups in the file

	s *scan
}

// Search reads the footer and the page index of a file. The matcher must have one read. Filter is much faster if its
// program was compiled with [vectorized.Options].Verdicts. The caller closes the result.
func (m *Matcher) Search(f *File) (*Search, error) {
	if m.numReads() != 1 {
		return nil, fmt.Errorf("a search takes one read, not %d", m.numReads())
	}
	x := &Search{s: m.newScan(f)}
	defer x.s.putBuffers()
	if err := leaf.Guard(x.open); err != nil {
		return nil, err
	}
	return x, nil
}

// File returns the file that is searched, and its footer.
func (x *Search) File() (*File, *datacolumn.File) { return x.s.file, x.s.parquet }

// Columns returns what Filter decodes of that file.
func (x *Search) Columns() []*datacolumn.Column { return x.s.dataColumns() }

// Close has no effect, because a search holds no memory of the allocator between calls.
func (x *Search) Close() {}

func (x *Search) open() (err error) {
	s := x.s
	if err := s.open(); err != nil {
		return err
	}
	x.Groups = s.parquet.RowGroups()
	groups, err := s.selectRows(host.NoCaller, (*scan).mayMatch) // the file has its own context
	if err != nil {
		return err
	}
	for _, g := range groups {
		rows := &datacolumn.Selection{Group: g.Number, First: g.First, Len: s.parquet.GroupRows(g.Number)}
		set := s.file.mask().In(rows.All(), nil)
		set.Keep(g.Runs)
		rows.Rows = set
		x.Candidates = append(x.Candidates, rows)
	}
	return nil
}

// An unsureError reports a row for which this engine can't evaluate the predicate.
type unsureError struct {
	Row    int64  // physical position in the file, from 0
	Reason string // what can't be evaluated
}

func (e *unsureError) Error() string {
	return fmt.Sprintf("it is unknown whether row %d matches: %s", e.Row, e.Reason)
}

// Filter removes the rows for which the predicate is not TRUE from a selection. A row that can't be decided is an
// [*unsureError]. If fetched is not nil, Filter reads the file through it, and reads nothing ahead.
//
// If the pages turn out to differ from their index, Filter searches the whole row group of one of the Candidates.
func (x *Search) Filter(ctx context.Context, rows *datacolumn.Selection, fetched io.ReaderAt) error {
	s := x.s.newScan(x.s.file)
	defer s.putBuffers()
	s.parquet, s.columns = x.s.parquet, x.s.columns
	if s.reads[0] == nil || len(rows.Rows) == 0 { // a mask without a set would want all rows
		return nil
	}
	if fetched != nil {
		s.parquet = s.parquet.Through(fetched)
	}
	d := s.decoder(datacolumn.Mask{Set: rows.Rows, First: rows.First})
	d.Restart = func(datacolumn.GroupRuns) {
		if slices.Contains(x.Candidates, rows) { // the wrong index has chosen these rows, and may have missed some
			copy(rows.Rows, s.file.mask().In(rows.All(), nil))
		}
	}
	if err := leaf.Guard(func() error { return s.filter(ctx, rows, d) }); err != nil {
		return err
	}
	return nil
}

// filter evaluates the whole predicate for each row, unless the dictionaries decide.
func (s *scan) filter(ctx context.Context, rows *datacolumn.Selection, d *datacolumn.Decoder) error {
	switch decided, err := s.filterByDictionaries(ctx, rows); {
	case errors.Is(err, leaf.ErrIndex):
		d.NoIndex = true
	case decided || err != nil:
		return err
	}
	return d.Decode(ctx, datacolumn.WholeGroup(rows.Group, rows.All()), func(b *datacolumn.Batch) error {
		others := b.Wanted()
		if err := s.removeMatches(s.blockOf(b), others); err != nil {
			return err
		}
		datacolumn.RowSet(rows.Rows).Remove(b.First()-rows.First, others)
		return nil
	})
}

// removeMatches removes the rows that match from a set of rows of a block.
func (s *scan) removeMatches(b *block, set datacolumn.RowSet) error {
	return s.withFacts(b, func(facts *colstats.Batch) error { return s.removeMatchesBy(facts, b, set) })
}

// removeMatchesBy is like removeMatches, for a caller that has the facts of the block.
func (s *scan) removeMatchesBy(facts *colstats.Batch, b *block, set datacolumn.RowSet) error {
	verdicts, err := s.program.Eval(facts, &s.scratch)
	if err != nil {
		return err
	}
	read := s.reads[0]
	o := s.matchBy(verdicts, read, set, &b.Row)
	for b.Index = range bitset.Each(o.doubt) {
		switch match, err := s.decide(read, &b.Row); {
		case err != nil:
			return fmt.Errorf("row %d: %w", b.position(), err)
		case match == maybe:
			return &unsureError{Row: b.position(), Reason: s.whyUnsure()}
		case match == yes:
			bitset.Set(o.yes, b.Index)
		}
	}
	set.Remove(0, o.yes)
	return nil
}

func (s *scan) whyUnsure() string {
	if i := slices.IndexFunc(s.columns, func(c columnSource) bool { return c.upper != nil }); i >= 0 {
		return fmt.Sprintf("the partition value of %s has no time zone. Set Options.Zone of the table", s.columns[i])
	}
	return s.reads[0].WhyUnknown()
}
