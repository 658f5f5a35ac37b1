package kafka

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
)

// A watch tells the log and /readyz that a sink is waiting. It never changes, so any goroutine may use it.
type watch struct {
	logger         *slog.Logger
	table, letters deltaskip.Store // letters may be nil
	// longCommit is the time after which a commit is logged. It leaves time for a second entry before the commit's
	// budget is spent.
	longCommit time.Duration
	// patience is how long the sink may have lag without a commit. A new table's first batch may take two intervals.
	patience time.Duration
}

// guardStores makes the sink's own requests end as those of its tables do, and starts to watch them.
func (s *Sink) guardStores() {
	c := &s.config
	c.Table = hedge.Store(c.Table)
	c.DeadLetters = hedge.Store(c.DeadLetters)
	s.watch.Store(&watch{
		logger:     c.Logger,
		table:      c.Table,
		letters:    c.DeadLetters,
		longCommit: c.SessionTimeout / 3,
		patience:   c.SessionTimeout + 2*c.Interval,
	})
}

// warn logs a message with the request that has been without an answer for the longest time, if there is one.
func (w *watch) warn(message string, waited time.Duration) {
	attributes := []any{"for", waited.Round(time.Second)}
	request, longest := hedge.Waiting(w.table)
	if other, since := hedge.Waiting(w.letters); since > longest {
		request = other + " of the dead letters"
	}
	if request != "" {
		attributes = append(attributes, "request", request)
	}
	w.logger.Warn(message, attributes...)
}

// watchCommit logs a commit that takes long, and again whenever its time has doubled, until end is called.
func (s *Sink) watchCommit() (end func()) {
	w := s.watch.Load()
	ctx, cancel := context.WithCancel(context.Background())
	began := time.Now()
	var watching sync.WaitGroup
	watching.Go(func() {
		for sleep(ctx, max(w.longCommit, time.Since(began))) {
			w.warn("a commit is taking long: the store is slow, or the table is paused or busy", time.Since(began))
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// reportStall logs that the sink has become stalled, which also shows at /readyz.
func (s *Sink) reportStall() {
	if w := s.watch.Load(); w != nil && !s.monitor.stopped.Load() && s.monitor.checkProgress(w.patience) {
		w.warn("not ready: the table lags behind the topic, and nothing is committed", w.patience)
	}
}
