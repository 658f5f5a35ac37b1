package hedge

import (
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/run/host"
)

// orphans are the goroutines that no call waits for: abandoned copies, and the clean-ups after them.
type orphans struct {
	mu      sync.Mutex
	running int
	newest  time.Time     // when the last of them began
	gone    chan struct{} // is closed when running drops to 0
}

func (o *orphans) add(began time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.running == 0 {
		o.gone = make(chan struct{})
	}
	o.running++
	if began.After(o.newest) {
		o.newest = began
	}
}

func (o *orphans) done() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.running--
	if o.running == 0 {
		close(o.gone)
	}
}

// start calls f in a new orphan.
func (o *orphans) start(f func()) {
	o.add(time.Now())
	go func() {
		defer o.done()
		quietly(f)
	}()
}

// wait waits for the orphans until a deadline. It gives them as much time as a request gets.
func (o *orphans) wait(deadline time.Time) {
	o.mu.Lock()
	gone := o.gone
	left := min(time.Until(deadline), timeout-time.Since(o.newest))
	o.mu.Unlock()
	if gone == nil {
		return
	}
	select {
	case <-gone:
	case <-time.After(left):
	}
}

// quietly calls code of the store while no caller is there to get its panic.
func quietly(f func()) { _ = host.Try(f) }
