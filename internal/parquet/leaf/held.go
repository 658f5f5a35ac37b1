package leaf

import (
	"bytes"
	"context"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A PageList names pages of a file, which are to be read at once.
type PageList struct {
	pages        []listedPage
	Bytes        int64 // in the file
	Decompressed int64 // an estimate
	// AtOnce is about how many pages the caller requests together, if it has further lists. Many pages share requests.
	AtOnce int
}

type listedPage struct {
	at    ahead.Range
	codec Codec
}

// AddDictionary adds the dictionary of a located chunk, if the pages from a row on need it.
func (l *PageList) AddDictionary(c *Chunk, from int64) {
	if dictionary := c.dictionaryFor(c.pageOf(from)); dictionary.Bytes > 0 {
		l.add(c, dictionary)
	}
}

// Add adds the data pages of a located chunk that have the rows from from to to, and returns their number.
func (l *PageList) Add(c *Chunk, from, to int64) int {
	pages := c.pages[c.pageOf(from) : c.pageOf(to-1)+1]
	for _, p := range pages {
		l.add(c, p.at)
	}
	return len(pages)
}

func (l *PageList) add(c *Chunk, at ahead.Range) {
	l.pages = append(l.pages, listedPage{at, c.codec})
	l.Bytes += at.Bytes
	l.Decompressed += c.decompressed(at.Bytes)
}

// Join adds the pages of another list.
func (l *PageList) Join(other PageList) {
	l.pages = append(l.pages, other.pages...)
	l.Bytes += other.Bytes
	l.Decompressed += other.Decompressed
}

// Reuse says whether pages will be read again, and so whether a [Cache] gets them.
type Reuse int

// The kinds of reuse.
const (
	Perhaps Reuse = iota // the cache decides
	Soon
	Never
)

// A Held is a reader of a file that has some pages in memory: pass it to [File.Through]. It reads other pages from the
// file.
type Held struct {
	*ahead.Partial
	ready   map[int64]*readyPage // by offset
	buffers []*[]byte
}

// Release frees the pages, after their columns have been closed. It does nothing on a nil Held.
func (h *Held) Release() {
	if h == nil {
		return
	}
	for _, b := range h.buffers {
		freelist.PutBytes(b)
	}
	*h = Held{}
}

// HoldRanges reads ranges of the file, all at once. It is for many pages, which stay compressed, and aren't cached.
func (f *File) HoldRanges(ctx context.Context, ranges []ahead.Range) (*Held, error) {
	held := &Held{Partial: ahead.NewPartial(f.r)}
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(ahead.Requests)
	for _, r := range ranges {
		buffer := freelist.GetBytes(r.Bytes)
		held.buffers = append(held.buffers, buffer)
		requests.Go(func() error { return held.LoadInParts(ctx, r.Offset, *buffer) })
	}
	if err := requests.Wait(); err != nil {
		held.Release()
		return nil, err
	}
	return held, nil
}

// Hold reads and decompresses pages, all at once, unless they are cached.
func (f *File) Hold(ctx context.Context, l PageList, reuse Reuse) (*Held, error) {
	parts := make([]partRead, len(l.pages))
	for i, p := range l.pages {
		decode := func(raw []byte) (any, int64, error) {
			page := f.decompress(raw, p.codec, parts[i].uncached)
			return page, int64(cap(page.header.body)), nil
		}
		parts[i] = partRead{kind: PagePart, at: p.at, decode: decode}
	}
	if err := f.load(ctx, parts, loadOptions{gap: partGap, reuse: reuse, atOnce: l.AtOnce}); err != nil {
		return nil, err
	}
	held := &Held{Partial: ahead.NewPartial(f.PageReader()), ready: make(map[int64]*readyPage, len(parts))}
	for _, p := range parts {
		page := p.value.(*readyPage)
		if page.header.body != nil {
			held.ready[p.at.Offset] = page
		}
		if page.buffer != nil {
			held.buffers = append(held.buffers, page.buffer)
		}
	}
	return held, nil
}

// A readyPage has been read, checked and decompressed.
type readyPage struct {
	header pageHeader // with the body
	buffer *[]byte    // has the body of a page that isn't cached; nil for others
}

// decompress returns the page with which raw begins. After an error it has no body. The index may be wrong about where
// a page is, so the error is left to a column, which reads the page again and can tell whose fault it is.
func (f *File) decompress(raw []byte, codec Codec, uncached bool) *readyPage {
	p := pages{held: heldBytes(raw), end: int64(len(raw)), codec: codec, maxBytes: f.lim.MaxPageBytes}
	h, err := p.header(0)
	if err != nil || h.kind == IndexPage || h.compressed == 0 {
		return &readyPage{}
	}
	page := &readyPage{header: h}
	switch {
	case h.uncompressed > int64(p.maxBytes):
	case uncached:
		page.buffer = freelist.GetBytes(h.uncompressed + zstdSlack)
		p.body = (*page.buffer)[:0]
	default:
		p.body = make([]byte, 0, h.uncompressed+zstdSlack)
	}
	body, err := p.readBody(&h)
	if err != nil {
		return &readyPage{}
	}
	if len(p.body) == 0 { // the page wasn't compressed, so the body is a part of raw
		body = append(p.body, body...)
	}
	page.header.body = body
	return page
}

// heldBytes are all the bytes that their reader may ask for.
type heldBytes []byte

func (b heldBytes) View(offset int64, n int) ([]byte, error) {
	if offset+int64(n) > int64(len(b)) {
		return nil, io.ErrUnexpectedEOF
	}
	return b[offset : offset+int64(n)], nil
}

// LocateAll is like [File.Locate] for many chunks. It requests all indexes at once.
func (f *File) LocateAll(ctx context.Context, chunks []*Chunk) error {
	_, err := f.loadIndexes(ctx, chunks, 0)
	return err
}

// PagesOfAll is like [File.Pages] for many chunks. It requests all indexes at once. It also locates the chunks,
// and in the same round trip some others.
func (f *File) PagesOfAll(ctx context.Context, chunks, others []*Chunk) ([][]Page, error) {
	bounds, err := f.loadIndexes(ctx, slices.Concat(chunks, others), len(chunks))
	if err != nil {
		return nil, err
	}
	all := make([][]Page, len(chunks))
	for i, c := range chunks {
		all[i] = f.describe(c, c.pages, bounds[i])
	}
	return all, nil
}

// loadIndexes locates chunks. It returns the column indexes of the first ones; nil for those that have none.
func (f *File) loadIndexes(ctx context.Context, chunks []*Chunk, withBounds int) (bounds [][]byte, err error) {
	var parts []partRead
	var owners []int
	groups := map[int]bool{}
	for i, c := range chunks {
		if !f.canLocate(c) {
			continue
		}
		if i >= withBounds && (c.Located() || f.Recall(c)) {
			continue
		}
		groups[c.Group] = true
		locate := func(raw []byte) (any, int64, error) {
			pages := f.parseLocations(c, raw)
			return pages, int64(cap(pages)) * locationBytes, nil
		}
		parts = append(parts, partRead{kind: locationsPart, at: c.offsetIndex.Range(), decode: locate})
		owners = append(owners, i)
		if i < withBounds && c.Node.Rep == 0 && f.hasSection(c.columnIndex) {
			clone := func(raw []byte) (any, int64, error) { return bytes.Clone(raw), int64(len(raw)), nil }
			parts = append(parts, partRead{kind: boundsPart, at: c.columnIndex.Range(), decode: clone})
			owners = append(owners, i)
		}
	}
	gap := int64(partGap)
	if len(groups) > max(1, len(f.groups)/2) {
		gap = indexGap
	}
	if err := f.load(ctx, parts, loadOptions{gap: gap, reuse: Soon}); err != nil {
		return nil, err
	}
	bounds = make([][]byte, len(chunks))
	for i, p := range parts {
		switch c := chunks[owners[i]]; value := p.value.(type) {
		case []location:
			c.pages = f.fitting(c, value)
			f.located.Store(p.at.Offset, p.value) // the cache may have no room
		case []byte:
			bounds[owners[i]] = value
		}
	}
	return bounds, nil
}
