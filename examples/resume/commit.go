package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/deltaskip/deltaskip/conflict"
)

const (
	maxAttempts = 50
	firstWait   = time.Millisecond // for a local folder; an object store needs a hundred times as much
	doublings   = 5                // of the wait, at most
)

// commit writes a transaction as the next free version, unless it conflicts with a commit that got in first.
//
// A write that fails may have taken effect all the same. So the loop doesn't ask why it failed: it passes the engine
// whatever the log has from that version on, and the engine recognizes the transaction's own commit by its id. After
// the first write, an error is a conflict or matches ErrOutcomeUnknown. Only a conflict allows redoing the work.
func (c *committer) commit(ctx context.Context, txn *conflict.Transaction) error {
	result, err := c.engine.Check(ctx, txn)
	for attempt := 0; result.Outcome == conflict.Clear; attempt++ {
		failure := c.table.write(result) // creates result.Version, unless it exists
		if failure == nil {
			c.table.checkpointIfDue(result.Version)
			return nil
		}
		var winners []*conflict.Winner
		if err = backOff(ctx, attempt); err == nil {
			winners, err = c.table.commitsFrom(result.Version)
		}
		if err != nil {
			return errors.Join(conflict.ErrOutcomeUnknown, failure, err)
		}
		result, err = result.Resume(ctx, winners...)
	}
	switch result.Outcome {
	case conflict.AlreadyCommitted: // the response to a write was lost
		c.table.checkpointIfDue(result.Version)
		return nil
	case conflict.Conflicting:
		return result.Conflict
	}
	return err
}

// backOff waits for a random time, which grows with the attempts, so that losers don't collide again.
func backOff(ctx context.Context, attempt int) error {
	if attempt+1 >= maxAttempts {
		return fmt.Errorf("gave up after %d attempts", maxAttempts)
	}
	limit := firstWait << min(attempt, doublings)
	select {
	case <-time.After(rand.N(limit)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
