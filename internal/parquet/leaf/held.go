package leaf

import (
	"bytes"
	"context"
	"io"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A PageList names pages of a file, which are to be read at once.
type PageList struct {
	pages []listedPage
	Bytes int64 // in the file
}

type listedPage struct {
	at    ahead.Range
	codec Codec
}

// Add adds the pages of a located chunk that have the rows from from to to, and its dictionary if they need it.
func (l *PageList) Add(c *Chunk, from, to int64) {
	first := c.pageOf(from)
	if dictionary := c.dictionaryFor(first); dictionary.Bytes > 0 && !c.listed {
		c.listed = true
		l.add(listedPage{dictionary, c.codec})
	}
	for _, p := range c.pages[first : c.pageOf(to-1)+1] {
		l.add(listedPage{p.at, c.codec})
	}
}

func (l *PageList) add(p listedPage) {
	l.pages = append(l.pages, p)
	l.Bytes += p.at.Bytes
}

// Join adds the pages of another list.
func (l *PageList) Join(other PageList) {
	l.pages = append(l.pages, other.pages...)
	l.Bytes += other.Bytes
}

// expansion is how many times larger pages are when they are decompressed, roughly.
const expansion = 3

// Hold reads and decompresses pages, all at once. It returns the same file, whose columns find these pages in memory
// until the caller has closed them, and calls release. They read other pages as usual.
func (f *File) Hold(ctx context.Context, l PageList) (held *File, release func(), err error) {
	unreserve, err := f.Keeper().Reserve(ctx, expansion*l.Bytes)
	if err != nil {
		return nil, nil, err
	}
	pieces := make([]piece, len(l.pages))
	for i, p := range l.pages {
		decode := func(raw []byte) (any, int64, error) {
			page := f.decompress(raw, p.codec, pieces[i].private)
			return page, int64(cap(page.header.body)), nil
		}
		pieces[i] = piece{kind: PagePart, at: p.at, decode: decode}
	}
	release = func() {
		for _, p := range pieces {
			if page, ok := p.value.(*readyPage); ok && page.buffer != nil {
				freeBuffer(page.buffer)
			}
		}
		unreserve()
	}
	if err := f.load(ctx, pieces); err != nil {
		release()
		return nil, nil, err
	}
	held = f.Through(f.r)
	held.ready = make(map[int64]*readyPage, len(pieces))
	for _, p := range pieces {
		if page := p.value.(*readyPage); page.header.body != nil {
			held.ready[p.at.Offset] = page
		}
	}
	return held, release, nil
}

// A readyPage has been read, checked and decompressed.
type readyPage struct {
	header      pageHeader // with the body
	headerBytes int64
	buffer      *[]byte // has the body of a page that isn't kept; nil for others
}

// decompress returns the page with which raw begins. After an error it has no body. The index may be wrong about where
// a page is, so the error is left to a column, which reads the page again and can tell whose fault it is.
func (f *File) decompress(raw []byte, codec Codec, private bool) *readyPage {
	p := pages{held: heldBytes(raw), end: int64(len(raw)), codec: codec, maxBytes: f.lim.MaxPageBytes}
	h, err := p.header(0)
	if err != nil || h.kind == IndexPage || h.compressed == 0 {
		return &readyPage{}
	}
	page := &readyPage{header: h, headerBytes: p.at}
	switch {
	case h.uncompressed > int64(p.maxBytes):
	case private:
		page.buffer = newBuffer(h.uncompressed + zstdSlack)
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
	var pieces []piece
	var owners []int
	for i, c := range chunks {
		if !f.canLocate(c) {
			continue
		}
		locate := func(raw []byte) (any, int64, error) {
			pages := f.parseLocations(c, raw)
			return pages, int64(cap(pages)) * locationBytes, nil
		}
		pieces = append(pieces, piece{kind: locationsPart, at: c.offsetIndex.Range(), decode: locate})
		owners = append(owners, i)
		if i < withBounds && c.Node.Rep == 0 && f.hasSection(c.columnIndex) {
			clone := func(raw []byte) (any, int64, error) { return bytes.Clone(raw), int64(len(raw)), nil }
			pieces = append(pieces, piece{kind: boundsPart, at: c.columnIndex.Range(), decode: clone})
			owners = append(owners, i)
		}
	}
	if err := f.load(ctx, pieces); err != nil {
		return nil, err
	}
	bounds = make([][]byte, len(chunks))
	for i, p := range pieces {
		switch c := chunks[owners[i]]; value := p.value.(type) {
		case []location:
			c.pages = f.fitting(c, value)
		case []byte:
			bounds[owners[i]] = value
		}
	}
	return bounds, nil
}
