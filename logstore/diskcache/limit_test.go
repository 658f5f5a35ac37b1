package diskcache

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/logstore/storetest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func segmentsIn(dir string) []string { return must(filepath.Glob(filepath.Join(dir, "*"+extension))) }

// readOnce stores a file of the log, and reads it in a process of its own.
func readOnce(t *testing.T, dir string, limit int64, name string, bytes int) {
	t.Helper()
	distant := &storetest.Mem{}
	check(t, distant.Put(t.Context(), name, make([]byte, bytes)))
	s := must(New(distant, dir, Options{Bytes: limit}))
	_, _, err := s.Get(t.Context(), name, int64(bytes))
	check(t, err)
	check(t, s.Close())
}

func commitName(version int) string { return fmt.Sprintf("%s%020d.json", logDir, version) }

// No process saves enough by itself to make a shrink due, and all commits together have few bytes. Invariants 4 and 5.
func TestCommitsNeitherPileUpNorPushOutALargeFile(t *testing.T) {
	const files = 64
	dir := t.TempDir()
	readOnce(t, dir, files*leastBytes, sidecarDir+"large.parquet", 2*segmentBlocks*blockBytes)
	large := segmentsIn(dir)
	used := time.Now().Add(-smallAge / 2)
	for _, name := range large {
		check(t, os.Chtimes(name, used, used))
	}
	for version := range 3 * files {
		readOnce(t, dir, files*leastBytes, commitName(version), 100)
		if n := len(segmentsIn(dir)); n > files || n <= len(large) {
			t.Fatalf("%d segments after version %d", n, version)
		}
	}
	for _, name := range large {
		if _, err := os.Stat(name); err != nil {
			t.Error(err)
		}
	}
}

func TestUnusedLargeFilesMakeRoomForSmallOnes(t *testing.T) {
	const files = 48
	dir := t.TempDir()
	readOnce(t, dir, files*leastBytes, sidecarDir+"large.parquet", 2*segmentBlocks*blockBytes)
	large := segmentsIn(dir)
	used := time.Now().Add(-2 * smallAge)
	for _, name := range large {
		check(t, os.Chtimes(name, used, used))
	}
	for version := range files {
		readOnce(t, dir, files*leastBytes, commitName(version), 100)
	}
	for _, name := range large {
		if _, err := os.Stat(name); err == nil {
			t.Errorf("%s is still there", name)
		}
	}
}

func TestReadingRenewsASegment(t *testing.T) {
	f := must(New(nil, t.TempDir(), Options{})).folder
	defer f.close()
	f.save("file", 0, []byte("data"))
	name := long.name("file", 0)
	used := time.Now().Add(-5 * time.Minute)
	check(t, f.root.Load().Chtimes(name, used, used))
	var open segment
	defer open.close()
	f.load(&open, "file", 4, make([]byte, 4), 0)
	if renewed := must(f.root.Load().Stat(name)).ModTime(); renewed.Sub(used) < time.Minute {
		t.Errorf("used at %v, and then at %v", used, renewed)
	}
}

// A folder without a tally has an unknown size. With one, a process that saves little doesn't measure it. Invariant 4.
func TestOnlyTheFirstShortProcessMeasuresTheFolder(t *testing.T) {
	const files = 64
	dir := t.TempDir()
	for version, measures := range []bool{true, false} {
		for i := range 2 * files {
			check(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, extension)), nil, 0o600))
		}
		readOnce(t, dir, files*leastBytes, commitName(version), 100)
		if n := len(segmentsIn(dir)); (n <= files) != measures {
			t.Errorf("%d segments after process %d", n, version)
		}
	}
}

// Invariant 4.
func TestSlowShrinkNeitherBlocksNorOverfills(t *testing.T) {
	const files = 64
	dir := t.TempDir()
	readOnce(t, dir, files*leastBytes, commitName(0), 100)
	f := must(New(nil, dir, Options{Bytes: files * leastBytes})).folder
	defer f.close()
	f.shrinking.Lock()
	defer f.shrinking.Unlock()
	for i := range 2 * files {
		f.save(fmt.Sprint("file", i), 0, []byte("data"))
	}
	if n := len(segmentsIn(dir)); n < 2 || n > 1+2*files/shrinkShare {
		t.Errorf("%d segments", n)
	}
}

// Invariant 4.
func TestProcessesThatEndBeforeTheirShrinkDoNotFillTheFolder(t *testing.T) {
	const files = 64
	dir := t.TempDir()
	for i := range 2 * files {
		f := must(New(nil, dir, Options{Bytes: files * leastBytes})).folder
		f.shrinking.Lock() // no shrink of this process ends
		f.save(fmt.Sprint("file", i), 0, []byte("data"))
		check(t, f.root.Load().Close())
	}
	if n := len(segmentsIn(dir)); n == 0 || n > files {
		t.Errorf("%d segments", n)
	}
	readOnce(t, dir, files*leastBytes, commitName(0), 100)
	before := len(segmentsIn(dir))
	readOnce(t, dir, files*leastBytes, commitName(1), 100)
	if n := len(segmentsIn(dir)); n != before+1 {
		t.Errorf("after a complete shrink, a save makes %d segments of %d", n, before)
	}
}

func TestDataFilesThatFitIntoTheTailAreNotSaved(t *testing.T) {
	const name, tailBytes = "part.parquet", 1000
	for size, want := range map[int]int{tailBytes: 0, tailBytes + 1: 1} {
		dir := t.TempDir()
		stored := &storetest.Mem{}
		check(t, stored.Put(t.Context(), name, make([]byte, size)))
		s := must(New(storetest.Distant(stored), dir, Options{DataFiles: true}))
		f, tail, err := s.OpenTail(t.Context(), name, tailBytes)
		check(t, err)
		check(t, f.Close())
		check(t, s.Close())
		if got := segmentsIn(dir); len(got) != want || len(tail) != tailBytes {
			t.Errorf("a file of %d bytes has a tail of %d, and the segments %v", size, len(tail), got)
		}
	}
}
