package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
)

// This file has what a writer does until its offer is decided. It changes no write state and decides no offer, so a
// mistake here costs time, or leaves an outcome unknown.

// minOfferTime is the least time that the write of an offer gets.
const minOfferTime = 2 * time.Second

// versionsMissed estimates how many versions a collector has written since the end of the log was last seen.
func (c *Committer) versionsMissed() int {
	unseen := c.o.Clock.Now().Sub(c.tail.lastEnd().at.clock)
	return int(min(max(unseen/(2*c.writer.Trip()), 0), maxReadOn/2))
}

// An offerWaiter follows the log until an offer is decided.
type offerWaiter struct {
	c       *Committer
	offer   *ownOffer
	pacer   *pacer
	failure error // the last one of the store

	run   *collectorRun // of this process's collector; nil if there is none
	local collectorRun  // a copy of it

	names int // how many to ask for next
	hits  int // requests in a row that found all their names
}

// noteCollector is called before each search, so that no round of this process's collector is missed.
func (w *offerWaiter) noteCollector() { w.run, w.local = w.c.sharing.localCollector() }

// wait returns when another search is worthwhile. moved says that the last one had new versions, and err is its error.
func (w *offerWaiter) wait(ctx context.Context, moved bool, err error) error {
	c := w.c
	if moved {
		w.pacer.PassedOver(c.collectorAtWork(), c.o.Clock.Now())
	}
	if err := w.tolerate(err); err != nil {
		return err
	}
	v := c.newestView(pacing.Offered, 0)
	v.Collects, v.Leads = w.run != nil, w.local.leading // as they were before the search
	step := w.pacer.next(ctx, v)
	if step.Act == pacing.GiveUp {
		// This error must not match ErrRetriesExhausted, which promises that nothing was written.
		reason := cmp.Or(w.failure, errors.New("other writers won every version"))
		return fmt.Errorf("timed out: no version accepted or rejected the offer within %s: %v",
			w.pacer.elapsed().Round(time.Millisecond), reason)
	}
	return w.tolerate(w.runStepInBudget(ctx, step))
}

// tolerate returns an error unless it may be temporary. The next step then backs off.
func (w *offerWaiter) tolerate(err error) error {
	if err == nil || !temporary(err) || w.run != nil && w.c.sharing.failure(w.run) != nil {
		return err
	}
	w.failure = err
	w.pacer.setBack(pacing.StoreBusy)
	return nil
}

// runStepInBudget is runStep with a timeout, so that an unresponsive store can't make it exceed the budget.
func (w *offerWaiter) runStepInBudget(ctx context.Context, step pacing.Step) error {
	limit := w.c.answerTime(w.pacer, len(w.offer.data))
	if limit == 0 {
		return w.runStep(ctx, step)
	}
	limited, cancel := alarm.WithTimeout(ctx, limit)
	defer cancel()
	err := w.runStep(limited, step)
	if limited.Err() != nil && ctx.Err() == nil {
		return errTimedOut
	}
	return err
}

// runStep is [pacer.runStep] for an offer.
func (w *offerWaiter) runStep(ctx context.Context, step pacing.Step) error {
	switch {
	case step.Act == pacing.Offer:
		return w.store(ctx)
	case step.For != pacing.ForRound:
		return w.pacer.runStep(ctx, step, w.poll)
	}
	defer holdup.Behind(ctx, &w.c.sharing.waits).End()
	select {
	case <-w.local.round:
		return w.c.sharing.failure(w.run)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// store writes the file of the offer. If that fails or takes long, the process collects the offer from memory.
func (w *offerWaiter) store(ctx context.Context) error {
	if w.c.isStale(w.offer) { // its file would look new to others, so this process refuses it
		w.c.startCollector(maxSingles)
		return nil
	}
	w.offer.stored.Store(true)
	if !w.c.collectorAtWork() {
		w.c.startCollector(maxSingles)
	}
	var checking errgroup.Group
	known := w.c.tail.newestState()
	checking.Go(func() error { return w.c.checkNotReplaced(ctx, known) })
	writing, cancel := alarm.WithTimeout(ctx, max(w.c.writer.Timeout(pacing.MaxPatience), minOfferTime))
	defer cancel()
	if err := w.c.log.Guarded().Put(writing, w.offer.Path(), w.offer.data); err != nil && ctx.Err() == nil {
		w.c.suspendIfRefused(err)
		w.c.startCollector(maxSingles)
	}
	return checking.Wait()
}

// poll asks the log for the next versions. It asks for more names at once while it is behind.
func (w *offerWaiter) poll(ctx context.Context) error {
	found, err := w.c.readOn(ctx, w.names)
	w.hits++
	switch {
	case found < w.names:
		w.names, w.hits = 1, 0
	case w.names > 1 || w.hits > 2:
		w.names = min(2*w.names, maxReadOn)
	}
	return err
}
