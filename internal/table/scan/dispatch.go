package scan

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A dispatcher starts the row groups of a scan in order, so an earlier one never waits for the memory of a later one.
// Only the goroutine of the scan uses it.
type dispatcher struct {
	run *execution

	ctx    context.Context // of the row groups; it also ends when the scan has reached its limit
	cancel context.CancelFunc

	started  int           // row groups so far
	ended    chan struct{} // has room for all that run
	running  int
	width    int           // how many may run now
	previous chan struct{} // closed when the last one that was started has ended
}

func newDispatcher(r *execution) *dispatcher {
	width := r.tasks(remoteTasks)
	if r.keys != nil {
		width = r.tasks(lookupTasks)
	}
	d := &dispatcher{run: r, ended: make(chan struct{}, width), width: width}
	if r.Limit > 0 {
		d.width = 1
	}
	d.ctx, d.cancel = context.WithCancel(r.ctx)
	d.previous = make(chan struct{})
	close(d.previous)
	return d
}

// add takes over a file, and returns when its row groups have been started.
func (d *dispatcher) add(f *openFile) {
	defer f.release()
	// The budget doesn't count a scan's current file. A lease of one byte remains, so that further files count as
	// read-ahead.
	f.early.Resize(1)
	defer f.early.Release()
	for _, selected := range f.candidates {
		if d.running >= d.width {
			d.collect()
		}
		if d.run.over() {
			return
		}
		d.start(&task{run: d.run, ctx: d.ctx, file: f, number: d.started, rows: selected, previous: d.previous})
	}
}

// start starts a row group, once there is memory for it.
func (d *dispatcher) start(t *task) {
	if err := leaf.Guard(t.reserve); err != nil {
		t.fail(err)
		return
	}
	t.file.refs.Add(1)
	d.started++
	d.running++
	done := make(chan struct{})
	d.previous = done
	go func() {
		t.carryOut()
		close(done)
		d.ended <- struct{}{}
	}()
}

// collect waits for the end of a row group.
func (d *dispatcher) collect() {
	<-d.ended
	d.running--
	d.width = min(d.width+growth-1, cap(d.ended))
}

// finish returns when all rows have been sent.
func (d *dispatcher) finish() {
	for d.running > 0 && !d.run.over() {
		d.collect()
	}
}

// close stops what is left.
func (d *dispatcher) close() {
	d.cancel()
	for d.running > 0 {
		d.collect()
	}
}
