package conflict

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/commit/pacing"
	"github.com/deltaskip/deltaskip/internal/run/alarm"
	"github.com/deltaskip/deltaskip/internal/run/holdup"
	"github.com/deltaskip/deltaskip/internal/run/retry"
)

// A pacer asks the committer's [pacing.Writer] for the steps of some work, and carries out its waits and claims.
// The work is a commit group, a collector, or calls that are gathering. Safety doesn't depend on it. One goroutine uses
// it.
type pacer struct {
	pacing.Attempts
	c     *Committer
	claim *claims.Claim // nil unless the work has asked others to wait
	// waiting lasts until the next step with another cause, or until endWait.
	waiting  *holdup.Wait
	retrying holdup.Cause // the last setback; it also explains the attempts between two backoffs
}

// newPacer returns the pacer of a transaction that begins now. Other work has no budget.
func (c *Committer) newPacer() *pacer {
	p := &pacer{c: c}
	p.Options = pacing.Options{Budget: c.o.Budget, Retries: c.o.Retries, MinWait: c.o.MinWait, MaxWait: c.o.MaxWait}
	p.Began = c.o.Clock.Now()
	return p
}

// elapsed returns the time that counts against the budget.
func (p *pacer) elapsed() time.Duration { return p.c.o.Clock.Now().Sub(p.Began) }

// next returns the next step, and records in ctx what the work is waiting for.
func (p *pacer) next(ctx context.Context, v pacing.View) pacing.Step {
	step := p.c.writer.Next(&p.Attempts, v, p.c.o.Clock.Now())
	if step.Act == pacing.Wait && step.For != pacing.ForBackoff {
		p.retrying = holdup.Cause{}
	}
	p.waiting = p.waiting.Then(ctx, p.causeOf(step))
	return step
}

func (p *pacer) causeOf(step pacing.Step) holdup.Cause {
	switch step.For {
	case pacing.ForTurn:
		return forTurn
	case pacing.ForInterval:
		return forInterval
	case pacing.ForDecision:
		return forDecision
	case pacing.ForClaims, pacing.ForPause:
		return p.c.line.CauseOf(step)
	}
	return p.retrying
}

// endWait ends the last wait of the work. Its cause has also held up the calls that are next in line.
func (p *pacer) endWait() {
	p.waiting.Abandon()
	p.waiting = nil
}

func (p *pacer) setBack(s pacing.Setback) {
	p.SetBack(s, p.c.o.Random())
	p.retrying = forRecovery
	if s == pacing.LostRace {
		p.retrying = retry.Losing
	}
}

// runStep carries out a step. follow reads the new versions, and is nil if the work has no use for them.
func (p *pacer) runStep(ctx context.Context, step pacing.Step, follow func(context.Context) error) error {
	switch step.Act {
	case pacing.Claim:
		p.c.line.Callers.Hold()
		p.claim = p.c.line.ForCommit()
		_ = p.claim.Raise(ctx) // without it, the work races on
	case pacing.Collect:
		p.c.line.Suspect() // the other collector may be silent because it has seen a claim
		p.c.startCollector(maxSingles)
	case pacing.Wait:
		began := p.c.o.Clock.Now()
		err := p.wait(ctx, step, follow)
		p.Waited(step, p.c.o.Clock.Now().Sub(began))
		if p.claim != nil && step.InLine {
			p.claim.Waited()
		}
		return err
	}
	return nil
}

func (p *pacer) wait(ctx context.Context, step pacing.Step, follow func(context.Context) error) error {
	if err := cmp.Or(p.c.o.Clock.Sleep(ctx, step.Sleep), ctx.Err()); err != nil {
		return err
	}
	if step.Limit > 0 {
		limited, cancel := alarm.WithTimeout(ctx, step.Limit)
		defer cancel()
		ctx = limited
	}
	var polling sync.WaitGroup
	defer polling.Wait()
	if step.PollClaims {
		polling.Go(func() { p.c.line.Poll(ctx) })
	}
	if step.Follow && follow != nil {
		return follow(ctx)
	}
	return nil
}

func (p *pacer) endClaim() {
	if p.claim != nil {
		p.claim.End()
		p.claim = nil
		p.c.line.Callers.Release()
	}
}

// view returns what the committer knows before a version.
func (c *Committer) view(stage pacing.Stage, interval pacing.Interval) pacing.View {
	run, local := c.sharing.localCollector()
	ownTransaction := true
	if stage == pacing.Collecting {
		own, _ := c.sharing.ownOffers()
		ownTransaction = len(own) > 0
	}
	return pacing.View{
		Stage:     stage,
		Claims:    c.line.ForVersion(ownTransaction),
		HasClaim:  c.line.HasClaimOnLog(),
		Interval:  interval,
		Collector: c.collectorAtWork(),
		Collects:  run != nil,
		Leads:     local.leading,
	}
}

// newestView returns the view before the version after the newest that is known. lead is as in [pacing.View].
func (c *Committer) newestView(stage pacing.Stage, lead time.Duration) pacing.View {
	var interval pacing.Interval
	if head := c.Head(); head != nil {
		interval = c.intervalBefore(head.Version+1, head.Metadata)
	}
	v := c.view(stage, interval)
	v.Lead = lead
	return v
}
