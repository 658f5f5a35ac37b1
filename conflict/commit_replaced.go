package conflict

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file keeps a committer from writing to a table that has taken the place of its own.

// errReplaced is the error of a transaction whose table is no longer in the store.
var errReplaced = fmt.Errorf("another table has replaced this one: %w", ErrCleanedUp)

// confirmTable returns an error unless the store still has the members' table: see commit_confirm.go.
func (g *commitGroup) confirmTable(ctx context.Context) error {
	if g.c.arbiter != nil { // a catalog knows the table by its id
		return nil
	}
	// The oldest member decides. A wait for the read of each newcomer would halve the rate of a busy committer.
	number := g.members[0].confirmation
	for _, m := range g.members {
		number = min(number, m.confirmation)
	}
	r, err := g.c.confirmer.await(ctx, number)
	g.confirmed = r
	isAboutGroup := r != nil && r.history == g.history
	switch {
	case err != nil:
	case isAboutGroup && r.changed != nil:
		err = g.c.leaveTable(ctx, r.changed)
		g.c.ledger.Contradict(r.changed.Version) // a stray commit could confirm any other view of the old table
	case !isAboutGroup || logstore.IsLocal(g.c.log.Guarded()): // on a disk, one more read all but closes the window
		err = g.c.checkNotReplaced(ctx, cmp.Or(g.previous(), g.members[0].candidate.txn.head))
	}
	switch {
	case err == nil, errors.Is(err, ErrCleanedUp):
		return err
	case temporary(err): // ErrNotWritten causes a retry
		return fmt.Errorf("confirming that the table still exists: %w: %w", logstore.ErrNotWritten, err)
	}
	return fmt.Errorf("confirming that the table still exists: %w", err)
}

// previous returns what is known of the version before the next one, or nil.
func (g *commitGroup) previous() *deltalog.Head {
	version := nextOf(g.members) - 1
	txn := g.members[0].candidate.txn
	if txn.head != nil && txn.head.Version == version {
		return txn.head
	}
	return g.c.tail.at(txn.tableID(), version)
}

// comparison returns a function that fails if the log no longer continues the members' table. It may run beside the
// group's own steps.
func (g *commitGroup) comparison() func(context.Context) error {
	before, txn := g.previous(), g.members[0].candidate.txn
	// Once the tail has the table, the confirmations watch over it.
	if txn.head == nil && g.table != "" && g.c.arbiter == nil && g.c.tail.history().table != g.table {
		return func(ctx context.Context) error { return g.c.checkID(ctx, txn.Metadata) }
	}
	return func(ctx context.Context) error { return g.c.checkNotReplaced(ctx, before) }
}

// checkID returns an error if the log is that of another table. It is for a transaction that was filled in by hand,
// which has no commit to compare. A table that is younger than the transaction still has its first commit.
func (c *Committer) checkID(ctx context.Context, read *action.Metadata) error {
	data, entry, err := c.log.Uncached().Guarded().Get(ctx, deltalog.CommitName(0), wholeCommit)
	switch {
	case errors.Is(err, logstore.ErrNotFound):
		return nil
	case err == nil:
		first, err := deltalog.ParseCommit(0, entry, data)
		if err == nil && first.Metadata != nil && first.Metadata.ID == read.ID {
			return nil
		}
	case ctx.Err() != nil, temporary(err):
		return fmt.Errorf("comparing the id of the table: %w", err)
	}
	// A later commit may have changed the id, so the newest version decides. It also does if the first is unreadable.
	return c.checkNotReplaced(ctx, &deltalog.Head{Metadata: read})
}

// checkNotReplaced returns an error if the log no longer continues a known version: another table has taken the place
// of the one that was read, and a transaction must not go on there. It compares nothing if the version is nil.
func (c *Committer) checkNotReplaced(ctx context.Context, known *deltalog.Head) error {
	if known == nil {
		return nil
	}
	if err := c.log.CheckNotReplaced(ctx, known); !errors.Is(err, deltalog.ErrReplaced) {
		return err
	}
	return c.leaveTable(ctx, known)
}

// leaveTable forgets a table whose log no longer has a version, and returns the error for its transactions.
func (c *Committer) leaveTable(ctx context.Context, changed *deltalog.Head) error {
	strays := c.confirmer.doubtAll()
	c.tail.forget()
	if c.watch != nil {
		_ = c.watch.compare(ctx) // the next comparison includes the same commits
	}
	c.deleteStrays(ctx, strays)
	return fmt.Errorf(
		"not committed: version %d has changed: it was overwritten, or another table has replaced "+
			"this one: %w",
		changed.Version, ErrCleanedUp)
}
