package kafka

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/deltaskip/deltaskip"
)

// The pause after a failed attempt doubles between these bounds.
const (
	minPause = 100 * time.Millisecond
	maxPause = 10 * time.Second
)

// A worker is the goroutine that makes a sink's attempts for some partitions. When they change, another worker
// replaces it.
type worker struct {
	partitions []int32 // sorted; none if the sink is only to be closed

	cancel context.CancelFunc
	done   chan struct{} // closed after the last commit
}

// replace stops a sink's worker, which may be nil, and starts w when that one has ended. It doesn't wait. w calls
// stopped with an error that needs a person's decision.
func (w *worker) replace(ctx context.Context, old *worker, s *Sink, stopped func(error)) {
	ctx, w.cancel = context.WithCancel(ctx)
	w.done = make(chan struct{})
	go func() {
		defer close(w.done)
		if old != nil {
			old.cancel()
			<-old.done
		}
		s.monitor.forgetWork()
		if len(w.partitions) == 0 {
			s.close()
			return
		}
		if err := s.work(ctx, w.partitions); err != nil {
			stopped(err)
		}
	}()
}

// work makes attempts until ctx is done, or until it returns a fatal error.
func (s *Sink) work(ctx context.Context, partitions []int32) error {
	s.monitor.noteProgress(true) // the lag is unknown until the table is open
	s.mirror.assigned = time.Now()
	refused := refusals{}
	for pause := minPause; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		a := &attempt{Sink: s, partitions: partitions, refused: refused}
		err := a.run(ctx)
		if a.hasCommitted || errors.Is(err, errSchemaChanged) {
			pause = minPause
		}
		if a.hasCommitted {
			s.skipsEpochs = false
		}
		newlyRefused, isRefusal := errors.AsType[refusals](err)
		loss, isLoss := a.lossOf(err)
		switch {
		case isFatal(err):
			return err
		case isLoss && !s.config.accepts(lostMessages):
			return truncationError(loss)
		case isLoss:
			s.config.Logger.Warn("skipping messages that have replaced lost ones", "err", loss)
			s.skipsEpochs = true
		case isRefusal:
			maps.Copy(refused, newlyRefused)
			continue
		case errors.Is(err, errSchemaChanged) || ctx.Err() != nil:
			continue
		case errors.Is(err, deltaskip.ErrConflict):
			s.monitor.restarts("conflict").Inc()
			s.config.Logger.Warn("another writer was first: continuing from the table's offsets", "err", err)
		default:
			s.monitor.restarts("failure").Inc()
			s.monitor.failing.Store(true)
			s.config.Logger.Warn("failed: retrying from the table's offsets", "err", err)
		}
		sleep(ctx, pause/2+rand.N(pause/2)) // at random, so that rivals don't collide again
	}
	return nil
}
