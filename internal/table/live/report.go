package live

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
)

const (
	reportTime = time.Second     // how long the table waits for a call of Options.OnError
	closeTime  = 2 * time.Second // how long Close waits for such calls
)

// A reporter passes errors to Options.OnError. Errors arise in the goroutines that serve all callers of a table, and
// OnError may be such a caller. So each call has a goroutine of its own, and the wait for it is limited.
type reporter struct {
	onError func(error) // nil means the table's logger
	table   *labels.Table

	mu      sync.Mutex
	running map[chan struct{}]bool // each is closed when its call has returned
}

// report reports an error, unless it is nil.
func (r *reporter) report(err error) {
	switch {
	case err == nil:
	case r.onError != nil:
		awaitAll(reportTime, r.start(err))
	case errors.Is(err, conflict.ErrOverwritten):
		r.logger().Error("deltaskip: a commit was lost", "err", err)
	default:
		r.logger().Warn("deltaskip: work in the background failed", "err", err)
	}
}

func (r *reporter) logger() *slog.Logger { return labels.Logger(r.table.Output(), r.table.Name(), nil) }

func (r *reporter) start(err error) (done chan struct{}) {
	done = make(chan struct{})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running == nil {
		r.running = map[chan struct{}]bool{}
	}
	r.running[done] = true
	go func() {
		defer func() {
			if v := recover(); v != nil { // no caller could recover from it in this goroutine
				r.logger().Error("deltaskip: OnError panicked", "panic", host.Recovered(v), "err", err)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			delete(r.running, done)
			close(done)
		}()
		r.onError(r.table.Named(err))
	}()
	return done
}

// close waits for the calls that are still running. The wait is limited, because one of them may be closing the table.
func (r *reporter) close() {
	r.mu.Lock()
	running := slices.Collect(maps.Keys(r.running))
	r.mu.Unlock()
	awaitAll(closeTime, running...)
}

// awaitAll waits until some channels are closed, or a time has passed.
func awaitAll(limit time.Duration, channels ...chan struct{}) {
	late := time.After(limit)
	for _, c := range channels {
		select {
		case <-c:
		case <-late:
			return
		}
	}
}
