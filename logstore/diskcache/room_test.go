package diskcache

import (
	"bytes"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/bucket"
	"github.com/deltaskip/deltaskip/logstore"
)

// readPage reads 64 KiB of a file, and waits for the shrink that this may start.
func readPage(t *testing.T, s *Store, name string, offset int64) {
	f := must(s.Open(t.Context(), name))
	defer f.Close()
	must(f.ReadAt(make([]byte, fetchBytes), offset))
	s.folder.awaitShrink()
}

func downloaded(b *bucket.Bucket) int64 {
	_, read := b.Transferred()
	return read
}

// The file is four times as large as the limit, but its pages in use fit. Invariant 4.
func TestTheHolesBetweenPagesDoNotCount(t *testing.T) {
	const size = 16 * segmentBytes
	b := &bucket.Bucket{}
	s := must(New(b.Connect(bucket.Line{}), t.TempDir(), Options{Bytes: size / 4}))
	defer s.Close()
	check(t, s.Store.Put(t.Context(), checkpointName, make([]byte, size)))
	var after []int64
	for range 2 {
		for end := int64(segmentBytes); end <= size; end += segmentBytes {
			readPage(t, s, checkpointName, end-fetchBytes)
		}
		after = append(after, downloaded(b))
	}
	if after[1] != after[0] {
		t.Errorf("the second pass downloads %d bytes", after[1]-after[0])
	}
}

// Invariant 5.
func TestCheckpointsDoNotPushOutThePagesOfKeys(t *testing.T) {
	b := &bucket.Bucket{}
	s := must(New(b.Connect(bucket.Line{}), t.TempDir(), Options{Bytes: 8 * segmentBytes, DataFiles: true}))
	defer s.Close()
	sizes := map[string]int{"small.parquet": segmentBytes / 2, "large.parquet": 2 * segmentBytes}
	for name, size := range sizes {
		check(t, s.Store.Put(t.Context(), name, make([]byte, size)))
		readPage(t, s, name, fetchBytes)
	}
	data := noise(1)
	for version := range 12 {
		check(t, s.Put(t.Context(), fmt.Sprintf("%s%020d.checkpoint.parquet", logDir, version), data))
	}
	s.folder.awaitShrink()
	before := downloaded(b)
	for name := range sizes {
		readPage(t, s, name, fetchBytes)
	}
	if n := downloaded(b) - before; n > 0 {
		t.Errorf("%d bytes of pages are downloaded again", n)
	}
}

// Invariants 2 and 4.
func TestAFullVolumeMakesRoomAndWarnsOnce(t *testing.T) {
	const files = 16
	var warnings bytes.Buffer
	dir := t.TempDir()
	s := must(New(nil, dir, Options{Logger: slog.New(slog.NewTextHandler(&warnings, nil))}))
	defer s.Close()
	f := s.folder
	for i := range files {
		key := fmt.Sprint("file", i)
		f.save(key, 0, []byte("data"))
		f.awaitShrink()
		used := time.Now().Add(time.Duration(i-files) * time.Hour)
		check(t, f.root.Load().Chtimes(long.name(key, 0), used, used))
	}
	for range 2 {
		before := len(segmentsIn(dir))
		f.withRoom(1, func() error { return &fs.PathError{Op: "write", Path: dir, Err: syscall.ENOSPC} })
		f.awaitShrink()
		if after := len(segmentsIn(dir)); after >= before || after < files/2 {
			t.Errorf("%d of %d files are left", after, before)
		}
	}
	if _, err := f.root.Load().Stat(long.name("file0", 0)); !os.IsNotExist(err) {
		t.Errorf("the oldest file is still there: %v", err)
	}
	if text := warnings.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "is full") {
		t.Errorf("the warnings are %q", text)
	}
}

// A process opens a checkpoint's files all at once.
func TestTheFirstSavesInANewFolderAreAllKept(t *testing.T) {
	const folders, files = 100, 8
	for range folders {
		dir := t.TempDir()
		s := must(New(nil, dir, Options{}))
		s.folder.shrinking.Lock() // the first shrink is slow
		var savers sync.WaitGroup
		for i := range files {
			savers.Go(func() { s.folder.save(fmt.Sprint("file", i), 0, []byte("data")) })
		}
		savers.Wait()
		s.folder.shrinking.Unlock()
		check(t, s.Close())
		if kept := len(segmentsIn(dir)); kept != files {
			t.Fatalf("%d of %d files are kept", kept, files)
		}
	}
}

func TestOnlyABusyTableDownloadsTheNeighborsOfItsLogPages(t *testing.T) {
	b := &bucket.Bucket{}
	s := must(New(b.Connect(bucket.Line{}), t.TempDir(), Options{DataFiles: true}))
	defer s.Close()
	check(t, s.Store.Put(t.Context(), checkpointName, make([]byte, (fewFetches+1)*fetchBytes)))
	f := must(s.Open(t.Context(), checkpointName))
	defer f.Close()
	for page := range int64(fewFetches + 1) {
		before := downloaded(b)
		must(f.(logstore.ContextReaderAt).ReadAtContext(t.Context(), make([]byte, 100), page*fetchBytes))
		if n := downloaded(b) - before; (n == fetchBytes) != (page == fewFetches) {
			t.Fatalf("page %d downloads %d bytes", page, n)
		}
	}
}
