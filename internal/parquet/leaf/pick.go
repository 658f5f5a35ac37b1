package leaf

import (
	"errors"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/action"
)

// Most writers put up to a megabyte into a page or a dictionary, and a Column decodes all of it for one row. This file
// copies single values out of them instead. It handles only what is usual, and leaves the rest to a Column, which also
// explains any damage.

// errUnusual means that a chunk needs a Column.
var errUnusual = errors.New("the rows can't be picked")

// Pick returns a column of Views that has only some rows of a chunk. The rows must ascend, without repeats. If it
// returns nil and no error, use [File.Column]. An error means that reading failed.
func (f *File) Pick(c *Chunk, rows []int64, mem memory.Allocator) (*Column, error) {
	if !c.canPick() {
		return nil, nil
	}
	s := c.getState()
	defer c.putState(s)
	p := picker{chunk: c, pages: &s.pages, rows: make([]pickedRow, len(rows))}
	p.pages.init(f, c)
	p.pages.sparse = true
	defer p.pages.detach()
	page, err := p.pick(rows)
	for _, unusual := range []error{errUnusual, ErrCorrupt, ErrUnsupported, action.ErrLimit} {
		if errors.Is(err, unusual) {
			return nil, nil
		}
	}
	if err != nil {
		return nil, err
	}
	picked := File{lim: f.lim, ready: map[int64]*readyPage{0: {header: page}}}
	chunk := Chunk{Node: c.Node, Group: c.Group, Entries: page.entries, Bytes: page.compressed}
	return picked.Column(chunk, Views, mem), nil
}

// canPick reports whether each row has one entry, whose value takes whole bytes.
func (c *Chunk) canPick() bool {
	n := c.Node
	return n.Rep == 0 && n.Physical != Boolean && (n.Physical == ByteArray || n.fixedWidth() > 0)
}

// A picker copies the values of some rows.
type picker struct {
	chunk *Chunk
	pages *pages
	rows  []pickedRow
	data  []byte // has their values

	lookups []pickedValue // in the dictionary
}

type pickedRow struct {
	level    uint8
	from, to int // its value in picker.data, in PLAIN encoding
}

// A pickedValue is a value to copy from a page.
type pickedValue struct {
	number int // among the values of the page
	row    *pickedRow
}

// pick returns the rows as a page.
func (p *picker) pick(rows []int64) (pageHeader, error) {
	first := int64(0) // the row with which the next page begins
	for done := 0; done < len(rows); {
		page, err := p.nextPage(&first, rows[done])
		if err != nil {
			return pageHeader{}, err
		}
		end, _ := slices.BinarySearch(rows, first+page.header.entries)
		if end > done {
			if err := p.pickInPage(&page, first, rows[done:end], p.rows[done:end]); err != nil {
				return pageHeader{}, err
			}
		}
		done = end
		first += page.header.entries
		p.pages.at = page.bodyAt + page.header.compressed
	}
	if err := p.lookUp(); err != nil {
		return pageHeader{}, err
	}
	return p.page(), nil
}

// nextPage returns the next data page. In a located chunk, that is the one with a row, and first moves to its start.
func (p *picker) nextPage(first *int64, row int64) (pickedPage, error) {
	var listed *location
	bytes := int64(0)
	if p.chunk.Located() {
		listed = &p.chunk.pages[p.chunk.pageOf(row)]
		p.pages.at = listed.at.Offset
		*first = listed.First
		bytes = listed.at.Bytes
	}
	page, err := p.pageAt(p.pages.at, bytes)
	if err == nil && listed == nil && page.header.kind == DictionaryPage && page.headerAt == p.chunk.Offset {
		page, err = p.pageAt(page.bodyAt+page.header.compressed, 0)
	}
	h := &page.header
	switch {
	case err != nil:
		return page, err
	case h.kind != DataPage && h.kind != DataPageV2, h.entries > p.chunk.Entries-*first, row >= p.chunk.Entries:
		return page, errUnusual
	case listed != nil && (listed.Rows != h.entries || listed.at.Bytes != page.bodyAt-page.headerAt+h.compressed):
		return page, errUnusual // invariant 5
	}
	return page, nil
}

// pageAt returns the page whose header is at an offset. bytes is its size in the file, or 0 if unknown.
func (p *picker) pageAt(offset, bytes int64) (page pickedPage, err error) {
	page = pickedPage{picker: p, headerAt: offset}
	if known := p.chunk.marks.get(offset); known != nil {
		page.markedPage = *known
		return page, nil
	}
	if err := p.prefetch(offset, bytes); err != nil {
		return page, err
	}
	p.pages.at = offset
	if page.header, err = p.pages.header(0); err == io.EOF {
		return page, errUnusual
	}
	page.bodyAt = p.pages.at
	return page, err
}

// prefetch reads a page together with its header, and a tiny chunk as a whole. A row has a hundred columns, so system
// calls take much of its time.
func (p *picker) prefetch(offset, bytes int64) error {
	if p.chunk.Bytes <= sparseAhead {
		offset, bytes = p.chunk.Offset, p.chunk.Bytes
	}
	if p.pages.held != nil || bytes <= 0 || bytes > int64(p.pages.maxBytes) {
		return nil
	}
	_, err := p.pages.bytes(offset, int(bytes), 0)
	return err
}

// pickInPage fills the rows of a data page that begins with the row first.
func (p *picker) pickInPage(page *pickedPage, first int64, rows []int64, into []pickedRow) error {
	encoding := page.header.encoding
	if encoding != EncodingPlain && encoding != EncodingPlainDictionary && encoding != EncodingRLEDictionary {
		return errUnusual
	}
	def := p.chunk.Node.Def
	if err := page.open(def); err != nil {
		return err
	}
	defs := page.defs
	var values []pickedValue
	number := 0
	for i, row := range rows {
		skipped, err := countValues(&defs, int(row-first), def)
		if err != nil {
			return err
		}
		number += skipped
		first = row + 1
		var level [1]uint8
		if def > 0 && decodeHybrid(&defs, level[:]) != nil {
			return errUnusual
		}
		into[i].level = level[0]
		if level[0] == def {
			values = append(values, pickedValue{number: number, row: &into[i]})
			number++
		}
	}
	if encoding == EncodingPlain || len(values) == 0 {
		return page.copyValues(values)
	}
	return p.noteIndexes(page.whole, values)
}

// countValues consumes the levels of n entries, and returns how many of these have a value.
func countValues(defs *hybrid, n int, def uint8) (int, error) {
	if def == 0 {
		return n, nil
	}
	return defs.count(n, def, def)
}

// noteIndexes decodes some indexes of a page for lookUp.
func (p *picker) noteIndexes(body []byte, values []pickedValue) error {
	if len(body) == 0 || body[0] > 32 {
		return errUnusual
	}
	indexes := newHybrid(body[1:], uint(body[0]))
	next := 0
	for _, v := range values {
		var index [1]uint32
		if indexes.skip(v.number-next) != nil || decodeHybrid(&indexes, index[:]) != nil || int32(index[0]) < 0 {
			return errUnusual
		}
		next = v.number + 1
		p.lookups = append(p.lookups, pickedValue{number: int(index[0]), row: v.row})
	}
	return nil
}

// lookUp copies the values from the dictionary, which is like a plain page without levels.
func (p *picker) lookUp() error {
	if len(p.lookups) == 0 {
		return nil
	}
	slices.SortFunc(p.lookups, func(a, b pickedValue) int { return a.number - b.number })
	page, err := p.pageAt(p.chunk.Offset, p.chunk.dictionary)
	if err != nil {
		return err
	}
	h := &page.header
	plain := h.encoding == EncodingPlain || h.encoding == EncodingPlainDictionary
	if h.kind != DictionaryPage || !plain || int64(p.lookups[len(p.lookups)-1].number) >= h.entries {
		return errUnusual
	}
	if err := page.open(0); err != nil {
		return err
	}
	return page.copyValues(p.lookups)
}

// page returns the picked rows as a plain page.
func (p *picker) page() pageHeader {
	const runOfOne = 1 << 1
	h := pageHeader{kind: DataPageV2, encoding: EncodingPlain, entries: int64(len(p.rows))}
	h.body = make([]byte, 0, 2*len(p.rows)+len(p.data))
	for _, row := range p.rows {
		h.body = append(h.body, runOfOne, row.level)
	}
	h.defBytes = int64(len(h.body))
	for _, row := range p.rows {
		h.body = append(h.body, p.data[row.from:row.to]...)
	}
	h.compressed = int64(len(h.body))
	h.uncompressed = h.compressed
	return h
}
