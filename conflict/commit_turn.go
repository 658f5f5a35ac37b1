package conflict

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/internal/base/property"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
)

// Every version, of a unit or of a collector, waits for the same two things: the claims of others, and the table's
// interval. Package pacing describes the scheme. Safety doesn't depend on it.

// IntervalProperty is the table property with the least time between two versions that this library writes, for all
// processes together, such as "2s" or "interval 2 seconds". Other engines commit in the gaps. Transactions that wait
// share the next version, also across processes unless [SharedVersionsProperty] is false. The time is as exact as the
// clocks of the writers agree.
const IntervalProperty = property.CommitInterval

// pacedKey is the member of commitInfo that says when a version was sent, in milliseconds since 1970. The interval
// counts from such versions only, so that another engine can't hold up our writers.
const pacedKey = "deltaskip.pacedAt"

// intervalOf returns the interval of a table. It is 0 if there is none, or if another engine has set an invalid one.
func intervalOf(m *action.Metadata) time.Duration {
	if m == nil || m.Configuration[IntervalProperty] == "" {
		return 0
	}
	d, _ := property.ParseCommitInterval(m.Configuration[IntervalProperty])
	return d
}

// interval returns the interval that the members have read. So the commit that sets one doesn't wait for it.
func (u *unit) interval() time.Duration { return intervalOf(u.members[0].candidate.txn.Metadata) }

// markPaced records in a commit when it is sent, if the table has an interval.
func markPaced(t *candidate, now time.Time) {
	if intervalOf(t.metadata) > 0 {
		t.info.Set(pacedKey, strconv.AppendInt(nil, now.UnixMilli(), 10))
	}
}

// pacedLookBack is how many versions of other engines are searched for the last of ours.
const pacedLookBack = 64

// intervalEnds returns until when a version waits for the table's interval. A writer has read all versions before
// the one that it writes, so it needs no request for this.
func (c *Committer) intervalEnds(table string, next int64, length time.Duration) time.Time {
	for v := next - 1; length > 0 && v >= max(next-pacedLookBack, 0); v-- {
		commit := c.tail.commit(v)
		if commit == nil { // the committer began here, and can't tell who wrote the version
			if state := c.tail.at(table, v); state != nil && state.Timestamp() != nil {
				return c.rest.IntervalEnds(v, time.UnixMilli(*state.Timestamp()), c.o.Clock.Now(), length)
			}
			break
		}
		if commit.Info == nil {
			continue
		}
		if millis, err := strconv.ParseInt(string(commit.Info.Get(pacedKey)), 10, 64); err == nil {
			return c.rest.IntervalEnds(v, time.UnixMilli(millis), c.o.Clock.Now(), length)
		}
	}
	return time.Time{}
}

// A hold is a step of package pacing, with the length of its wait.
type hold struct {
	pacing.Step
	length time.Duration
}

func holdAt(f pacing.Facts, now time.Time) hold {
	step := pacing.Next(f, now)
	return hold{step, max(step.Until.Sub(now), 0)}
}

func (h hold) waits() bool { return h.Act == pacing.Wait }

// lessBy returns the hold on work that begins some time before the version is written.
func (h hold) lessBy(lead time.Duration) hold {
	switch {
	case h.For != pacing.ForInterval:
	case h.length <= lead:
		return hold{}
	default:
		h.length -= lead
	}
	return h
}

// factsOf returns what every writer of a version has to heed. ownTransaction is as for [claims.Line.ForVersion].
func (c *Committer) factsOf(table string, next int64, interval time.Duration, ownTransaction bool) pacing.Facts {
	return pacing.Facts{IntervalEnds: c.intervalEnds(table, next, interval), Claims: c.line.ForVersion(ownTransaction)}
}

// holdOnNewest returns the hold on the version after the newest that is known.
func (c *Committer) holdOnNewest(ownTransaction bool) hold {
	head := c.Head()
	if head == nil {
		return hold{}
	}
	f := c.factsOf(head.Metadata.ID, head.Version+1, intervalOf(head.Metadata), ownTransaction)
	return holdAt(f, c.o.Clock.Now())
}

// maxSitting is the longest wait before a writer asks again whether it is still wanted.
const maxSitting = time.Second

// sitOut waits for some or all of a hold, and returns how long that took.
func (c *Committer) sitOut(ctx context.Context, h hold) (time.Duration, error) {
	began := c.o.Clock.Now()
	err := c.o.Clock.Sleep(ctx, min(h.length, maxSitting))
	if err == nil && h.For != pacing.ForInterval {
		c.line.Look(ctx)
	}
	return c.o.Clock.Now().Sub(began), err
}

// awaitInterval waits until the next version is due by [IntervalProperty], less the time lead. A program that gathers
// calls into one transaction calls it before it takes them, so that the version has all that arrive until then. lead is
// how long the program then needs to call Commit. While other processes race or collect, it doesn't wait for the
// interval. Where busy processes take turns, it waits for the turn of this one.
func (g *GroupCommitter) awaitInterval(lead time.Duration) {
	c := g.c
	h := c.holdOnNewest(true).lessBy(lead)
	if h.For == pacing.ForInterval && !c.collectorAtWork() && !c.rest.HasRivals(c.o.Clock.Now()) {
		_ = c.o.Clock.Sleep(g.life, h.length) // the unit asks again
	}
	c.awaitRotation(g.life)
}

// lookForClaims is [claims.Line.Committing]. Any committer with rivals or long runs may be in the way.
func (c *Committer) lookForClaims(ctx context.Context, inTheWay bool) (wait func()) {
	return c.line.Committing(ctx, inTheWay || c.rest.EndsLongRun() || c.rest.HasRivals(c.o.Clock.Now()))
}

// awaitTurn makes a claim if the unit needs one, or waits for some of its hold. It reports whether it did either. Then
// time has passed, so the members are checked against the log again if its end is in doubt.
func (u *unit) awaitTurn(ctx context.Context) bool {
	if u.state != idle { // the version that is in doubt is written again first
		return false
	}
	switch h := holdAt(u.facts(), u.c.o.Clock.Now()); h.Act {
	case pacing.Claim:
		u.claim = u.c.line.ForCommit()
		_ = u.claim.Raise(ctx) // without it, the unit races on
	case pacing.Wait:
		u.sitOut(ctx, h)
	default:
		return false
	}
	if len(u.members) > 0 {
		u.retryReading(ctx, u.checkKnown(ctx))
	}
	if len(u.members) > 0 && !u.mayWrite(nextOf(u.members)) {
		u.retryReading(ctx, u.catchUp(ctx))
	}
	return true
}

// facts returns what the unit knows before an attempt.
func (u *unit) facts() pacing.Facts {
	f := u.c.factsOf(u.table, nextOf(u.members), u.interval(), true)
	f.Attempts = u.pacer.Attempts
	if u.pacer.Races() > 0 {
		f.Rivals = pacing.Rivals{
			MayClaim:  u.claim == nil && !u.c.line.HasClaimOnLog(),
			MayOffer:  u.mayOffer(),
			Collector: u.c.collectorAtWork(),
			Paced:     u.interval() > 0,
		}
	}
	return f
}

func (u *unit) endClaim() {
	if u.claim != nil {
		u.claim.End()
	}
}

// sitOut waits for some or all of a hold. A unit that is next in line follows the log while it looks at the claims, so
// that no time is lost between two turns.
func (u *unit) sitOut(ctx context.Context, h hold) {
	const nextInLine = 2
	began := u.c.o.Clock.Now()
	paused := h.For == pacing.ForPause
	wait := min(h.length, maxSitting)
	u.c.checker.observe(ctx, Waited{TxnID: u.id, Attempt: u.attempts + 1, Duration: wait, Paused: paused})
	if err := u.pacer.sleep(ctx, wait); err != nil || ctx.Err() != nil {
		u.failAll(cmp.Or(err, ctx.Err()))
		return
	}
	if !slices.ContainsFunc(u.members, func(m *member) bool { return m.ticket == nil || m.ticket.ctx.Err() == nil }) {
		u.failAll(u.members[0].ticket.ctx.Err()) // all callers have left, and a pause may last for hours
		return
	}
	var looking sync.WaitGroup
	if h.For != pacing.ForInterval {
		looking.Go(func() { u.c.line.Look(ctx) })
	}
	if h.Ahead > 0 && h.Ahead <= nextInLine && !paused {
		u.retryReading(ctx, u.catchUp(ctx))
	}
	looking.Wait()
	if u.claim != nil && (h.Ahead > 0 || h.For == pacing.ForInterval && u.pacer.Races() < pacing.LookEvery) {
		u.claim.Waited()
	}
	if h.Excused() {
		u.pacer.Excuse(u.c.o.Clock.Now().Sub(began))
	}
}
