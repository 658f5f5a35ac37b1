package scan

import (
	"io"
	"slices"

	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/rows"
)

// A group is the work on one row group. It has nothing to do with the groups of calls in package lookup.
type group struct {
	run      *run
	file     *openFile
	rows     *rows.Selection // the candidates, and after the filter the rows that match
	filters  bool            // some candidates may not match
	previous <-chan struct{} // closed when the row group before this one has ended

	first    []rows.Extent // what is requested before the filter; nil if nothing is
	complete bool          // first includes the columns of the result
	reserved int64         // bytes of run.memory
}

func size(extents []rows.Extent) int64 { return ahead.Total(ahead.Merge(extents)) }

// plan decides which pages are requested first.
func (g *group) plan() error {
	if !g.filters {
		g.applyLimit()
	}
	filter, read, skipped, err := g.file.search.Pages(g.rows)
	if err != nil {
		return err
	}
	g.run.count(func(s *Stats) { s.Pages.Kept, s.Pages.Skipped = s.Pages.Kept+read, s.Pages.Skipped+skipped })
	if g.file.near {
		return nil
	}
	result, err := g.resultExtents()
	if err != nil {
		return err
	}
	// Large extents are decoded while they arrive, by a worker that waits for them. Small ones take less time to
	// transfer than another round trip.
	largeBytes, smallBytes := aheadBytes/4, aheadBytes/128
	both := slices.Concat(filter, result)
	g.reserved = min(size(both), largeBytes)
	switch {
	case size(both) <= largeBytes && (len(filter) == 0 || size(both) <= max(smallBytes, 3*size(filter))):
		g.first, g.complete = both, true
	case size(filter) <= largeBytes:
		g.first = filter
	}
	return nil
}

// resultExtents returns the bytes of the result's columns for the selected rows.
func (g *group) resultExtents() ([]rows.Extent, error) {
	reader, err := g.file.reader()
	if err != nil {
		return nil, err
	}
	return reader.Extents(g.rows)
}

// applyLimit drops the rows that can't be needed.
func (g *group) applyLimit() {
	if g.run.Limit > 0 {
		datacolumn.RowSet(g.rows.Rows).Truncate(g.run.Limit)
	}
}

// read sends the rows that match to the reader.
func (g *group) read() error {
	r := g.run
	fetched, err := g.fetch(g.first)
	defer func() { fetched.Release() }()
	if err == nil && g.filters {
		err = g.compute(fetched, func(data io.ReaderAt) error { return g.file.search.Filter(r.ctx, g.rows, data) })
	}
	if err != nil {
		return err
	}
	matches := g.rows.Count()
	r.count(func(s *Stats) { s.Rows.Kept, s.Rows.Skipped = s.Rows.Kept+matches, s.Rows.Skipped+g.rows.Len-matches })
	g.applyLimit()
	if !g.file.near && !g.complete {
		fetched.Release()
		if fetched, err = g.fetchResult(); err != nil {
			return err
		}
	}
	if r.Ordered {
		<-g.previous
	}
	if matches == 0 {
		return nil
	}
	return g.compute(fetched, g.decode)
}

// fetchResult fetches the pages that have the rows that match, and gives back the memory that they don't need.
func (g *group) fetchResult() (*ahead.Buffer, error) {
	extents, err := g.resultExtents()
	bytes := size(extents)
	if err != nil || bytes > g.reserved {
		return nil, err
	}
	g.run.memory.Release(g.reserved - bytes)
	g.reserved = bytes
	return g.fetch(extents)
}

// fetch returns when the extents are in memory. It returns nil if there are none. The caller releases the result, also
// after an error.
func (g *group) fetch(extents []rows.Extent) (*ahead.Buffer, error) {
	if len(extents) == 0 {
		return nil, nil
	}
	b, err := g.run.window.Fetch(g.run.ctx, g.file.data, extents)
	if err != nil {
		return nil, err
	}
	return b, b.Wait()
}

// compute calls f when it is the row group's turn.
func (g *group) compute(fetched *ahead.Buffer, f func(data io.ReaderAt) error) error {
	if err := g.run.turns.Acquire(g.run.ctx, 1); err != nil {
		return err
	}
	defer g.run.turns.Release(1)
	if fetched == nil {
		return f(nil)
	}
	return f(fetched)
}

func (g *group) decode(data io.ReaderAt) error {
	reader, err := g.file.reader()
	if err != nil {
		return err
	}
	for some, err := range reader.Read(g.run.ctx, g.rows, data) {
		if err != nil {
			return err
		}
		if err := g.run.send(some.RecordBatch); err != nil {
			return err
		}
	}
	return nil
}
