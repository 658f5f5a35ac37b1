package leaf

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/base/bytepool"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A Keeper is a reader of a file that also keeps what was decoded from the file, for all of its readers. Kept values
// never change. A Keeper may forget any of them at any time.
type Keeper interface {
	// Kept returns a value, or nil.
	Kept(p Part) any
	// Keep returns a value, and calls decode for it if it is missing. Callers that want the same value at the same time
	// wait for one call. decode also returns the value's size in bytes, and must not call Keep.
	Keep(ctx context.Context, p Part, decode func() (any, int64, error)) (any, error)
	// Wants reports whether a page that isn't kept is worth keeping. If not, the caller decodes it for itself.
	Wants(p Part) bool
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
	Kind   string // [PagePart] for pages; everything else describes pages, and is worth keeping longer
	Offset int64
}

// PagePart is the kind of decompressed pages.
const PagePart = "page"

const (
	footerPart    = "footer"
	locationsPart = "offset index"
	boundsPart    = "column index"
)

// keepsNothing stands in for the Keeper of a file that has none.
type keepsNothing struct{ file io.ReaderAt }

func (keepsNothing) Kept(Part) any { return nil }

func (keepsNothing) Keep(_ context.Context, _ Part, decode func() (any, int64, error)) (any, error) {
	value, _, err := decode()
	return value, err
}

func (keepsNothing) Wants(Part) bool { return false }

func (k keepsNothing) PageReader() io.ReaderAt { return k.file }

// Keeper returns the keeper of the file. It is never nil.
func (f *File) Keeper() Keeper {
	if f.keeper == nil {
		return keepsNothing{f.r}
	}
	return f.keeper
}

// PageReader is that of the file's [Keeper].
func (f *File) PageReader() io.ReaderAt { return f.Keeper().PageReader() }

// Keeps reports whether the file was opened with a [Keeper].
func (f *File) Keeps() bool { return f.keeper != nil }

// openKept is like [Open], but parses the footer only once for all readers of the file.
func openKept(k Keeper, unread *File, size int64) (*File, error) {
	// Open has no context. The keeper then waits with the context of its file.
	value, err := k.Keep(context.Background(), Part{Kind: footerPart}, func() (any, int64, error) {
		f := *unread
		f.r = k.PageReader()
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
	kept := value.(*File)
	if kept.lim != unread.lim { // it was checked against other limits
		if err := unread.open(nil, size); err != nil {
			return nil, err
		}
		return unread, nil
	}
	f := kept.Through(unread.r)
	f.keeper = k
	f.located = unread.located
	return f, nil
}

// A piece is a range of the file, and the way to decode it.
type piece struct {
	kind    string
	at      ahead.Range
	decode  func(raw []byte) (value any, bytes int64, err error) // must not keep raw
	private bool                                                 // the value isn't for the keeper
	value   any                                                  // the result; never nil after load
}

const (
	// pieceGap is how many unneeded bytes may lie between two pieces that share a request. It is small, because pieces
	// are: a larger gap would mostly add unneeded bytes.
	pieceGap = 4 << 10
	// indexGap replaces pieceGap for the page indexes of most row groups of a file.
	indexGap = 128 << 10
	// From manyPieces on, a call of load is bound by the number of its requests, each of which takes as much processor
	// time as 100 KB. Pieces then share a request as long as they are at least 1/denseShare of its bytes.
	manyPieces = 512
	denseShare = 4
	// requestsAtOnce limits one call of load.
	requestsAtOnce = 1024
)

type loadOptions struct {
	gap    int64
	reuse  Reuse
	atOnce int // see PageList.AtOnce
}

// load sets the values of pieces. It requests all that aren't kept at once, and decodes them in parallel.
func (f *File) load(ctx context.Context, pieces []piece, o loadOptions) error {
	var missing []*piece
	for i := range pieces {
		p := &pieces[i]
		part := Part{p.kind, p.at.Offset}
		if p.value = f.Keeper().Kept(part); p.value == nil {
			p.private = o.reuse == Never || o.reuse == Perhaps && !f.Keeper().Wants(part)
			missing = append(missing, p)
		}
	}
	slices.SortFunc(missing, func(a, b *piece) int { return cmp.Compare(a.at.Offset, b.at.Offset) })
	var all errgroup.Group
	all.SetLimit(requestsAtOnce)
	var err error
	many := max(len(missing), o.atOnce) >= manyPieces
	for len(missing) > 0 && err == nil && ctx.Err() == nil {
		n, whole := neighbors(missing, o.gap, many)
		some := missing[:n]
		missing = missing[n:]
		// A goroutine only pays off for a request.
		if err = Guard(func() error { return f.loadNear(ctx, some, whole) }); err == errDistant {
			err = nil
			all.Go(func() error { return Guard(func() error { return f.loadDistant(ctx, some, whole) }) })
		}
	}
	return cmp.Or(all.Wait(), err, ctx.Err())
}

// neighbors returns how many of some sorted pieces share the first request, and its range.
func neighbors(pieces []*piece, gap int64, many bool) (n int, whole ahead.Range) {
	whole = pieces[0].at
	wanted := whole.Bytes
	for n = 1; n < len(pieces); n++ {
		at := pieces[n].at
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

var errDistant = errors.New("the bytes are not near")

// loadNear loads pieces without a request, or returns errDistant.
func (f *File) loadNear(ctx context.Context, pieces []*piece, whole ahead.Range) error {
	near, ok := f.PageReader().(NearReader)
	if !ok {
		return errDistant
	}
	buffer := bytepool.Get(whole.Bytes)
	defer bytepool.Put(buffer)
	raw := *buffer
	if !near.ReadNear(raw, whole.Offset) {
		return errDistant
	}
	return f.decode(ctx, pieces, whole, func() ([]byte, error) { return raw, nil })
}

// loadDistant loads pieces with one request, or with none if other callers are loading all of them.
func (f *File) loadDistant(ctx context.Context, pieces []*piece, whole ahead.Range) error {
	buffer := bytepool.Get(whole.Bytes)
	defer bytepool.Put(buffer)
	raw := *buffer
	read := sync.OnceValues(func() ([]byte, error) { return raw, readAt(f.PageReader(), raw, whole.Offset) })
	return f.decode(ctx, pieces, whole, read)
}

// decode sets the values of pieces. read returns the bytes of their whole range.
func (f *File) decode(
	ctx context.Context, pieces []*piece, whole ahead.Range, read func() ([]byte, error),
) (err error) {
	for _, p := range pieces {
		keeper := f.Keeper()
		if p.private {
			keeper = keepsNothing{}
		}
		p.value, err = keeper.Keep(ctx, Part{p.kind, p.at.Offset}, func() (any, int64, error) {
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
