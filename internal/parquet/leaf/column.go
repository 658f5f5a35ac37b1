package leaf

import "github.com/apache/arrow-go/v18/arrow/memory"

// A Form says what a [Column] delivers beside levels.
type Form uint8

const (
	// Values are copied. [Entries.Array] turns them into an array.
	Values Form = iota
	// Views are like Values, but byte arrays refer to the current page. They are valid until the column moves on.
	Views
	// Codes are indexes into the chunk's [Dictionary]. Pages that don't use it deliver Values.
	Codes
	// Levels come without values, so no dictionary is read.
	Levels
)

// A Column reads the entries of a chunk in order. It is not safe for concurrent use. The caller closes it.
type Column struct {
	chunk  Chunk
	form   Form
	mem    memory.Allocator
	lim    Limits
	*state // nil after Close

	dictionary Dictionary

	done  int64 // number of entries that were read or skipped
	bytes int64 // size in the file of the pages that were loaded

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

	// These buffers serve one run of entries.
	decoded []uint32 // indexes into the dictionary or into starts
	starts  []uint32 // of plain byte arrays
	places  []int64  // of the wanted entries or values
	bits    []uint8  // a bitmap of levels, or a byte for each boolean
}

// Column returns a reader for a chunk. It allocates values from mem, which may be nil for Levels.
func (f *File) Column(c Chunk, form Form, mem memory.Allocator) *Column {
	s := c.getState()
	s.pages.init(f, &c)
	s.left = 0
	s.dict.status = dictionaryUnread
	column := &Column{chunk: c, form: form, mem: mem, lim: f.lim, state: s}
	column.dictionary.column = column
	return column
}

// Sparse announces that the caller skips most rows. It only affects speed.
func (c *Column) Sparse() { c.pages.sparse = true }

// Close releases the column's buffers. Arrays that were read remain valid.
func (c *Column) Close() {
	c.dictionary.release()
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

// Begun returns the number of rows that begin among the entries that were read or skipped.
func (c *Column) Begun() int64 {
	if c.chunk.Node.Rep == 0 {
		return c.done
	}
	return c.begun
}

// Bytes returns the size in the file of the pages that were decompressed, or taken from a cache.
func (c *Column) Bytes() int64 { return c.bytes }
