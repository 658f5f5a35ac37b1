package conflict

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/logstore"
)

// CreateTable commits a transaction that creates a table, unless the log has a table already. In both cases it returns
// the newest version. created is false if the table existed before, or if another writer created it at the same time.
//
// It tests the store like [NewCommitter], and commits only after the store has passed. Once the table is created, it is
// no error if the test's file can't be deleted. The other requests take no time of their own:
//
//	test of the store   create a file, create it again, read it ─┬─ delete it
//	log                 read _last_checkpoint, list ─────────────┴─ write version 0
func CreateTable(
	ctx context.Context, log *deltalog.Log, txn *Transaction, o CommitOptions,
) (newest *deltalog.Head, created bool, err error) {
	trusted := o.SkipProbe || logstore.ArbiterOf(log.Guarded()) != nil
	o.SkipProbe = true
	c, err := NewCommitter(ctx, log, o)
	if err != nil {
		return nil, false, err
	}
	defer c.sharing.close()
	start := c.now()
	var reading sync.WaitGroup
	reading.Go(func() { newest, err = log.Head(ctx) })
	create := func() {
		reading.Wait()
		if errors.Is(err, deltalog.ErrNoTable) {
			c.tail.recordEnd(logEnd{version: -1, at: start})
			newest, created, err = c.create(ctx, txn)
		}
	}
	if trusted {
		create()
	} else if failed := probeOnce(ctx, log.Guarded(), create); failed != nil && !created {
		reading.Wait()
		if err == nil || errors.Is(err, deltalog.ErrNoTable) {
			err = fmt.Errorf("conflict: this store cannot be committed to: %w", failed)
		}
	}
	if err != nil {
		return nil, created, err
	}
	return newest, created, nil
}

// create commits version 0, and returns the newest version.
func (c *Committer) create(ctx context.Context, txn *Transaction) (newest *deltalog.Head, created bool, err error) {
	committed, err := c.Commit(ctx, txn)
	created = err == nil
	if !created && !errors.Is(err, ErrConflict) {
		return nil, false, err
	}
	if committed.Written == nil || c.arbiter != nil {
		newest, err = c.log.Head(ctx)
		return newest, created, err
	}
	if newest, err = (&deltalog.Head{Version: -1, Size: &deltalog.Size{}}).After(committed.Written); err == nil {
		newest.NewestAt = c.tail.lastEnd().at.machine
	}
	return newest, true, err
}
