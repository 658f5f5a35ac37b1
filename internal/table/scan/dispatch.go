package scan

import (
	"cmp"
	"context"
	"slices"

	"github.com/deltaskip/deltaskip/internal/engine/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A dispatcher starts the row groups of a scan in order, so an earlier one never waits for the memory of a later one.
// Only the goroutine of the scan uses it.
type dispatcher struct {
	run    *run
	memory *budget.Series

	// ctx is that of the row groups. One of them calls interrupt if the reader has paused while others need memory.
	ctx       context.Context
	interrupt context.CancelFunc

	added    int        // row groups so far
	queue    []*task    // not yet started, or interrupted
	ended    chan *task // has room for all that run
	running  int
	width    int           // how many may run now
	previous chan struct{} // closed when the last one that was started has ended
}

func newDispatcher(r *run) *dispatcher {
	width := r.tasks(distantTasks)
	if r.keys != nil {
		width = r.tasks(lookupTasks)
	}
	d := &dispatcher{run: r, memory: r.work.Series(), ended: make(chan *task, width), width: width}
	if r.Limit > 0 {
		d.width = 1
	}
	d.ctx, d.interrupt = context.WithCancel(r.ctx)
	d.previous = make(chan struct{})
	close(d.previous)
	return d
}

// add takes over a file, and returns when its row groups have been started.
func (d *dispatcher) add(f *openFile) {
	defer f.release()
	// The budget doesn't count a scan's current file. A lease of one byte remains, so that the scan opens further files
	// only with spare memory.
	f.early.Resize(1)
	defer f.early.Release()
	for _, selected := range f.candidates {
		f.refs.Add(1)
		d.queue = append(d.queue, &task{run: d.run, file: f, number: d.added, rows: selected})
		d.added++
	}
	for len(d.queue) > 0 && !d.run.over() {
		d.step()
	}
}

// finish returns when all rows have been sent.
func (d *dispatcher) finish() {
	for len(d.queue)+d.running > 0 && !d.run.over() {
		d.step()
	}
}

// close stops what is left.
func (d *dispatcher) close() {
	d.interrupt()
	d.collectAll()
	for _, g := range d.queue {
		g.file.release()
	}
}

func (d *dispatcher) step() {
	switch {
	case d.ctx.Err() != nil:
		d.resume()
	case len(d.queue) == 0 || d.running >= d.width:
		d.collect()
	default:
		d.startNext()
	}
}

// startNext starts the first row group of the queue, once there is memory for it.
func (d *dispatcher) startNext() {
	g := d.queue[0]
	g.ctx = d.ctx
	g.interrupt = d.interrupt
	if err := leaf.Guard(func() error { return g.reserve(d.memory) }); err != nil {
		g.fail(err)
		return
	}
	d.queue[0] = nil
	d.queue = d.queue[1:]
	d.running++
	done := make(chan struct{})
	g.previous = d.previous
	d.previous = done
	go func() {
		g.carryOut()
		close(done)
		d.ended <- g
	}()
}

// collect waits for the end of a row group.
func (d *dispatcher) collect() {
	g := <-d.ended
	d.running--
	d.width = min(d.width+growth-1, cap(d.ended))
	if g.file != nil { // d.ctx has ended, so nothing starts before resume has sorted the queue
		d.queue = append(d.queue, g)
	}
}

func (d *dispatcher) collectAll() {
	for d.running > 0 {
		d.collect()
	}
}

// resume goes on after an interruption, when the reader does. The scan holds no lease meanwhile. It reads ahead only
// gradually, because the reader is likely to pause again.
func (d *dispatcher) resume() {
	d.collectAll()
	slices.SortFunc(d.queue, func(a, b *task) int { return cmp.Compare(a.number, b.number) })
	d.memory.BeforeWait()
	d.run.awaitReader()
	d.width = 1
	d.ctx, d.interrupt = context.WithCancel(d.run.ctx)
}
