package conflict

import (
	"context"
	"sync"
	"time"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/run/host"
)

// maxFollowed limits how many commits are read by their names to get from a known version to another.
const maxFollowed = 32

// maxExpected limits the requests that a poll wastes if a table has become quiet.
const maxExpected = 4

// Supply tells the index of commits that the caller already has: the winners of a race, and its own commit once that is
// written. The next Begin then confirms them while it lists the log, which saves a round trip. Only the log's own text
// counts, so supplying an attempt that has lost does no harm. Supply makes no request, and calling it is optional.
//
// It is for programs that write their commits themselves. A [Committer] or a [GroupCommitter] supplies each of its
// commits to the index that began the transaction.
func (x *Index) Supply(commits ...*Winner) {
	for _, w := range commits {
		x.supply(w.Version())
	}
}

func (x *Index) supply(version int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.supplied = max(x.supplied, version)
}

// pollResult is the result of a poll of the log.
type pollResult struct {
	head  *deltalog.Head // was the newest during the poll
	jumps int            // of the index, when it had that head
}

// poll moves the index on. Polls overlap only if one is slow, so that a silent request doesn't stop later callers.
func (x *Index) poll(ctx context.Context, _ []struct{}) (_ pollResult, err error) {
	defer host.Recover(&err)
	x.mu.Lock()
	head := x.head
	jumps := x.jumps
	expected := x.expected()
	x.mu.Unlock()

	// The first poll confirms the batches. OpenIndex doesn't, because a committer may never use its index.
	if head, err = x.log.WithBatches(ctx, head); err != nil { // the log may no longer have that version
		x.forgetHistory()
		return x.jump(ctx, forgetFiles)
	}
	began := time.Now()
	var confirmed map[int64]*deltalog.Commit
	var confirming sync.WaitGroup
	confirming.Go(func() { confirmed = x.confirm(ctx, head.Version+1, expected) })
	files, continued, err := x.log.Following(ctx, head)
	confirming.Wait()
	if err != nil {
		return pollResult{}, err
	}
	x.noteFound(len(files))
	if !continued {
		x.forgetHistory()
	}
	if !continued || x.files.PrefersCheckpoint(ctx, head.Version, len(files)) {
		return x.jump(ctx, forgetFiles)
	}
	first := head.Version + 1
	read := func(ctx context.Context, version int64) (*deltalog.Commit, error) {
		// A commit that was read beside the listing may be a later file than the listed one.
		c := confirmed[version]
		if c != nil && !logtail.MuchLater(c.Entry.ModTime, files[version-first].Entry.ModTime) {
			return c, nil
		}
		return x.log.Commit(ctx, version)
	}
	last := head.Version + int64(len(files))
	listed := fileindex.AsListed(ctx, files)
	for c, err := range logtail.Read(listed, first, last, fileindex.ReadAhead(files), read) {
		if err == nil {
			head, err = head.After(c)
		}
		if err != nil { // the commit may have been cleaned up, or a checkpoint may replace it
			return x.jump(ctx, keepFiles)
		}
		x.hazards.See(fileindex.ForHazards(c))
		if ledger.Respells(c.Info) { // any other commit may be this program's own
			x.log.SharedState().Ledger.SeeWriter(c.Info)
		}
		x.move(jumps, head, c)
	}
	newest := *head
	newest.NewestAt = began
	x.move(jumps, &newest, nil)
	return pollResult{head: &newest, jumps: jumps}, nil
}

// forgetHistory drops what the log's users know of earlier commits, because the log doesn't continue them.
func (x *Index) forgetHistory() {
	x.hazards.Forget()
	x.log.SharedState().Strays.Restart()
}

// expected returns the newest version that a poll reads without waiting for its listing. A busy table has about as many
// new commits as before. Two polls count, because commits may come at half their rate. The caller holds mu.
func (x *Index) expected() int64 {
	commits := min(max(x.foundLast, x.foundBefore), maxExpected)
	return max(x.supplied, x.head.Version+int64(commits))
}

func (x *Index) noteFound(commits int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.foundBefore = x.foundLast
	x.foundLast = commits
}

// confirm reads the commits of some versions at once, up to the first failure.
func (x *Index) confirm(ctx context.Context, first, last int64) map[int64]*deltalog.Commit {
	if last < first || last-first >= maxFollowed {
		return nil
	}
	commits := map[int64]*deltalog.Commit{}
	for c, err := range logtail.Read(ctx, first, last, maxFollowed, x.log.Commit) {
		if err != nil {
			break
		}
		commits[c.Version] = c
	}
	return commits
}

// move makes a head the newest, unless other goroutines have moved further or jumped. c is its commit, or nil if that
// has been applied.
func (x *Index) move(jumps int, head *deltalog.Head, c *deltalog.Commit) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.jumps != jumps || head.Version < x.head.Version {
		return
	}
	x.head = head
	if c != nil {
		x.files.Apply(c)
	}
}

// A jump forgets the files in memory unless the log has just been seen to continue them, and they are worth keeping.
const (
	keepFiles   = true
	forgetFiles = false
)

// jump reads the newest version without the commits before it.
func (x *Index) jump(ctx context.Context, keep bool) (pollResult, error) {
	head, err := x.readHead(ctx)
	if err != nil {
		return pollResult{}, err
	}
	x.hazards.Skip(head.Version, head.Metadata, head.Timestamp())
	x.mu.Lock()
	defer x.mu.Unlock()
	x.jumps++
	x.head = head
	x.supplied = 0
	x.files.Apply(nil)
	if !keep {
		x.files.Reset()
	}
	return pollResult{head: head, jumps: x.jumps}, nil
}

// readHead reads the newest version with the batches of all applications, because [Check] can't look them up.
func (x *Index) readHead(ctx context.Context) (*deltalog.Head, error) {
	head, err := x.log.Head(ctx)
	if err != nil {
		return nil, err
	}
	return x.log.WithBatches(ctx, head)
}
