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
	// begins. So a short process needn't measure the folder, and many of them can't fill it unnoticed.
	tallyName = "deltaskip.tally"
	// A shrink is due after 1/shrinkShare of the limit was saved, and makes room for twice as much.
	shrinkShare = 16
)

var errShrinking = errors.New("the folder has no room until it has shrunk")

// write writes to a file of the folder, and starts a shrink if one is due. If the last shrink is still running by then,
// write saves nothing: callers neither wait for the disk nor overfill it.
func (f *folder) write(name string, flag int, data []byte, offset int64) error {
	due, err := f.tally(len(data))
	if err != nil {
		return err
	}
	if due {
		if !f.shrinking.TryLock() {
			return errShrinking
		}
		_ = f.root.WriteFile(tallyName, []byte{0}, 0o600) // if this fails, the next write shrinks again
		defer f.startShrink()
	}
	file, err := f.root.OpenFile(name, os.O_CREATE|os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(data, offset)
	return errors.Join(err, file.Close())
}

// tally counts bytes that are about to be saved, and reports whether a shrink is due.
func (f *folder) tally(bytes int) (due bool, err error) {
	file, err := f.root.OpenFile(tallyName, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return false, err
	}
	defer file.Close()
	added, err := file.Write(make([]byte, (bytes+leastBytes-1)/leastBytes))
	if err != nil {
		return false, err
	}
	info, err := file.Stat()
	if err != nil {
		return false, err
	}
	isNew := info.Size() == int64(added) // then the size of the folder is unknown
	return isNew || info.Size() > f.limit/shrinkShare/leastBytes, nil
}

// startShrink shrinks the folder in the background, and then unlocks f.shrinking.
func (f *folder) startShrink() {
	go func() {
		defer f.shrinking.Unlock()
		f.shrink()
	}()
}

// close waits for a shrink that is running. Otherwise short processes would never complete one.
func (f *folder) close() error {
	f.shrinking.Lock()
	defer f.shrinking.Unlock()
	return f.root.Close()
}

// shrink deletes the segments that were not used for the longest time, until there is room for new ones. Other files in
// the folder stay.
func (f *folder) shrink() {
	entries, err := fs.ReadDir(f.root.FS(), ".")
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
			return
		}
		if err := f.root.Remove(info.Name()); err == nil || errors.Is(err, fs.ErrNotExist) { // by another shrink
			total -= countedBytes(info)
		}
	}
}

func countedBytes(segment fs.FileInfo) int64 { return max(segment.Size(), leastBytes) }

// countedTime returns when a segment counts as last used.
func countedTime(segment fs.FileInfo) time.Time {
	if strings.HasPrefix(segment.Name(), smallPrefix) {
		return segment.ModTime().Add(-smallAge)
	}
	return segment.ModTime()
}
