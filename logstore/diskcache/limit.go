package diskcache

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	// leastBytes is the least that a file counts toward the limit, so the limit also bounds the number of files.
	leastBytes = 128 << 10
	// touchAfter is how old a segment's time of use may become before it is renewed. A busy table replaces all that a
	// folder holds in less than an hour.
	touchAfter = time.Minute
	// smallPrefix begins the keys of distant files that fit into one segment.
	smallPrefix = "small-"
	// smallAge is added to the age of these segments. Most of them belong to commits and to data files that compaction
	// soon removes, and one request brings them back.
	smallAge = time.Hour

	// tallyName is a file that grows by a byte for each leastBytes that any process saves. It is reset when a shrink
	// has ended. So a short process needn't measure the folder, and many of them can't fill it unnoticed.
	tallyName = "deltaskip.tally"
	// A shrink is due after 1/shrinkShare of the limit was saved, and makes room for twice as much.
	shrinkShare = 16
	// maxDue keeps the tally small if the limit is huge.
	maxDue = 1 << 20
)

// withRoom calls write, which saves the given bytes, and starts a shrink if one is due. If shrinks have fallen behind,
// it saves nothing: callers neither wait for the disk nor overfill it.
func (f *folder) withRoom(bytes int, write func()) {
	due := min(max(f.limit/shrinkShare/leastBytes, 1), maxDue)
	root := f.root.Load()
	before, after, err := f.tally(bytes, due)
	if errors.Is(err, fs.ErrNotExist) && f.open(root) == nil { // the folder was deleted
		before, after, err = f.tally(bytes, due)
	}
	if err != nil {
		return
	}
	if before <= 2*due {
		write()
	}
	if after > due && f.shrinking.TryLock() {
		go func() {
			defer f.shrinking.Unlock()
			f.shrink()
		}()
	}
}

// tally counts bytes that are about to be saved. If the size of the folder is unknown, it also counts what makes a
// shrink due.
func (f *folder) tally(bytes int, due int64) (before, after int64, err error) {
	file, err := f.root.Load().OpenFile(tallyName, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return 0, 0, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return 0, 0, err
	}
	added := int64(bytes+leastBytes-1) / leastBytes
	if info.Size() == 0 {
		added += due
	}
	_, err = file.Write(make([]byte, added))
	return info.Size(), info.Size() + added, err
}

// close waits for a shrink that is running. Otherwise short processes would never complete one.
func (f *folder) close() error {
	f.shrinking.Lock()
	defer f.shrinking.Unlock()
	f.opening.Lock()
	defer f.opening.Unlock()
	f.closed = true
	return f.root.Load().Close()
}

// shrink deletes the segments that were not used for the longest time, until there is room for new ones. Other files in
// the folder stay.
func (f *folder) shrink() {
	entries, err := fs.ReadDir(f.root.Load().FS(), ".")
	if err != nil {
		return
	}
	var all []fs.FileInfo
	var total int64
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && strings.HasSuffix(e.Name(), extension) {
			all = append(all, info)
			total += countedBytes(info)
		}
	}
	slices.SortFunc(all, func(a, b fs.FileInfo) int {
		return cmp.Or(countedTime(a).Compare(countedTime(b)), cmp.Compare(a.Name(), b.Name()))
	})
	for _, info := range all {
		if total <= f.limit-f.limit/shrinkShare*2 {
			break
		}
		if err := f.root.Load().Remove(info.Name()); err == nil || errors.Is(err, fs.ErrNotExist) { // by another shrink
			total -= countedBytes(info)
		}
	}
	_ = f.root.Load().WriteFile(tallyName, []byte{0}, 0o600) // if this fails, the next save shrinks again
}

func countedBytes(segment fs.FileInfo) int64 { return max(segment.Size(), leastBytes) }

// countedTime returns when a segment counts as last used.
func countedTime(segment fs.FileInfo) time.Time {
	if strings.HasPrefix(segment.Name(), smallPrefix) {
		return segment.ModTime().Add(-smallAge)
	}
	return segment.ModTime()
}
