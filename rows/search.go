package rows

import (
	"context"
	"fmt"
	"io"
	"slices"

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

// Search reads the footer and the page index of a file. The matcher must have one read. Filter is much faster if
// Options.Program is nil, or has [vectorized.Options].Verdicts. The caller closes the result.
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
// error. If fetched is not nil, Filter reads the file through it, and reads nothing ahead.
//
// If the pages turn out to differ from their index, Filter searches the whole row group of one of the Candidates.
func (x *Search) Filter(ctx context.Context, rows *datacolumn.Selection, fetched io.ReaderAt) error {
	if x.s.reads[0] == nil || len(rows.Rows) == 0 { // a mask without a set would want all rows
		return nil
	}
	set := datacolumn.RowSet(rows.Rows)
	d := datacolumn.Decoder{
		File: x.s.parquet, Allocator: x.s.o.Allocator, Wanted: datacolumn.Mask{Set: set, First: rows.First},
		Sieve: x.Sieve(),
	}
	if fetched != nil {
		d.File = d.File.Through(fetched)
	}
	var done int64 // of the rows before, the set has only matches
	d.Restart = func(datacolumn.GroupRuns, int64) {
		done = 0
		if slices.Contains(x.Candidates, rows) { // the wrong index has chosen these rows, and may have missed some
			copy(set, x.s.file.mask().In(rows.All(), nil))
		}
	}
	err := d.Decode(ctx, datacolumn.WholeGroup(rows.Group, rows.All()), func(b *datacolumn.Batch) error {
		end := b.Position(b.Len-1) + 1 - rows.First
		set.Clear(done, end)
		done = end
		for i := range b.Len {
			bitset.Set(set, int(b.Position(i)-rows.First))
		}
		return nil
	})
	set.Clear(done, rows.Len)
	rows.Bytes += d.Bytes
	return err
}

// Sieve returns a new sieve for a decoder of the file, which leaves the rows that Filter would. The read must not be
// nil.
func (x *Search) Sieve() datacolumn.Sieve {
	sieve := x.s.newSieve(func(row int64, cause error) error {
		if err := failureOf(row, cause); err != nil {
			return err
		}
		return &unsureError{Row: row, Reason: x.s.whyUnsure()}
	})
	sieve.TrustsFooter = true
	return sieve
}

func (s *scan) whyUnsure() string {
	if i := slices.IndexFunc(s.columns, func(c columnSource) bool { return c.Upper != nil }); i >= 0 {
		return fmt.Sprintf("the partition value of %s has no time zone. Set Options.Zone of the table", s.columns[i])
	}
	return s.reads[0].WhyUnknown()
}
