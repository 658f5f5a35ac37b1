// Package opening opens a table for commits. Both deltaskip.Open and conflict.OpenCommitter go through [Open].
package opening

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/claims"
	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/logstore"
)

// An Owner is what a part of this module passes to its committer, beside the public options. All fields may be zero.
type Owner struct {
	// Line replaces the committer's own line of claims. The owner then polls the claims while it opens the table.
	Line *claims.Line
	// Memory is the table's budget, which sizes the committer's caches of commits.
	Memory *budget.Table
	// Restarted is called before Moved reports a gap, if the log no longer continues the versions that the committer
	// knew. After any other gap, the committer has only skipped commits.
	Restarted func()
	// Prefetch runs a read into the owner's cache in the background. Its context ends when the owner is closed.
	Prefetch func(read func(context.Context))
	// IsTable says that the owner is an open table, whose calls aren't the committer's. It calls Begin for reads, too,
	// and joins calls in one transaction. So it announces its commits itself, and tells which call was overtaken.
	IsTable bool
}

// A Committer is a conflict.GroupCommitter, whose package imports this one.
type Committer interface {
	Start(newest *deltalog.Head)
	Close()
}

// Open returns a committer that starts at the newest version. connect tests the store and makes the committer, and read
// reads that version. They run at once, to save round trips. On a disk, connect comes second, because its test would
// leave a _delta_log in a folder that is no table.
func Open[C Committer](log *deltalog.Log, connect func() (C, error), read func() (*deltalog.Head, error)) (C, error) {
	var committer, none C
	var connecting errgroup.Group
	makeCommitter := func() (err error) {
		committer, err = connect()
		return err
	}
	onDisk := logstore.IsLocal(log.Guarded())
	if !onDisk {
		connecting.Go(makeCommitter)
	}
	newest, err := read()
	if err != nil {
		if !onDisk && connecting.Wait() == nil {
			committer.Close()
		}
		return none, err
	}
	if onDisk {
		err = makeCommitter()
	} else {
		err = connecting.Wait()
	}
	if err != nil {
		return none, err
	}
	committer.Start(newest)
	return committer, nil
}
