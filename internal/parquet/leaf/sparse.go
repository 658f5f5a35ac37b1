package leaf

import (
	"encoding/binary"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/snappy"
)

// Most writers put a megabyte into a page of strings, and a reader of one row needs half of that on average. So a
// sparse column estimates where its last row in a page ends, and decodes only the page's front. If that turns out too
// short, it loads the whole page.

// Sparse announces that the caller reads only the given rows, which ascend. It only affects speed.
func (c *Column) Sparse(rows []int64) {
	c.pages.sparse = true
	c.wanted = rows
}

// A front describes the current page if only its first bytes are decoded.
type front struct {
	header   pageHeader
	bodyAt   int64 // in the file
	from, to int64 // the entries whose values are certainly there
}

// readFront is like [pages.readBody], but may stop after the wanted rows. Then it sets c.front.
func (c *Column) readFront(h *pageHeader) ([]byte, error) {
	c.front = nil
	size := c.frontBytes(h)
	if size >= h.uncompressed {
		return c.pages.readBody(h)
	}
	body, err := c.pages.front(h, int(size))
	if err != nil {
		return nil, err
	}
	_, values, err := levelsV1(h.defEnc, c.chunk.Node.Def, body)
	if body == nil || err != nil {
		return c.pages.readBody(h)
	}
	c.front = &front{header: *h, bodyAt: c.pages.at, from: c.done, to: c.done + wholeByteArrays(values)}
	c.pages.skipBody(h)
	return body, nil
}

// frontBytes estimates how much of the next page the wanted rows need.
func (c *Column) frontBytes(h *pageHeader) int64 {
	const (
		spareShare = 64 // values differ in length
		spareBytes = 256
	)
	node := c.chunk.Node
	plainStrings := node.Physical == ByteArray && node.Rep == 0 && h.kind == DataPage && h.encoding == EncodingPlain
	after, _ := slices.BinarySearch(c.wanted, c.done+h.entries)
	if !plainStrings || after == 0 || c.wanted[after-1] < c.done {
		return h.uncompressed
	}
	entries := c.wanted[after-1] + 1 - c.done
	return h.uncompressed*entries/h.entries + h.uncompressed/spareShare + spareBytes
}

// wholeByteArrays counts the PLAIN byte arrays that end within b.
func wholeByteArrays(b []byte) (n int64) {
	for hasByteArray(b) {
		b = b[4+binary.LittleEndian.Uint32(b):]
		n++
	}
	return n
}

// withinFront returns how many of the next n entries are decoded. If there are none, it loads the whole page.
func (c *Column) withinFront(n int) (int, error) {
	f := c.front
	if c.done < f.to || n == 0 {
		return int(min(int64(n), max(0, f.to-c.done))), nil
	}
	consumed := c.done - f.from
	c.wanted = nil // the estimate doesn't suit this column
	c.pages.at = f.bodyAt
	c.done = f.from
	if err := c.load(&f.header); err != nil {
		return 0, err
	}
	return n, c.Skip(consumed)
}

// front returns the first bytes of a version 1 page, without moving on. It returns nil if only readBody can decode the
// page, or say what is wrong with it.
func (p *pages) front(h *pageHeader, size int) ([]byte, error) {
	switch {
	case h.body != nil || max(h.compressed, h.uncompressed) > int64(p.maxBytes):
	case p.codec == CodecUncompressed && h.compressed == h.uncompressed && !h.hasCRC:
		return p.bytes(p.at, size, 0)
	case p.codec == CodecSnappy:
		raw, err := p.checked(h)
		if err != nil {
			return nil, err
		}
		p.body = resized(p.body, int(h.uncompressed))
		if snappy.DecodeFront(p.body, raw, size) == nil {
			return p.body[:size], nil
		}
	}
	return nil, nil
}
