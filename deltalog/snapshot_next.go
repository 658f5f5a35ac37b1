package deltalog

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
)

// relisted is how many earlier versions Next lists again. Their files fit into one page of a store's listing.
const relisted = 256

// Next returns the newest snapshot, with the same content as one from [Log.Snapshot]. Usually it reads only the commits
// since s, and shares the open checkpoint with s. It starts over if the table has been replaced, if there is a newer
// checkpoint, or if the checkpoint of s has been rewritten or deleted. Both snapshots are independent, and the caller
// closes both.
func (s *Snapshot) Next(ctx context.Context) (*Snapshot, error) {
	if spare := s.spare(); spare != nil {
		return spare.Next(ctx)
	}
	if s.lowMemory && s.checkpoint == nil { // without its index, the replay can't continue
		return s.log.Snapshot(ctx, SnapshotOptions{LowMemory: true})
	}
	// Errors are ignored: a new snapshot gives a better error, or succeeds.
	if seg := s.log.continued(ctx, s.segment); seg != nil {
		if next := s.next(ctx, seg); next != nil {
			return next, nil
		}
	}
	return s.log.Snapshot(ctx, SnapshotOptions{LowMemory: s.lowMemory})
}

// next returns the snapshot of a segment that continues that of s, or nil if that fails.
func (s *Snapshot) next(ctx context.Context, seg *segment) *Snapshot {
	end, ok := s.checkpoint.use()
	if !ok {
		return nil
	}
	next := *s
	next.close = end
	next.fallback = newFallback()
	next.pinned = false
	if seg.version == s.Version {
		next.segment = seg
		return &next
	}
	next.Txns, next.Domains = maps.Clone(s.Txns), maps.Clone(s.Domains)
	if err := next.advance(seg, s.log.tail(ctx, seg, s.replay, nil, nil)); err != nil {
		next.Close()
		return nil
	}
	return &next
}

// continued returns the segment of the newest version, with the same checkpoint as an earlier segment. It returns nil
// if there is none, or if a new snapshot may choose another checkpoint.
//
// A newer checkpoint isn't just faster. Trino's OPTIMIZE removes a file without naming its deletion vector, so the file
// stays in a replay. Only the checkpoint that Trino writes next lacks it.
func (l *Log) continued(ctx context.Context, before *segment) *segment {
	from := max(before.checkpoint.version, before.version-relisted)
	unchanged := make(chan bool, 1)
	go func() { unchanged <- l.sameCheckpointsBefore(ctx, before, from) }()
	ls, err := l.list(ctx, from)
	if !<-unchanged || err != nil || !before.hasCheckpoints(ls, from, before.version) {
		return nil
	}
	own := between(ls.commits, before.version, before.version)
	if before.head == nil || len(own) == 0 || before.basis.Outdated() ||
		!ledger.SameEntry(own[0].Entry, before.head.Entry) {
		return nil
	}
	commits, err := ls.after(before.version)
	if err != nil {
		return nil
	}
	seg := *before
	seg.newestAt, seg.shortcut = ls.began, nil
	seg.head = &own[0] // its time may have changed
	if n := len(commits); n > 0 {
		seg.version, seg.head = commits[n-1].Version, &commits[n-1]
		seg.commits = slices.Concat(before.commits, commits)
	}
	if sums := between(ls.checksums, seg.checkpoint.version+1, seg.version); len(sums) > 0 {
		seg.checksums = sums
	}
	seg.checksum = nil
	if sum := between(ls.checksums, seg.version, seg.version); len(sum) == 1 {
		seg.checksum = &sum[0]
	}
	return &seg
}

// hasCheckpoints reports whether a listing has just the checkpoints that the segment knows of versions first to last.
func (s *segment) hasCheckpoints(ls *listing, first, last int64) bool {
	return slices.EqualFunc(ls.checkpoints, checkpointsBetween(s.candidates, first, last), checkpointSet.equal)
}

// sameCheckpointsBefore reports whether the checkpoints before a version are still those of a segment. Listing a long
// tail would take many round trips. So it lists only the segment's own checkpoint, and asks the hint for later ones.
func (l *Log) sameCheckpointsBefore(ctx context.Context, seg *segment, version int64) bool {
	own := seg.checkpoint.version
	if version <= own {
		return true
	}
	hinted := make(chan int64, 1)
	go func() { hinted <- l.hint(ctx).version }()
	same := true
	if own >= 0 {
		ls, err := l.listBetween(ctx, own, own)
		same = err == nil && seg.hasCheckpoints(ls, own, own)
	}
	newest := <-hinted
	return same && (newest <= max(own, 0) || len(checkpointsBetween(seg.candidates, newest, newest)) > 0)
}

// An openCheckpoint is a checkpoint that several snapshots use. The last one closes it.
type openCheckpoint struct {
	*checkpoint.Checkpoint
	failed atomic.Bool // a read has failed, maybe because a file was replaced after it had been opened
	mu     sync.Mutex
	users  int

	// These are the checkpoint's own, which later commits may have replaced. They are nil if it lacks them.
	protocol *action.Protocol
	metadata *action.Metadata
}

// use returns a function that ends the use, or false if the checkpoint can't be read any more.
func (c *openCheckpoint) use() (end func() error, ok bool) {
	if c == nil {
		return func() error { return nil }, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users == 0 || c.failed.Load() {
		return nil, false
	}
	c.users++
	return sync.OnceValue(c.end), true
}

func (c *openCheckpoint) end() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users--
	if c.users > 0 {
		return nil
	}
	return c.Close()
}
