package leaf

import (
	"fmt"
	"io"
)

// This file makes the next page of a chunk the current page of its column.

// checkIndex returns an error unless the page index, if the chunk has one, is right about the current page, whose
// header begins at the given offset.
func (c *Column) checkIndex(h *pageHeader, at int64) error {
	pages := c.chunk.known()
	if pages == nil || h.kind != DataPage && h.kind != DataPageV2 || h.entries == 0 {
		return nil
	}
	flat := c.chunk.Node.Rep == 0 // the rows of other pages are left to checkRows
	row := c.Begun()
	p := &pages[pageOf(pages, row)]
	inPlace := p.at.Offset == at && p.at.Bytes == c.pages.at-at+h.compressed
	if !inPlace || p.First != row || flat && p.Rows != h.entries {
		return fmt.Errorf("%w: it differs from the page at byte %d", ErrIndex, at)
	}
	return nil
}

// needEntries reads pages until the current one has an entry left, or the chunk ends.
func (c *Column) needEntries() error {
	for c.left == 0 && c.done < c.chunk.Entries {
		if err := c.nextPage(); err != nil {
			return err
		}
	}
	return nil
}

// nextPage reads the next page. The caller repeats this until a page has data.
func (c *Column) nextPage() error {
	h, err := c.header(readAhead)
	if err != nil {
		return err
	}
	return c.load(&h)
}

func (c *Column) header(ahead int) (pageHeader, error) {
	at := c.pages.at
	h, err := c.pages.header(ahead)
	switch {
	case err == io.EOF:
		return h, corrupt("the pages end after %d entries of %d", c.done, c.chunk.Entries)
	case err != nil:
		return h, err
	case (h.kind == DataPage || h.kind == DataPageV2) && h.entries > c.chunk.Entries-c.done:
		return h, corrupt("a page of %d entries, after %d entries of %d", h.entries, c.done, c.chunk.Entries)
	}
	return h, c.checkIndex(&h, at)
}

// load makes the page of h, the last header that was read, the current page.
func (c *Column) load(h *pageHeader) error {
	if h.kind == IndexPage || h.kind == DictionaryPage && c.form == Levels {
		c.pages.skipBody(h)
		return nil
	}
	if h.kind == DictionaryPage {
		return c.loadDictionary(h)
	}
	if err := c.prepareDictionary(h); err != nil {
		return err
	}
	body, err := c.readBody(h)
	if err != nil {
		return err
	}
	node := c.chunk.Node
	if h.kind == DataPage {
		if c.reps, body, err = levelsV1(h.repEnc, node.Rep, body); err == nil {
			c.defs, body, err = levelsV1(h.defEnc, node.Def, body)
		}
		if err != nil {
			return err
		}
	} else {
		c.reps = newHybrid(body[:h.repBytes], bitWidth(node.Rep))
		body = body[h.repBytes:]
		c.defs = newHybrid(body[:h.defBytes], bitWidth(node.Def))
		body = body[h.defBytes:]
	}
	c.left = int(h.entries)
	c.indexed = false
	c.values = body
	c.bit = 0
	c.prefixed = nil
	if c.chunk.pagedRows() {
		if err := c.checkRows(); err != nil {
			return err
		}
	}
	if c.form != Levels {
		c.valuesErr = c.loadValues(h.encoding, body)
	}
	return nil
}

// readBody returns the decompressed page of h, and counts its bytes.
func (c *Column) readBody(h *pageHeader) ([]byte, error) {
	c.bytes += h.size + h.compressed
	return c.pages.readBody(h)
}

// loadValues prepares reading the values of the current page, which follow its levels.
func (c *Column) loadValues(e Encoding, body []byte) (err error) {
	node := c.chunk.Node
	switch {
	case e == EncodingPlain:
	case e == EncodingPlainDictionary || e == EncodingRLEDictionary:
		c.indexed = true
		c.indexes = hybrid{}
		switch {
		case len(body) == 0:
			return corrupt("a page's values end early")
		case !c.dict.usable():
			return corrupt("indexes without a dictionary")
		case body[0] > 32:
			return corrupt("indexes of %d bits", body[0])
		}
		c.indexes = newHybrid(body[1:], uint(body[0]))
	case e == EncodingDeltaByteArray && (node.Physical == ByteArray || node.Physical == FixedLenByteArray):
		c.values = nil
		c.prefixed, err = newPrefixed(body, c.lim.MaxPageBytes)
	default:
		c.values, err = plainify(e, node, body, c.lim.MaxPageBytes)
	}
	return err
}

// levelsV1 splits the levels of one kind off the body of a version 1 page.
func levelsV1(e Encoding, most uint8, body []byte) (hybrid, []byte, error) {
	if most == 0 || len(body) == 0 { // a page without entries needs no levels
		return hybrid{}, body, nil
	}
	if e != EncodingRLE {
		return hybrid{}, nil, unsupported("levels in encoding %d", e)
	}
	levels, rest, err := byteArray(body)
	return newHybrid(levels, bitWidth(most)), rest, err
}
