package ledger

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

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

// A commit is a watched one.
type commit struct {
	Fingerprint
	seen int64 // when it was first seen, in Unix nanoseconds by the machine's clock
	// skipped means that a head has read a checksum file instead, and that the contents of that time are unknown.
	skipped bool
	// mixed means that the text came with another entry, so the commit may have changed between the two requests.
	mixed bool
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

// Doubts reports whether its entry leaves open if a watched commit has changed, and whether the ledger has contents to
// compare with.
func (l *Ledger) Doubts(version int64, e logstore.Entry) (doubted, hasText bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	known, watched := l.commits[version]
	verdict := Compare(known.Fingerprint, OfEntry(e))
	return watched && verdict == Unknown || known.mixed && verdict == Same, known.text != 0
}

// SeeCommit compares a commit with what the log had before, and watches it if it is recent.
func (l *Ledger) SeeCommit(version int64, f Fingerprint) {
	c := commit{Fingerprint: f, seen: time.Now().UnixNano()}
	l.mu.Lock()
	defer l.mu.Unlock()
	known, watched := l.commits[version]
	verdict := Compare(known.Fingerprint, f)
	switch {
	case l.commits == nil, !watched && l.isOld(c):
		return
	case len(l.commits) == 0:
		l.rechecked = time.Now()
	case verdict == Different:
		l.contradict(version)
	case watched: // the first entry stays until [Ledger.Settle], so that a doubt isn't lost
		c = known
		c.text = cmp.Or(known.text, f.text)
		if verdict == Unknown {
			c.mixed = true
		} else if c.text != known.text { // these are the contents of the first entry
			c.skipped = false
		}
	case len(l.commits) >= maxCommits:
		for _, old := range l.versions()[:maxCommits/4] {
			delete(l.commits, old)
		}
	}
	l.commits[version] = c
}

// Skip records that a head reads a checksum file instead of the commits of some versions.
func (l *Ledger) Skip(r Range) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for version, c := range l.commits {
		if r.First <= version && version <= r.Last && c.text == 0 {
			c.skipped = true
			l.commits[version] = c
		}
	}
}

// Settle ends the doubt about a listed entry, after the contents were compared. Listings with that entry then cost no
// further read, whatever entries the downloads have. hadText says that the commit was read after the listing.
func (l *Ledger) Settle(version int64, e logstore.Entry, hadText bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, watched := l.commits[version]
	if !watched || c.size != e.Size || !hadText && c.text != 0 {
		return
	}
	listed := OfEntry(e)
	if c.skipped && Compare(c.Fingerprint, listed) != Same {
		// Two listings differ, and there are no earlier contents to compare. So views are read again, but no version
		// counts as contradicted, which would fail transactions.
		l.outdate(math.MaxInt64)
	}
	c.skipped = l.commits[version].skipped && !hadText
	c.mixed = false
	c.Fingerprint = listed.WithText(c.text)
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
