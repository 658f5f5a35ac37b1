package leaf

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A Cache is a reader of a file that also keeps what was decoded from the file, for all of its readers. Cached values
// never change. A Cache may evict any of them at any time.
type Cache interface {
	// Get returns a value, or nil.
	Get(p Part) any
	// GetOrLoad returns a value, and calls decode for it if it is missing. Callers that want the same value at the same
	// time wait for one call. decode also returns the value's size in bytes, and must not call GetOrLoad.
	GetOrLoad(ctx context.Context, p Part, decode func() (any, int64, error)) (any, error)
	// Admits reports whether a page that isn't cached is worth caching. If not, the caller decodes it for itself.
	Admits(p Part) bool
	// PageReader returns the reader for parts that may be wanted again. It reads nothing ahead, and may keep the bytes
	// on a local disk.
	PageReader() io.ReaderAt
}

// A NearReader is a reader of a file of which some parts are in memory, or on a local disk.
type NearReader interface {
	// ReadNear fills p if that takes no request, and reports whether it did.
	ReadNear(p []byte, offset int64) bool
}

// A Part names something that is decoded from a file.
type Part struct {
	Kind   string // [PagePart] for pages; everything else describes pages, and is worth caching longer
	Offset int64
}

// PagePart is the kind of decompressed pages.
const PagePart = "page"

const (
	footerPart    = "footer"
	locationsPart = "offset index"
	boundsPart    = "column index"
)

// noCache stands in for the Cache of a file that has none.
type noCache struct{ file io.ReaderAt }

func (noCache) Get(Part) any { return nil }

func (noCache) GetOrLoad(_ context.Context, _ Part, decode func() (any, int64, error)) (any, error) {
	value, _, err := decode()
	return value, err
}

func (noCache) Admits(Part) bool { return false }

func (c noCache) PageReader() io.ReaderAt { return c.file }

// Cache returns the cache of the file. It is never nil.
func (f *File) Cache() Cache {
	if f.cache == nil {
		return noCache{f.r}
	}
	return f.cache
}

// PageReader returns the page reader of the file's [Cache].
func (f *File) PageReader() io.ReaderAt { return f.Cache().PageReader() }

// HasCache reports whether the file was opened with a [Cache].
func (f *File) HasCache() bool { return f.cache != nil }

// openCached is like [Open], but parses the footer only once for all readers of the file.
func openCached(c Cache, unread *File, size int64) (*File, error) {
	// Open has no context. The cache then waits with the context of its file.
	value, err := c.GetOrLoad(context.Background(), Part{Kind: footerPart}, func() (any, int64, error) {
		f := *unread
		f.r = c.PageReader()
		if err := f.open(nil, size); err != nil {
			return nil, 0, err
		}
		f.r = nil
		f.located = nil
		return &f, f.Memory(), nil
	})
	if err != nil {
		return nil, err
	}
	cached := value.(*File)
	if cached.lim != unread.lim { // it was checked against other limits
		if err := unread.open(nil, size); err != nil {
			return nil, err
		}
		return unread, nil
	}
	f := cached.Through(unread.r)
	f.cache = c
	f.located = unread.located
	return f, nil
}

// A partRead is a range of the file, and the way to decode it.
type partRead struct {
	kind     string
	at       ahead.Range
	decode   func(raw []byte) (value any, bytes int64, err error) // must not keep raw
	uncached bool                                                 // the value isn't for the cache
	value    any                                                  // the result; never nil after load
}

const (
	// partGap is how many unneeded bytes may lie between two parts that share a request. Parts are small, so a larger
	// gap would mostly add unneeded bytes.
	partGap = 4 << 10
	// indexGap replaces partGap for the page indexes of most row groups of a file.
	indexGap = 128 << 10
	// From manyParts on, a call of load is bound by the number of its requests, each of which takes as much processor
	// time as 100 KB. Parts then share a request as long as they are at least 1/denseShare of its bytes.
	manyParts  = 512
	denseShare = 4
	// requestsAtOnce limits one call of load.
	requestsAtOnce = 1024
)

type loadOptions struct {
	gap    int64
	reuse  Reuse
	atOnce int // see PageList.AtOnce
}

// load sets the values of parts. It requests all that aren't cached at once, and decodes them in parallel.
func (f *File) load(ctx context.Context, parts []partRead, o loadOptions) error {
	var missing []*partRead
	for i := range parts {
		p := &parts[i]
		part := Part{p.kind, p.at.Offset}
		if p.value = f.Cache().Get(part); p.value == nil {
			p.uncached = o.reuse == Never || o.reuse == Perhaps && !f.Cache().Admits(part)
			missing = append(missing, p)
		}
	}
	slices.SortFunc(missing, func(a, b *partRead) int { return cmp.Compare(a.at.Offset, b.at.Offset) })
	var all errgroup.Group
	all.SetLimit(requestsAtOnce)
	var err error
	many := max(len(missing), o.atOnce) >= manyParts
	for len(missing) > 0 && err == nil && ctx.Err() == nil {
		n, whole := neighbors(missing, o.gap, many)
		some := missing[:n]
		missing = missing[n:]
		// A goroutine only pays off for a request.
		if err = Guard(func() error { return f.loadNear(ctx, some, whole) }); err == errRemote {
			err = nil
			all.Go(func() error { return Guard(func() error { return f.loadRemote(ctx, some, whole) }) })
		}
	}
	return cmp.Or(all.Wait(), err, ctx.Err())
}

// neighbors returns how many of some sorted parts share the first request, and its range.
func neighbors(parts []*partRead, gap int64, many bool) (n int, whole ahead.Range) {
	whole = parts[0].at
	wanted := whole.Bytes
	for n = 1; n < len(parts); n++ {
		at := parts[n].at
		bytes := at.Offset + at.Bytes - whole.Offset
		wanted += at.Bytes
		adjacent := at.Offset <= whole.Offset+whole.Bytes+gap
		dense := many && bytes <= denseShare*wanted
		if !adjacent && !dense || bytes > ahead.RequestBytes {
			break
		}
		whole.Bytes = max(whole.Bytes, bytes)
	}
	return n, whole
}

var errRemote = errors.New("the bytes are not near")

// loadNear loads parts without a request, or returns errRemote.
func (f *File) loadNear(ctx context.Context, parts []*partRead, whole ahead.Range) error {
	near, ok := f.PageReader().(NearReader)
	if !ok {
		return errRemote
	}
	buffer := freelist.GetBytes(whole.Bytes)
	defer freelist.PutBytes(buffer)
	raw := *buffer
	if !near.ReadNear(raw, whole.Offset) {
		return errRemote
	}
	return f.decode(ctx, parts, whole, func() ([]byte, error) { return raw, nil })
}

// loadRemote loads parts with one request, or with none if other callers are loading all of them.
func (f *File) loadRemote(ctx context.Context, parts []*partRead, whole ahead.Range) error {
	buffer := freelist.GetBytes(whole.Bytes)
	defer freelist.PutBytes(buffer)
	raw := *buffer
	read := sync.OnceValues(func() ([]byte, error) { return raw, readAt(f.PageReader(), raw, whole.Offset) })
	return f.decode(ctx, parts, whole, read)
}

// decode sets the values of parts. read returns the bytes of their whole range.
func (f *File) decode(
	ctx context.Context, parts []*partRead, whole ahead.Range, read func() ([]byte, error),
) (err error) {
	for _, p := range parts {
		cache := f.Cache()
		if p.uncached {
			cache = noCache{}
		}
		p.value, err = cache.GetOrLoad(ctx, Part{p.kind, p.at.Offset}, func() (any, int64, error) {
			raw, err := read()
			if err != nil {
				return nil, 0, err
			}
			return p.decode(raw[p.at.Offset-whole.Offset:][:p.at.Bytes])
		})
		if err != nil {
			return err
		}
	}
	return nil
}
