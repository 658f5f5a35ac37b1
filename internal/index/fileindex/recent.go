package fileindex

import (
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
	"github.com/deltaskip/deltaskip/internal/delta/filehash"
	"github.com/deltaskip/deltaskip/internal/delta/logpath"
	"github.com/deltaskip/deltaskip/internal/log/backlog"
	"github.com/deltaskip/deltaskip/internal/log/ledger"
	"github.com/deltaskip/deltaskip/internal/log/strays"
)

// Transactions go on reading their version while others commit, and finding its files in the log would take a scan. So
// a removed file stays for keptVersions versions, and for keptRemovals later removals. A single shared version may have
// that many removals, and takes one round trip. So the versions alone must last for several seconds.
const (
	keptVersions = 128
	keptRemovals = 1024
)

// recent is what the commits after a checkpoint did to the files. It is safe for concurrent use.
type recent struct {
	log           *deltalog.Log
	stats         colstats.Options
	hasCheckpoint bool
	base          int64 // the version before the commits

	view atomic.Pointer[view]

	mu        sync.RWMutex // protects the fields below, and is held to replace the view
	histories map[key]fileHistory
	// missed has the last version in which an unknown writer has removed a data file with a deletion vector or an
	// escape. The histories don't show whether such a remove has missed another spelling or vector.
	missed   map[uint64]int64
	removals []int64 // the versions of the last keptRemovals removals of files in segments
}

// A view is an immutable state of the recent commits.
type view struct {
	head     deltalog.Head // only what identifies the newest commit, and the metadata
	oldest   int64         // the oldest version whose files are all there
	segments []*segment
	overflow []ledger.Fingerprint // the newest commits, whose files didn't fit

	removes      []removal // of the commits after removedSince, up to the overflow
	removedSince int64

	weight    int64 // of all commits: see [weightOf]
	changes   int   // adds and removes
	net       int64 // files added minus files removed; in the overflow, each action counts
	bytes     int64 // without the lines, and without the facts of the segments
	lineBytes int64
	removed   int // files that the segments still have

	appliedLineBytes int64 // like lineBytes, but includes the lines that were freed
}

// held returns the newest version whose files are in memory.
func (v *view) held() int64 { return v.head.Version - int64(len(v.overflow)) }

// A removal is a remove action, as a [Follower] needs it.
type removal struct {
	file    uint64
	version int64
}

// removesAfter returns the removes after one version, up to another.
func (v *view) removesAfter(earlier, version int64) []removal {
	after := func(version int64) int {
		return sort.Search(len(v.removes), func(i int) bool { return v.removes[i].version > version })
	}
	return v.removes[after(earlier):after(version)]
}

// forgetRemoves drops the older half of the removes if they outnumber the files that have a history. That is so only
// without a checkpoint, where telling a follower of all files takes no request.
func (v *view) forgetRemoves(histories int) {
	if len(v.removes) > 2*max(histories, keptRemovals) {
		v.removedSince = v.removes[len(v.removes)/2].version
		v.removes = slices.Clone(v.removesAfter(v.removedSince, v.head.Version))
	}
}

// mostlyRemoved reports whether forgetting the removed files is worth copying the others.
func (v *view) mostlyRemoved() bool {
	files := 0
	for _, s := range v.segments {
		files += len(s.files)
	}
	return v.removed > files/2
}

// weightOf returns how much a commit adds to the bytes of a view at most.
func weightOf(c *deltalog.Commit) int64 { return backlog.Weight(c.NumAdds(), len(c.Removes)) }

// A fileHistory is what commits did to a file.
type fileHistory struct {
	first int64 // the version that first added or removed the file: the checkpoint's add is replaced from then on
	file  *file // the add that is in force; nil if the file was removed
	stray int64 // the last version with a remove that met no add of a commit; 0 if there is none
}

func newRecent(log *deltalog.Log, parts *deltalog.Parts, stats colstats.Options) *recent {
	r := &recent{log: log, stats: stats, hasCheckpoint: parts.Checkpoint != nil, histories: map[key]fileHistory{}}
	r.missed = map[uint64]int64{}
	r.base = checkpointVersion(parts)
	v := &view{oldest: r.base, removedSince: r.base}
	v.head = deltalog.Head{Version: v.oldest, Metadata: parts.Metadata}
	if len(parts.Commits) == 0 {
		v.head.Entry = parts.Entry
	}
	r.view.Store(v)
	return r
}

// version returns the newest version that was applied.
func (r *recent) version() int64 { return r.view.Load().head.Version }

// apply adds the next commit. There must be no overflow, and calls must not overlap.
func (r *recent) apply(c *deltalog.Commit) {
	added := addedBy(c)
	r.mu.Lock()
	defer r.mu.Unlock()
	v := *r.view.Load()
	v.moveHead(c)
	removed := 0
	for i, f := range added { // in the order of the lines (invariant 2)
		before := c.RemovesBefore(i)
		r.remove(&v, c.Removes[removed:before])
		removed = before
		r.record(&v, f.key, f)
		v.bytes += bytesPerEntry
		v.lineBytes += f.lineBytes()
		v.appliedLineBytes += f.lineBytes()
	}
	r.remove(&v, c.Removes[removed:])
	r.noteMissed(&v, c)
	r.addSegment(&v, added)
	v.forgetRemoves(len(r.histories))
	r.view.Store(&v)
}

// skip adds the next commit to the overflow.
func (r *recent) skip(c *deltalog.Commit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := *r.view.Load()
	v.moveHead(c)
	v.net += int64(c.NumAdds() - len(c.Removes))
	v.overflow = append(v.overflow, fingerprintOf(c)) // older views end before the new element
	r.view.Store(&v)
}

func (v *view) moveHead(c *deltalog.Commit) {
	v.weight += weightOf(c)
	metadata := v.head.Metadata
	if c.Metadata != nil {
		if metadata == nil || metadata.ID != c.Metadata.ID { // earlier versions belong to another table
			v.oldest = c.Version
		}
		metadata = c.Metadata
	}
	// Only a head that stems from the commit can be compared by its contents. The index needs no other state.
	bare := *c
	bare.Protocol, bare.Txns, bare.Domains = nil, nil, nil
	before := deltalog.Head{Version: c.Version - 1, Metadata: metadata}
	head, _ := before.After(&bare) // fails only for a gap or a protocol
	v.head = *head
}

func (r *recent) remove(v *view, removes []*action.Remove) {
	for _, remove := range removes {
		k := keyOfRemove(remove)
		r.record(v, k, nil)
		v.removes = append(v.removes, removal{file: k.Lo, version: v.head.Version}) // older views end before it
	}
}

// noteMissed records the removes of a commit for [recent.mayBeDropped].
func (r *recent) noteMissed(v *view, c *deltalog.Commit) {
	if len(c.Removes) == 0 || strays.IsExact(c.Info) {
		return
	}
	for _, remove := range c.Removes {
		file := strays.FileOf([]byte(remove.Path), []byte(remove.DeletionVector.UniqueID()))
		if file.IsBare() {
			continue
		}
		if _, known := r.missed[file.Data]; !known {
			v.bytes += bytesPerEntry
		}
		r.missed[file.Data] = c.Version
	}
}

func keyOfRemove(r *action.Remove) key {
	return filehash.KeyOf([]byte(r.Path), []byte(r.DeletionVector.UniqueID()))
}

// record notes that the version of v adds a file, or removes it if f is nil.
func (r *recent) record(v *view, k key, f *file) {
	version := v.head.Version
	v.changes++
	h, known := r.histories[k]
	if !known {
		h.first = version
		v.bytes += bytesPerEntry
	}
	switch {
	case h.file != nil:
		h.file.removed.Store(version)
		v.removed++
		v.net--
		r.removals = append(r.removals[max(0, len(r.removals)+1-keptRemovals):], version)
	case f == nil:
		h.stray = version
		if !known && r.hasCheckpoint { // it is taken to remove a file of the checkpoint
			v.net--
		}
	}
	if f != nil {
		v.net++
	}
	h.file = f
	r.histories[k] = h
}

// forgetRemoved frees the files that were removed at least some versions ago.
func (r *recent) forgetRemoved(versions int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := *r.view.Load()
	expired := v.head.Version - versions
	var segments []*segment
	for _, s := range v.segments {
		if slices.ContainsFunc(s.files, func(f *file) bool { return f.removed.Load() <= expired }) {
			s = r.merge(&v, expired, s)
		}
		if len(s.files) > 0 {
			segments = append(segments, s)
		}
	}
	v.segments = segments
	r.view.Store(&v)
}

// forget accounts for a removed file that leaves its segment.
func (r *recent) forget(v *view, f *file) {
	v.oldest = max(v.oldest, f.removed.Load())
	v.bytes -= bytesPerEntry
	v.lineBytes -= f.lineBytes()
	v.removed--
	// With a checkpoint the history stays, because the checkpoint may have the file, too.
	if h, ok := r.histories[f.key]; ok && h.file == nil && h.stray == 0 && !r.hasCheckpoint {
		delete(r.histories, f.key)
		v.bytes -= bytesPerEntry
	}
}

// dropLines frees the oldest lines, until the others take at most some bytes.
func (r *recent) dropLines(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := *r.view.Load()
	for _, s := range v.segments {
		for ; s.dropped < len(s.files) && v.lineBytes > bytes; s.dropped++ {
			f := s.files[s.dropped]
			v.lineBytes -= f.lineBytes()
			f.dropLine()
		}
	}
	r.view.Store(&v)
}

// dropReplaced drops the earlier files that the commits up to a version have removed, or added again.
func (r *recent) dropReplaced(survivors []survivor, version int64) []survivor {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.DeleteFunc(survivors, func(s survivor) bool { return r.replaces(s.key, version) })
}

// hasReplaced is like dropReplaced for one file.
func (r *recent) hasReplaced(k key, version int64) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.replaces(k, version)
}

// replaces is hasReplaced for a caller that holds mu.
func (r *recent) replaces(k key, version int64) bool {
	h, ok := r.histories[k]
	return ok && h.first <= version
}

// mayBeDropped reports whether a commit after a file's add has removed its data file, but with another deletion vector
// or another spelling. By the protocol, the file stays. But the next checkpoint may lack it: see package strays.
func (r *recent) mayBeDropped(add *action.Add, added int64) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if add.DeletionVector == nil && len(r.missed) == 0 && !strings.Contains(add.Path, "%") { // nearly all files
		return false
	}
	path := []byte(add.Path)
	wasRemovedBare := func(path []byte) bool { return r.histories[filehash.KeyOf(path, nil)].stray > added }
	return r.missed[filehash.DataFile(path)] > added ||
		add.DeletionVector != nil && wasRemovedBare(path) ||
		strings.Contains(add.Path, "%") && wasRemovedBare(logpath.AppendCanonical(nil, path))
}
