package conflict

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// A pacer is the history of a unit's attempts, by the committer's clock. [pacing.Next] decides what follows from it.
type pacer struct {
	pacing.Attempts
	clock Clock

	firstVersion int64 // the version that was tried first
	firstAttempt time.Time
	slept        time.Duration // the total time of all waits
}

// newPacer returns the pacer of a transaction that begins now, and wants to be the given version.
func newPacer(o *CommitOptions, version int64) *pacer {
	p := &pacer{clock: o.Clock, firstVersion: version, firstAttempt: o.Clock.Now()}
	p.Options = pacing.Options{Budget: o.Budget, Retries: o.Retries, MinWait: o.MinWait, MaxWait: o.MaxWait}
	p.Began = p.firstAttempt
	return p
}

// elapsed returns the time that counts against the budget.
func (p *pacer) elapsed() time.Duration { return p.clock.Now().Sub(p.Began) }

// passed returns how many versions others have committed between the first attempt and a version.
func (p *pacer) passed(version int64) int64 { return max(version-p.firstVersion, 0) }

// sleep waits, or returns ctx.Err() if ctx ends earlier.
func (p *pacer) sleep(ctx context.Context, d time.Duration) error {
	p.slept += d
	return p.clock.Sleep(ctx, d)
}

// won records that the unit has written its version.
func (p *pacer) won(rest *pacing.Rest) {
	now := p.clock.Now()
	var waited time.Duration
	if p.Races() > 0 {
		waited = now.Sub(p.firstAttempt)
	}
	rest.End(now, p.Duration(), waited)
}
