package checkpoint

import (
	"cmp"
	"math"

	"github.com/deltaskip/deltaskip/colstats"
)

// This file decides how many rows a piece has.

const (
	// largeDictionary is the size from which on a dictionary costs more than the rows that use it.
	largeDictionary = 256 << 10
	// dictionaryShare limits memory: a piece is extended to at most this many times the size of its large dictionaries.
	dictionaryShare = 16
	// cachedBytes is how much a piece may unpack if its arrays are to stay in the processor's cache.
	cachedBytes = 3 << 19
)

// workerShare returns the most rows of a piece that leave work for all workers. Each gets about two pieces, so that
// they finish at about the same time, but a single worker has no reason to divide anything. Remote files have no such
// limit, because each piece costs requests.
func (c *Checkpoint) workerShare() int64 {
	if anyRemote(c.files) {
		return math.MaxInt64
	}
	pieces := 2*int64(min(c.o.Workers, math.MaxInt32)) - 1
	return max(colstats.MaxBatchLen, c.Rows()/pieces)
}

// divisible reports whether the group is read in several pieces. Each has to find its first row in the map, which pays
// only if the group is large, or exceeds the share of a worker.
func (g *groupPlan) divisible(share int64) bool {
	isLarge := g.rowBytes*g.rows > 2*pieceBytes || g.rows > pieceGrows*maxPieceRows
	return !g.readsMap() || g.scan.materializesAll() || isLarge || g.rows > share
}

// pieceEnd returns where a piece of about the given number of rows ends. It is shorter if the rows are large, and ends
// with a page, so that no page of the largest leaf is decompressed twice.
func (g *groupPlan) pieceEnd(from, rows int64) int64 {
	end := from + min(rows, g.pieceRows())
	switch {
	case g.largest == nil:
		return end
	case hasUnknownPages(*g.largest): // it may end inside a page, so it must not be much shorter than one
		rowBytes, _ := g.largest.RowBytes(g.rows)
		pageBytes := cmp.Or(g.largest.PageBytes(), mostPageBytes)
		rows = min(max(g.pieceRows(), pageBytes/rowBytes), maxPieceRows)
		if g.scan.materializesAll() {
			rows = min(rows, g.maxMaterialized())
		}
		return from + rows
	case g.file.remote != nil || g.readsMap() || g.readsTexts():
		return g.largest.PageEnd(end)
	}
	return g.localEnd(from, end)
}

// localEnd moves the end of a piece of arrays, which costs no requests. The piece takes the rows of large dictionaries,
// so that these are decoded once. Apart from that, it ends early if all leaves have a page that ends there.
func (g *groupPlan) localEnd(from, end int64) int64 {
	nodes := g.reads()
	var indexed, dictionaries, unpacked int64
	for _, n := range nodes {
		c := g.chunk(n)
		unpacked += c.UnpackedBytes()
		if size, reach := c.DictionaryReach(); size > largeDictionary {
			indexed = max(indexed, min(reach, from+maxPieceRows))
			dictionaries += size
		}
	}
	rowBytes := max(1, unpacked/g.rows)
	indexed = min(indexed, from+dictionaryShare*dictionaries/rowBytes)
	cached := from + max(firstPieceRows, cachedBytes/rowBytes)
	early := g.largest.PageEnd(max(indexed, min(end, cached)))
	for _, n := range nodes {
		if c := g.chunk(n); c.PageEnd(early) != early {
			return g.largest.PageEnd(max(indexed, end))
		}
	}
	return early
}

// pieceRows returns the most rows of a piece. Each piece decodes up to a page of the map or of the paths just to find
// its first row, so such pieces are longer. That costs no memory for a local file, which is read page by page.
func (g *groupPlan) pieceRows() int64 {
	const (
		stretch     = 8
		leastPieces = 16 // of a row group, so that all workers finish at about the same time
	)
	rows := max(firstPieceRows, pieceBytes/g.rowBytes)
	switch {
	case g.file.remote != nil && g.scan.materializesAll():
		return min(rows, g.maxMaterialized())
	case g.file.remote != nil:
		return rows
	case g.readsMap():
		return stretch * rows
	case g.scan.readsPaths() && g.readsTexts():
		return min(max(rows, g.rows/leastPieces), stretch*rows)
	}
	return rows
}
