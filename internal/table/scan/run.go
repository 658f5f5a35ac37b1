package scan

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/parquet/recycle"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// remoteTasks is how many files of a remote store are opened at once, and how many row groups are in flight.
	remoteTasks = 64
	// lookupTasks replaces it for the row groups of keys, each of which takes a few small requests.
	lookupTasks = 512
	// growth is the factor by which a scan with a limit reads more after each step that has found too little.
	growth = 4
	// reusedBytes is how much memory of released batches is kept for each worker. New memory costs more than decoding.
	reusedBytes = 8 << 20
)

// An execution carries out a plan.
type execution struct {
	*plan
	caller context.Context // as passed to Open; if it ends, the scan reports its error
	ctx    context.Context // also ends with the first error, and when the Reader is released
	cancel context.CancelCauseFunc
	waits  *holdup.Call

	batches  chan arrow.RecordBatch // closed when all goroutines have ended
	lent     chan struct{}          // has an element from sending a batch until the reader drops it
	sent     atomic.Int64           // rows
	turns    *semaphore.Weighted    // of the row groups that compute
	decoders *semaphore.Weighted    // of the row groups that have reserved the memory for that
	memory   *budget.Series         // is paused while lent has an element

	mu    sync.Mutex
	stats Stats
}

// start starts the goroutines of a scan. The caller stops them.
func start(ctx context.Context, p *plan) *execution {
	r := &execution{
		plan: p, caller: ctx, batches: make(chan arrow.RecordBatch, 1), lent: make(chan struct{}, 1),
		turns: semaphore.NewWeighted(int64(p.Workers)), decoders: semaphore.NewWeighted(int64(p.Workers)),
		memory: p.version.Cache.Work().Series(),
	}
	r.stats.ByKeys = p.keys != nil
	r.stats.Files.Skipped = -1
	if p.call == nil {
		r.countSkippedFiles(int64(len(p.files)))
	}
	ctx, r.waits = holdup.Track(ctx, hedge.Requests(p.version.Source.Table))
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	go func() {
		defer close(r.batches)
		defer r.waits.End()
		r.carryOut()
	}()
	return r
}

// carryOut sends all rows to the reader. If a group of lookups has sent them, the plan has no files.
func (r *execution) carryOut() {
	if r.mayShare {
		defer r.version.lookups.Count()()
	}
	if r.call != nil {
		if err := leaf.Guard(r.lookUpTogether); err != nil {
			r.cancel(err)
			return
		}
	}
	if len(r.files) > 0 {
		r.readFiles()
	}
}

// readFiles reads the files of the plan. A scan with a limit begins with one file, which may be enough.
func (r *execution) readFiles() {
	reused := r.reuseMemory()
	defer reused.end()
	d := newDispatcher(r)
	defer d.close()
	r.memory.BeforeWait = reused.giveUp
	step := len(r.files)
	if r.Limit > 0 && r.keys == nil {
		step = 1
	}
	for files := r.files; len(files) > 0 && !r.over(); step *= growth {
		step = min(step, len(files))
		for f, err := range r.openAll(files[:step]) {
			if err != nil {
				r.cancel(err)
				return
			}
			d.add(f)
			if r.over() {
				return
			}
		}
		d.finish()
		files = files[step:]
	}
}

// tasks returns how many files or row groups may be in flight, given the number for a remote store.
func (r *execution) tasks(remote int) int {
	if logstore.IsLocal(r.version.Source.Table) {
		return 2 * r.Workers
	}
	return remote // each takes a connection, so more cores get no more
}

// missing returns how many more rows a scan with a limit needs.
func (r *execution) missing() int64 { return max(r.Limit-r.sent.Load(), 0) }

// over reports whether no more rows are needed.
func (r *execution) over() bool { return r.ctx.Err() != nil || r.Limit > 0 && r.missing() == 0 }

// countSkippedFiles counts all files of the version as skipped, except for the given number.
func (r *execution) countSkippedFiles(except int64) {
	if count := r.version.FileCount; count != nil && count() > 0 {
		skipped := max(0, count()-except)
		r.count(func(s *Stats) { s.Files.Skipped = skipped })
	}
}

// warmMemory passes the free buffers of a scan on to the next one, unless the garbage collector frees them first.
var warmMemory freelist.Pool[recycle.Allocator]

// reusedMemory lets batches use the memory of released ones.
type reusedMemory struct {
	free *recycle.Allocator
	warm bool // it goes back to warmMemory
}

func (p *plan) reuseMemory() *reusedMemory {
	m := &reusedMemory{}
	_, m.warm = p.arrays.Allocator.(*memory.GoAllocator)
	if m.warm {
		m.free = warmMemory.Get()
	} else {
		m.free = &recycle.Allocator{}
	}
	if m.free.Allocator == nil {
		m.free.Allocator = p.arrays.Allocator
	}
	// The budget doesn't count free buffers, so only a large one keeps them for many workers.
	workers := min(int64(p.Workers), p.version.Cache.Work().Share()/reusedBytes)
	m.free.SetMaxFreeBytes(max(workers, budget.LeastFiles) * reusedBytes)
	p.arrays.Reused = m.free
	return m
}

// giveUp keeps no more free buffers. The budget doesn't count them, so a scan that waits for it must have none.
func (m *reusedMemory) giveUp() {
	m.free.Close()
	m.warm = false
}

func (m *reusedMemory) end() {
	if m.warm {
		warmMemory.Put(m.free)
	} else {
		m.free.Close()
	}
}

// next returns the next batch, which the caller gives back. It returns nil at the end.
func (r *execution) next() (arrow.RecordBatch, error) {
	batch := <-r.batches
	if r.ctx.Err() == nil {
		return batch, nil
	}
	if batch != nil {
		batch.Release()
	}
	if err := r.caller.Err(); err != nil {
		return nil, fmt.Errorf("scanning the table: %w", r.waits.Explain(err))
	}
	return nil, fmt.Errorf("scanning the table: %w", context.Cause(r.ctx))
}

// giveBack releases the reader's batch, and makes room for the next.
func (r *execution) giveBack(batch arrow.RecordBatch) {
	batch.Release()
	r.memory.Resume()
	<-r.lent
}

// stop returns when all goroutines have ended.
func (r *execution) stop() {
	r.cancel(nil)
	for batch := range r.batches {
		batch.Release()
	}
}

// send passes a batch to the reader, unless ctx ends first. The budget doesn't cover a batch that has been sent, so
// send waits until the reader has dropped the one before. It doesn't wait for a call of Next: a lookup thus frees its
// pages while its caller still polls the log.
func (r *execution) send(ctx context.Context, batch arrow.RecordBatch) error {
	if err := ctx.Err(); err != nil { // in an ordered scan, rows before these may not have been sent
		return err
	}
	select {
	case r.lent <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	r.memory.Pause()
	batch.Retain()
	r.sent.Add(batch.NumRows())
	r.batches <- batch
	return nil
}

// count changes the statistics, and returns them.
func (r *execution) count(change func(*Stats)) Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.stats)
	return r.stats
}
