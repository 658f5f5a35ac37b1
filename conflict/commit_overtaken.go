package conflict

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// A table keeps only the last batch of each application, so any lower number counts as committed. That is false for a
// batch which a later one has overtaken. This file tells the two apart, as far as a call can.

// ErrOvertaken means that a higher batch of the same application was committed during the call, and that no commit has
// the call's own number. The table no longer takes that number, so send the rows under a new one. The error matches
// neither [ErrAlreadyCommitted] nor [ErrConflict], because a retry would be taken for a resent batch.
var ErrOvertaken = errors.New("a later batch has overtaken this one")

func overtakenError(app string) error {
	return fmt.Errorf("not committed: %w (application %q). %s", ErrOvertaken, app, overtakenAdvice)
}

// UnlessOvertaken returns the error of a call, but replaces a false [ErrAlreadyCommitted]. The call's last attempt may
// have read a version that already had the later batch. began is the newest version that was known when the call began.
func (g *GroupCommitter) UnlessOvertaken(
	ctx context.Context, began *deltalog.Head, actions []action.Action, refusal error,
) error {
	f, ok := errors.AsType[*Conflict](refusal)
	isRefused := func(own *action.Txn) bool { return own.AppID == f.App }
	if ok && f.Reason == BatchOvertaken && slices.ContainsFunc(unchainedBatches(actions), isRefused) {
		return overtakenError(f.App)
	}
	if !ok || f.Reason != BatchCommitted || began == nil {
		return refusal
	}
	for _, own := range unchainedBatches(actions) {
		if isRefused(own) && own.Version == *f.AppVersion {
			continue
		}
		committed, err := g.c.hasBatch(ctx, began, own, f.Winner.Version)
		if err != nil {
			return fmt.Errorf("not committed: looking for batch %d of application %q: %w",
				own.Version, own.AppID, err)
		}
		if !committed {
			return overtakenError(own.AppID)
		}
	}
	return refusal
}

// hasBatch reports whether a batch counted as committed at a version, or a later commit has its very number. The search
// includes the version upTo, and all that the committer knows. A batch that it can't rule out counts as committed.
func (c *Committer) hasBatch(ctx context.Context, began *deltalog.Head, own *action.Txn, upTo int64) (bool, error) {
	last, known := began.Txn(own.AppID)
	if !known {
		state, err := c.withBatches(ctx, began.Metadata.ID, began.Version)
		if err != nil {
			return false, err
		}
		last, _ = state.Txn(own.AppID)
	}
	if last != nil && last.Version >= own.Version {
		return true, nil
	}
	for commit, err := range c.commitsBack(ctx, max(upTo, c.Head().Version), began.Version+1) {
		if errors.Is(err, logstore.ErrNotFound) { // a commit that is cleaned up is older than the call
			return true, nil
		}
		if err != nil {
			return false, err
		}
		if wroteBatch(commit, own.AppID, own.Version) {
			return true, nil
		}
	}
	return false, nil
}
