package leaf

import (
	"hash/crc32"
	"io"
	"math"
)

// A pageHeader is parquet.thrift's PageHeader of any kind.
type pageHeader struct {
	kind                     PageKind
	size                     int64 // of the header itself
	uncompressed, compressed int64
	crc                      int64
	hasCRC                   bool

	entries            int64
	encoding           Encoding
	defEnc, repEnc     Encoding // version 1 only
	defBytes, repBytes int64    // version 2 only
	compressedValues   bool     // version 2 only

	body []byte // decompressed; nil unless the page was held
}

// headerBytes is how many bytes are read at first to find a page header. Most headers are smaller.
const headerBytes = 256

// maxHeaderBytes is the maximum size of a page header. A header may contain a few values as statistics.
const maxHeaderBytes = 16 << 20

func (w *wire) pageHeader() pageHeader {
	h := pageHeader{entries: -1, compressedValues: true}
	var kind, enc, defEnc, repEnc int64
	found := w.wholeStruct(ThriftStruct, pageFields, func(id int16, t ThriftType) {
		switch id {
		case 1:
			w.intField(t, &kind)
		case 2:
			w.intField(t, &h.uncompressed)
		case 3:
			w.intField(t, &h.compressed)
		case 4:
			w.intField(t, &h.crc)
			h.hasCRC = true
		case 5:
			w.wholeStruct(t, dataPageFields, func(id int16, t ThriftType) {
				switch id {
				case 1:
					w.intField(t, &h.entries)
				case 2:
					w.intField(t, &enc)
				case 3:
					w.intField(t, &defEnc)
				case 4:
					w.intField(t, &repEnc)
				default:
					w.skip(t, 0)
				}
			})
		case 7:
			w.wholeStruct(t, dictionaryPageFields, func(id int16, t ThriftType) {
				switch id {
				case 1:
					w.intField(t, &h.entries)
				case 2:
					w.intField(t, &enc)
				default:
					w.skip(t, 0)
				}
			})
		case 8:
			w.wholeStruct(t, dataPageV2Fields, func(id int16, t ThriftType) {
				switch id {
				case 1:
					w.intField(t, &h.entries)
				case 4:
					w.intField(t, &enc)
				case 5:
					w.intField(t, &h.defBytes)
				case 6:
					w.intField(t, &h.repBytes)
				case 7:
					h.compressedValues = t != ThriftFalse
					w.skip(t, 0)
				default:
					w.skip(t, 0)
				}
			})
		default:
			w.skip(t, 0)
		}
	})
	if kind < 0 || kind > int64(DataPageV2) {
		kind = int64(IndexPage) // a later version's kind, which is skipped
	}
	h.kind = PageKind(kind)
	w.require(&found, fieldsOfKind[h.kind])
	for _, n := range [...]int64{h.uncompressed, h.compressed, h.entries, h.defBytes, h.repBytes} {
		// The format's types hold no larger numbers; sums and products of two numbers fit 64 bits.
		if n > math.MaxInt32 {
			w.fail(corrupt("a page header with the number %d", n))
		}
	}
	for _, e := range []struct {
		from int64
		to   *Encoding
	}{{enc, &h.encoding}, {defEnc, &h.defEnc}, {repEnc, &h.repEnc}} {
		if e.from < 0 || e.from > 255 {
			w.fail(corrupt("encoding %d", e.from))
		}
		*e.to = Encoding(e.from)
	}
	return h
}

// readAhead is the minimum number of bytes to read at once, for chunks with smaller pages.
const readAhead = 256 << 10

// sparseAhead replaces readAhead for a reader of single pages. Reading fewer bytes takes no less time.
const sparseAhead = 2 << 10

// nearAhead is how far a reader of a near file reads past what it needs. That usually includes the next header. Reading
// more would push the page out of the processor's cache, and be wasted at the end of the wanted rows.
const nearAhead = 4 << 10

// A holder is a reader that has parts of the file in memory, such as [ahead.Buffer].
type holder interface {
	// View returns n bytes of the file without copying them, or nil if it doesn't hold them in one part.
	View(offset int64, n int) ([]byte, error)
}

// pages iterates over the pages of a chunk. It reuses its buffers, so its results are valid until the next call.
type pages struct {
	r        io.ReaderAt
	at, end  int64 // start of the next page, and end of the chunk
	codec    Codec
	maxBytes int
	sparse   bool // see Column.Sparse
	near     bool // see File.Near

	ready    map[int64]*readyPage // see File.Hold
	held     holder               // r, if it holds parts of the file in memory
	window   []byte               // bytes of the file, starting at windowAt
	windowAt int64
	body     []byte // decompressed bytes of a page
}

func (p *pages) init(f *File, c *Chunk) {
	p.r = f.r
	p.at = c.Offset
	p.end = c.Offset + c.Bytes
	p.codec = c.codec
	p.maxBytes = f.lim.MaxPageBytes
	p.sparse = false
	p.near = f.Near
	p.window = p.window[:0]
	p.held, _ = f.r.(holder)
	p.ready = f.ready
}

// detach lets go of the file, before the buffers return to their pool.
func (p *pages) detach() {
	p.r = nil
	p.held = nil
	p.ready = nil
}

// bytes returns n bytes of the chunk starting at at, or fewer at its end. If it has to access the file, it reads up to
// ahead bytes.
func (p *pages) bytes(at int64, n, ahead int) ([]byte, error) {
	n = int(min(int64(n), p.end-at))
	if p.sparse {
		ahead = sparseAhead
	} else if p.near {
		ahead = n + nearAhead
	}
	if p.held != nil {
		if b, err := p.held.View(at, n); b != nil || err != nil {
			return b, err
		}
		if first, _ := p.held.View(at, 1); first != nil {
			ahead = 0 // the bytes may be held in several parts, and reading past them would cost a request
		}
	}
	var have []byte // isn't read again: a stream may have dropped it
	if skip := at - p.windowAt; skip >= 0 && skip <= int64(len(p.window)) {
		if have = p.window[skip:]; n <= len(have) {
			return have[:n], nil
		}
	}
	size := int(min(int64(max(n, ahead)), p.end-at))
	p.window = resized(p.window, size)
	kept := copy(p.window, have)
	if err := readAt(p.r, p.window[kept:], at+int64(kept)); err != nil {
		p.window = p.window[:0]
		return nil, err
	}
	p.windowAt = at
	return p.window[:n], nil
}

// resized returns n bytes with arbitrary contents, in the memory of b if it is large enough. New memory has some room
// to spare, because the pages of a chunk differ slightly in size.
func resized(b []byte, n int) []byte {
	if cap(b) < n {
		return make([]byte, n, max(n, n+n/8))
	}
	return b[:n]
}

// header reads the next page header and moves to the page's body. It returns io.EOF at the end of the chunk.
func (p *pages) header(ahead int) (pageHeader, error) {
	if p.at >= p.end {
		return pageHeader{}, io.EOF
	}
	if page := p.ready[p.at]; page != nil && page.header.size+page.header.compressed <= p.end-p.at {
		p.at += page.header.size
		return page.header, nil
	}
	for size := headerBytes; ; size *= 4 {
		b, err := p.bytes(p.at, size, max(size, ahead))
		if err != nil {
			return pageHeader{}, err
		}
		w := wire{buf: b}
		h := w.pageHeader()
		switch {
		case w.err == errShort && len(b) == size && size < maxHeaderBytes:
			continue
		case w.err == errShort:
			return h, corrupt("page header: %v", w.err)
		case w.err != nil:
			return h, w.err
		case h.compressed < 0 || h.compressed > p.end-p.at-int64(w.pos) || h.uncompressed < 0:
			return h, corrupt("a page of %d bytes past the end of its chunk", h.compressed)
		case h.kind != IndexPage && h.entries < 0:
			return h, corrupt("a page without a number of entries")
		case h.kind == DataPageV2 &&
			(h.defBytes < 0 || h.repBytes < 0 || h.defBytes+h.repBytes > min(h.compressed, h.uncompressed)):
			return h, corrupt("levels of %d and %d bytes in a page of %d", h.repBytes, h.defBytes, h.compressed)
		}
		h.size = int64(w.pos)
		p.at += h.size
		return h, nil
	}
}

// skipBody skips the page of h, the last header that was read.
func (p *pages) skipBody(h *pageHeader) { p.at += h.compressed }

// checked returns the page of h, the last header that was read, as the file has it.
func (p *pages) checked(h *pageHeader) ([]byte, error) {
	raw, err := p.bytes(p.at, int(h.compressed), readAhead)
	if err != nil {
		return nil, err
	}
	if h.hasCRC && crc32.ChecksumIEEE(raw) != uint32(h.crc) {
		return nil, corrupt("a page's checksum is wrong")
	}
	return raw, nil
}

// readBody returns the decompressed page of h, the last header that was read: levels, then values.
func (p *pages) readBody(h *pageHeader) ([]byte, error) {
	if h.body != nil {
		p.at += h.compressed
		return h.body, nil
	}
	if size := max(h.compressed, h.uncompressed); size > int64(p.maxBytes) {
		return nil, tooLarge("a page", size, int64(p.maxBytes), maxPageBytes)
	}
	raw, err := p.checked(h)
	if err != nil {
		return nil, err
	}
	p.at += h.compressed
	levels := 0
	c := p.codec
	if h.kind == DataPageV2 {
		levels = int(h.defBytes + h.repBytes)
		if !h.compressedValues {
			c = CodecUncompressed
		}
	}
	if c == CodecUncompressed && h.compressed == h.uncompressed {
		return raw, nil
	}
	p.body = resized(p.body, int(h.uncompressed))
	body := p.body
	copy(body, raw[:levels])
	if len(body) == levels {
		return body, nil // all entries are null; writers compress zero bytes differently
	}
	return body, c.decompress(body[levels:], raw[levels:])
}
