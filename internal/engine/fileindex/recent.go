package fileindex

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/deltaskip/deltaskip/action"
	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/deltalog"
)

// Transactions go on reading their version while others commit, and finding its files in the log would take a scan. So
// a removed file stays for keptVersions versions, and for keptRemovals later removals. A single shared version may have
// that many removals, and takes one round trip. So the versions alone must last for several seconds.
const (
	keptVersions = 128
	keptRemovals = 1024
)

// maxMerged is the number of files up to which segments are merged. The next selection decodes the merged segment.
const maxMerged = 16 << 10

// recent is what the commits after a checkpoint did to the files. It is safe for concurrent use.
type recent struct {
	log           *deltalog.Log
	stats         colstats.Options
	hasCheckpoint bool

	view atomic.Pointer[view]

	mu        sync.RWMutex // protects the fields below, and is held to replace the view
	histories map[key]fileHistory
	removals  []int64 // the versions of the last keptRemovals removals of files in segments
}

// A view is an immutable state of the recent commits.
type view struct {
	head     deltalog.Head // only what identifies the newest commit, and the metadata
	oldest   int64         // the oldest version whose files are all there
	segments []*segment

	changes   int   // adds and removes
	net       int64 // files added minus files removed
	bytes     int64 // without the lines, and without the facts of the segments
	lineBytes int64
}

// A fileHistory is what commits did to a file.
type fileHistory struct {
	first int64 // the version that first added or removed the file: the checkpoint's add is replaced from then on
	file  *file // the add that is in force; nil if the file was removed
	stray int64 // the last version with a remove that met no add of a commit; 0 if there is none
}

func newRecent(log *deltalog.Log, parts *deltalog.Parts, stats colstats.Options) *recent {
	r := &recent{log: log, stats: stats, hasCheckpoint: parts.Checkpoint != nil, histories: map[key]fileHistory{}}
	v := &view{oldest: checkpointVersion(parts)}
	v.head = deltalog.Head{Version: v.oldest, Metadata: parts.Metadata}
	if len(parts.Commits) == 0 {
		v.head.Entry = parts.Entry
	}
	r.view.Store(v)
	return r
}

// version returns the newest version that was applied.
func (r *recent) version() int64 { return r.view.Load().head.Version }

// apply adds the next commit. It ignores any other (invariant 3). Calls must not overlap.
func (r *recent) apply(c *deltalog.Commit) error {
	if c.Version != r.version()+1 {
		return nil
	}
	added, err := addedBy(c)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	v := *r.view.Load()
	v.moveHead(c)
	removed := 0
	for i, f := range added { // in the order of the lines (invariant 2)
		r.remove(&v, c.Removes[removed:c.RemovesBefore(i)])
		removed = c.RemovesBefore(i)
		r.record(&v, f.key, f)
		v.bytes += bytesPerEntry
		v.lineBytes += f.lineBytes()
	}
	r.remove(&v, c.Removes[removed:])
	r.addSegment(&v, added)
	r.view.Store(&v)
	return nil
}

func (v *view) moveHead(c *deltalog.Commit) {
	metadata := v.head.Metadata
	if c.Metadata != nil {
		if metadata == nil || metadata.ID != c.Metadata.ID { // earlier versions belong to another table
			v.oldest = c.Version
		}
		metadata = c.Metadata
	}
	v.head = deltalog.Head{Version: c.Version, Entry: c.Entry, Metadata: metadata}
	if c.Info != nil {
		v.head.TxnID = c.Info.TxnID()
	}
}

func (r *recent) remove(v *view, removes []*action.Remove) {
	for _, remove := range removes {
		r.record(v, keyOf([]byte(remove.Path), []byte(remove.DeletionVector.UniqueID())), nil)
	}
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

// addSegment adds files. It merges segments of similar size, so that there are few, and each file takes part in few
// merges. A segment that has dropped lines stays as it is, because decoding it again would take requests.
func (r *recent) addSegment(v *view, files []*file) {
	if len(files) == 0 {
		return
	}
	kept := len(v.segments)
	for ; kept > 0; kept-- {
		before := v.segments[kept-1]
		if before.dropped > 0 || len(before.files) >= 2*len(files) || len(before.files)+len(files) > maxMerged {
			break
		}
		files = slices.Concat(before.files, files)
	}
	if len(r.removals) == keptRemovals {
		files = r.forget(v, files, min(r.removals[0], v.head.Version-keptVersions))
	}
	v.segments = append(v.segments[:kept:kept], newSegment(r.log, files, r.stats))
}

// deadBytes returns the memory that [recent.forgetRemoved] can free, now or after more versions.
func (r *recent) deadBytes() (bytes int64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	v := r.view.Load()
	for _, s := range v.segments {
		if !s.canForget(v.head.Version) {
			continue
		}
		for _, f := range s.files {
			if !f.at(v.head.Version) {
				bytes += bytesPerEntry + f.lineBytes()
			}
		}
	}
	return bytes
}

// forgetRemoved frees the files that were removed at least some versions ago, where their segments can forget them.
func (r *recent) forgetRemoved(versions int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v := *r.view.Load()
	var segments []*segment
	for _, s := range v.segments {
		if !s.canForget(v.head.Version - versions) {
			segments = append(segments, s)
			continue
		}
		switch files := r.forget(&v, s.files, v.head.Version-versions); {
		case len(files) == len(s.files):
			segments = append(segments, s)
		case len(files) > 0:
			segments = append(segments, newSegment(r.log, files, r.stats))
		}
	}
	v.segments = segments
	r.view.Store(&v)
}

// forget returns the files without the ones that were removed up to a version.
func (r *recent) forget(v *view, files []*file, version int64) []*file {
	left := make([]*file, 0, len(files))
	for _, f := range files {
		removed := f.removed.Load()
		if removed > version {
			left = append(left, f)
			continue
		}
		v.oldest = max(v.oldest, removed)
		v.bytes -= bytesPerEntry
		v.lineBytes -= f.lineBytes()
		// With a checkpoint the history stays, because the checkpoint may have the file, too.
		if h, ok := r.histories[f.key]; ok && h.file == nil && h.stray == 0 && !r.hasCheckpoint {
			delete(r.histories, f.key)
			v.bytes -= bytesPerEntry
		}
	}
	return left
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
			f.line.Store(nil)
		}
	}
	r.view.Store(&v)
}

// dropReplaced drops the files of the checkpoint that commits up to a version have removed, or added again.
func (r *recent) dropReplaced(survivors []survivor, version int64) []survivor {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.DeleteFunc(survivors, func(s survivor) bool {
		h, ok := r.histories[s.key]
		return ok && h.first <= version
	})
}

// removedWithoutVector reports whether a commit after a file's add has removed its path, but without naming its
// deletion vector. By the protocol, the file stays. But Trino's OPTIMIZE means to remove it, and leaves it out of the
// checkpoint that it writes next.
func (r *recent) removedWithoutVector(add *action.Add, added int64) bool {
	if add.DeletionVector == nil {
		return false
	}
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.histories[keyOf([]byte(add.Path), nil)].stray > added
}
