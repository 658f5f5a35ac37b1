package checkpoint

import (
	"math"
	"slices"
	"sync"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// Trino, PyArrow and older writers leave the page index out. The first reader of such a chunk finds its pages by their
// headers, and the checkpoint remembers them. All else is as with an index.

// foundPages has the chunks that were located by their headers, perhaps only in part. The zero value is empty.
type foundPages struct {
	mu     sync.Mutex
	chunks map[chunkKey]*leaf.Chunk
}

type chunkKey struct {
	rowGroup
	leaf int
}

// hasPageIndex reports whether one of some chunks has an offset index, which may be wrong.
func hasPageIndex(chunks []leaf.Chunk) bool {
	return slices.ContainsFunc(chunks, func(c leaf.Chunk) bool { return c.HasOffsetIndex() })
}

// hasUnknownPages reports whether headers can show more pages of a chunk. The headers of a repeated leaf count no rows.
func hasUnknownPages(c leaf.Chunk) bool {
	row, _ := c.Unlocated()
	return c.Node.Rep == 0 && c.Bytes > wholeChunk && row < c.Entries
}

// recall returns chunks with the pages that readers have found so far. If some were unknown, the result is a copy.
func (g rowGroup) recall(chunks []leaf.Chunk) []leaf.Chunk {
	if !slices.ContainsFunc(chunks, hasUnknownPages) {
		return chunks
	}
	found := &g.c.found
	found.mu.Lock()
	defer found.mu.Unlock()
	chunks = slices.Clone(chunks)
	for i := range chunks {
		if known := found.chunks[chunkKey{g, chunks[i].Node.Leaf}]; known != nil {
			chunks[i].LocateLike(known)
		}
	}
	return chunks
}

// remember keeps the locations of a chunk's pages.
func (g rowGroup) remember(c leaf.Chunk) {
	found := &g.c.found
	found.mu.Lock()
	defer found.mu.Unlock()
	key := chunkKey{g, c.Node.Leaf}
	if known := found.chunks[key]; known != nil {
		c.LocateLike(known)
		g.c.bytes.Add(-known.Memory())
	}
	if found.chunks == nil {
		found.chunks = map[chunkKey]*leaf.Chunk{}
	}
	found.chunks[key] = &c
	g.c.bytes.Add(c.Memory())
}

// lacksPages reports whether reading the rows [0, to) requires more of a chunk's page headers.
func lacksPages(c leaf.Chunk, to int64) bool {
	row, _ := c.Unlocated()
	return row < to && hasUnknownPages(c)
}

// readHeaders finds the pages of a chunk up to an offset. A failure only counts if a row before to depends on it.
func (g rowGroup) readHeaders(file *leaf.File, c *leaf.Chunk, until, to int64) error {
	err := file.LocateByHeaders(c, until)
	g.remember(*c)
	if !lacksPages(*c, to) {
		return nil
	}
	return g.file.fail(g.group, c.Node, err)
}

// locate returns chunks in which the pages of the rows before to are known. Where they weren't, it reads all remaining
// headers. A [fetcher] has then requested the rest of the chunk.
func (g rowGroup) locate(file *leaf.File, chunks []leaf.Chunk, to int64) ([]leaf.Chunk, error) {
	chunks = g.recall(chunks)
	for i := range chunks {
		if !lacksPages(chunks[i], to) {
			continue
		}
		if err := g.readHeaders(file, &chunks[i], math.MaxInt64, to); err != nil {
			return nil, err
		}
	}
	return chunks, nil
}

// unknownBytes returns the size of the pages that headers have yet to show.
func unknownBytes(chunks []leaf.Chunk) (bytes int64) {
	for _, c := range chunks {
		if hasUnknownPages(c) {
			_, rest := c.Unlocated()
			bytes += rest.Bytes
		}
	}
	return bytes
}
