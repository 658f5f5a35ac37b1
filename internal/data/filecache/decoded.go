package filecache

import (
	"context"
	"hash/maphash"
	"io"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/logstore"
)

var _ leaf.Cache = (*file)(nil)

func (f *file) key(p leaf.Part) key {
	k := key{class: directories, variant: p.Kind, state: f.state, offset: p.Offset}
	if p.Kind == leaf.PagePart {
		k.class = pages
	}
	return k
}

// Get implements [leaf.Cache].
func (f *file) Get(p leaf.Part) any { return f.cache.get(f.name, f.key(p)) }

// GetOrLoad implements [leaf.Cache].
func (f *file) GetOrLoad(ctx context.Context, p leaf.Part, decode func() (any, int64, error)) (any, error) {
	if ctx.Done() == nil { // leaf.Open has no context, and the request of another caller may hang
		ctx = f.ctx
	}
	return f.cache.load(ctx, f.name, f.key(p), decode)
}

// Admits implements [leaf.Cache]. Once the cache is half full, it only takes a page that was recently wanted before.
// Most pages of a large table are wanted once, and keeping those would cost memory, and push out the popular ones.
func (f *file) Admits(p leaf.Part) bool {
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

// PageReader implements [leaf.Cache].
func (f *file) PageReader() io.ReaderAt { return pageReader{f} }

// maxRequests limits the requests for pages of all callers together. Each takes a connection.
const maxRequests = 1024

// A pageReader reads a file through the local disk, if there is one. Scans bypass it, because they would only push out
// the keys and single rows.
type pageReader struct{ f *file }

// ReadNear implements [leaf.NearReader].
func (r pageReader) ReadNear(p []byte, offset int64) bool {
	if r.f.readKept(p, offset) {
		return true
	}
	if r.f.Near() {
		n, _ := r.f.File.ReadAt(p, offset) // an error occurs again in the caller's own read
		return n == len(p)
	}
	near, ok := r.f.throughDisk().(leaf.NearReader)
	return ok && near.ReadNear(p, offset)
}

// ReadAt implements [io.ReaderAt].
func (r pageReader) ReadAt(p []byte, offset int64) (int, error) {
	return r.ReadAtContext(r.f.ctx, p, offset)
}

// ReadAtContext implements [logstore.ContextReaderAt].
func (r pageReader) ReadAtContext(ctx context.Context, p []byte, offset int64) (int, error) {
	if r.f.readKept(p, offset) {
		return len(p), nil
	}
	if err := r.f.cache.requests.Acquire(ctx, 1); err != nil {
		return 0, err
	}
	defer r.f.cache.requests.Release(1)
	return r.f.noted(readExactly(ctx, r.f.throughDisk(), p, offset))
}

// throughDisk returns the file behind the local disk, or the file itself if the disk is of no use.
func (f *file) throughDisk() logstore.File {
	f.openDisk.Do(func() {
		if f.cache.Disk == nil || f.draft || f.Near() || !identifies(f.Entry()) {
			return
		}
		e := f.Entry()
		e.Name = f.name
		if onDisk, err := logstore.Reopen(f.ctx, f.cache.Disk, e); err == nil { // takes no request
			f.onDisk = onDisk
		}
	})
	if f.onDisk == nil {
		return f.File
	}
	return f.onDisk
}
