package leaf

import "unsafe"

// This file estimates from the footer how much memory reading takes. A wrong footer changes no answer.

const (
	// maxExpansion keeps the estimates of a damaged footer from overflowing.
	maxExpansion = 1 << 16
	// usualPageBytes is the size at which most writers end a page.
	usualPageBytes = 1 << 20
)

// decompressed returns the size of some bytes of the chunk after decompression.
func (c *Chunk) decompressed(bytes int64) int64 {
	expansion := float64(c.uncompressed) / float64(max(c.Bytes, 1))
	return int64(float64(bytes) * min(max(expansion, 1), maxExpansion))
}

// Memory returns the memory of the Chunk itself, with the locations of its pages.
func (c *Chunk) Memory() int64 { return int64(unsafe.Sizeof(*c)) + locationBytes*int64(cap(c.pages)) }

// ColumnBytes returns the memory of a [Column] that reads the chunk from the file, one page at a time.
func (c *Chunk) ColumnBytes() int64 {
	data := c.decompressed(c.Bytes - c.dictionary)
	page := min(data, usualPageBytes)
	if pages := c.indexed + c.unindexed; pages > 0 {
		page = data / pages
	}
	return min(c.Bytes, max(readAhead, page)) + page + c.decompressed(c.dictionary)
}

// PageBytes returns the memory of a usual page, before and after decompression together. It returns 0 unless the chunk
// is located, or the footer counts its pages.
func (c *Chunk) PageBytes() int64 {
	pages := c.indexed + c.unindexed
	if c.Located() && !c.partly {
		pages = int64(len(c.pages))
	}
	if pages <= 0 {
		return 0
	}
	stored := c.Bytes / pages
	if c.codec == CodecUncompressed {
		return stored
	}
	return stored + c.decompressed(stored)
}

// StoredPageBytes returns the size in the file of a usual page, or of the dictionary if that is larger.
func (c *Chunk) StoredPageBytes() int64 {
	data := c.Bytes - c.dictionary
	page := min(data, usualPageBytes)
	switch {
	case c.unindexed > 0: // pages of indexes are small beside these
		page = data / c.unindexed
	case c.indexed > 0:
		page = data / c.indexed
	}
	return max(page, c.dictionary)
}

// RowBytes returns the usual and the largest size of a decoded row, given the rows of the row group. They differ
// because the footer doesn't tell how long the values of a dictionary are.
func (c *Chunk) RowBytes(rows int64) (usual, most int64) {
	const offsetBytes = 4
	slots := c.Entries * int64(min(max(c.Node.fixedWidth(), offsetBytes), usualPageBytes))
	usual = max(slots, c.decompressed(c.Bytes)) / max(rows, 1)
	if c.Node.Physical == ByteArray {
		return usual, usual + c.decompressed(c.dictionary)
	}
	return usual, usual
}

// UnpackedBytes returns the size of all pages after decompression, as the footer claims it.
func (c *Chunk) UnpackedBytes() int64 { return c.uncompressed }
