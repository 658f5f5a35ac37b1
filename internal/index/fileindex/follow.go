package fileindex

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/deltaskip/deltaskip/checkpoint"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/logtail"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file moves a generation on by commits.

const (
	// maxBehind is how many missing commits are read by their names, without a listing.
	maxBehind = 32
	// filesPerCommit is how many files of a checkpoint cost about as much to read as one commit.
	filesPerCommit = 256
	// maxHintBytes limits the size of _last_checkpoint.
	maxHintBytes = 16 << 20
)

// fingerprintOf includes the contents, so that comparing two results always decides.
func fingerprintOf(c *deltalog.Commit) ledger.Fingerprint {
	return ledger.OfEntry(c.Entry).WithText(c.Hash())
}

// applyTold adds a commit from the owner. The owner can't notice that the log was restored to its own version. So if
// the generation has read further, it compares the commits.
func (g *generation) applyTold(c *deltalog.Commit) error {
	g.applying.Lock()
	defer g.applying.Unlock()
	if read, ok := g.untold[c.Version]; ok && ledger.Compare(read, fingerprintOf(c)) != ledger.Same {
		return errStale
	}
	maps.DeleteFunc(g.untold, func(version int64, _ ledger.Fingerprint) bool { return version <= c.Version })
	// A new generation lacks the commits that arrived while it was built. Until these are read, it keeps a few later
	// ones, or it would stay behind a busy writer for good.
	if ahead := c.Version - g.recent.version(); ahead > 1 && ahead <= maxBehind {
		g.early[c.Version] = c
	}
	g.apply(c)
	return nil
}

// applyRead adds a commit from the log.
func (g *generation) applyRead(c *deltalog.Commit) {
	g.log.SharedState().Hazards.See(ForHazards(c)) // the owner may have skipped it
	g.applying.Lock()
	defer g.applying.Unlock()
	g.untold[c.Version] = fingerprintOf(c)
	g.apply(c)
}

// apply adds a commit if it is the next one, and the early ones after it. The caller holds applying.
func (g *generation) apply(c *deltalog.Commit) {
	for ; c != nil; c = g.early[g.recent.version()+1] {
		g.applyOne(c)
	}
	var bytes int64
	for version, early := range g.early {
		if version <= g.recent.version() {
			delete(g.early, version)
		} else {
			bytes += early.Entry.Size
		}
	}
	g.earlyBytes.Store(bytes)
	g.shrink()
}

// applyOne adds the next commit, to the overflow if it doesn't fit. It ignores any other commit (invariant 3).
func (g *generation) applyOne(c *deltalog.Commit) {
	v := g.recent.view.Load()
	if c.Version != v.head.Version+1 {
		return
	}
	g.log.ReportRemoves(c)
	g.movedAt = time.Now()
	if len(v.overflow) > 0 || !g.makeRoom(weightOf(c)) {
		g.recent.skip(c)
		return
	}
	g.recent.apply(c)
}

// catchUp moves the generation on to a version. gaps is the current Index.gaps.
func (g *generation) catchUp(ctx context.Context, version, gaps int64) error {
	verified := func() bool { return g.gaps.Load() >= gaps }
	// Usually, another goroutine is about to apply the missing commit.
	for wait := time.Microsecond; verified() && g.recent.version() < version && wait < time.Millisecond; wait *= 2 {
		time.Sleep(wait)
	}
	if verified() && g.recent.version() >= version {
		return nil
	}
	if err := g.catchingUp.Acquire(ctx); err != nil {
		return err
	}
	defer g.catchingUp.Release()
	if verified() && g.mayReadByName(version) {
		return g.readUpTo(ctx, version, maxBehind, nil)
	}
	if g.stale {
		return errStale
	}
	if err := g.leap(ctx, version); err != nil {
		g.stale = errors.Is(err, errStale)
		return err
	}
	g.gaps.Store(max(gaps, g.gaps.Load()))
	return nil
}

// mayReadByName reports whether the commits up to a version need no listing. They do after the generation has stood
// still for long, because a clean-up may have freed their names.
func (g *generation) mayReadByName(version int64) bool {
	g.applying.Lock()
	defer g.applying.Unlock()
	behind := version - g.recent.version()
	return behind <= 0 || behind <= maxBehind && logtail.Recent(g.movedAt, time.Now())
}

// leap moves the generation over many commits, or over a time in which the log may have been replaced. It returns
// errStale if the log doesn't provably continue the generation, or if a new generation costs less.
func (g *generation) leap(ctx context.Context, version int64) error {
	head := &g.recent.view.Load().head
	if head.Entry.Name == "" || PrefersCheckpoint(ctx, g.log, g.storedFiles(), head.Version, version-head.Version) {
		return errStale
	}
	commits, continued, err := g.log.Following(ctx, head)
	if err != nil {
		return commitFailure(err)
	}
	if !continued {
		return errStale
	}
	g.applying.Lock()
	clear(g.early) // the log may no longer have them
	g.applying.Unlock()
	return g.readUpTo(AsListed(ctx, commits), head.Version+int64(len(commits)), ReadAhead(commits), nil)
}

// PrefersCheckpoint reports whether starting over with the newest checkpoint costs less than reading some commits after
// a version. It makes a request if the commits are many.
func (x *Index) PrefersCheckpoint(ctx context.Context, version int64, commits int) bool {
	var rows int64
	if g := x.acquire(); g != nil {
		rows = g.storedFiles()
		g.release()
	}
	return PrefersCheckpoint(ctx, x.log, rows, version, int64(commits))
}

// PrefersCheckpoint is [Index.PrefersCheckpoint] for a caller that would read about the given rows of the checkpoint.
// The commits after the checkpoint have to be read either way, so only those before it count.
func PrefersCheckpoint(ctx context.Context, log *deltalog.Log, rows, version, commits int64) bool {
	cost := maxBehind + rows/filesPerCommit
	if commits <= cost {
		return false
	}
	// The hint only affects speed, so all errors mean that there is no newer checkpoint.
	data, _, err := log.Guarded().Get(ctx, deltalog.Dir+"/_last_checkpoint", maxHintBytes)
	if err != nil {
		return false
	}
	hint, err := checkpoint.ParseLastCheckpoint(data)
	return err == nil && hint.Version-version > cost
}

// readListed is readUpTo for the commits after the checkpoint of a new generation. A disk cache may have them.
func (g *generation) readListed(ctx context.Context, commits []deltalog.CommitFile, layouts []*colstats.Layout) error {
	return g.readUpTo(AsListed(ctx, commits), g.base+int64(len(commits)), ReadAhead(commits), layouts)
}

// AsListed is [caching.Listed] for commits. Without it, a read may get a file that was written after a clean-up deleted
// the listed one.
func AsListed(ctx context.Context, commits []deltalog.CommitFile) context.Context {
	entries := make([]logstore.Entry, len(commits))
	for i, c := range commits {
		entries[i] = c.Entry
	}
	return caching.Listed(ctx, entries...)
}

// readUpTo reads the missing commits up to a version, and applies them. It decodes the columns of some layouts on the
// way, so that they count against the limit in time, and no dropped line has to be read again for them.
func (g *generation) readUpTo(ctx context.Context, version int64, inFlight int, layouts []*colstats.Layout) error {
	var undecoded int64 // bytes
	known := g.recent.version()
	for c, err := range logtail.Read(ctx, known+1, version, inFlight, g.commitReader(version-known)) {
		if err != nil {
			return commitFailure(err)
		}
		g.applyRead(c)
		undecoded += c.Entry.Size
		if undecoded > g.slack()/2 || c.Version == version {
			g.decodeSegments(ctx, layouts)
			undecoded = 0
		}
	}
	return nil
}

// decodeSegments decodes the columns that segments lack. It stops at an error, which the next selection meets again.
func (g *generation) decodeSegments(ctx context.Context, layouts []*colstats.Layout) {
	for _, layout := range layouts {
		for _, s := range g.recent.view.Load().segments {
			if _, err := s.columnsFor(ctx, layout); err != nil {
				return
			}
		}
	}
}

// ReadAhead returns how many commits are read at once. A remote store takes as long for one as for many, so small
// commits are limited by their bytes.
func ReadAhead(commits []deltalog.CommitFile) int {
	var largest int64
	for _, c := range commits {
		largest = max(largest, c.Entry.Size)
	}
	return readAhead(largest)
}

// readAhead is [ReadAhead] for the size of the largest commit.
func readAhead(largest int64) int {
	if largest == 0 { // unknown
		return maxBehind
	}
	return int(min(max(8<<20/largest, 16), 128))
}
