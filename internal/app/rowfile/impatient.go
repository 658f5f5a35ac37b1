package rowfile

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// patience is how long rows from a pipe wait for their block to fill.
const patience = time.Second

// errPause interrupts the wait for a pipe. The next read continues to wait.
var errPause = errors.New("the pipe has paused")

// An impatient reader returns what has arrived and errPause at each tick. It reads in another goroutine, because a read
// can't be suspended.
type impatient struct {
	in    io.Reader
	ticks <-chan time.Time
	done  chan struct{} // closed when the goroutine has set err; nil if there is no goroutine
	err   error

	buffer []byte
	filled atomic.Int64 // the goroutine writes only behind this many bytes
	taken  int
}

// Read implements [io.Reader].
func (r *impatient) Read(p []byte) (int, error) {
	if r.done == nil && r.isDrained() && r.err == nil {
		r.taken = 0
		r.filled.Store(0)
		r.done = make(chan struct{})
		go func() {
			defer close(r.done)
			r.err = leaf.Guard(r.fill)
		}()
	}
	if r.done != nil {
		select {
		case <-r.done:
			r.done = nil
		case <-r.ticks:
			return r.take(p), errPause
		}
	}
	n := r.take(p)
	if !r.isDrained() {
		return n, nil
	}
	return n, r.err
}

// fill fills the whole buffer, because decoded text comes in pieces that are too small for a goroutine each.
func (r *impatient) fill() (err error) {
	for filled := 0; filled < len(r.buffer) && err == nil; {
		var n int
		n, err = r.in.Read(r.buffer[filled:])
		filled += n
		r.filled.Store(int64(filled))
	}
	return err
}

func (r *impatient) take(p []byte) int {
	n := copy(p, r.buffer[r.taken:r.filled.Load()])
	r.taken += n
	return n
}

func (r *impatient) isDrained() bool { return int64(r.taken) == r.filled.Load() }

// wait waits for the goroutine to end.
func (r *impatient) wait() {
	if r.done != nil {
		<-r.done
	}
}
