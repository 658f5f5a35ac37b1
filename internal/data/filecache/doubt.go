package filecache

import (
	"context"
	"errors"
	"io"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/store/caching"
	"github.com/deltaskip/deltaskip/logstore"
)

// Doubt drops a file from memory and from the disk, if its bytes may have caused the error of a reader. Both keep a
// damaged response like any other. data is the file as the reader has opened it in s. err may be nil.
//
// A changed byte can cause any error, such as a missing column or a failed cast. So only the errors of the context and
// of requests are exempt. A needless doubt costs a download, so only proven damage drops a large file again.
func Doubt(ctx context.Context, s logstore.Store, data io.ReaderAt, err error) {
	opened, ok := data.(logstore.File)
	if err == nil || ctx.Err() != nil || !ok {
		return
	}
	if h, ok := s.(holding); ok {
		s = h.Store
	}
	e := opened.Entry()
	switch f, ok := data.(*file); {
	case ok && f.failed.Load() && !errors.Is(err, leaf.ErrCorrupt):
		return // a store that is overloaded must not empty the cache
	case ok && !errors.Is(err, leaf.ErrCorrupt) && f.cache.get(f.name, doubtedKey) != nil:
		return // nor must a caller that repeats a bad query
	case ok:
		f.drop()
	case Of(s) != nil:
		Of(s).drop(Of(s).NameFor(ctx, e.Name), e)
	}
	caching.Forget(s, e) // the program may have put a disk cache of its own below
}

// drop forgets a file in memory and on the disk.
func (c *Cache) drop(name string, e logstore.Entry) {
	e.Name = name
	caching.Forget(c.Disk, e) // first, or another reader could bring the bytes back into memory
	c.Forget(name)
}

// doubtedKey marks a file that has been dropped.
var doubtedKey = key{class: directories, variant: "doubted"}

// drop forgets the file, and marks it.
func (f *file) drop() {
	f.cache.drop(f.name, f.Entry())
	f.cache.put(f.name, doubtedKey, true, 0)
}

// DoubtIndex is like [Doubt] for a reader that goes on without the page index. It drops the file only once, because the
// indexes of some writers are wrong in the store, too.
func (f *file) DoubtIndex() {
	if f.cache.get(f.name, doubtedKey) == nil {
		f.drop()
	}
}

// noted passes on the result of a read, and notes if its request has failed. Readers cancel what they have read ahead.
func (f *file) noted(n int, err error) (int, error) {
	if err != nil && err != io.EOF && !errors.Is(err, context.Canceled) {
		f.failed.Store(true)
	}
	return n, err
}
