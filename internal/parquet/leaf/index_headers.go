package leaf

import (
	"errors"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// LocateByHeaders is like [File.Locate], for the chunk of a flat leaf without an offset index. It takes a small read
// for each page, so it suits only local files and streams. Without it, each reader of later rows would read these
// headers, and the dictionary. If a header is invalid, it does nothing: a reader of that page gets the error. An error
// means that reading failed.
func (f *File) LocateByHeaders(c *Chunk) error {
	if c.pages != nil || c.Node.Rep > 0 {
		return nil
	}
	var p pages
	p.init(f, c)
	var found []location
	for row := int64(0); p.at < p.end; {
		start := p.at
		h, err := p.header(0)
		if errors.Is(err, ErrCorrupt) {
			return nil
		}
		if err != nil {
			return err
		}
		p.skipBody(&h)
		if h.kind == DictionaryPage && start == c.Offset {
			continue
		}
		if h.kind != DataPage && h.kind != DataPageV2 || h.entries == 0 { // an index couldn't describe it either
			return nil
		}
		at := ahead.Range{Offset: start, Bytes: p.at - start}
		found = append(found, location{First: row, Rows: h.entries, at: at})
		row += h.entries
	}
	c.pages = f.fitting(c, found)
	return nil
}
