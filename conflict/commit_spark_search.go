package conflict

import (
	"cmp"
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/index/fileindex"
	"github.com/deltaskip/deltaskip/internal/log/hazards"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/internal/store/storekind"
	"github.com/deltaskip/deltaskip/logstore"
)

// This file searches the log for writers that may overwrite commits. Each commit and checksum file of ours states the
// run of versions before it that have none, and so does each head. A search skips these runs:
//
//	version   … 39   40      41 … 97        98        99
//	writer           Spark   ours           delta-rs  ours
//	states                   [41,41] …                [41,99]
//
// A run ends at a sighting, or at a commit that its writer hasn't examined. So it hides neither: the search reads the
// commit before the run, however far back that is. If the run begins with the table, the search takes no request.

const (
	// lookBack is how many versions before its first commit a committer examines.
	lookBack = 64
	// lookBackSkipped is the same for later commits. Without a limit, a rare writer would read the whole log of a busy
	// table that other engines write.
	lookBackSkipped = 256
	// firstReads is how many commits a search reads in its first round trip. It is small, because one of ours usually
	// ends the search. Each later round trip reads lookBack commits.
	firstReads = 4
	// wholeCommit is the size up to which a commit is read whole. Of a larger one, only the commitInfo is read.
	wholeCommit = 1 << 20
)

// A safeRange is the versions from first up to next, without next. None of their writers may overwrite commits.
type safeRange struct {
	first, next int64
	in          history // after a drop or the restore of a backup, the same versions have other commits
}

// safeUpTo returns the range that ends with a head. It is empty if the head doesn't belong to a history.
func safeUpTo(head *deltalog.Head, in history) safeRange {
	r := safeRange{first: head.Version + 1, next: head.Version + 1, in: in}
	if head.Metadata.ID == in.table && !ledger.BasisOf(head).Outdated() {
		r.first = head.SafeSince()
	}
	return r
}

// extend returns the range with an earlier one, if there is no version between them.
func (r safeRange) extend(earlier safeRange) safeRange {
	if r.in == earlier.in && r.first <= earlier.next {
		r.first = min(r.first, earlier.first)
	}
	return r
}

// safeBefore returns the range that is known without a search, before the version that a transaction would get.
func (c *Committer) safeBefore(t *candidate) safeRange {
	in := c.tail.history()
	head := cmp.Or(c.tail.at(in.table, t.next-1), t.txn.head)
	if head == nil || head.Version != t.next-1 {
		return safeRange{first: t.next, next: t.next, in: in}
	}
	return safeUpTo(head, in)
}

// markSafe records in a commit which versions are safe. Stores in which no writer overwrites commits need no mark.
func (c *Committer) markSafe(t *candidate) {
	if !storekind.SparkOverwrites(c.log.Guarded()) {
		return
	}
	safe := c.safeBefore(t)
	if c.watch != nil {
		safe = c.watch.correct(safe)
	}
	t.info.Set(hazards.SafeKey, hazards.FormatSafeRun(safe.first, t.next))
}

// correct adds what the detector knows to the range of a head.
func (s *sparkDetector) correct(safe safeRange) safeRange {
	s.mu.Lock()
	defer s.mu.Unlock()
	safe = safe.extend(s.searched)
	// The head may stem from a commit that Spark has overwritten since.
	if s.seen != nil && s.seenIn == safe.in.table && s.seen.Version < safe.next {
		safe.first = max(safe.first, s.seen.Version+1)
	}
	return safe
}

// searchAhead begins the search that the next write would wait for. It is called while that write's files are written.
func (s *sparkDetector) searchAhead(ctx context.Context, newest *deltalog.Head, in history) {
	_ = s.search(ctx, safeUpTo(newest, in)) // after an error, the write searches again
}

// search examines the commits before a range. It stops at the versions that an earlier search has covered.
func (s *sparkDetector) search(ctx context.Context, safe safeRange) error {
	if err := s.searching.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.searching.Release(1)
	if s.isTrusted() {
		return nil
	}
	if err := s.verifySuspect(ctx); err != nil || s.sighting() != nil {
		return err
	}
	before := s.searched
	if before.in != safe.in {
		before = safeRange{}
	}
	if safe.next <= before.next {
		return nil
	}
	reach := int64(lookBackSkipped)
	if s.searched == (safeRange{}) {
		reach = lookBack
	}
	b := backSearch{detector: s, safe: safe, end: before.next, floor: safe.next - reach, skipped: true}
	if err := b.run(ctx); err != nil {
		return err
	}
	if b.safe.first == b.safe.next { // the log may not have reached these versions yet
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.searched = b.safe.extend(before)
	return nil
}

// verifySuspect examines the newest suspect that any user of the log has read. It asks the store again, because that
// reader may have had a listing or a cache. The caller holds searching.
func (s *sparkDetector) verifySuspect(ctx context.Context) error {
	suspect := s.c.hazards.Suspect()
	if suspect == nil || suspect == s.verified {
		return nil
	}
	known := &deltalog.Commit{Version: suspect.Version, Entry: suspect.Entry, Info: suspect.Info}
	if s.sighting() != nil || s.isOver(InfoOf(known)) { // the answer would change nothing yet
		return nil
	}
	c, err := s.fetch(ctx, suspect.Version)
	if errors.Is(err, logstore.ErrNotFound) { // nothing can clear it any more
		c, err = known, nil
	}
	if err != nil {
		return err
	}
	s.see(c)
	s.verified = suspect
	return nil
}

// A backSearch extends a range backward.
type backSearch struct {
	detector *sparkDetector
	safe     safeRange
	end      int64 // earlier versions have been searched before, or don't exist
	floor    int64 // earlier commits are read only where a stated run begins
	skipped  bool  // the range begins with a stated run, so the commit before it may be a sighting
	blocked  bool  // the commit before the range may overwrite, or is cleaned up
}

func (b *backSearch) run(ctx context.Context) error {
	width := int64(firstReads)
	for !b.isDone() && b.safe.first > b.floor {
		if err := b.readDownTo(ctx, max(b.safe.first-width, b.floor, b.end)); err != nil {
			return err
		}
		width = lookBack
	}
	for reads := 0; !b.isDone() && b.skipped && reads < lookBack; reads++ {
		if err := b.readDownTo(ctx, b.safe.first-1); err != nil {
			return err
		}
	}
	return nil
}

func (b *backSearch) isDone() bool { return b.blocked || b.safe.first <= b.end }

// readDownTo reads the commits before the range at once, and extends the range by them.
func (b *backSearch) readDownTo(ctx context.Context, lowest int64) error {
	var versions []int64
	for version := b.safe.first - 1; version >= lowest; version-- {
		versions = append(versions, version)
	}
	for c, err := range ordered.Map(ctx, lookBack, ordered.Items(versions), b.detector.read, nil) {
		if err != nil {
			return err
		}
		if c.Version < b.safe.first { // otherwise a stated run has covered it
			b.examine(c)
		}
		if b.blocked || b.safe.first <= lowest {
			break
		}
	}
	return nil
}

// examine extends the range by the commit before it.
func (b *backSearch) examine(c examinedCommit) {
	if c.missing || hazards.MayOverwrite(c.Version, c.Info, c.Entry) {
		b.detector.see(c.Commit)
		b.blocked = true
		return
	}
	b.safe.first = hazards.SafeRun{}.After(c.Version, c.Info, c.Entry).First(c.Version)
	b.skipped = b.safe.first < c.Version
}

// An examinedCommit has at least its version.
type examinedCommit struct {
	*deltalog.Commit
	missing bool
}

// read returns the commit of a version, without a request if the tail has it and it is safe.
func (s *sparkDetector) read(ctx context.Context, version int64) (examinedCommit, error) {
	c := s.c.tail.commit(version)
	if c != nil && !hazards.MayOverwrite(version, c.Info, c.Entry) {
		return examinedCommit{Commit: c}, nil
	}
	c, err := s.fetch(ctx, version)
	if errors.Is(err, logstore.ErrNotFound) {
		return examinedCommit{Commit: &deltalog.Commit{Version: version}, missing: true}, nil
	}
	return examinedCommit{Commit: c}, err
}

// fetch reads a commit from the store itself. Of a large one, it returns only the commitInfo, which Spark writes first.
// A damaged one has no actions.
func (s *sparkDetector) fetch(ctx context.Context, version int64) (*deltalog.Commit, error) {
	data, entry, err := s.c.log.Uncached().Guarded().Get(ctx, deltalog.CommitName(version), wholeCommit)
	if errors.Is(err, logstore.ErrTooLarge) {
		info, entry, err := s.c.log.LargeInfo(ctx, version)
		return &deltalog.Commit{Version: version, Entry: entry, Info: info}, err
	}
	if err != nil {
		return nil, err
	}
	c, err := deltalog.ParseCommit(version, entry, data)
	if err != nil {
		return &deltalog.Commit{Version: version, Entry: entry}, nil
	}
	s.c.hazards.See(fileindex.ForHazards(c)) // spares a search for VACUUMs this request
	return c, nil
}
