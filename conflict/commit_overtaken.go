package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/logstore"
)

// A table keeps only the last batch of each application, so any lower number counts as committed. That is false for a
// batch which a later one has overtaken during its call. This file tells the two apart. A false "committed" loses the
// rows, and a false "overtaken" doubles them. So in doubt, the caller gets neither answer.

// ErrOvertaken means that a higher batch of the same application was committed during the call, and that no commit has
// the call's own number. The table no longer takes that number, so send the rows under a new one. The error matches
// neither [ErrAlreadyCommitted] nor [ErrConflict], because a retry would be taken for a resent batch.
var ErrOvertaken = errors.New("a later batch has overtaken this one")

// errMayBeOvertaken matches no error on which a caller skips a batch, or sends it under a new number.
var errMayBeOvertaken = errors.New("the table has a later batch, and it is unknown whether this one preceded it")

// refusesBatch reports whether the table has the transaction's batch, or a later one.
func (c *Conflict) refusesBatch() bool {
	return c.Reason == BatchCommitted || c.Reason == BatchOvertaken
}

// refusalAfter returns the error for a batch that no commit has, given the timing of the first later batch. It is nil
// if the batch counts as resent.
func refusalAfter(later timing, app string) error {
	switch later {
	case beforeCall:
		return nil
	case duringCall:
		return fmt.Errorf("not committed: %w (application %q). %s", ErrOvertaken, app, overtakenAdvice)
	}
	return fmt.Errorf("not committed: %w (application %q). If the source has only one batch in flight, the table "+
		"has these rows. Otherwise look for them before you send them under a new number", errMayBeOvertaken, app)
}

// UnlessOvertaken returns the error of a call, but corrects a refusal of its batches. The version that the call has
// read may be older than the call, or may already have a batch that was committed during the call.
func (g *GroupCommitter) UnlessOvertaken(ctx context.Context, a Arrival, actions []action.Action, refusal error) error {
	return g.c.unlessOvertaken(ctx, a, actions, refusal)
}

func (c *Committer) unlessOvertaken(ctx context.Context, a Arrival, actions []action.Action, refusal error) error {
	if doubt, ok := errors.AsType[*undecidedError](refusal); ok {
		refusal = doubt.refusal
	}
	err := c.judgeBatches(ctx, a, actions, refusal)
	if errors.Is(err, errMayBeOvertaken) {
		return &undecidedError{error: err, refusal: refusal}
	}
	return err
}

// An undecidedError keeps the refusal that a call couldn't judge. An enclosing call began earlier, and may be able to.
type undecidedError struct {
	error
	refusal error
}

func (e *undecidedError) Unwrap() error { return e.error }

func (c *Committer) judgeBatches(ctx context.Context, a Arrival, actions []action.Action, refusal error) error {
	f, ok := errors.AsType[*Conflict](refusal)
	if !ok || !f.refusesBatch() {
		return refusal
	}
	batches := unchainedBatches(actions)
	if f.Reason == BatchOvertaken {
		if !slices.ContainsFunc(batches, func(own *action.Txn) bool { return own.AppID == f.App }) {
			return refusal
		}
		resent, err := c.asResent(ctx, a, actions, f)
		if err != nil {
			return err
		}
		if resent.Reason != BatchCommitted {
			return resent
		}
		refusal = resent
	}
	for _, own := range batches {
		if own.AppID == f.App && (own.Version == *f.AppVersion || f.Reason == BatchOvertaken) {
			continue
		}
		last := f.Winner.Version
		if head := c.Head(); own.AppID != f.App && head != nil { // a conflict names the commit of one batch at most
			last = max(last, head.Version)
		}
		later, err := c.searchOvertaker(ctx, a, own, last)
		if err != nil {
			return searchError(own.AppID, err)
		}
		if err := refusalAfter(later, own.AppID); err != nil {
			return err
		}
	}
	return refusal
}

func searchError(app string, err error) error {
	return fmt.Errorf("not committed: looking for the batches of application %q: %w", app, err)
}

// asResent judges a conflict whose winner has the first later batch. If that batch is older than the call, it returns
// the conflict that the call would have had on the winner's version.
func (c *Committer) asResent(ctx context.Context, a Arrival, actions []action.Action, f *Conflict) (*Conflict, error) {
	later := beforeCall
	if version := f.Winner.Version; version > c.knownAt(a) {
		commit, err := c.knownCommit(ctx, version)
		if err != nil {
			return nil, searchError(f.App, err)
		}
		later = c.timingOf(commit, a)
	}
	if err := refusalAfter(later, f.App); err != nil {
		return nil, err
	}
	resent := *f
	resent.Reason = BatchCommitted
	resent.Found = true
	for _, other := range actions {
		own, _ := other.(*action.Txn)
		if own == nil || own.AppID == f.App {
			continue
		}
		committed, err := c.countsAsCommitted(ctx, own, f.Winner.Version)
		if err != nil {
			return nil, searchError(own.AppID, err)
		}
		if !committed { // the caller must not skip the transaction
			resent.Reason = ApplicationAdvanced
		}
	}
	return &resent, nil
}

// knownAt returns the newest version of the current table that was known when a call began, or -1.
func (c *Committer) knownAt(a Arrival) int64 {
	if head := c.Head(); a.known == nil || head != nil && head.Metadata.ID != a.known.Metadata.ID {
		return -1
	}
	return a.known.Version
}

// searchOvertaker returns when a batch began to count as committed, which it does at the version last. The result is
// beforeCall, too, if a commit has its very number. The search goes back to the first commit from before the call, so
// its cost doesn't depend on how long the committer was idle.
func (c *Committer) searchOvertaker(ctx context.Context, a Arrival, own *action.Txn, last int64) (timing, error) {
	known := c.knownAt(a)
	if known >= 0 {
		if there, _ := a.known.Txn(own.AppID); there != nil && there.Version >= own.Version {
			return beforeCall, nil
		}
	}
	first := max(known+1, last-maxSearched+1)
	isLater := func(t *action.Txn) bool { return t.AppID == own.AppID && t.Version > own.Version }
	later := beforeCall // of the earliest higher batch so far
	version := last     // the newest one that the search has not passed
	for commit, err := range c.commitsBack(ctx, last, first) {
		if errors.Is(err, logstore.ErrNotFound) { // a commit that is cleaned up is older than the call
			break
		}
		if err != nil {
			return unknownTiming, err
		}
		if wroteBatch(commit, own.AppID, own.Version) {
			return beforeCall, nil
		}
		made := c.timingOf(commit, a)
		if made == beforeCall {
			break
		}
		if slices.ContainsFunc(commit.Txns, isLater) {
			later = made
		}
		version--
	}
	isCutShort := version < first && version > known
	if version < 0 || later == beforeCall && !isCutShort { // nothing is left, or the higher batch is older still
		return later, nil
	}
	committed, err := c.countsAsCommitted(ctx, own, version)
	switch {
	case err != nil, committed && isCutShort:
		return unknownTiming, err
	case committed:
		return beforeCall, nil
	}
	return later, nil
}

// countsAsCommitted reports whether a version has a batch, or a later one.
func (c *Committer) countsAsCommitted(ctx context.Context, own *action.Txn, version int64) (bool, error) {
	state, err := c.withBatches(ctx, c.tail.history().table, version)
	if err != nil {
		return false, err
	}
	last, _ := state.Txn(own.AppID)
	return last != nil && last.Version >= own.Version, nil
}
