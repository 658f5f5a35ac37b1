package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/engine/pacing"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file has what a unit does between its attempts. Its pacer says how long that takes.

// view returns what the unit knows before a step.
func (u *unit) view() pacing.View {
	stage := pacing.Checked
	switch {
	case u.dueCheck != noCheck:
		stage = pacing.Unchecked
	case u.state != idle:
		stage = pacing.Repeating
	}
	v := u.c.view(stage, u.interval())
	v.MayOffer = u.state == idle && !u.offerFailed && u.mayOffer()
	v.InDoubt = u.state == inDoubt
	v.Blind = u.blind()
	return v
}

// wait takes a step of the pacer. Time passes, so the members are then checked against what the log has gained.
func (u *unit) wait(ctx context.Context, step pacing.Step) {
	err := u.take(ctx, step, func(ctx context.Context) error {
		u.retryReading(ctx, u.catchUp(ctx))
		return nil
	})
	if err != nil {
		u.failAll(err)
	}
	if len(u.members) == 0 || step.For == pacing.ForBackoff || u.dueCheck != noCheck {
		return
	}
	if !slices.ContainsFunc(u.members, func(m *member) bool { return m.ticket == nil || m.ticket.ctx.Err() == nil }) {
		u.failAll(u.members[0].ticket.ctx.Err()) // all callers have left, and a pause may last for hours
		return
	}
	u.retryReading(ctx, u.checkKnown(ctx))
	behind := step.Act == pacing.Claim // the rivals have gone on while the claim was written
	if len(u.members) > 0 && (behind || !u.mayWrite(nextOf(u.members))) {
		u.retryReading(ctx, u.catchUp(ctx))
	}
}

// take is [pacer.take] for a unit, which reports its waits. If the unit gives up, the error says why.
func (u *unit) take(ctx context.Context, step pacing.Step, follow func(context.Context) error) error {
	switch step.Act {
	case pacing.GiveUp:
		cause := u.setback
		if u.state != idle && errors.Is(cause, logstore.ErrNotWritten) { // that is only true of the last attempt
			cause = fmt.Errorf("the last attempt: %v", cause)
		}
		return &RetriesExhaustedError{
			Attempts: u.pacer.Count, Elapsed: u.pacer.elapsed(), Version: nextOf(u.members), Err: cause,
		}
	case pacing.Wait:
		u.slept += step.Sleep
		u.c.checker.observe(ctx, Waited{
			TxnID: u.id, Attempt: u.pacer.Count + 1, Duration: step.Sleep, Paused: step.For == pacing.ForPause,
		})
	}
	return u.pacer.take(ctx, step, follow)
}

// claimIfOverdue gives the pacer a step in the middle of a check. lead is as in [pacing.View].
func (u *unit) claimIfOverdue(ctx context.Context, lead time.Duration) {
	v := u.c.view(pacing.Unchecked, u.interval())
	v.Lead = lead
	v.InDoubt = u.state == inDoubt
	_ = u.pacer.take(ctx, u.pacer.next(v), nil) // only waits fail
}

// setBack records the reason for another attempt.
func (u *unit) setBack(cause error) {
	u.setback = cause
	switch {
	case errors.Is(cause, logstore.ErrExists) && nextOf(u.members) > u.tried:
		u.pacer.setBack(pacing.LostRace)
	case errors.Is(cause, logstore.ErrNotWritten):
		u.pacer.setBack(pacing.StoreBusy)
	case u.blind():
		u.pacer.setBack(pacing.FailureOfAppend)
	default:
		u.pacer.setBack(pacing.Failure)
	}
}

// backOff waits before a failed request is repeated. If it must not be, backOff returns the reason.
func (u *unit) backOff(ctx context.Context, cause error) error {
	u.setBack(cause)
	return u.take(ctx, u.pacer.next(u.c.view(pacing.Repeating, u.interval())), nil)
}

// waitAndCatchUp backs off, and then checks the new winners. The returned error is about reading them.
func (u *unit) waitAndCatchUp(ctx context.Context, cause error) error {
	slept := u.slept
	if gaveUp := u.backOff(ctx, cause); gaveUp != nil {
		u.failAll(gaveUp)
		return nil
	}
	if u.slept == slept { // the members were checked against all winners a moment ago
		return nil
	}
	return u.catchUp(ctx)
}

// retryReading handles an error of reading the log. It reads the log again until that succeeds or no member is left.
func (u *unit) retryReading(ctx context.Context, err error) {
	for err != nil && len(u.members) > 0 {
		if u.refuseOutdated(err) {
			err = nil
			if len(u.members) > 0 {
				err = u.catchUp(ctx)
			}
			continue
		}
		if !temporary(err) {
			u.postponeAhead()
			u.failAll(err)
			return
		}
		err = u.waitAndCatchUp(ctx, err)
	}
}

// postponeAhead spares the members that don't need the version at which reading has failed: they have read a later one,
// or have passed their check against it.
func (u *unit) postponeAhead() {
	next := nextOf(u.members)
	for _, m := range slices.Clone(u.members) {
		if u.state == idle && m.candidate.next > next {
			u.postpone(m)
		}
	}
}

// temporary reports whether an error of reading the log may be temporary.
func temporary(err error) bool {
	for _, lasting := range []error{
		ErrCleanedUp, context.Canceled, context.DeadlineExceeded, action.ErrCorrupt, action.ErrLimit,
		logstore.ErrTooLarge, logstore.ErrInvalidName, logstore.ErrDenied,
		logstore.ErrGone, deltalog.ErrCatalogManaged,
	} {
		if errors.Is(err, lasting) {
			return false
		}
	}
	var gap *deltalog.GapError // a listing that raced with new commits
	var broken *PanicError
	return errors.As(err, &gap) || !errors.Is(err, deltalog.ErrCorrupt) && !errors.As(err, &broken)
}

func (u *unit) blind() bool {
	return !slices.ContainsFunc(u.members, func(m *member) bool { return !m.candidate.blind })
}
