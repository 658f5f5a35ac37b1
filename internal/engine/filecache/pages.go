package filecache

import (
	"context"
	"fmt"
	"hash/maphash"

	"github.com/deltaskip/deltaskip/internal/base/naming"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
)

const (
	// workBytes limits the memory in which all callers together search for keys and read the rows that they have found.
	// A caller that needs more has it alone.
	workBytes = 128 << 20
	// maxRequests limits the requests for pages of all callers together. Each takes a connection.
	maxRequests = 1024
)

// Reserve waits until the caller may use that much memory for reading. Until it calls release, it must neither reserve
// more, nor wait for code of the program, which may call the table. A nil Cache has no limit.
func (c *Cache) Reserve(ctx context.Context, bytes int64) (release func(), err error) {
	if c == nil {
		return func() {}, nil
	}
	bytes = min(max(bytes, 0), workBytes)
	if err := c.work.Acquire(ctx, bytes); err != nil {
		return nil, err
	}
	return func() { c.work.Release(bytes) }, nil
}

// Pages returns a store for reading a few rows of data files. Its files are [leaf.Keeper]s: all readers share their
// footers, page indexes and pages. Reading them calls [Cache.Reserve]. A nil Cache returns s.
func (c *Cache) Pages(s logstore.Store) logstore.Store { return c.pages(s, false) }

// PagesWantedAgain is like Pages for a reader who knows that its pages will soon be read again.
func (c *Cache) PagesWantedAgain(s logstore.Store) logstore.Store { return c.pages(s, true) }

func (c *Cache) pages(s logstore.Store, again bool) logstore.Store {
	if c == nil {
		return s
	}
	return pageStore{c.Columns(s), c, again}
}

type pageStore struct {
	logstore.Store
	cache *Cache
	again bool
}

// Behind implements hedge.Front.
func (s pageStore) Behind() logstore.Store { return s.Store }

// Open implements [logstore.Store].
func (s pageStore) Open(ctx context.Context, name string) (logstore.File, error) {
	f, err := s.Store.Open(ctx, name)
	if err != nil || isVectorFile(name) {
		return f, err
	}
	paged := &pagedFile{File: f, ctx: ctx, cache: s.cache, name: name, again: s.again}
	if !naming.Unique(name) { // the name may have been used for other contents
		e := f.Entry()
		if e.ETag == "" && e.ModTime.IsZero() {
			return f, nil
		}
		paged.state = fmt.Sprintf("%q %d %d", e.ETag, e.ModTime.UnixNano(), e.Size)
	}
	return paged, nil
}

// A pagedFile is a [leaf.Keeper].
type pagedFile struct {
	logstore.File
	ctx   context.Context
	cache *Cache
	name  string
	state string // tells apart the files that have had the name
	again bool   // see PagesWantedAgain
}

var _ leaf.Keeper = (*pagedFile)(nil)

// Near is for [logstore.Near].
func (f *pagedFile) Near() bool { return logstore.Near(f.File) }

// ReadNear implements [leaf.NearReader].
func (f *pagedFile) ReadNear(p []byte, offset int64) bool { return readNear(f.File, p, offset) }

// ReadAt implements [io.ReaderAt]. It reads exactly the given range: the plain reads of distant files read far ahead.
func (f *pagedFile) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.cache.requests.Acquire(f.ctx, 1); err != nil {
		return 0, err
	}
	defer f.cache.requests.Release(1)
	if exact, ok := f.File.(logstore.ContextReaderAt); ok {
		return exact.ReadAtContext(f.ctx, p, offset)
	}
	return f.File.ReadAt(p, offset)
}

func (f *pagedFile) key(p leaf.Part) key {
	k := key{class: directories, variant: p.Kind, state: f.state, offset: p.Offset}
	if p.Kind == leaf.PagePart {
		k.class = pages
	}
	return k
}

// Kept implements [leaf.Keeper].
func (f *pagedFile) Kept(p leaf.Part) any { return f.cache.get(f.name, f.key(p)) }

// Keep implements [leaf.Keeper].
func (f *pagedFile) Keep(ctx context.Context, p leaf.Part, decode func() (any, int64, error)) (any, error) {
	if ctx.Done() == nil { // leaf.Open has no context, and the request of another caller may hang
		ctx = f.ctx
	}
	return f.cache.load(ctx, f.name, f.key(p), decode)
}

// Wants implements [leaf.Keeper]. Once the cache is half full, it only takes a page that was recently wanted before.
// Most pages of a large table are wanted once, and keeping those would cost memory, and push out the popular ones.
func (f *pagedFile) Wants(p leaf.Part) bool {
	if f.again {
		return true
	}
	c := f.cache
	hash := maphash.Comparable(seed, flightKey{f.name, f.key(p)})
	c.mu.Lock()
	defer c.mu.Unlock()
	slot := &c.recent[hash%uint64(len(c.recent))]
	again := *slot == hash
	*slot = hash
	return again || c.bytes[pages] < c.memory.Limit()/shares[pages]/2
}

var seed = maphash.MakeSeed()

// Reserve implements [leaf.Keeper].
func (f *pagedFile) Reserve(ctx context.Context, bytes int64) (func(), error) {
	return f.cache.Reserve(ctx, bytes)
}
