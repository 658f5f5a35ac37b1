package ledger

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// recheckEvery is a little over the minute of a committer's own comparisons, which then leave nothing to its calls.
	recheckEvery = time.Minute + time.Second
	// maxCommits limits the memory for a very busy log, and for one that is never listed again.
	maxCommits = 1 << 16
	// pageVersions is about how many versions one request lists.
	pageVersions = 1000
)

// A commit is what tells a commit file from another one of its name.
type commit struct {
	size           int64
	tag, text      uint64 // hashes of the ETag and the contents; 0 if unknown
	modified, seen int64  // Unix nanoseconds, by the store's clock and by the machine's
}

func commitOf(e logstore.Entry) commit {
	c := commit{size: e.Size, modified: e.ModTime.UnixNano(), seen: time.Now().UnixNano()}
	if e.ETag != "" {
		c.tag = xxh3.HashString(strings.Trim(e.ETag, `"`)) // some servers quote it only in headers
	}
	return c
}

// sameFile reports whether the entries alone prove that two commits are equal.
func (c commit) sameFile(o commit) bool {
	return c.size == o.size && c.tag == o.tag && (c.tag != 0 || c.modified == o.modified)
}

// differs reports whether two commits have different contents, as far as these are known (invariant 3).
func (c commit) differs(o commit) bool {
	if c.text != 0 && o.text != 0 {
		return c.text != o.text
	}
	return c.size != o.size || c.text == 0 && c.tag != 0 && o.tag != 0 && c.tag != o.tag
}

// TrustCommits ends the watch of commits, because no writer overwrites them.
func (l *Ledger) TrustCommits() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.commits = nil
}

// WatchesCommits reports whether the ledger has any use for commits.
func (l *Ledger) WatchesCommits() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.commits != nil
}

// NeedsText reports whether only its contents can show whether a listed commit has changed.
func (l *Ledger) NeedsText(version int64, e logstore.Entry) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.commits[version]
	return known.text != 0 && known.size == e.Size && !known.sameFile(commitOf(e))
}

// SeeCommit compares a commit with what the log had before, and watches it if it is recent. text is nil for a commit
// that was only listed.
func (l *Ledger) SeeCommit(version int64, e logstore.Entry, text []byte) {
	c := commitOf(e)
	if text != nil {
		c.text = xxh3.Hash(text)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	known, watched := l.commits[version]
	switch {
	case l.commits == nil, !watched && l.isOld(c):
		return
	case len(l.commits) == 0:
		l.rechecked = time.Now()
	case watched && known.differs(c):
		l.contradict(version)
	case watched:
		c.text = cmp.Or(c.text, known.text)
		c.seen = known.seen
	case len(l.commits) >= maxCommits:
		for _, old := range l.versions()[:maxCommits/4] {
			delete(l.commits, old)
		}
	}
	l.commits[version] = c
}

// isOld compares two times of the store, so that the machine's clock needn't agree with it.
func (l *Ledger) isOld(c commit) bool {
	return time.Unix(0, c.modified).Add(WatchedFor).Before(l.newestTime)
}

func (l *Ledger) versions() []int64 { return slices.Sorted(maps.Keys(l.commits)) }

// SeeEnd records the last commit of a listing that began at some time. Later commits that were seen before then have
// been deleted. Their views notice that by themselves, and new commits of these versions contradict nothing.
func (l *Ledger) SeeEnd(version int64, e logstore.Entry, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newestTime = e.ModTime
	for later := version + 1; ; later++ {
		c, watched := l.commits[later]
		if !watched || c.seen >= began.UnixNano() {
			return
		}
		delete(l.commits, later)
	}
}

// RecheckDue reports whether it is time to list the watched commits again.
func (l *Ledger) RecheckDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.commits) > 0 && time.Since(l.rechecked) >= recheckEvery
}

// A Range is some versions, including both ends.
type Range struct{ First, Last int64 }

// Ranges returns what to list for the watched commits, and for all from a version on. The last range has the latter.
// It is the only one, unless the process has skipped many versions.
func (l *Ledger) Ranges(from int64) []Range {
	l.mu.Lock()
	defer l.mu.Unlock()
	ranges := []Range{{from, math.MaxInt64}}
	for _, version := range slices.Backward(l.versions()) {
		if ranges[0].First-version > pageVersions {
			ranges = slices.Insert(ranges, 0, Range{version, version})
		}
		ranges[0].First = min(ranges[0].First, version)
	}
	return ranges
}

// Rechecked records that all ranges were listed after some time. It forgets the commits that were old by then.
func (l *Ledger) Rechecked(began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rechecked = time.Now()
	settled := began.Add(-WatchedFor).UnixNano()
	maps.DeleteFunc(l.commits, func(_ int64, c commit) bool { return c.seen < settled || l.isOld(c) })
}
