package filecache

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
)

// tailBytes is how much of a data file is requested together with opening it. Most footers and page indexes fit.
const tailBytes = 128 << 10

var (
	tailKey  = key{class: contents, variant: "tail"}
	entryKey = key{class: directories, variant: "entry"} // outlasts the tail, which a kept footer makes needless
)

// Tails returns a store for reading, which opens a distant data file and reads its end in one request. It keeps the end
// for the next time, unless c is nil.
func (c *Cache) Tails(s logstore.Store) logstore.Store {
	if logstore.IsLocal(s) {
		return s
	}
	switch s := s.(type) {
	case tailStore:
		return s
	case store:
		return tailStore(s)
	case streamingStore:
		return tailStore(s.store)
	}
	return tailStore{s, c}
}

// Columns is like Tails, but reads data files through the local disk, if there is one. It is for the keys of files and
// for single rows. A scan of the table would only push these out.
func (c *Cache) Columns(s logstore.Store) logstore.Store {
	if !logstore.IsLocal(s) && c != nil && c.Disk != nil {
		s = c.Disk
	}
	return c.Tails(s)
}

type tailStore struct {
	logstore.Store
	cache *Cache
}

// A tail is the end of a file.
type tail struct {
	entry logstore.Entry
	data  []byte
}

// Behind implements hedge.Front.
func (s tailStore) Behind() logstore.Store { return s.Store }

// Open implements [logstore.Store].
func (s tailStore) Open(ctx context.Context, name string) (logstore.File, error) {
	if s.cache == nil {
		return s.open(ctx, name)
	}
	if isVectorFile(name) {
		return store(s).Open(ctx, name)
	}
	if data, ok := s.cache.get(name, contentsKey).([]byte); ok {
		return fileOf(ctx, name, data), nil
	}
	return s.open(ctx, name)
}

// open opens a data file whose contents the cache lacks.
func (s tailStore) open(ctx context.Context, name string) (logstore.File, error) {
	if s.cache == nil || s.cache.maxSize(name) < tailBytes {
		f, data, err := logstore.OpenTail(ctx, s.Store, name, tailBytes)
		if err != nil {
			return nil, err
		}
		return withTail(ctx, f, data), nil
	}
	if e, ok := s.cache.get(name, entryKey).(logstore.Entry); ok && s.cache.get(name, tailKey) == nil {
		return logstore.Reopen(ctx, s.Store, e)
	}
	var f logstore.File
	value, err := s.cache.load(ctx, name, tailKey, func() (_ any, _ int64, err error) {
		var data []byte
		if f, data, err = logstore.OpenTail(ctx, s.Store, name, tailBytes); err != nil || data == nil {
			return nil, 0, err
		}
		if int64(len(data)) < f.Size() {
			s.cache.put(name, entryKey, f.Entry(), 0)
		}
		return tail{f.Entry(), data}, int64(cap(data)), nil
	})
	t, _ := value.(tail)
	switch {
	case err != nil:
		return nil, err
	case f != nil:
	case int64(len(t.data)) == t.entry.Size:
		return logstore.NewFile(ctx, t.entry, t.data), nil
	default:
		if f, err = logstore.Reopen(ctx, s.Store, t.entry); err != nil {
			return nil, err
		}
	}
	return withTail(ctx, f, t.data), nil
}

// A tailFile is a file whose end is in memory.
type tailFile struct {
	logstore.File
	*ahead.Partial
}

// withTail returns a file that takes the place of f, and reads its end from data, which may be nil.
func withTail(ctx context.Context, f logstore.File, data []byte) logstore.File {
	if data == nil {
		return f
	}
	if int64(len(data)) == f.Size() {
		defer f.Close() // only read: nothing is lost when closing fails
		return logstore.NewFile(ctx, f.Entry(), data)
	}
	p := ahead.NewPartial(f)
	p.Keep(f.Size()-int64(len(data)), data)
	return tailFile{f, p}
}

// ReadNear implements [leaf.NearReader].
func (f tailFile) ReadNear(p []byte, offset int64) bool {
	if data, _ := f.View(offset, len(p)); data != nil {
		copy(p, data)
		return true
	}
	return readNear(f.File, p, offset)
}

// readNear fills p if that takes no request.
func readNear(f logstore.File, p []byte, offset int64) bool {
	if near, ok := f.(leaf.NearReader); ok {
		return near.ReadNear(p, offset)
	}
	if !logstore.Near(f) {
		return false
	}
	n, _ := f.ReadAt(p, offset) // an error occurs again in the caller's own read
	return n == len(p)
}

// ReadAt implements [io.ReaderAt].
func (f tailFile) ReadAt(p []byte, offset int64) (int, error) { return f.Partial.ReadAt(p, offset) }
