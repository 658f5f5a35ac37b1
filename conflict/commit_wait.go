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

// Package pacing decides how long a unit waits. These functions carry out the waits, and read the log after them.

// rest waits if the committer has made many commits in a row.
func (u *unit) rest(ctx context.Context) {
	now := u.c.o.Clock.Now()
	rest := min(u.c.rest.Begin(now), u.c.o.MaxWait)
	if h := holdAt(pacing.Facts{RestEnds: now.Add(rest)}, now); h.waits() {
		u.letOthersWrite(ctx, h.length)
	}
}

// letOthersWrite waits, and then checks the members against the versions that were written meanwhile.
func (u *unit) letOthersWrite(ctx context.Context, d time.Duration) {
	if err := u.sleep(ctx, d); err != nil {
		u.failAll(err)
		return
	}
	u.retryReading(ctx, u.catchUp(ctx))
}

// waitAndCatchUp waits, and then checks the new winners. cause is the reason for another attempt.
func (u *unit) waitAndCatchUp(ctx context.Context, cause error) error {
	slept := u.pacer.slept
	if gaveUp := u.backOff(ctx, cause); gaveUp != nil {
		u.failAll(gaveUp)
		return nil
	}
	if u.pacer.slept == slept { // the members were checked against all winners a moment ago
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

// backOff waits before the next attempt. If there must not be one, it returns the reason.
func (u *unit) backOff(ctx context.Context, cause error) error {
	next := nextOf(u.members)
	busy := errors.Is(cause, logstore.ErrNotWritten)
	now := u.c.o.Clock.Now()
	setback := pacing.Failure
	switch {
	case errors.Is(cause, logstore.ErrExists) && next > u.tried:
		setback = pacing.LostRace
		u.c.rest.Lost(now)
	case busy:
		setback = pacing.StoreBusy
	case u.blind():
		setback = pacing.FailureOfAppend
	}
	u.pacer.Note(setback, u.c.o.Random())
	defer u.pacer.BackedOff()
	switch h := holdAt(pacing.Facts{Attempts: u.pacer.Attempts}, now); h.Act {
	case pacing.GiveUp:
		if busy && u.state != idle { // ErrNotWritten is true of the last attempt, but not of an earlier one
			cause = fmt.Errorf("the last attempt: %v", cause)
		}
		return &RetriesExhaustedError{Attempts: u.attempts, Elapsed: u.pacer.elapsed(), Version: next, Err: cause}
	case pacing.Wait:
		return u.sleep(ctx, h.length)
	}
	return ctx.Err()
}

func (u *unit) sleep(ctx context.Context, d time.Duration) error {
	u.c.checker.observe(ctx, Waited{TxnID: u.id, Attempt: u.attempts + 1, Duration: d})
	return u.pacer.sleep(ctx, d)
}

func (u *unit) blind() bool {
	return !slices.ContainsFunc(u.members, func(m *member) bool { return !m.candidate.blind })
}

// A pacer is the history of a unit's attempts, by the committer's clock. [pacing.Next] decides what follows from it.
type pacer struct {
	pacing.Attempts
	clock Clock

	firstVersion int64 // the version that was tried first
	firstAttempt time.Time
	slept        time.Duration // the total time of all waits
	writing      time.Duration // that of all writes and offers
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
