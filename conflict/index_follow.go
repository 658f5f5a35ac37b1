package conflict

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/base/ordered"
)

// maxFollowed limits how many commits are read to get from a known version to another. For more commits, a snapshot is
// cheaper.
const maxFollowed = 32

// Supply gives the index commits that the caller has anyway, so that the next Begin need not wait for them: the winners
// of a race, and the caller's own commit once it is written. They must be as they are in the log, and may come in any
// order. Supply makes no request, and calling it is optional.
func (x *Index) Supply(commits ...*Winner) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, w := range commits {
		if ahead := w.Version() - x.head.Version; ahead > 0 && ahead <= maxFollowed {
			x.supplied[w.Version()] = w.parsed.Commit
		}
	}
}

// refresh moves the index on, and returns a version that was the newest during the call. It holds no lock during
// requests, so a silent one delays no other caller.
func (x *Index) refresh(ctx context.Context) (*deltalog.Head, error) {
	x.mu.Lock()
	head := x.head
	jumps := x.jumps
	supplied := maps.Clone(x.supplied)
	x.mu.Unlock()

	began := time.Now()
	var comparing errgroup.Group
	comparing.Go(func() error { return x.compareNewest(ctx, supplied) })
	files, continued, err := x.log.Following(ctx, head)
	if comparing.Wait() != nil {
		supplied = nil
	}
	if err != nil {
		return nil, err
	}
	if !continued || len(files) > maxFollowed {
		return x.jump(ctx)
	}
	read := func(ctx context.Context, f deltalog.CommitFile) (*deltalog.Commit, error) {
		if c := supplied[f.Version]; c != nil && c.Entry.Size == f.Entry.Size {
			listed := *c
			listed.Entry = f.Entry
			return &listed, nil
		}
		return x.log.Commit(ctx, f.Version)
	}
	for c, err := range ordered.Map(ctx, maxFollowed, ordered.Items(files), read, nil) {
		if err == nil {
			head, err = head.After(c)
		}
		if err != nil { // the commit may have been cleaned up, or a checkpoint may replace it
			return x.jump(ctx)
		}
		x.move(jumps, head, c)
	}
	newest := *head
	newest.NewestAt = began
	x.move(jumps, &newest, nil)
	return &newest, nil
}

// compareNewest fails if the log has another transaction in place of the newest supplied commit. That catches the
// likely mistake: supplying an attempt that has lost its race.
func (x *Index) compareNewest(ctx context.Context, supplied map[int64]*deltalog.Commit) (err error) {
	defer recoverTo(&err)
	if len(supplied) == 0 {
		return nil
	}
	c := supplied[slices.Max(slices.Collect(maps.Keys(supplied)))]
	if c.Info == nil || c.Info.TxnID() == "" {
		return nil
	}
	return x.log.CheckNotReplaced(ctx, &deltalog.Head{Version: c.Version, Entry: c.Entry, TxnID: c.Info.TxnID()})
}

// move makes a head the newest, unless other goroutines have moved further or jumped. c is its commit, or nil if the
// files have that already.
func (x *Index) move(jumps int, head *deltalog.Head, c *deltalog.Commit) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.jumps != jumps || head.Version < x.head.Version {
		return
	}
	x.head = head
	delete(x.supplied, head.Version)
	if c != nil {
		x.files.Apply(c)
	}
}

// jump reads the newest version without the commits before it. The files find out by themselves whether they still fit
// the log.
func (x *Index) jump(ctx context.Context) (*deltalog.Head, error) {
	head, err := x.readHead(ctx)
	if err != nil {
		return nil, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.jumps++
	x.head = head
	clear(x.supplied)
	x.files.Apply(nil)
	return head, nil
}

// readHead reads the newest version with the batches of all applications, because [Check] can't look them up.
func (x *Index) readHead(ctx context.Context) (*deltalog.Head, error) {
	head, err := x.log.Head(ctx)
	if err != nil {
		return nil, err
	}
	if _, complete := head.Txns(); complete {
		return head, nil
	}
	s, err := x.log.Snapshot(ctx, deltalog.SnapshotOptions{LowMemory: true})
	if err != nil {
		return nil, err
	}
	defer s.Close() // only read: nothing is lost when closing fails
	return s.Head(), nil
}
