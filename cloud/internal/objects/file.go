package objects

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/internal/store/hedge"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// readAhead is the minimum number of bytes per request. The latency of a request equals the transfer time of about
	// a megabyte.
	readAhead = 512 << 10
	// cachedRanges is the number of ranges that a file caches: the footer, and the column chunks being read.
	cachedRanges = 8
	// maxCachedBytes is the maximum size of a read whose range is cached. Larger reads go directly to the caller.
	maxCachedBytes = 4 << 20
)

// A file is an object open for reading. Each range is read by its own request, and small reads share requests.
type file struct {
	ctx    context.Context
	folder *Folder
	entry  logstore.Entry

	mu     sync.Mutex
	ranges []extent // cached ranges, newest last
}

var _ hedge.AheadReader = (*file)(nil)

// An extent is a range of the object that has been read. It is immutable.
type extent struct {
	offset int64
	data   []byte
}

// Size implements [logstore.File].
func (f *file) Size() int64 { return f.entry.Size }

// Entry implements [logstore.File].
func (f *file) Entry() logstore.Entry { return f.entry }

// Close implements [logstore.File].
func (f *file) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ranges = nil
	return nil
}

// ReadAt implements [io.ReaderAt].
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	return f.ReadAheadContext(f.ctx, p, offset)
}

// ReadAheadContext implements [hedge.AheadReader].
func (f *file) ReadAheadContext(ctx context.Context, p []byte, offset int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	if offset < 0 {
		return 0, fmt.Errorf("cloud: %s: negative offset %d", f.entry.Name, offset)
	}
	want := min(int64(len(p)), f.entry.Size-offset)
	if want <= 0 {
		if len(p) == 0 {
			return 0, nil
		}
		return 0, io.EOF
	}
	if !f.copyCached(p[:want], offset) {
		if err := f.fetch(ctx, p[:want], offset); err != nil {
			return 0, err
		}
	}
	if want < int64(len(p)) {
		return int(want), io.EOF
	}
	return int(want), nil
}

// ReadAtContext implements [logstore.ContextReaderAt].
func (f *file) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	if offset < 0 || offset+int64(len(p)) > f.entry.Size {
		return f.ReadAheadContext(ctx, p, offset)
	}
	if err := f.readUntil(ctx, offset, int64(len(p)), func() ([]byte, error) { return p, nil }); err != nil {
		return 0, err
	}
	return len(p), nil
}

// An earlyFile is a file whose responses wait in their connections until they are read.
type earlyFile struct{ *file }

// public returns the file with the optional methods that suit its store.
func (f *file) public() logstore.File {
	if f.folder.backend.Traits().ReadsEarly {
		return earlyFile{f}
	}
	return f
}

// ReadEarly implements [logstore.EarlyReader].
func (f earlyFile) ReadEarly(ctx context.Context, offset, n int64, memory func() ([]byte, error)) error {
	return f.readUntil(ctx, offset, n, memory)
}

// readUntil reads a range with a request, which ends when ctx or the file's context is done.
func (f *file) readUntil(ctx context.Context, offset, n int64, memory func() ([]byte, error)) error {
	if err := f.ctx.Err(); err != nil || n == 0 {
		return err
	}
	if offset < 0 || n < 0 || n > f.entry.Size-offset {
		return fmt.Errorf("cloud: %s has %d bytes, and lacks %d bytes from %d", f.entry.Name, f.entry.Size, n, offset)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(f.ctx, cancel)()
	buffer := func(logstore.Entry) ([]byte, error) { return memory() }
	if err := f.folder.readFull(ctx, f.folder.prefix+f.entry.Name, offset, n, f.entry.ETag, buffer); err != nil {
		return fmt.Errorf("cloud: %s, %d bytes from %d: %w", f.entry.Name, n, offset, err)
	}
	return nil
}

// copyCached fills p from a cached range. It returns false if none contains all of p.
func (f *file) copyCached(p []byte, offset int64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range f.ranges {
		if from := offset - e.offset; from >= 0 && from+int64(len(p)) <= int64(len(e.data)) {
			copy(p, e.data[from:])
			return true
		}
	}
	return false
}

// fetch fills p and caches the range that it reads, which may be larger than p. Close to the end of the file, the range
// starts before offset. Such reads belong to the footer, which is read backwards.
func (f *file) fetch(ctx context.Context, p []byte, offset int64) error {
	if int64(len(p)) > maxCachedBytes {
		return f.readInto(ctx, p, offset)
	}
	n := min(max(int64(len(p)), readAhead), f.entry.Size)
	e := extent{offset: min(offset, f.entry.Size-n), data: make([]byte, n)}
	if err := f.readInto(ctx, e.data, e.offset); err != nil {
		return err
	}
	copy(p, e.data[offset-e.offset:])

	f.mu.Lock()
	defer f.mu.Unlock()
	f.ranges = append(f.ranges, e)
	if len(f.ranges) > cachedRanges {
		f.ranges = slices.Delete(f.ranges, 0, 1)
	}
	return nil
}

func (f *file) readInto(ctx context.Context, p []byte, offset int64) error {
	return f.readUntil(ctx, offset, int64(len(p)), func() ([]byte, error) { return p, nil })
}
