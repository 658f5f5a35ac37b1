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

// A task is the work on one row group.
type task struct {
	run     *run
	file    *openFile
	number  int        // in the order of the scan
	rows    candidates // then the matches that have yet to be sent
	counted bool       // the statistics have the matches

	// These are set each time that the row group is started.
	ctx       context.Context
	interrupt func()           // ends ctx, for all row groups of the scan
	previous  <-chan struct{}  // closed when the row group before this one has ended
	whole     *datacolumn.Plan // for all columns that are still needed
	lease     *budget.Lease
	held      *leaf.Held    // may be nil
	spent     time.Duration // on fetching and filtering, and on decoding the first batch
}

// reserve plans the row group, and waits for its memory.
func (t *task) reserve(memory *budget.Series) (err error) {
	columns := t.file.allColumns()
	if !t.file.filters {
		columns = t.file.reader.Columns()
		t.countMatches(t.rows.count)
		if t.run.Limit > 0 {
			t.rows.expand(t.file.data)
			t.truncate()
			t.rows.shrink()
		}
	}
	if t.whole, err = t.plan(columns, t.rows.runs); err != nil {
		return err
	}
	t.lease, err = memory.Next(t.ctx, t.whole.Kind(), t.rows.bitmapBytes()+t.whole.Memory())
	return err
}

func (t *task) plan(columns []*datacolumn.Column, runs datacolumn.Runs) (*datacolumn.Plan, error) {
	wanted := datacolumn.GroupRuns{Number: t.rows.Group, Runs: runs}
	plans, err := t.file.parquet.Plan(t.ctx, columns, []datacolumn.GroupRuns{wanted}, t.file.sparse)
	if err != nil {
		return nil, err
	}
	return plans[0], nil
}

// countMatches adds to the statistics, unless it has done so before an interruption.
func (t *task) countMatches(matches int64) {
	if !t.counted {
		t.counted = true
		t.run.count(func(s *Stats) { s.Rows.add(matches, t.rows.Len-matches) })
	}
}

// truncate drops the matches that can't be needed.
func (t *task) truncate() {
	if t.run.Limit > 0 {
		datacolumn.RowSet(t.rows.Rows).Truncate(t.run.missing())
	}
}

// carryOut reads the row group, and frees its memory.
func (t *task) carryOut() {
	err := leaf.Guard(t.read)
	t.held.Release()
	t.held = nil
	t.whole = nil
	if err != nil {
		t.rows.shrink()
		t.lease.Release()
		t.fail(err)
		return
	}
	t.rows.Rows = nil // the file's search still refers to the selection
	t.lease.Release()
	t.file.release()
	*t = task{} // the dispatcher may collect it much later
}

// fail ends the scan, unless the row group was interrupted. A real error then occurs again.
func (t *task) fail(err error) {
	if t.ctx.Err() == nil {
		t.run.cancel(fmt.Errorf("reading %s: %w", t.file.Path, err))
	}
	<-t.ctx.Done() // if another goroutine is ending the run, that may take a moment
}

// read sends the rows that match to the reader.
func (t *task) read() error {
	t.spent = 0
	t.rows.expand(t.file.data)
	if err := t.fetchMatches(); err != nil {
		return err
	}
	if t.run.Ordered {
		<-t.previous
	}
	if t.rows.Count() == 0 {
		return nil
	}
	return t.compute(t.decode)
}

// fetchMatches finds the rows that match, and fetches their pages.
func (t *task) fetchMatches() error {
	if !t.file.filters {
		return t.fetch(t.whole)
	}
	if t.counted { // it was interrupted, and each run has matches
		// Filter may search the whole row group of one of its own candidates, which would repeat rows.
		rest := *t.rows.Selection // shares the bitmap
		return t.filter(t.whole, &rest)
	}
	first, err := t.plan(t.file.search.Columns(), t.rows.runs)
	if err != nil {
		return err
	}
	together := t.fetchesTogether(first)
	if together {
		err = t.filter(t.whole, t.rows.Selection)
	} else {
		first, err = t.filterUpToLimit(first)
	}
	if err != nil {
		return err
	}
	t.run.count(func(s *Stats) { s.Pages.add(first.Needed, first.Skipped) })
	t.countMatches(t.rows.Count())
	t.truncate()
	if together {
		return nil
	}
	if t.rows.Count() == 0 {
		t.held.Release()
		t.lease.Release()
		return nil
	}
	if t.whole, err = t.plan(t.file.reader.Columns(), datacolumn.RowSet(t.rows.Rows).Runs()); err != nil {
		return err
	}
	t.lease.Resize(t.rows.bitmapBytes() + t.whole.Memory())
	return t.fetch(t.whole)
}

// fetchesTogether reports whether the pages of the result are fetched together with those of the filter. That saves a
// round trip, and wastes the pages without a match.
func (t *task) fetchesTogether(filter *datacolumn.Plan) bool {
	switch {
	case t.file.parquet.Near() || t.whole.Streams():
		return false
	case t.run.Limit > 0:
		return t.whole.Bytes <= datacolumn.EarlyBytes
	case t.whole.Few: // such queries come in numbers, so their bytes add up
		return t.whole.Bytes <= max(datacolumn.EarlyBytes, 3*filter.Bytes)
	}
	return filter.Bytes == 0 || t.whole.Bytes <= max(smallBytes, 3*filter.Bytes)
}

// filterUpToLimit filters the candidates, given their plan, and returns the plan that it has used. The first row group
// of a scan with a limit tries its first candidates, and then more, while that is much cheaper than trying all.
func (t *task) filterUpToLimit(all *datacolumn.Plan) (*datacolumn.Plan, error) {
	limit := t.run.Limit
	if limit == 0 || t.number > 0 {
		return all, t.filter(all, t.rows.Selection)
	}
	for n := max(limit, firstRows); n < t.rows.Count(); n *= growth * growth {
		some := *t.rows.Selection
		some.Rows = slices.Clone(some.Rows)
		datacolumn.RowSet(some.Rows).Truncate(n)
		part, err := t.plan(t.file.search.Columns(), datacolumn.RowSet(some.Rows).Runs())
		if err != nil {
			return nil, err
		}
		if part.Bytes > all.Bytes/growth {
			break
		}
		if err := t.filter(part, &some); err != nil {
			return nil, err
		}
		if some.Count() >= limit {
			t.rows.Rows = some.Rows
			return part, nil
		}
	}
	return all, t.filter(all, t.rows.Selection)
}

// filter fetches the pages of a plan, and removes the rows that don't match. It never leaves them half filtered for an
// interruption.
func (t *task) filter(plan *datacolumn.Plan, selected *rows.Selection) error {
	if err := t.fetch(plan); err != nil {
		return err
	}
	return t.compute(func(data io.ReaderAt) error {
		began := time.Now()
		err := t.file.search.Filter(t.run.ctx, selected, data)
		t.spent += time.Since(began)
		return err
	})
}

// fetch replaces the pages that are held.
func (t *task) fetch(plan *datacolumn.Plan) (err error) {
	t.run.count(func(s *Stats) { s.Bytes += plan.Bytes })
	t.held.Release()
	began := time.Now()
	t.held, err = plan.Fetch(t.ctx, t.file.scattered)
	t.spent += time.Since(began)
	return err
}

// compute calls f when it is the row group's turn.
func (t *task) compute(f func(data io.ReaderAt) error) error {
	if err := t.run.turns.Acquire(t.ctx, 1); err != nil {
		return err
	}
	defer t.run.turns.Release(1)
	if t.held == nil {
		return f(nil)
	}
	return f(t.held)
}

// decode sends the rows. After an error, t.rows has those that it hasn't sent.
func (t *task) decode(data io.ReaderAt) error {
	began := time.Now()
	besideBatch := t.rows.bitmapBytes() + t.whole.PageMemory()
	var sent int64
	for some, err := range t.file.reader.Read(t.ctx, t.rows.Selection, data) {
		if sent == 0 {
			t.spent += time.Since(began)
		}
		if err == nil {
			t.lease.Resize(besideBatch + some.Bytes())
			err = t.send(t.batchOf(some))
		}
		if err != nil {
			datacolumn.RowSet(t.rows.Rows).Skip(sent)
			return err
		}
		sent += some.NumRows()
	}
	return nil
}

// batchOf returns some rows as the reader gets them.
func (t *task) batchOf(some *datafile.Rows) arrow.RecordBatch {
	if some.Positions == nil {
		return some.RecordBatch
	}
	placed := lookup.Placed{RecordBatch: some.RecordBatch, Path: t.file.Path}
	for _, row := range some.Positions.Int64Values() {
		placed.Matches = append(placed.Matches, keys.Match{Row: row})
	}
	return placed
}

// send passes a batch to the reader. A reader that doesn't take it may be waiting for memory in another call, so send
// interrupts the scan if memory is wanted. It first waits as long as getting here again would take.
func (t *task) send(batch arrow.RecordBatch) error {
	sent := make(chan struct{})
	var watching sync.WaitGroup
	watching.Add(1)
	patience := time.AfterFunc(max(t.spent, leastPatience), func() {
		defer watching.Done()
		select {
		case <-sent:
		case <-t.run.work.Wanted(budget.Lookup):
			t.interrupt()
		case <-t.run.work.Wanted(budget.Scan):
			t.interrupt()
		}
	})
	err := t.run.send(t.ctx, batch)
	if !patience.Stop() {
		close(sent)
		watching.Wait()
	}
	return err
}
