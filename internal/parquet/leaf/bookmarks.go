package leaf

import (
	"sort"
	"sync"
	"unsafe"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/snappy"
)

// A bookmark is a place in a page of plain values at which decompression can begin.
type bookmark struct {
	stored, decoded int32  // offsets in the page's body, before and after decompression
	crc             uint32 // of the stored bytes before the place, so that a part of the page can be checked

	value, valueAt int32 // the number and the decompressed offset of the first value that begins there or later
}

// A markedPage has all that is needed to read a part of a page. Its slices are immutable.
type markedPage struct {
	header pageHeader
	bodyAt int64      // in the file
	defs   hybrid     // at the first entry
	marks  []bookmark // ascending, from the start of the page to its end
	final  bool       // the page gets no more bookmarks
}

// around returns the indexes of the nearest bookmarks between which a value lies completely.
func (m *markedPage) around(value int) (before, after int) {
	last := len(m.marks) - 1
	after = sort.Search(last, func(i int) bool { return int(m.marks[i].value) > value })
	before = after - 1
	if after < last && int(m.marks[after].value) == value+1 { // it may span that bookmark
		after++
	}
	return before, after
}

func (m *markedPage) bytes() int64 {
	const mapEntryBytes = 64
	if m == nil {
		return 0
	}
	levels := int64(m.marks[0].valueAt)
	return mapEntryBytes + int64(unsafe.Sizeof(*m)) + levels + int64(cap(m.marks))*int64(unsafe.Sizeof(bookmark{}))
}

// maxBookmarkBytes is enough for 25 GB in pages of a megabyte. Further pages do without bookmarks.
const maxBookmarkBytes = 16 << 20

// Bookmarks keep what [File.Pick] has learned about large pages. The zero value is empty. They are safe for
// concurrent use.
type Bookmarks struct {
	mu    sync.Mutex
	pages map[markKey]*markedPage
	bytes int64
}

type markKey struct {
	chunk  chunkID // the chunks of a damaged file may overlap
	offset int64   // of the page's header
}

type chunkID struct {
	file        *File
	group, leaf int
}

// Bytes returns their memory.
func (b *Bookmarks) Bytes() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.bytes
}

// Attach makes [File.Pick] use and extend the bookmarks for a chunk of a file.
func (b *Bookmarks) Attach(f *File, c *Chunk) {
	if c.uncompressed > snappy.FragmentBytes {
		c.marks = &chunkMarks{all: b, id: chunkID{file: f, group: c.Group, leaf: c.Node.Leaf}}
	}
}

// chunkMarks are the bookmarks of one chunk. A nil pointer has none.
type chunkMarks struct {
	all *Bookmarks
	id  chunkID
}

// get returns the page whose header is at an offset, or nil.
func (c *chunkMarks) get(offset int64) *markedPage {
	if c == nil {
		return nil
	}
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	return c.all.pages[markKey{c.id, offset}]
}

// put keeps a page if there is room, unless another reader has learned more about it.
func (c *chunkMarks) put(offset int64, page markedPage) {
	b := c.all
	b.mu.Lock()
	defer b.mu.Unlock()
	key := markKey{c.id, offset}
	old := b.pages[key]
	if old != nil && !page.final && (old.final || len(old.marks) >= len(page.marks)) {
		return
	}
	bytes := b.bytes - old.bytes() + page.bytes()
	if bytes > maxBookmarkBytes {
		return
	}
	if b.pages == nil {
		b.pages = map[markKey]*markedPage{}
	}
	b.pages[key] = &page
	b.bytes = bytes
}

// A ValueCounter continues where it has stopped, so that ascending rows decode the levels of a page only once.
// The zero value is ready for use.
type ValueCounter struct {
	page            *markedPage
	defs            hybrid // after the counted entries
	entries, values int
}

// before returns how many values a page has before an entry.
func (c *ValueCounter) before(page *markedPage, entry int, def uint8) int {
	if c.page != page || entry < c.entries {
		*c = ValueCounter{page: page, defs: page.defs}
	}
	values, _ := countValues(&c.defs, entry-c.entries, def) // Pick notices an error
	c.entries = entry
	c.values += values
	return c.values
}

// PickedRanges is like [Chunk.Ranges], for one row of [File.Pick]. Callers reuse the counter for the rows of a chunk.
func (c *Chunk) PickedRanges(dst []ahead.Range, row int64, counter *ValueCounter) []ahead.Range {
	if unknown, _ := c.Unlocated(); row >= unknown {
		return c.Ranges(dst, row, row+1)
	}
	p := c.pages[c.pageOf(row)]
	m := c.marks.get(p.at.Offset)
	if m == nil {
		return c.Ranges(dst, row, row+1)
	}
	value := counter.before(m, int(row-p.First), c.Node.Def)
	before, after := m.around(value)
	from, to := m.marks[before].stored, m.marks[after].stored
	return append(dst, ahead.Range{Offset: m.bodyAt + int64(from), Bytes: int64(to - from)})
}
