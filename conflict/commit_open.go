package conflict

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/commit/opening"
	"github.com/deltaskip/deltaskip/internal/run/host"
	"github.com/deltaskip/deltaskip/internal/run/labels"
	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

// OpenCommitter opens the table in a store with the recommended committer. Begin transactions at its
// [GroupCommitter.Index], and commit them with [GroupCommitter.Commit] or a [Joiner]. Open one for each table, and let
// all goroutines share it. The caller must close it, which also closes the index.
//
// It turns on three options, whatever o says:
//
//	Mode           at least Stats: a new file is no conflict if its bounds exclude the reads
//	RowLevel       deleting different rows of one file is no conflict
//	ShareVersions  transactions that wait together share a version
//
// The index reports to the same Observer, and o.SharedLimit sets its size. For other options of the log or the index,
// use [OpenIndex] and [NewGroupCommitter].
//
// The committer writes no checkpoints, and a table without them gets slow to open. The example shows how to add them.
func OpenCommitter(ctx context.Context, store logstore.Store, o GroupOptions) (_ *GroupCommitter, err error) {
	if store == nil {
		return nil, errors.New("conflict: a committer needs a store: pass one from logstore.OpenLocal or cloud.Open")
	}
	o.Mode = max(o.Mode, Stats)
	o.RowLevel = true
	o.ShareVersions = true
	log := deltalog.Open(store, deltalog.Options{})
	ctx, explain := TrackCall(ctx, hedge.Requests(log.Guarded()))
	defer explain(&err)
	connect := func() (_ *GroupCommitter, err error) {
		defer host.Recover(&err)
		return NewGroupCommitter(ctx, log, o)
	}
	var index *Index
	read := func() (_ *deltalog.Head, err error) {
		indexOptions := IndexOptions{Observer: o.Observer, SharedLimit: o.SharedLimit}
		index, err = OpenIndex(labels.WithName(ctx, o.Table), log, indexOptions)
		if err != nil {
			return nil, err
		}
		return index.Head(), nil
	}
	g, err := opening.Open(log, connect, read)
	if err != nil {
		if index != nil {
			index.Close()
		}
		return nil, err
	}
	g.index = index
	return g, nil
}

// Index returns the index that [OpenCommitter] has opened. It is nil for a committer from [NewGroupCommitter].
func (g *GroupCommitter) Index() *Index { return g.index }

// Log returns the log of the committer's table. Pass it to package maintenance.
func (g *GroupCommitter) Log() *deltalog.Log { return g.c.log }
