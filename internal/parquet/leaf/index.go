package leaf

import (
	"slices"
	"sort"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A Page describes the rows of one data page of a flat leaf, according to the page index.
type Page struct {
	location
	Nulls    int64 // like Chunk.Nulls
	Min, Max []byte
}

// A location is what the offset index says about a page.
type location struct {
	First, Rows int64       // in the row group, counted from 0
	at          ahead.Range // in the file, with the page's header
}

const locationBytes = 32

// onePageBytes is the maximum size of an offset index with a single page.
const onePageBytes = 24

// HasOffsetIndex reports whether the footer refers to an index for [File.Locate].
func (c *Chunk) HasOffsetIndex() bool { return c.offsetIndex.bytes > 0 }

// OffsetIndexRange returns what [File.Locate] reads for a chunk. It may be empty.
func (f *File) OffsetIndexRange(c *Chunk) ahead.Range {
	if !f.canLocate(c) {
		return ahead.Range{}
	}
	return c.offsetIndex.Range()
}

// ColumnIndexRange returns where the statistics of a chunk's pages are. It may be empty.
func (f *File) ColumnIndexRange(c *Chunk) ahead.Range {
	if !f.hasSection(c.columnIndex) {
		return ahead.Range{}
	}
	return c.columnIndex.Range()
}

// Paged reports whether the footer refers to a page index with more than one page. It may return false for an index of
// two pages.
func (c *Chunk) Paged() bool {
	return c.Node.Rep == 0 && c.offsetIndex.bytes > onePageBytes && c.columnIndex.bytes > 0
}

// Pages reads the page index of a flat leaf's chunk. It returns the chunk's data pages in order, which cover all rows.
// It returns none if the file has no index, or one that contradicts itself, the footer or the schema, because the index
// is only an optimization. An error means that reading failed.
func (f *File) Pages(c *Chunk) ([]Page, error) {
	if c.Node.Rep > 0 || !f.hasSection(c.columnIndex) {
		return nil, nil
	}
	located, err := f.locations(c)
	if located == nil {
		return nil, err
	}
	b, err := f.readSection(c.columnIndex)
	if err != nil {
		return nil, err
	}
	return f.describe(c, located, b), nil
}

// describe returns pages with the statistics of a column index, or nil if either is missing or invalid.
func (f *File) describe(c *Chunk, located []location, columnIndex []byte) []Page {
	if located == nil || columnIndex == nil || !f.writer.seesAllValues(c.Node) {
		return nil
	}
	pages := make([]Page, len(located))
	for i := range pages {
		pages[i].location = located[i]
	}
	index, ok := parseColumnIndex(columnIndex)
	if !ok || !index.describe(pages, c, f.hasOrder(c.Node) && f.ordered[c.Node.Leaf]) {
		return nil
	}
	return pages
}

// Locate finds the pages of a chunk by its offset index, so that [Column.SkipTo] and [Chunk.Ranges] know where they
// are. It does nothing if the file has no index or an invalid one, or for a repeated leaf from an unknown writer. An
// error means that reading failed.
func (f *File) Locate(c *Chunk) (err error) {
	if c.pages == nil && !f.Recall(c) {
		c.pages, err = f.locations(c)
	}
	return err
}

// Recall is like Locate if [File.LocateAll] has loaded the chunk's index. Otherwise it returns false.
func (f *File) Recall(c *Chunk) bool {
	known, ok := f.located.Load(c.offsetIndex.offset)
	if ok && f.canLocate(c) {
		c.pages = f.fitting(c, known.([]location))
	}
	return ok
}

// locations reads the offset index of a chunk. It returns nil unless the pages follow each other without gaps up to the
// end of the chunk, and are as many as the footer counts.
func (f *File) locations(c *Chunk) ([]location, error) {
	if !f.canLocate(c) {
		return nil, nil
	}
	b, err := f.readSection(c.offsetIndex)
	if err != nil {
		return nil, err
	}
	return f.fitting(c, f.parseLocations(c, b)), nil
}

// canLocate reports whether a chunk has an offset index that may be used.
func (f *File) canLocate(c *Chunk) bool {
	return f.hasSection(c.offsetIndex) && (c.Node.Rep == 0 || c.trust != noRows)
}

// parseLocations parses an offset index. It returns nil unless the pages follow each other without gaps.
func (f *File) parseLocations(c *Chunk, b []byte) []location {
	pages := offsetIndex(b, f.groups[c.Group].rows)
	if len(pages) == 0 || pages[0].at.Offset < 0 {
		return nil
	}
	next := pages[0].at.Offset
	for _, p := range pages {
		if p.at.Offset != next || p.at.Bytes <= 0 || p.at.Bytes > f.dataEnd-next {
			return nil
		}
		next += p.at.Bytes
	}
	return slices.Clone(pages) // without spare capacity, because they may be kept
}

// fitting returns a result of parseLocations if it fits a chunk, and otherwise nil. This is checked for each use of
// kept locations, because the chunks of a damaged file may share an index.
func (f *File) fitting(c *Chunk, pages []location) []location {
	if len(pages) == 0 || pages[0].at.Offset < c.Offset {
		return nil
	}
	if counted := c.indexed + c.unindexed; counted > 0 && counted != int64(len(pages)) {
		return nil
	}
	last := pages[len(pages)-1]
	if last.at.Offset+last.at.Bytes != c.Offset+c.Bytes || last.First+last.Rows != f.groups[c.Group].rows {
		return nil
	}
	return pages
}

// Expect keeps the readers of a located chunk from jumping. For a flat leaf, they still fail with [ErrIndex] at the
// first page that differs from the index. So all pages before that one are as the index says.
func (c *Chunk) Expect() {
	if c.Node.Rep == 0 {
		c.expected = c.pages
	}
	c.Forget()
}

// A rowRange includes from and excludes to.
type rowRange struct{ from, to int64 }

// Watch makes the reader of a flat leaf compare the pages of some rows with the index, even if it skips them. It is for
// rows that the index has chosen: if it is wrong about their pages, it may have left out others. The rows must follow
// those of earlier calls. The reader ends with [Column.PassWatched].
func (c *Chunk) Watch(from, to int64) {
	if c.Node.Rep == 0 && c.columnIndex.bytes > 0 { // other indexes choose no rows
		c.watched = append(c.watched, rowRange{from, to})
	}
}

// Watched reports whether [Column.PassWatched] may have anything to do.
func (c *Chunk) Watched() bool { return len(c.watched) > 0 }

// known returns the pages of the index, if the chunk is located or expects them.
func (c *Chunk) known() []location {
	if c.pages != nil {
		return c.pages
	}
	return c.expected
}

// PageEnd returns the first row, starting with the given one, with which a page of a located chunk begins or the chunk
// ends. If the chunk isn't located, it returns the row itself.
func (c *Chunk) PageEnd(row int64) int64 {
	if c.pages == nil {
		return row
	}
	p := c.pages[c.pageOf(row-1)]
	return p.First + p.Rows
}

// Located reports whether [File.Locate] has found the pages.
func (c *Chunk) Located() bool { return c.pages != nil }

// Pages returns the number of data pages of a located chunk, and 1 for any other.
func (c *Chunk) Pages() int { return max(1, len(c.pages)) }

// Forget undoes [File.Locate].
func (c *Chunk) Forget() {
	c.pages = nil
	c.partly = false
}

// Ranges appends the ranges of the file that a reader of some rows needs. Unless the chunk is located, that is all of
// it.
func (c *Chunk) Ranges(dst []ahead.Range, from, to int64) []ahead.Range {
	if c.pages == nil {
		return append(dst, ahead.Range{Offset: c.Offset, Bytes: c.Bytes})
	}
	first := c.pageOf(from)
	last := c.pageOf(c.Reach(to) - 1)
	begin, end := c.pages[first].at.Offset, c.pages[last].at
	// The last page may be smaller than a read of its header.
	size := min(end.Offset+end.Bytes+headerBytes, c.Offset+c.Bytes) - begin
	dst = append(dst, ahead.Range{Offset: begin, Bytes: size})
	if dictionary := c.dictionaryFor(first); dictionary.Bytes > 0 {
		dictionary.Bytes = min(dictionary.Bytes+headerBytes, c.Bytes)
		dst = append(dst, dictionary)
	}
	return dst
}

// dictionaryFor returns where the dictionary is that a page of a located chunk may need. It is empty if there is none.
func (c *Chunk) dictionaryFor(page int) ahead.Range {
	if c.indexed > 0 && int64(page) >= c.indexed { // once the dictionary is full, writers go on without it
		return ahead.Range{}
	}
	return ahead.Range{Offset: c.Offset, Bytes: c.pages[0].at.Offset - c.Offset}
}

// pageOf returns the index of the page with the given row in a located chunk.
func (c *Chunk) pageOf(row int64) int { return pageOf(c.pages, row) }

func pageOf(pages []location, row int64) int {
	after := sort.Search(len(pages), func(i int) bool { return pages[i].First > row })
	return max(after-1, 0)
}

// IndexRange returns where the page indexes of all chunks are, which writers put between the last row group and the
// footer. It is empty if there are none.
func (f *File) IndexRange() ahead.Range {
	first := f.dataEnd
	if len(f.groups) > 0 && f.groups[0].n == len(f.Leaves) && f.groups[0].rows > 0 {
		for _, n := range f.Leaves {
			var c Chunk
			w := &wire{buf: f.footer, pos: int(f.columns[n.Leaf])}
			if err := f.chunk(w, &c, 0, n); err != nil {
				break // it is reported if the chunk is needed
			}
			for _, s := range []section{c.columnIndex, c.offsetIndex} {
				if f.hasSection(s) {
					first = min(first, s.offset)
				}
			}
		}
	}
	return ahead.Range{Offset: first, Bytes: f.dataEnd - first}
}

func (f *File) hasSection(s section) bool {
	return s.bytes > 0 && s.bytes <= int64(f.lim.MaxFooterBytes) && s.offset >= 4 && s.bytes <= f.dataEnd-s.offset
}

// readSection returns the bytes of an index.
func (f *File) readSection(s section) ([]byte, error) {
	b := make([]byte, s.bytes)
	return b, readAt(f.PageReader(), b, s.offset)
}

// offsetIndex parses parquet.thrift's OffsetIndex, which lists the first row of each page. It returns nil unless the
// pages are in order and cover all rows.
func offsetIndex(b []byte, rows int64) []location {
	w := &wire{buf: b}
	var pages []location
	w.structField(ThriftStruct, func(id int16, t ThriftType) {
		if id != 1 {
			w.skip(t, 0)
			return
		}
		w.structList(t, func() {
			p := location{First: -1}
			w.structField(ThriftStruct, func(id int16, t ThriftType) {
				switch id {
				case 1:
					w.intField(t, &p.at.Offset)
				case 2:
					w.intField(t, &p.at.Bytes)
				case 3:
					w.intField(t, &p.First)
				default:
					w.skip(t, 0)
				}
			})
			pages = append(pages, p)
		})
	})
	end := rows
	for i := len(pages) - 1; i >= 0; i-- {
		p := &pages[i]
		if p.First < 0 || p.First >= end {
			return nil
		}
		p.Rows = end - p.First
		end = p.First
	}
	if w.err != nil || end != 0 {
		return nil
	}
	return pages
}
