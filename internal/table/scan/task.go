package scan

import (
	"context"
	"io"
	"iter"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/keys"
	"github.com/deltaskip/deltaskip/internal/delta/filename"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
)

const (
	// smallBytes take less time to transfer than another round trip.
	smallBytes = 1 << 20
	// firstRows is the least number of candidates that a scan with a limit tries first: a page of a keyed table.
	firstRows = 512
)

// A task is the work on one row group.
type task struct {
	run      *execution
	ctx      context.Context
	file     *openFile
	number   int             // in the order of the scan
	previous <-chan struct{} // closed when the row group before this one has ended

	rows  candidates       // then the matches
	whole *datacolumn.Plan // for all columns that are still needed
	lease *budget.Lease
	held  *leaf.Held // may be nil
	sent  int64      // rows

	hasDecoder bool // it holds one of run.decoders
}

// reserve plans the row group, and waits for its memory.
func (t *task) reserve() (err error) {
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
	return t.awaitMemory()
}

// awaitMemory gets the lease, and fits the read-ahead to it. Only Query.Workers row groups compute at a time, so only
// that many reserve a decoder. The others reserve the pages that they fetch meanwhile.
func (t *task) awaitMemory() (err error) {
	t.whole.Widen()
	need := t.whole.Need()
	if !t.whole.Few && !t.whole.Streams() {
		t.hasDecoder = t.run.decoders.TryAcquire(1)
		if !t.hasDecoder {
			need.Deferred = need.Bytes
		}
	}
	need.Bytes += t.rows.bitmapBytes()
	if t.lease, err = t.run.memory.Next(t.ctx, need); err != nil {
		return err
	}
	if granted := t.lease.Ahead(); granted < need.Ahead {
		t.whole.Window = granted
	}
	t.ctx = datacolumn.LimitReadAhead(t.ctx, t.whole.Window)
	return nil
}

func (t *task) plan(columns []*datacolumn.Column, runs datacolumn.Runs) (*datacolumn.Plan, error) {
	wanted := datacolumn.GroupRuns{Number: t.rows.Group, Runs: runs}
	plans, err := t.file.parquet.Plan(t.ctx, columns, []datacolumn.GroupRuns{wanted}, t.file.sparse)
	if err != nil {
		return nil, err
	}
	return plans[0], nil
}

func (t *task) countMatches(matches int64) {
	t.run.count(func(s *Stats) { s.Rows.add(matches, t.rows.Len-matches) })
}

// truncate drops the matches that can't be needed.
func (t *task) truncate() {
	if t.run.Limit > 0 {
		datacolumn.RowSet(t.rows.Rows).Truncate(t.run.missing())
	}
}

// carryOut reads the row group, and frees its memory.
func (t *task) carryOut() {
	if err := leaf.Guard(t.read); err != nil {
		t.fail(err)
	}
	t.held.Release()
	t.rows.Rows = nil // the file's search still refers to the selection
	t.releaseMemory()
	t.file.release()
}

// releaseMemory ends the lease. It may be called several times.
func (t *task) releaseMemory() {
	if t.hasDecoder {
		t.hasDecoder = false
		t.run.decoders.Release(1)
	}
	t.lease.Release()
}

// fail ends the scan, unless it needs no more rows.
func (t *task) fail(err error) {
	if t.ctx.Err() == nil {
		t.run.doubt(t.file, err)
		t.run.cancel(filename.Wrap("reading", t.file.Path, err))
	}
	<-t.ctx.Done() // if another goroutine is ending the run, that may take a moment
}

// read sends the rows that match to the reader.
func (t *task) read() error {
	t.rows.expand(t.file.data)
	defer t.run.count(func(s *Stats) { s.Bytes += t.rows.Bytes })
	if !t.file.filters {
		return t.fetchAndSend(t.file.reader.Read)
	}
	tested, err := t.plan(t.file.search.Columns(), t.rows.runs)
	if err != nil {
		return err
	}
	if !t.readsOnce(tested) {
		return t.filterFirst(tested)
	}
	t.run.count(func(s *Stats) { s.Pages.add(tested.Needed, tested.Skipped) })
	defer func() { t.countMatches(t.sent) }()
	return t.fetchAndSend(t.file.reader.ReadMatches)
}

// readsOnce reports whether the rows are filtered while the result is decoded, given the plan of the filter. Otherwise
// the filter has a pass of its own, and the result decodes a column of both again, for the matches.
func (t *task) readsOnce(tested *datacolumn.Plan) bool {
	switch {
	case t.run.Limit > 0: // it tries a few rows first
		return false
	case t.run.Ordered && t.run.Workers > 1 && !t.isNext(): // it can filter, while another row group sends
		return false
	case t.whole.Few: // the pages are decompressed only once anyway
		return false
	case t.file.parquet.Near():
		return true
	}
	// The headers of skipped pages would take further requests.
	return tested.Skipped == 0 && (t.fetchesTogether(tested) || t.whole.Bytes == tested.Bytes)
}

// isNext reports whether the row group before this one has ended.
func (t *task) isNext() bool {
	select {
	case <-t.previous:
		return true
	default:
		return false
	}
}

// filterFirst finds all matches, given the plan of the filter, and then sends them.
func (t *task) filterFirst(tested *datacolumn.Plan) (err error) {
	together := t.fetchesTogether(tested)
	if together {
		err = t.filter(t.whole, t.rows.Selection)
	} else {
		tested, err = t.filterUpToLimit(tested)
	}
	if err != nil {
		return err
	}
	t.run.count(func(s *Stats) { s.Pages.add(tested.Needed, tested.Skipped) })
	t.countMatches(t.rows.Count())
	t.truncate()
	if together {
		return t.send(t.file.reader.Read)
	}
	if t.rows.Count() == 0 {
		t.held.Release()
		t.releaseMemory()
		return t.send(t.file.reader.Read)
	}
	if t.whole, err = t.plan(t.file.reader.Columns(), datacolumn.RowSet(t.rows.Rows).Runs()); err != nil {
		return err
	}
	t.lease.Resize(t.rows.bitmapBytes() + t.whole.Memory())
	return t.fetchAndSend(t.file.reader.Read)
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
		t.rows.Bytes = some.Bytes
		if some.Count() >= limit {
			t.rows.Rows = some.Rows
			return part, nil
		}
	}
	return all, t.filter(all, t.rows.Selection)
}

// filter fetches the pages of a plan, and removes the rows that don't match.
func (t *task) filter(plan *datacolumn.Plan, selected *datacolumn.Selection) error {
	if err := t.fetch(plan); err != nil {
		return err
	}
	return t.compute(func(data io.ReaderAt) error { return t.file.search.Filter(t.ctx, selected, data) })
}

// fetch replaces the pages that are held.
func (t *task) fetch(plan *datacolumn.Plan) (err error) {
	t.held.Release()
	t.held, err = plan.Fetch(t.ctx, t.file.scattered)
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

// A readFunc is a method of [datafile.Reader].
type readFunc = func(context.Context, *datacolumn.Selection, io.ReaderAt) iter.Seq2[*datafile.Rows, error]

// fetchAndSend fetches the pages of all columns that are still needed, and sends the rows.
func (t *task) fetchAndSend(read readFunc) error {
	if err := t.fetch(t.whole); err != nil {
		return err
	}
	return t.send(read)
}

// send decodes and sends the rows, when it is the row group's turn. In an ordered scan, even a row group without rows
// must not end before the one before it.
func (t *task) send(read readFunc) error {
	if t.run.Ordered {
		<-t.previous
	}
	if t.rows.Count() == 0 {
		return nil
	}
	besideBatch := t.rows.bitmapBytes() + t.whole.PageMemory()
	return t.compute(func(data io.ReaderAt) error {
		for some, err := range read(t.ctx, t.rows.Selection, data) {
			if err != nil {
				return err
			}
			t.lease.Resize(besideBatch + some.Bytes())
			t.sent += some.NumRows()
			if err := t.run.send(t.ctx, t.batchOf(some)); err != nil {
				return err
			}
		}
		return nil
	})
}

// batchOf returns some rows as the reader gets them.
func (t *task) batchOf(some *datafile.Rows) arrow.RecordBatch {
	if some.Positions == nil {
		return some.RecordBatch
	}
	_, footer := t.file.search.File()
	placed := lookup.Placed{RecordBatch: some.RecordBatch, Path: t.file.Path, FileRows: footer.Rows}
	for _, row := range some.Positions.Int64Values() {
		placed.Matches = append(placed.Matches, keys.Match{Row: row})
	}
	return placed
}
