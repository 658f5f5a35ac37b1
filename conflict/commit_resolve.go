package conflict

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/commit/txnsearch"
)

// A Fate is what became of a transaction whose outcome was unknown.
type Fate uint8

// The fates. The zero Fate decides nothing.
const (
	StillOpen Fate = iota // the log hasn't reached the version yet: the write may still take effect
	Landed                // the transaction is committed
	Lost                  // another transaction has the version: this one is not committed and never will be
	// VersionGone: the log has newer versions, but no longer has this one, or it is uncertain whether its file is the
	// commit that the table has. So it is unknown whether the transaction was committed. Look for its rows in the table
	// before writing them again.
	VersionGone
)

// String returns the fate in plain words.
func (f Fate) String() string {
	switch f {
	case StillOpen:
		return "still open"
	case Landed:
		return "landed"
	case Lost:
		return "lost"
	case VersionGone:
		return "version gone"
	}
	return "unknown fate"
}

// Resolve finds out what became of the transaction that an [OutcomeUnknownError] is about. If the transaction was
// offered for a shared version and no version has decided it, Resolve withdraws it by writing a version without files.
//
// After [StillOpen] or an error, ask again later. The next commit of any writer decides. In an idle table, make an
// empty one: call [GroupCommitter.Pause] with a function that does nothing.
func (c *Committer) Resolve(ctx context.Context, e *OutcomeUnknownError) (_ Fate, err error) {
	ctx, explain := c.track(ctx)
	defer explain(&err)
	if e.Offer != "" {
		return c.resolveOffer(ctx, e)
	}
	s, err := txnsearch.Find(ctx, c.log, e.TxnID, Holds, txnsearch.Options{From: e.Version, To: &e.Version})
	switch {
	case err != nil:
		return StillOpen, err
	case s.Commit != nil:
		return c.landed(ctx)
	case len(s.Gone) > 0:
		return VersionGone, nil
	case s.To < s.From:
		return StillOpen, nil
	}
	switch inForce, err := txnsearch.IsInForce(ctx, c.log, e.Version); {
	case err != nil:
		return StillOpen, err
	case !inForce: // the other commit may have been written after a clean-up deleted ours
		return VersionGone, nil
	}
	return Lost, nil
}
