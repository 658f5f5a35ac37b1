package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// failAll answers every member with an error. Unless the unit is idle, the error says that the outcome is unknown.
func (u *unit) failAll(err error) {
	interrupted := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	err = u.doubt.explain(err)
	if u.state != idle {
		unknown := u.unknownAt(u.tried)
		unknown.Err = err
		err = &unknown
	} else if interrupted {
		err = notCommitted(err)
	}
	for _, m := range slices.Clone(u.members) {
		m.err = err
		u.answer(context.Background(), m)
	}
}

// unknownAt returns what Resolve needs to know about the unit's offer, or else about its write of a version.
func (u *unit) unknownAt(version int64) OutcomeUnknownError {
	if u.offer != nil {
		return OutcomeUnknownError{Version: u.offer.from, TxnID: u.id, Offer: u.offer.String()}
	}
	return OutcomeUnknownError{Version: version, TxnID: u.id}
}

func notCommitted(err error) error { return fmt.Errorf("conflict: not committed: %w", err) }

// succeed answers a member that was committed. It completes c with the unit's counts.
func (u *unit) succeed(ctx context.Context, m *member, c Committed) {
	c.Attempts = u.attempts
	c.Passed = u.pacer.passed(c.Version)
	c.Slept = u.pacer.slept
	c.Counts = m.candidate.counts
	c.Shared = u.offer != nil
	m.committed, m.err = c, nil
	u.answer(ctx, m)
}

// answer removes a member from the unit once its answer is known, and notifies its caller.
func (u *unit) answer(ctx context.Context, m *member) {
	u.members = slices.DeleteFunc(slices.Clone(u.members), func(o *member) bool { return o == m })
	u.c.checker.observe(ctx, Finished{
		TxnID: m.candidate.info.TxnID(), Version: m.committed.Version, Err: m.err, Attempts: u.attempts,
		Passed: m.committed.Passed, Duration: u.pacer.elapsed(), Slept: u.pacer.slept,
	})
	if m.ticket != nil {
		m.ticket.deliver()
	}
}

// refuseRuleBreakers answers the members that may not be committed in their current form, or at all. The other members
// of the group go on.
func (u *unit) refuseRuleBreakers() {
	for _, m := range slices.Clone(u.members) {
		if m.err = m.readVersionGone; m.err == nil {
			m.err = u.c.checker.checkRules(m.candidate)
		}
		if m.err != nil {
			u.answer(context.Background(), m)
		}
	}
}
