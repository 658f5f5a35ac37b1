package leaf

import (
	"fmt"
)

// Skip skips the next n entries. It decompresses only the page in which it stops.
func (c *Column) Skip(n int64) error {
	if n > c.chunk.Entries-c.done {
		return fmt.Errorf("cannot skip %d entries of %d", n, c.chunk.Entries-c.done)
	}
	for n > 0 {
		switch {
		case c.left > 0 && int64(c.left) <= n:
			n -= int64(c.left)
			c.done += int64(c.left)
			c.left = 0
		case c.left > 0:
			skipped, err := c.skipInPage(int(min(n, runEntries)))
			if err != nil {
				return err
			}
			n -= int64(skipped)
		default:
			if far := c.jump(n); far > 0 {
				n -= far
				continue
			}
			h, err := c.header(0)
			if err != nil {
				return err
			}
			if isData := h.kind == DataPage || h.kind == DataPageV2; isData && h.entries <= n {
				c.pages.skipBody(&h)
				n -= h.entries
				c.done += h.entries
				continue
			}
			if err := c.load(&h); err != nil {
				return err
			}
		}
	}
	return nil
}

// skipInPage skips at least one and up to n entries of the current page, and returns their number.
func (c *Column) skipInPage(n int) (int, error) {
	n, err := c.prepareValues(n)
	if err != nil {
		return 0, err
	}
	node := c.chunk.Node
	values := n
	if node.Def > 0 {
		if values, err = c.defs.count(n, node.Def, node.Def); err != nil {
			return 0, err
		}
	}
	if node.Rep > 0 {
		rows, err := c.reps.count(n, 0, node.Rep)
		if err != nil {
			return 0, err
		}
		c.begun += int64(rows)
	}
	c.left -= n
	c.done += int64(n)
	return n, c.skipValues(values)
}

// skipValues skips n values of the current page.
func (c *Column) skipValues(n int) error {
	if n == 0 || c.form == Levels {
		return nil
	}
	if err := c.beginValues(n); err != nil {
		return err
	}
	node := c.chunk.Node
	switch {
	case c.indexed:
		return c.indexes.skip(n)
	case node.Physical == Boolean:
		c.bit += n // the next read checks the bounds
	case node.Physical == ByteArray:
		_, err := c.passByteArrays(n)
		return err
	default:
		size := int64(n) * int64(node.fixedWidth())
		if size > int64(len(c.values)) {
			return corrupt("a page's values end early")
		}
		c.values = c.values[size:]
	}
	return nil
}

// jump skips whole pages if the chunk is located, up to the page with the n-th entry from now on, or up to one that is
// watched. It returns the number of entries that it skipped.
func (c *Column) jump(n int64) int64 {
	if c.chunk.pages == nil || c.chunk.Node.Rep > 0 {
		return 0
	}
	for len(c.chunk.watched) > 0 && c.chunk.watched[0].to <= c.done {
		c.chunk.watched = c.chunk.watched[1:]
	}
	if len(c.chunk.watched) > 0 {
		n = min(n, max(0, c.chunk.watched[0].from-c.done))
	}
	if c.done+n == c.chunk.Entries {
		c.pages.at, c.done = c.pages.end, c.chunk.Entries
		return n
	}
	p := &c.chunk.pages[c.chunk.pageOf(c.done+n)]
	far := p.First - c.done
	if far > 0 {
		c.pages.at, c.done = p.at.Offset, p.First
	}
	return far
}

// PassWatched compares the remaining pages of [Chunk.Watch] with the index. It decompresses none of them.
func (c *Column) PassWatched() error {
	pages, watched := c.chunk.known(), c.chunk.watched
	if pages == nil || len(watched) == 0 {
		return nil
	}
	last := pages[pageOf(pages, watched[len(watched)-1].to-1)]
	return c.Skip(max(0, last.First+last.Rows-c.done))
}
