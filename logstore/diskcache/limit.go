package diskcache

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/deltaskip/deltaskip/internal/store/volume"
)

const (
	// leastBytes is the least that a file counts toward the limit, so the limit also bounds the number of files.
	leastBytes = 128 << 10
	// touchAfter is how old a segment's time of use may become before it is renewed. A busy table replaces all that a
	// folder holds in less than an hour.
	touchAfter = time.Minute
	// smallPrefix begins the keys of distant files that fit into one long segment.
	smallPrefix = "small-"
	// smallAge is added to the age of these segments. Most of them belong to commits and to data files that compaction
	// soon removes, and one request brings them back.
	smallAge = time.Hour
	// logPrefix begins the keys of the log in a store that also keeps data files. smallPrefix may follow it.
	logPrefix = "log-"
	// busyTime is for how long after its use a segment of a data file outranks those segments. A busy table writes a
	// whole checkpoint every few minutes, which would push out the pages of its keys.
	busyTime = 10 * time.Minute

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
func (f *folder) withRoom(bytes int, write func() error) {
	due := min(max(f.limit/shrinkShare/leastBytes, 1), maxDue)
	root := f.root.Load()
	before, after, err := f.tally(bytes, due)
	if errors.Is(err, fs.ErrNotExist) { // the folder was deleted
		if err = f.open(root); err == nil {
			before, after, err = f.tally(bytes, due)
		}
	}
	if err == nil && before <= 2*due {
		err = write()
	}
	full := volume.IsFull(err)
	if (full || after > due) && f.shrinking.TryLock() {
		go func() {
			defer f.shrinking.Unlock()
			f.shrink(full)
		}()
	}
	f.warnOf(err)
}

// warnOf reports the first failure to save something. A folder that was just deleted or closed is none.
func (f *folder) warnOf(err error) {
	if err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrClosed) || f.warned.Swap(true) {
		return
	}
	text := fmt.Sprintf("the cache in %s can't be written, so reads make more requests. Choose a directory that the "+
		"program may write to: %v", f.path, err)
	if volume.IsFull(err) {
		text = fmt.Sprintf("the volume of the cache in %s is full, so the cache holds less than its limit of %d MiB, "+
			"and reads may make more requests. Free some space, or lower the limit", f.path, f.limit>>20)
	}
	cmp.Or(f.logger, slog.Default()).Warn("deltaskip: " + text)
}

// awaitShrink returns once no shrink of this process is running.
func (f *folder) awaitShrink() {
	f.shrinking.Lock()
	defer f.shrinking.Unlock()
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
	if info.Size() == 0 { // several first saves may come at once, and must not seem to have outrun a shrink
		return 0, due + added, f.root.Load().WriteFile(tallyName, make([]byte, due+added), 0o600)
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
// the folder stay. If the volume is full, what the folder has now is its limit. That isn't remembered, because the
// volume may get more room.
func (f *folder) shrink(full bool) {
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
	if slices.ContainsFunc(all, isOfLog) {
		all = busyPagesLast(all)
	}
	limit := f.limit
	if full {
		limit = min(limit, total)
	}
	for _, info := range all {
		if total <= limit-limit/shrinkShare*2 {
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
	if strings.HasPrefix(strings.TrimPrefix(segment.Name(), logPrefix), smallPrefix) {
		return segment.ModTime().Add(-smallAge)
	}
	return segment.ModTime()
}

func isOfLog(segment fs.FileInfo) bool { return strings.HasPrefix(segment.Name(), logPrefix) }

// busyPagesLast moves the segments of data files that are in use behind all others.
func busyPagesLast(segments []fs.FileInfo) []fs.FileInfo {
	var others, busy []fs.FileInfo
	for _, segment := range segments {
		if !isOfLog(segment) && time.Since(segment.ModTime()) < busyTime {
			busy = append(busy, segment)
		} else {
			others = append(others, segment)
		}
	}
	return append(others, busy...)
}
