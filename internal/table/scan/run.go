package scan

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/datafile"
	"github.com/deltaskip/deltaskip/deletionvector"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/engine/keys"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/internal/table/lookup"
	"github.com/deltaskip/deltaskip/logstore"
	"github.com/deltaskip/deltaskip/rows"
)

const (
	// distantTasks is how many files of a distant store are opened at once, and how many row groups are under way.
	distantTasks = 64
	// reusedBytes is how much memory of released batches is kept for each worker. New memory costs more than decoding.
	reusedBytes = 8 << 20
)

// aheadBytes limits the pages that wait in memory. A store sends about as much within one round trip. Tests lower it.
var aheadBytes int64 = 128 << 20

// A run carries out a plan.
type run struct {
	*plan
	caller context.Context // as passed to Open; if it ends, the scan reports its error
	ctx    context.Context // also ends with the first error, and when the Reader is released
	cancel context.CancelCauseFunc

	batches chan arrow.RecordBatch // closed when all goroutines have ended
	tasks   *semaphore.Weighted    // row groups that are under way
	turns   *semaphore.Weighted    // those of them that compute
	memory  *semaphore.Weighted    // bytes that they may read ahead
	window  *ahead.Window          // requests these bytes, and holds them
	// withheld is the part of tasks that a scan with a limit doesn't use yet, because one row group may be enough.
	withheld atomic.Int64

	atEnd func() // see AtEnd; may be nil

	mu    sync.Mutex
	stats Stats
}

// start starts the goroutines of a scan. The caller stops them.
func start(ctx context.Context, p *plan) *run {
	tasks := max(distantTasks, 2*p.Workers)
	if logstore.IsLocal(p.version.Source.Table) {
		tasks = 2 * p.Workers
	}
	r := &run{
		plan: p, caller: ctx, batches: make(chan arrow.RecordBatch, p.Workers),
		tasks: semaphore.NewWeighted(int64(tasks)), turns: semaphore.NewWeighted(int64(p.Workers)),
		memory: semaphore.NewWeighted(aheadBytes),
	}
	r.stats.Files.Skipped = -1
	if p.call == nil {
		r.countSkippedFiles(int64(len(p.files)))
	}
	endReuse := p.reuseMemory()
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	r.window = ahead.NewWindow(r.ctx, aheadBytes) // memory admits no more, so the window never waits
	if p.Limit > 0 && r.tasks.TryAcquire(int64(tasks-1)) {
		r.withheld.Store(int64(tasks - 1))
		tasks = p.filesForLimit(tasks)
	}
	go func() {
		defer close(r.batches)
		defer endReuse()
		defer r.window.Close()
		r.carryOut(tasks)
	}()
	return r
}

// carryOut sends all rows to the reader. opens is the number of files that are opened at once. If a group of lookups
// has sent the rows, the plan has no files, and dispatch does nothing.
func (r *run) carryOut(opens int) {
	if lookups := r.version.lookups; lookups != nil {
		defer lookups.Count()()
	}
	if r.call != nil {
		if err := leaf.Guard(r.lookUpTogether); err != nil {
			r.cancel(err)
			return
		}
	}
	r.dispatch(opens)
}

// countSkippedFiles counts all files of the version as skipped, except for the given number.
func (r *run) countSkippedFiles(except int64) {
	if count := r.version.FileCount; count != nil && count() > 0 {
		skipped := max(0, count()-except)
		r.count(func(s *Stats) { s.Files.Skipped = skipped })
	}
}

// warmMemory passes the free buffers of a scan on to the next one, unless the garbage collector frees them first.
var warmMemory = sync.Pool{New: func() any {
	return &recycle.Allocator{Allocator: memory.NewGoAllocator(), MaxFreeBytes: runtime.GOMAXPROCS(0) * reusedBytes}
}}

// reuseMemory lets batches use the memory of released ones, until end is called.
func (p *plan) reuseMemory() (end func()) {
	if _, collected := p.arrays.Allocator.(*memory.GoAllocator); collected {
		warm := warmMemory.Get().(*recycle.Allocator)
		p.arrays.Reused = warm
		return func() { warmMemory.Put(warm) }
	}
	own := &recycle.Allocator{Allocator: p.arrays.Allocator, MaxFreeBytes: p.Workers * reusedBytes}
	p.arrays.Reused = own
	return own.Close
}

// filesForLimit returns how many of the first files have enough rows, going by their statistics, or most if more are
// needed.
func (p *plan) filesForLimit(most int) int {
	missing := p.Limit
	for i, f := range p.files[:min(most, len(p.files))] {
		if n, known := p.matchesIn(f); known {
			if missing -= n; missing <= 0 {
				return i + 1
			}
		}
	}
	return most
}

// next returns the next batch, which the caller releases. It returns nil at the end.
func (r *run) next() (arrow.RecordBatch, error) {
	batch := <-r.batches
	if r.ctx.Err() == nil {
		return batch, nil
	}
	if batch != nil {
		batch.Release()
	}
	if err := r.caller.Err(); err != nil {
		return nil, fmt.Errorf("scan: %w", err)
	}
	return nil, fmt.Errorf("scan: %w", context.Cause(r.ctx))
}

// stop returns when all goroutines have ended.
func (r *run) stop() {
	r.cancel(nil)
	for batch := range r.batches {
		batch.Release()
	}
}

// send passes a batch to the reader.
func (r *run) send(batch arrow.RecordBatch) error {
	batch.Retain()
	select {
	case r.batches <- batch:
		return nil
	case <-r.ctx.Done():
		batch.Release()
		return r.ctx.Err()
	}
}

// count changes the statistics, and returns them.
func (r *run) count(change func(*Stats)) Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.stats)
	return r.stats
}

// dispatch opens several files at once, and starts their row groups in order. So an earlier row group never waits for
// the memory of a later one.
func (r *run) dispatch(opens int) {
	var running sync.WaitGroup
	defer running.Wait()
	previous := make(chan struct{})
	close(previous)
	for f, err := range ordered.Map(r.ctx, opens, ordered.Items(r.files), r.open, (*openFile).release) {
		if err != nil {
			r.cancel(err)
			return
		}
		if len(f.found) > 0 && r.Ordered {
			<-previous
		}
		for _, batch := range f.found {
			_ = r.send(r.toSend(batch)) // fails only if the run has ended, and then so does the loop
		}
		for _, g := range f.groups {
			if r.tasks.Acquire(r.ctx, 1) != nil || r.memory.Acquire(r.ctx, g.reserved) != nil {
				break
			}
			done := make(chan struct{})
			g.previous, previous = previous, done
			f.refs.Add(1)
			running.Go(func() {
				defer close(done)
				defer f.release()
				err := leaf.Guard(g.read) // filters and decodes the row group
				r.finish(g, err)
			})
		}
		f.release()
	}
}

// finish frees the place of a row group.
func (r *run) finish(g *group, err error) {
	if err != nil {
		r.cancel(fmt.Errorf("reading %s: %w", g.file.Path, err))
	}
	r.memory.Release(g.reserved)
	r.tasks.Release(1)
	for range 3 { // the number of row groups that are under way grows fourfold with each round trip
		if r.withheld.Add(-1) >= 0 {
			r.tasks.Release(1)
		}
	}
}

// An openFile is a data file with the row groups in which rows may match.
type openFile struct {
	File
	data   rows.Data
	near   bool // reads take no round trip, so nothing is requested ahead
	search *rows.Search
	reader func() (*datafile.Reader, error) // opens it at the first call
	groups []*group
	found  []lookup.Placed // the rows of a lookup, which has no groups

	refs    atomic.Int64
	closers []func()
}

func (f *openFile) release() {
	if f.refs.Add(-1) == 0 {
		for _, end := range f.closers {
			end()
		}
	}
}

// open opens a file. The caller releases the result. The file is read after the call, so it gets the run's context.
func (r *run) open(_ context.Context, file File) (*openFile, error) {
	f := &openFile{File: file}
	f.refs.Store(1)
	if err := leaf.Guard(func() error { return r.findGroups(f) }); err != nil {
		f.release()
		return nil, fmt.Errorf("reading %s: %w", f.Path, err)
	}
	return f, nil
}

// findGroups reads the deletion vector, the footer and the page index of a file, and sets f.groups. With Query.Keys it
// first searches the file for them. If they have few rows, it reads these into f.found instead.
func (r *run) findGroups(f *openFile) error {
	if err := r.ctx.Err(); err != nil {
		return err
	}
	var among *deletionvector.Vector
	if r.keys != nil {
		matches, err := r.keys.Live(r.ctx, f.Add)
		if err != nil {
			return err
		}
		among = keys.Positions(matches)
		if len(matches) == 0 {
			r.count(func(s *Stats) {
				if s.Files.Skipped >= 0 {
					s.Files.Skipped++
				}
			})
			return nil
		}
		if r.isLookup(f.File, among) {
			return r.lookUp(f, matches)
		}
	}
	file, closeFile, err := r.version.Source.Open(r.ctx, f.Add)
	if err != nil {
		return err
	}
	f.closers = append(f.closers, func() { _ = closeFile() }) // only read: nothing is lost when closing fails
	stored, _ := file.Data.(logstore.File)
	f.data = file.Data
	f.near = logstore.Near(stored)
	file.Among = among
	matcher := r.matcher
	if f.AllMatch {
		matcher = r.everyRow
	}
	if f.search, err = matcher.Search(file); err != nil {
		return err
	}
	f.closers = append(f.closers, f.search.Close)
	kept := len(f.search.Candidates)
	r.count(func(s *Stats) {
		s.Files.Kept++
		s.RowGroups.Kept += int64(kept)
		s.RowGroups.Skipped += int64(f.search.Groups - kept)
	})
	if kept == 0 {
		return nil
	}
	o := datafile.ReadOptions{Allocator: r.Allocator, Columns: r.Columns, Zone: r.version.Zone}
	f.reader = sync.OnceValues(func() (*datafile.Reader, error) {
		reader, err := r.table.NewReader(f.search, f.Add, o)
		if err == nil {
			f.closers = append(f.closers, reader.Close)
		}
		return reader, err
	})
	for _, selected := range f.search.Candidates {
		g := &group{run: r, file: f, rows: selected, filters: matcher != r.everyRow}
		if err := g.plan(); err != nil {
			return err
		}
		f.groups = append(f.groups, g)
	}
	return nil
}
