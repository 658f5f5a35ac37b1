package strays

import (
	"maps"
	"math"
	"slices"
	"sync"
)

// A Commit has the file actions of one commit.
type Commit struct {
	Version int64
	Removed []File // nil if its writer is exact
	Added   []File
	// IsTrusted means that a checkpoint by its writer drops no file: see [IsTrusted].
	IsTrusted bool
}

// An entry is the last remove of a data file by a writer that isn't exact.
type entry struct {
	version int64
	key     uint64 // of the file that is not in doubt: the removed one, or the one that the same commit adds
}

// A Record has the removes of some commits that may be stray. It is safe for concurrent use.
type Record struct {
	mu      sync.Mutex
	entries map[uint64]entry // by data file; none for a file that a later commit has added again
	newest  int64            // no entry has a later version
	limit   int              // of the entries
	seen    versions
	trusted versions // see [Commit.IsTrusted]
	// Entries up to this version have been dropped. Unlike a commit that wasn't seen, reading them again doesn't help.
	forgotten int64
}

// NewRecord returns the record of no commits, without a limit.
func NewRecord() *Record { return newRecord(math.MaxInt) }

func newRecord(limit int) *Record { return &Record{limit: limit, newest: -1, forgotten: -1} }

// See records a commit. Each reader reports its commits in order, so an add is seen after the remove that it undoes.
// See retains nothing.
func (r *Record) See(c *Commit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen.add(Range{c.Version, c.Version})
	if c.IsTrusted {
		r.trusted.add(Range{c.Version, c.Version})
	}
	if len(c.Removed)+len(r.entries) == 0 {
		return
	}
	removed := make(map[uint64]entry, len(c.Removed))
	for _, file := range c.Removed {
		removed[file.Data] = entry{version: c.Version, key: file.Key}
	}
	for _, file := range c.Added {
		// A commit that gives a file a new vector has both actions. Its remove may still miss the old vector.
		if _, isReplaced := removed[file.Data]; isReplaced {
			removed[file.Data] = entry{version: c.Version, key: file.Key}
		}
		if r.entries[file.Data].version <= c.Version {
			delete(r.entries, file.Data)
		}
	}
	r.insert(removed, c.Version)
}

// insert adds entries up to a version, or forgets all if they don't fit. The caller holds mu.
func (r *Record) insert(entries map[uint64]entry, newest int64) {
	if len(entries) == 0 {
		return
	}
	r.newest = max(r.newest, newest)
	if len(r.entries)+len(entries) > r.limit {
		r.forget()
		return
	}
	if r.entries == nil {
		r.entries = map[uint64]entry{}
	}
	for file, e := range entries {
		if known, ok := r.entries[file]; !ok || known.version < e.version {
			r.entries[file] = e
		}
	}
}

// forget drops all entries. The caller holds mu.
func (r *Record) forget() {
	r.entries = nil
	r.forgotten = max(r.forgotten, r.newest)
}

// evict drops all entries.
func (r *Record) evict() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.entries) > 0 {
		r.forget()
	}
}

func (r *Record) setLimit(entries int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.limit = entries
	if len(r.entries) > entries {
		r.forget()
	}
}

func (r *Record) len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.entries)
}

// after returns a record without the entries up to a version. That is r if it has none.
func (r *Record) after(version int64) *Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	ended := Range{0, version}
	for _, e := range r.entries {
		if ended.has(e.version) {
			return &Record{
				entries: r.without(ended), newest: r.newest, limit: r.limit, forgotten: max(r.forgotten, version),
				seen: slices.Clone(r.seen), trusted: slices.Clone(r.trusted),
			}
		}
	}
	return r
}

// without returns a copy of the entries, without those of some versions. Unlike deleting them, that frees their memory.
// The caller holds mu.
func (r *Record) without(dropped Range) map[uint64]entry {
	return maps.Collect(func(yield func(uint64, entry) bool) {
		for file, e := range r.entries {
			if !dropped.has(e.version) && !yield(file, e) {
				return
			}
		}
	})
}

// covers reports whether the record has all entries of some versions. The caller holds mu.
func (r *Record) covers(wanted Range) bool {
	return wanted.isEmpty() || r.forgotten < wanted.First && r.seen.hasAll(wanted)
}

// merge takes over what another record has seen. No other goroutine may lock the two in the opposite order.
func (r *Record) merge(other *Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	other.mu.Lock()
	defer other.mu.Unlock()
	if len(other.seen) == 0 {
		return
	}
	// A lookup leaves only the entries that matter. Each later replay would otherwise make the record overflow again.
	overflows := len(r.entries)+len(other.entries) > r.limit || other.forgotten >= 0
	if !overflows || !r.covers(Range{other.seen[0].First, other.newest}) {
		r.insert(other.entries, other.newest)
		r.forgotten = max(r.forgotten, other.forgotten)
	}
	for _, seen := range other.seen {
		r.seen.add(seen)
	}
	for _, trusted := range other.trusted {
		r.trusted.add(trusted)
	}
}

// only returns the entries of some data files.
func (r *Record) only(files []uint64) map[uint64]entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	found := map[uint64]entry{}
	for _, file := range files {
		found[file] = r.entries[file]
	}
	return found
}

// replace sets all entries of some commits.
func (r *Record) replace(commits Range, entries map[uint64]entry) {
	if commits.isEmpty() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entries = r.without(commits)
	r.seen.add(commits)
	if commits.has(r.forgotten) {
		r.forgotten = commits.First - 1
	}
	r.insert(entries, commits.Last)
}

// View returns the record's view of the commits from one version to another.
func (r *Record) View(commits Range) View { return View{record: r, commits: commits} }
