package scan

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/engine/budget"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/engine/keys"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/rows"
)

const (
	// smallBytes take less time to transfer than another round trip.
	smallBytes = 1 << 20
	// firstRows is the least number of candidates that a scan with a limit tries first: a page of a keyed table.
	firstRows = 512
	// leastPatience is how long a reader may always take before its scan gives up memory. Shorter waits are mostly the
	// scheduler's.
	leastPatience = 20 * time.Millisecond
)

// A group is the work on one row group. It has nothing to do with the groups of calls in package lookup.
type group struct {
	run     *run
	file    *openFile
	number  int             // in the order of the scan
	rows    *rows.Selection // the candidates, then the matches that have yet to be sent; nil after the last
	filters bool            // some of the rows may not match
	counted bool            // the statistics have the matches

	// These are set each time that the row group is started.
	ctx       context.Context
	interrupt func()           // ends ctx, for all row groups of the scan
	previous  <-chan struct{}  // closed when the row group before this one has ended
	whole     *datacolumn.Plan // for all columns that are still needed
	lease     *budget.Lease
	held      *leaf.Held    // may be nil
	spent     time.Duration // on fetching, and on decoding the first batch
}

// reserve plans the row group, and waits for its memory.
func (g *group) reserve(memory *budget.Series) (err error) {
	columns := g.file.allColumns()
	if !g.filters {
		g.matched()
		columns = g.file.reader.Columns()
	}
	if g.whole, err = g.plan(columns, g.rows); err != nil {
		return err
	}
	g.lease, err = memory.Next(g.ctx, g.whole.Kind(), g.whole.Memory())
	return err
}

func (g *group) plan(columns []*datacolumn.Column, selected *rows.Selection) (*datacolumn.Plan, error) {
	wanted := datacolumn.GroupRuns{Number: selected.Group, Runs: datacolumn.RowSet(selected.Rows).Runs()}
	plans, err := g.file.parquet.Plan(g.ctx, columns, []datacolumn.GroupRuns{wanted}, g.file.sparse)
	if err != nil {
		return nil, err
	}
	return plans[0], nil
}

// matched notes that all rows match, and drops those that can't be needed.
func (g *group) matched() {
	g.filters = false
	if !g.counted {
		g.counted = true
		matches := g.rows.Count()
		g.run.count(func(s *Stats) { s.Rows.add(matches, g.rows.Len-matches) })
	}
	if g.run.Limit > 0 {
		datacolumn.RowSet(g.rows.Rows).Truncate(g.run.missing())
	}
}

// carryOut reads the row group, and frees its memory.
func (g *group) carryOut() {
	err := leaf.Guard(g.read)
	g.held.Release()
	g.lease.Release()
	if err != nil {
		g.fail(err)
		return
	}
	g.file.release()
	*g = group{} // the dispatcher may collect it much later
}

// fail ends the scan, unless the row group was interrupted. A real error then occurs again.
func (g *group) fail(err error) {
	if g.ctx.Err() == nil {
		g.run.cancel(fmt.Errorf("reading %s: %w", g.file.Path, err))
	}
	<-g.ctx.Done() // if another goroutine is ending the run, that may take a moment
}

// read sends the rows that match to the reader.
func (g *group) read() error {
	g.spent = 0
	if err := g.fetchMatches(); err != nil {
		return err
	}
	if g.run.Ordered {
		<-g.previous
	}
	if g.rows.Count() == 0 {
		return nil
	}
	return g.compute(g.decode)
}

// fetchMatches finds the rows that match, and fetches their pages.
func (g *group) fetchMatches() error {
	if !g.filters {
		return g.fetch(g.whole)
	}
	first, err := g.plan(g.file.search.Columns(), g.rows)
	if err != nil {
		return err
	}
	together := g.fetchesTogether(first)
	if together {
		err = g.filter(g.whole, g.rows)
	} else {
		first, err = g.filterUpToLimit(first)
	}
	if err != nil {
		return err
	}
	g.run.count(func(s *Stats) { s.Pages.add(first.Needed, first.Skipped) })
	g.matched()
	if together {
		return nil
	}
	if g.rows.Count() == 0 {
		g.held.Release()
		g.lease.Release()
		return nil
	}
	if g.whole, err = g.plan(g.file.reader.Columns(), g.rows); err != nil {
		return err
	}
	g.lease.Resize(g.whole.Memory())
	return g.fetch(g.whole)
}

// fetchesTogether reports whether the pages of the result are fetched together with those of the filter. That saves a
// round trip, and wastes the pages without a match.
func (g *group) fetchesTogether(filter *datacolumn.Plan) bool {
	switch {
	case g.file.parquet.Near() || g.whole.Streams():
		return false
	case g.run.Limit > 0:
		return g.whole.Bytes <= datacolumn.EarlyBytes
	case g.whole.Few: // such queries come in numbers, so their bytes add up
		return g.whole.Bytes <= max(datacolumn.EarlyBytes, 3*filter.Bytes)
	}
	return filter.Bytes == 0 || g.whole.Bytes <= max(smallBytes, 3*filter.Bytes)
}

// filterUpToLimit filters the candidates, given their plan, and returns the plan that it has used. The first row group
// of a scan with a limit tries its first candidates, and then more, while that is much cheaper than trying all.
func (g *group) filterUpToLimit(all *datacolumn.Plan) (*datacolumn.Plan, error) {
	limit := g.run.Limit
	if limit == 0 || g.number > 0 {
		return all, g.filter(all, g.rows)
	}
	for n := max(limit, firstRows); n < g.rows.Count(); n *= growth * growth {
		some := *g.rows
		some.Rows = slices.Clone(some.Rows)
		datacolumn.RowSet(some.Rows).Truncate(n)
		part, err := g.plan(g.file.search.Columns(), &some)
		if err != nil {
			return nil, err
		}
		if part.Bytes > all.Bytes/growth {
			break
		}
		if err := g.filter(part, &some); err != nil {
			return nil, err
		}
		if some.Count() >= limit {
			g.rows = &some
			return part, nil
		}
	}
	return all, g.filter(all, g.rows)
}

// filter fetches the pages of a plan, and removes the rows that don't match. It never leaves them half filtered for an
// interruption.
func (g *group) filter(plan *datacolumn.Plan, selected *rows.Selection) error {
	if err := g.fetch(plan); err != nil {
		return err
	}
	return g.compute(func(data io.ReaderAt) error { return g.file.search.Filter(g.run.ctx, selected, data) })
}

// fetch replaces the pages that are held.
func (g *group) fetch(plan *datacolumn.Plan) (err error) {
	g.run.count(func(s *Stats) { s.Bytes += plan.Bytes })
	g.held.Release()
	began := time.Now()
	g.held, err = plan.Fetch(g.ctx)
	g.spent += time.Since(began)
	return err
}

// compute calls f when it is the row group's turn.
func (g *group) compute(f func(data io.ReaderAt) error) error {
	if err := g.run.turns.Acquire(g.ctx, 1); err != nil {
		return err
	}
	defer g.run.turns.Release(1)
	if g.held == nil {
		return f(nil)
	}
	return f(g.held)
}

// decode sends the rows. After an error, g.rows has those that it hasn't sent.
func (g *group) decode(data io.ReaderAt) error {
	began := time.Now()
	pageBytes := g.whole.PageMemory()
	var sent int64
	for some, err := range g.file.reader.Read(g.ctx, g.rows, data) {
		if sent == 0 {
			g.spent += time.Since(began)
		}
		if err == nil {
			g.lease.Resize(pageBytes + some.Bytes())
			err = g.send(g.batchOf(some))
		}
		if err != nil {
			datacolumn.RowSet(g.rows.Rows).Skip(sent)
			return err
		}
		sent += some.NumRows()
	}
	return nil
}

// batchOf returns some rows as the reader gets them.
func (g *group) batchOf(some *datafile.Rows) arrow.RecordBatch {
	if some.Positions == nil {
		return some.RecordBatch
	}
	placed := lookup.Placed{RecordBatch: some.RecordBatch, Path: g.file.Path}
	for _, row := range some.Positions.Int64Values() {
		placed.Matches = append(placed.Matches, keys.Match{Row: row})
	}
	return placed
}

// send passes a batch to the reader. A reader that doesn't take it may be waiting for memory in another call, so send
// interrupts the scan if memory is wanted. It first waits as long as getting here again would take.
func (g *group) send(batch arrow.RecordBatch) error {
	sent := make(chan struct{})
	var watching sync.WaitGroup
	watching.Add(1)
	patience := time.AfterFunc(max(g.spent, leastPatience), func() {
		defer watching.Done()
		select {
		case <-sent:
		case <-g.run.work.Wanted(budget.Lookup):
			g.interrupt()
		case <-g.run.work.Wanted(budget.Scan):
			g.interrupt()
		}
	})
	err := g.run.send(g.ctx, batch)
	if !patience.Stop() {
		close(sent)
		watching.Wait()
	}
	return err
}
