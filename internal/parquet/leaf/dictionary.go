package leaf

import (
	"cmp"
	"encoding/binary"
)

// Writers stop using a dictionary once it is as large as a page, which happens early for paths and statistics. Pages of
// indexes are small. So one large buffer holds the dictionary first, and the plain pages afterwards.

// A dictionary has the values that the pages of a chunk refer to by index.
type dictionary struct {
	status dictionaryStatus
	header pageHeader
	bodyAt int64 // in the file

	entries int
	data    []byte   // the values without their lengths, with shortBytes of spare capacity
	offsets []uint32 // of byte arrays in data; there is one more than entries
	longest int      // length of the longest byte array
}

type dictionaryStatus uint8

const (
	dictionaryUnread  dictionaryStatus = iota
	dictionaryDropped                  // a page without indexes has taken its buffer
	dictionaryLoaded
	dictionaryPinned // loaded until the column is closed
)

func (d *dictionary) usable() bool { return d.status >= dictionaryLoaded }

// prepareDictionary loads the dictionary if a data page needs it. Otherwise it drops one that isn't pinned.
func (c *Column) prepareDictionary(h *pageHeader) error {
	if h.encoding != EncodingPlainDictionary && h.encoding != EncodingRLEDictionary {
		if c.dict.status == dictionaryLoaded {
			c.dropDictionary()
		}
		return nil
	}
	if c.dict.usable() || c.form == Levels {
		return nil
	}
	body := c.pages.at
	defer func() { c.pages.at = body }()
	if c.dict.status == dictionaryDropped { // pinning keeps alternating pages from taking quadratic time
		return c.readDictionary(dictionaryPinned)
	}
	return c.loadSkippedDictionary()
}

// loadSkippedDictionary reads the dictionary if jump has skipped it.
func (c *Column) loadSkippedDictionary() error {
	if c.chunk.pages == nil || c.chunk.pages[0].at.Offset == c.chunk.Offset {
		return nil
	}
	c.pages.at = c.chunk.Offset
	h, err := c.pages.header(readAhead)
	if err != nil || h.kind != DictionaryPage {
		return err
	}
	return c.loadDictionary(&h)
}

// loadDictionary reads the page of h, the last header that was read, as the dictionary.
func (c *Column) loadDictionary(h *pageHeader) error {
	if c.dict.status != dictionaryUnread {
		return corrupt("two dictionaries")
	}
	if h.encoding != EncodingPlain && h.encoding != EncodingPlainDictionary {
		return unsupported("dictionary in encoding %d", h.encoding)
	}
	c.dict.header = *h
	c.dict.bodyAt = c.pages.at
	if c.form == Codes { // they outlast their pages
		return c.readDictionary(dictionaryPinned)
	}
	return c.readDictionary(dictionaryLoaded)
}

// readDictionary decodes the dictionary in the buffer into which its page is decompressed, and keeps that buffer.
func (c *Column) readDictionary(status dictionaryStatus) error {
	c.pages.at = c.dict.bodyAt
	body, err := c.readBody(&c.dict.header)
	if err != nil {
		return err
	}
	c.dict.data, c.pages.body = c.pages.body, c.dict.data
	if err := c.dict.decode(body, c.chunk.Node.fixedWidth()); err != nil {
		return err
	}
	c.dict.status = status
	return nil
}

// dropDictionary gives the dictionary's buffer back to the pages.
func (s *state) dropDictionary() {
	if s.dict.usable() {
		s.dict.data, s.pages.body = s.pages.body, s.dict.data
		s.dict.status = dictionaryDropped
	}
}

// decode reads the values of a page. Their width is 0 for byte arrays. body may share its memory with d.data, because
// no value moves toward the end.
func (d *dictionary) decode(body []byte, width int) error {
	if d.header.entries*int64(cmp.Or(width, lengthBytes)) > int64(len(body)) {
		return corrupt("a dictionary of %d values in %d bytes", d.header.entries, len(body))
	}
	d.entries = int(d.header.entries)
	d.data = resized(d.data, len(body)+shortBytes)[:0]
	if width > 0 {
		d.data = append(d.data, body[:d.entries*width]...)
		return nil
	}
	d.offsets = grown(d.offsets[:0], d.entries+1)
	d.offsets[0] = 0
	data, ends := d.data[:len(body)], d.offsets[1:]
	size, longest := 0, 0
	for i := range ends {
		if !hasByteArray(body) {
			_, _, err := byteArray(body)
			return err
		}
		length := int(binary.LittleEndian.Uint32(body))
		size += copy(data[size:], body[lengthBytes:lengthBytes+length])
		body = body[lengthBytes+length:]
		ends[i] = uint32(size)
		longest = max(longest, length)
	}
	d.data = data[:size]
	d.longest = longest
	return nil
}

// DictionaryReach returns the size of a located chunk's dictionary in the file, and how many rows the footer expects to
// use it. These are the first ones.
func (c *Chunk) DictionaryReach() (bytes, rows int64) {
	if len(c.pages) == 0 || c.indexed <= 0 {
		return 0, 0
	}
	last := &c.pages[min(int64(c.indexed), int64(len(c.pages)))-1]
	return c.pages[0].at.Offset - c.Offset, last.First + last.Rows
}
