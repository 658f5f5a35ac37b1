package conflict

import (
	"context"
	"time"

	"github.com/deltaskip/deltaskip/internal/commit/pacing"
)

// A suspension is a time in which a committer neither offers nor collects, because the store has refused a request for
// offers. Its transactions race instead. Otherwise they would wait for offers that no collector sees, or leave a file
// each, which every new collector would read again.
type suspension struct {
	until  time.Time
	length time.Duration
}

// suspendIfRefused suspends sharing if an error is a lasting refusal. Each further attempt may leave a few files, so
// the suspensions double while the refusals go on.
func (c *Committer) suspendIfRefused(err error) {
	const cost = "this writer can't use offers, so it shares no versions with other processes for now"
	if !c.line.Refused(cost, err) {
		return
	}
	c.sharing.mu.Lock()
	defer c.sharing.mu.Unlock()
	s := &c.sharing.suspension
	now := c.o.Clock.Now()
	if now.Before(s.until) {
		return
	}
	if now.Sub(s.until) > longestSuspension { // the earlier refusal had ended
		s.length = 0
	}
	s.length = min(max(2*s.length, firstSuspension), longestSuspension)
	s.until = now.Add(s.length)
}

// firstSuspension is short, because credentials that are being renewed cause refusals, too.
const firstSuspension, longestSuspension = 5 * time.Second, time.Hour

func (c *Committer) isSuspended() bool {
	c.sharing.mu.Lock()
	defer c.sharing.mu.Unlock()
	s := c.sharing.suspension
	return s.length > 0 && c.o.Clock.Now().Before(s.until)
}

// claimIfStarved holds a claim while the collector keeps losing, and its own process waits for it. A winner usually
// takes over the offers within a few versions, but a suspended one never does.
func (k *collector) claimIfStarved(ctx context.Context) {
	own, _ := k.c.sharing.ownOffers()
	switch {
	case k.losses < stormRaces || len(own) == 0:
		k.pacer.endClaim()
	case k.pacer.claim == nil:
		_ = k.pacer.runStep(ctx, pacing.Step{Act: pacing.Claim}, nil) // this step can't fail
	}
}
