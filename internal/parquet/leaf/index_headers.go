package leaf

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// Without an offset index, only the header of a page shows where the next one begins. So such a chunk is located from
// front to back. Until that is complete, its last location stands for all remaining pages. [Chunk.Ranges] then returns
// all of them for one of their rows, and a reader of such a row may fail with [ErrIndex].

// Unlocated returns the first row of a flat leaf whose page is unknown, and the range with the unknown pages.
func (c *Chunk) Unlocated() (row int64, rest ahead.Range) {
	switch {
	case c.pages == nil:
		return 0, ahead.Range{Offset: c.Offset, Bytes: c.Bytes}
	case c.partly:
		last := c.pages[len(c.pages)-1]
		return last.First, last.at
	}
	return c.Entries, ahead.Range{Offset: c.Offset + c.Bytes}
}

// OffsetAfter returns where the page with a row ends. If that page is unknown, it returns where the known ones end.
func (c *Chunk) OffsetAfter(row int64) int64 {
	if unknown, rest := c.Unlocated(); row >= unknown {
		return rest.Offset
	}
	page := c.pages[c.pageOf(row)].at
	return page.Offset + page.Bytes
}

// LocateLike takes over the locations from another copy of the chunk, if that one knows more.
func (c *Chunk) LocateLike(other *Chunk) {
	_, own := c.Unlocated()
	if _, rest := other.Unlocated(); rest.Offset > own.Offset {
		c.pages = other.pages
		c.partly = other.partly
	}
}

// LocateByHeaders finds the unknown pages of a flat leaf that begin before an offset. It takes a small read for each
// page, so the bytes should be local or in memory. The pages before an invalid header stay located.
func (f *File) LocateByHeaders(c *Chunk, until int64) error {
	row, rest := c.Unlocated()
	if row == c.Entries {
		return nil
	}
	found := slices.Clone(c.pages[:max(len(c.pages)-1, 0)]) // copies of the chunk share its locations
	var p pages
	p.init(f, c)
	p.at = rest.Offset
	defer func() {
		c.pages = found
		c.partly = row < c.Entries
		if c.partly {
			c.pages = append(found, location{First: row, Rows: c.Entries - row, at: rest})
		}
	}()
	for row < c.Entries && p.at < min(until, p.end) {
		h, err := p.header(0)
		if err != nil {
			return err
		}
		p.skipBody(&h)
		switch {
		case h.kind == DictionaryPage && rest.Offset != c.Offset:
			return corrupt("a dictionary after other pages")
		case h.kind != DataPage && h.kind != DataPageV2, h.entries == 0:
		default:
			at := ahead.Range{Offset: rest.Offset, Bytes: p.at - rest.Offset}
			found = append(found, location{First: row, Rows: h.entries, at: at})
			row += h.entries
		}
		rest = ahead.Range{Offset: p.at, Bytes: p.end - p.at}
	}
	if counted := row; counted > c.Entries || counted < c.Entries && p.at == p.end {
		c.Forget() // any of the headers may be the wrong one
		found = nil
		row, rest = c.Unlocated()
		return corrupt("the pages have %d entries instead of %d", counted, c.Entries)
	}
	return nil
}
