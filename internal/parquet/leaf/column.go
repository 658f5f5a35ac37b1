package leaf

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// A Column reads the entries of a chunk in order. It is not safe for concurrent use. The caller closes it.
type Column struct {
	chunk  Chunk
	mem    memory.Allocator
	lim    Limits
	*state // nil after Close

	levels bool // only levels are read, not values; see File.Levels

	// NarrowDecimals makes ReadSlots return decimals as Decimal64 if all of an array fit 64 bits.
	NarrowDecimals bool

	distinct arrow.Array // the dictionary, once ReadEncoded has needed it

	done int64 // number of entries that were read or skipped

	// For repeated leaves.
	begun  int64 // number of rows that begin among those entries
	jumped bool  // SkipTo has skipped pages, whose entries done lacks until the last page is read
}

// state holds the buffers that columns reuse.
type state struct {
	pages pages

	// The current data page.
	left       int // entries not yet read
	defs, reps hybrid
	indexed    bool   // the values are indexes into the dictionary
	indexes    hybrid // valid if indexed
	values     []byte // in PLAIN encoding, if not indexed
	bit        int    // position of the next boolean in values

	prefixed *prefixed // refills values; nil unless the encoding is DELTA_BYTE_ARRAY
	// valuesErr is the error for reading a value. A page of only NULLs is valid, whatever follows its levels.
	valuesErr error

	dict dictionary

	scratch     []uint32 // buffer for indexes, counts or offsets
	levelBuffer []uint8  // for ReadCodes and LendRows
	places      []int32  // for LendRows

	// Codes has what [Column.ReadCodes] has read. Callers may overwrite and shorten it.
	Codes []uint32
}

// Column returns a reader for a chunk. It allocates arrays from mem.
func (f *File) Column(c Chunk, mem memory.Allocator) *Column {
	s := c.getState()
	s.pages.init(f, &c)
	s.left = 0
	s.dict.status = dictionaryUnread
	s.Codes = s.Codes[:0]
	return &Column{chunk: c, mem: mem, lim: f.lim, state: s}
}

// Levels returns a reader that only determines which entries have a value. Read it with ReadPresence. If the chunk
// holds byte arrays, Lend returns entries with levels but without values.
func (f *File) Levels(c Chunk) *Column {
	levels := f.Column(c, nil)
	levels.levels = true
	return levels
}

// Close releases the column's buffers. Arrays that were read remain valid.
func (c *Column) Close() {
	if c.distinct != nil {
		c.distinct.Release()
		c.distinct = nil
	}
	if s := c.state; s != nil {
		c.state = nil
		s.dropDictionary()
		s.dict.header = pageHeader{}
		s.pages.r = nil
		s.pages.held = nil
		s.pages.ready = nil
		s.values = nil
		s.prefixed = nil
		s.defs = hybrid{}
		s.reps = hybrid{}
		s.indexes = hybrid{}
		c.chunk.putState(s)
	}
}

// Done returns the number of entries that were read or skipped. After [Column.SkipTo] on a repeated leaf, it may be too
// low until the last page is read.
func (c *Column) Done() int64 { return c.done }

// Entries are consecutive entries of a leaf column. A flat leaf has one per row. Only entries with the leaf's maximum
// definition level have a value. Values are stored densely.
type Entries struct {
	Len  int
	Def  []uint8 // definition levels; empty if all have the maximum
	Rep  []uint8 // repetition levels; empty if the leaf has no repeated ancestor
	Rows []int64 // the row of each entry; only LendRows sets them, and callers must not change them
	node *Node
	n    int            // number of values
	buf  *memory.Buffer // values of fixed width, little-endian; a boolean takes one byte

	offsets *memory.Buffer // offsets of byte arrays in buf: n+1 int32
	size    int            // total size of the byte arrays in buf

	ownRows []int64 // buffer for Rows, if a row has several entries

	lends bool // byte arrays are in views instead of buf, see Column.Lend
	views [][]byte

	codes []uint32 // if not nil, it gets the indexes into the dictionary instead of values; see Column.ReadCodes
}

// Release frees the values.
func (e *Entries) Release() {
	e.views = nil
	for _, b := range []**memory.Buffer{&e.buf, &e.offsets} {
		if *b != nil {
			(*b).Release()
			*b = nil
		}
	}
}

// reset prepares e for up to n entries of a leaf. It reuses the memory of e.
func (e *Entries) reset(node *Node, n int, mem memory.Allocator) {
	e.node = node
	e.Len = 0
	e.n = 0
	e.size = 0
	e.Def, e.Rep = e.Def[:0], e.Rep[:0]
	e.Rows = nil
	e.views = e.views[:0]
	if e.lends {
		return
	}
	if e.buf == nil && node.Physical < ByteArray {
		e.buf = memory.NewResizableBuffer(reused(mem))
	} else if e.buf == nil {
		e.buf = memory.NewResizableBuffer(mem)
	}
	if node.Physical != ByteArray {
		e.buf.Resize(n * node.fixedWidth())
		return
	}
	if e.offsets == nil {
		e.offsets = memory.NewResizableBuffer(reused(mem))
	}
	e.offsets.Resize((n + 1) * arrow.Int32SizeBytes)
	arrow.Int32Traits.CastFromBytes(e.offsets.Bytes())[0] = 0
}

// Values returns the number of values.
func (e *Entries) Values() int { return e.n }

// Bytes returns value i of a ByteArray or FixedLenByteArray. The result is valid as long as e is.
func (e *Entries) Bytes(i int) []byte {
	if e.lends {
		return e.views[i]
	}
	return e.copiedBytes(i)
}

// copiedBytes is the rest of Bytes, which is inlined.
func (e *Entries) copiedBytes(i int) []byte {
	if e.node.Physical != ByteArray {
		w := e.node.fixedWidth()
		return e.buf.Bytes()[i*w : (i+1)*w]
	}
	offsets := arrow.Int32Traits.CastFromBytes(e.offsets.Bytes())
	return e.buf.Bytes()[offsets[i]:offsets[i+1]]
}

// Bits returns value i of a type of one, four or eight bytes. Integers are sign-extended.
func (e *Entries) Bits(i int) int64 {
	switch b := e.buf.Bytes(); e.node.Physical {
	case Boolean:
		return int64(b[i])
	case Int32, Float:
		return int64(int32(binary.LittleEndian.Uint32(b[4*i:])))
	default:
		return int64(binary.LittleEndian.Uint64(b[8*i:]))
	}
}

// Read reads the next n entries into e and reuses the memory of e. It reads fewer entries at the end of the chunk, and
// if the values get large; see Limits.RunBytes. It reads none only at the end of the chunk. If the chunk is repeated
// and located, it stops at the end of a page, because the caller can't know how many entries its rows have.
func (c *Column) Read(e *Entries, n int) error {
	node := c.chunk.Node
	if c.chunk.pagedRows() {
		if err := c.needEntries(); err != nil {
			return err
		}
		n = min(n, c.left)
	}
	n = c.fitRun(int(min(int64(n), c.chunk.Entries-c.done)))
	e.lends = false
	e.reset(node, n, c.mem)
	for e.Len < n && (e.Len == 0 || e.size < c.lim.RunBytes) {
		if c.left == 0 {
			if err := c.nextPage(); err != nil {
				return err
			}
			continue
		}
		k := min(n-e.Len, c.left)
		if node.Physical == ByteArray && c.indexed {
			k = min(k, max(1, (c.lim.RunBytes-e.size)/max(1, c.dict.longest)))
		}
		if err := c.readInPage(e, k); err != nil {
			return err
		}
	}
	return nil
}

// fitRun returns how many of n entries may be read at once, if their values have a fixed width.
func (c *Column) fitRun(n int) int {
	if w := c.chunk.Node.fixedWidth(); w > 16 {
		return min(n, max(1, c.lim.RunBytes/w))
	}
	return n
}

// Lend is like Read but doesn't copy byte arrays. They refer to the current page, and e ends with that page or
// earlier. The entries are valid until the next call of a method of c.
func (c *Column) Lend(e *Entries, n int) error {
	if err := c.needEntries(); err != nil {
		return err
	}
	if c.chunk.Node.Physical != ByteArray {
		return c.Read(e, min(n, c.left))
	}
	n, err := c.prepareValues(min(n, c.left))
	if err != nil {
		return err
	}
	e.lends = true
	e.reset(c.chunk.Node, n, c.mem)
	for e.Len < n {
		if err := c.readInPage(e, n-e.Len); err != nil {
			return err
		}
	}
	return nil
}

// readInPage appends at least one and up to k entries of the current page.
func (c *Column) readInPage(e *Entries, k int) error {
	k, err := c.prepareValues(k)
	if err != nil {
		return err
	}
	values, err := c.readLevels(e, k)
	if err != nil {
		return err
	}
	if err := c.readValues(e, values); err != nil {
		return err
	}
	e.Len += k
	c.left -= k
	c.done += int64(k)
	return nil
}

// readLevels appends the levels of the page's next n entries, and returns how many have a value.
func (c *Column) readLevels(e *Entries, n int) (values int, err error) {
	node := c.chunk.Node
	values, err = c.readDefinitions(e, n)
	if err != nil || node.Rep == 0 {
		return values, err
	}
	e.Rep = grown(e.Rep, n)
	reps := e.Rep[e.Len:]
	if err := c.reps.levels(reps); err != nil {
		return 0, err
	}
	c.begun += int64(bytes.Count(reps, []byte{0}))
	return values, checkLevels("repetition", reps, node.Rep)
}

// grown returns s with n more elements, whose values are arbitrary.
func grown[T any](s []T, n int) []T {
	if len(s)+n <= cap(s) {
		return s[:len(s)+n]
	}
	return append(s, make([]T, n)...)
}

func fill(s []uint8, v uint8) { repeat(s, []byte{v}) }

// beginValues precedes the reading or skipping of n values of the current page, which are at least one.
func (c *Column) beginValues(n int) error {
	if c.prefixed != nil {
		c.prefixed.unread -= n
	}
	return c.valuesErr
}

// readValues appends n values of the current page.
func (c *Column) readValues(e *Entries, n int) error {
	if n == 0 || c.levels {
		return nil
	}
	if err := c.beginValues(n); err != nil {
		return err
	}
	if e.codes != nil {
		return c.readCodes(e, n)
	}
	node := c.chunk.Node
	if node.Physical == ByteArray {
		return c.readByteArrays(e, n)
	}
	w := node.fixedWidth()
	dst := e.buf.Bytes()[e.n*w : (e.n+n)*w]
	e.n += n
	switch {
	case c.indexed:
		for len(dst) > 0 { // a repeated value needs only one index lookup
			same, x, err := c.indexes.repeats(len(dst) / w)
			if err != nil {
				return err
			}
			if same == 0 {
				break
			}
			if int64(x) >= int64(c.dict.entries) {
				return corrupt("index %d into a dictionary of %d", x, c.dict.entries)
			}
			repeat(dst[:same*w], c.dict.data[int(x)*w:int(x+1)*w])
			dst = dst[same*w:]
		}
		if len(dst) == 0 {
			return nil
		}
		indexes, err := c.readIndexes(len(dst) / w)
		if err != nil {
			return err
		}
		c.gatherFixed(dst, indexes)
	case node.Physical == Boolean:
		if c.bit+n > len(c.values)*8 {
			return corrupt("a page of booleans ends early")
		}
		unpack(dst, c.values, c.bit, 1)
		c.bit += n
	default:
		if len(dst) > len(c.values) {
			return corrupt("a page's values end early")
		}
		copy(dst, c.values)
		c.values = c.values[len(dst):]
	}
	return nil
}

// gatherFixed copies values of the dictionary.
func (c *Column) gatherFixed(dst []byte, indexes []uint32) {
	switch w := c.chunk.Node.fixedWidth(); w {
	case 4:
		gather(arrow.Uint32Traits.CastFromBytes(dst), arrow.Uint32Traits.CastFromBytes(c.dict.data), indexes)
	case 8:
		gather(arrow.Uint64Traits.CastFromBytes(dst), arrow.Uint64Traits.CastFromBytes(c.dict.data), indexes)
	case 16:
		gather(arrow.GetData[decimal128.Num](dst), arrow.GetData[decimal128.Num](c.dict.data), indexes)
	case int96Bytes:
		gather(fixedSize[int96](dst), fixedSize[int96](c.dict.data), indexes)
	default:
		data := c.dict.data[:len(c.dict.data)+shortBytes]
		for i, x := range indexes {
			to := dst[i*w:]
			if w <= 16 && i+16 < len(indexes) { // as in copyShort
				*(*[16]byte)(to) = [16]byte(data[int(x)*w:])
			} else {
				copy(to[:w], data[int(x)*w:])
			}
		}
	}
}

// repeat fills dst with copies of v.
func repeat(dst, v []byte) {
	for n := copy(dst, v); n < len(dst); n *= 2 {
		copy(dst[n:], dst[:n])
	}
}

// gather looks up indexes. Inlined, it would run out of registers.
//
//go:noinline
func gather[T any](dst, dict []T, indexes []uint32) {
	dst = dst[:len(indexes)]
	for i, x := range indexes {
		dst[i] = dict[x]
	}
}

// readIndexes reads n indexes and checks that the dictionary has an entry for each.
func (c *Column) readIndexes(n int) ([]uint32, error) {
	if cap(c.scratch) < n {
		c.scratch = make([]uint32, n)
	}
	return c.scratch[:n], c.decodeIndexes(c.scratch[:n])
}

func (c *Column) decodeIndexes(indexes []uint32) error {
	if err := decodeHybrid(&c.indexes, indexes); err != nil {
		return err
	}
	if !allBelow(indexes, uint32(c.dict.entries)) {
		return corrupt("index %d into a dictionary of %d", slices.Max(indexes), c.dict.entries)
	}
	return nil
}

// allBelow reports whether all numbers are less than a limit.
func allBelow(numbers []uint32, limit uint32) bool {
	below, rest := checkMany(numbers, limit)
	return below && (len(rest) == 0 || slices.Max(rest) < limit)
}

func (c *Column) readByteArrays(e *Entries, n int) error {
	if e.lends {
		return c.lendByteArrays(e, n)
	}
	if !c.indexed {
		return c.copyPlain(e, n)
	}
	indexes, err := c.readIndexes(n)
	if err != nil {
		return err
	}
	return c.copyIndexed(e, indexes)
}

func (c *Column) lendByteArrays(e *Entries, n int) error {
	e.n += n
	if c.indexed {
		indexes, err := c.readIndexes(n)
		if err != nil {
			return err
		}
		c.lendIndexed(e, indexes)
		return nil
	}
	c.scratch = grown(c.scratch[:0], n+1)
	starts := c.scratch
	if err := findByteArrays(starts, c.values); err != nil {
		return err
	}
	e.views = grown(e.views, n)
	views := e.views[len(e.views)-n:]
	for i := range views {
		views[i] = c.values[starts[i]+lengthBytes : starts[i+1]]
	}
	c.values = c.values[starts[n]:]
	return nil
}

// lendIndexed appends views of values of the dictionary.
func (c *Column) lendIndexed(e *Entries, indexes []uint32) {
	data, starts := c.dict.data, c.dict.offsets
	views := slices.Grow(e.views, len(indexes))
	for _, x := range indexes {
		views = append(views, data[starts[x]:starts[x+1]])
	}
	e.views = views
}

func (e *Entries) appendBytes(v []byte) error {
	size := e.size + len(v)
	if size > e.buf.Len() {
		if size > 1<<31-1 {
			return unsupported("%d bytes of values at once", size)
		}
		e.buf.Resize(min(max(2*size, 1<<12), 1<<31-1))
	}
	copy(e.buf.Bytes()[e.size:], v)
	e.size = size
	return nil
}

// hasByteArray reports whether src begins with a whole PLAIN byte array.
func hasByteArray(src []byte) bool {
	return len(src) >= 4 && uint64(binary.LittleEndian.Uint32(src)) <= uint64(len(src)-4)
}

// byteArray splits src after its first PLAIN byte array.
func byteArray(src []byte) (v, rest []byte, err error) {
	if len(src) < 4 {
		return nil, nil, corrupt("a page's values end early")
	}
	n := binary.LittleEndian.Uint32(src)
	if uint64(n) > uint64(len(src)-4) {
		return nil, nil, corrupt("a value of %d bytes, %d are left", n, len(src)-4)
	}
	return src[4 : 4+n], src[4+n:], nil
}

// checkIndex returns an error unless the page index, if the chunk has one, is right about the current page, whose
// header begins at the given offset.
func (c *Column) checkIndex(h *pageHeader, at int64) error {
	pages := c.chunk.pages
	if pages == nil {
		pages = c.chunk.expected
	}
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
	if h.kind == IndexPage || h.kind == DictionaryPage && c.levels {
		c.pages.skipBody(h)
		return nil
	}
	if h.kind == DictionaryPage {
		return c.loadDictionary(h)
	}
	if err := c.prepareDictionary(h); err != nil {
		return err
	}
	body, err := c.pages.readBody(h)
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
	if !c.levels {
		c.valuesErr = c.loadValues(h.encoding, body)
	}
	return nil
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
