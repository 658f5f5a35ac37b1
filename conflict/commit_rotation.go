package conflict

import (
	"context"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// In a table without shared versions, busy group committers write one version each, in turn. [pacing.Rotation] explains
// why, and decides who is next. Safety doesn't depend on it.

// turnKey is the member of commitInfo that has a [pacing.Signature].
const turnKey = "deltaskip.turn"

// signTurn asks for another turn in a commit, or gives up the committer's place.
func (u *unit) signTurn(ctx context.Context, t *candidate) {
	t.info.Set(turnKey, nil) // of an earlier attempt
	if !u.takesTurns(t) {
		return
	}
	c := u.c
	signature, signs := c.writer.Sign(&u.pacer.Attempts, u.calls(), c.o.Clock.Now())
	if !signs {
		return
	}
	text, _ := json.Marshal(signature) // strings and booleans always marshal
	t.info.Set(turnKey, text)
	declined := t.metadata != nil && strings.EqualFold(t.metadata.Configuration[SharedVersionsProperty], "false")
	if c.writer.OthersTakeTurns() && !declined { // an occasional rival makes a writer sign, too
		u.adviseSharing(ctx)
	}
}

// takesTurns reports whether a commit counts as a turn. Losers catch up with blind appends without further requests.
func (u *unit) takesTurns(t *candidate) bool {
	return !t.blind && t.shareable() && !u.sharesVersions()
}

// noticeTurn is called with each commit that the committer writes or reads, and with nil after a gap.
func (c *Committer) noticeTurn(commit *deltalog.Commit) {
	if commit == nil || commit.Info == nil || commit.Info.Get(turnKey) == nil {
		return
	}
	var signature pacing.Signature
	if json.Unmarshal(commit.Info.Get(turnKey), &signature) == nil {
		c.writer.Saw(signature, c.o.Clock.Now())
	}
}

// awaitTurn waits until this committer's next version is due, by the turns of others and by [IntervalProperty]. A
// program that gathers calls into one transaction calls it before it takes them, so that the version has all that
// arrive until then. lead is how long the program then needs to call Commit. After an error, the committer races.
func (g *GroupCommitter) awaitTurn(lead time.Duration) {
	p := &pacer{c: g.c}
	polls := 0
	poll := func(ctx context.Context) error {
		polls++
		return g.c.pollTurn(ctx, polls == 1)
	}
	for {
		step := p.next(g.c.newestView(pacing.Gathering, lead))
		if step.Act == pacing.Write || p.take(g.life, step, poll) != nil {
			return
		}
	}
}

// pollTurn looks for the next version. The first poll of a wait also checks that the table has not been replaced.
func (c *Committer) pollTurn(ctx context.Context, first bool) (err error) {
	defer recoverTo(&err)
	switch head := c.Head(); {
	case c.arbiter != nil || head == nil || !keepsLog(head.Metadata): // a free name proves nothing
		return c.Refresh(ctx)
	case first:
		return c.readToEnd(ctx)
	}
	_, err = c.readOn(ctx, 1)
	return err
}
