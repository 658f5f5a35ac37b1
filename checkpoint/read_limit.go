package checkpoint

import (
	"context"
	"iter"
	"math"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// workerBytes is the memory for the pages of one worker: the usual megabyte, before and after decompression.
const workerBytes = 2 << 20

// pageBytesOf returns the memory of one page of each chunk.
func pageBytesOf(chunks []leaf.Chunk) (bytes int64) {
	for i := range chunks {
		bytes += chunks[i].PageBytes()
	}
	return bytes
}

// seekerBytes returns the memory for the pages of a seeker. If it picks rows, it is done with one flat leaf before it
// reads the next.
func seekerBytes(chunks []leaf.Chunk, picks bool) int64 {
	var held, largestPicked int64
	for i := range chunks {
		c := &chunks[i]
		if picks && c.Node.Rep == 0 {
			largestPicked = max(largestPicked, c.PageBytes())
		} else {
			held += c.PageBytes()
		}
	}
	return held + largestPicked
}

// A pageLimit lets fewer workers run if pages are large. Some writers end a page only after thousands of rows.
type pageLimit struct {
	bytes  int64
	memory *semaphore.Weighted
}

func newPageLimit(workers int) pageLimit {
	bytes := int64(min(workers, math.MaxInt32)) * workerBytes
	return pageLimit{bytes: bytes, memory: semaphore.NewWeighted(bytes)}
}

// weight returns a piece's share of the limit. Two pieces always fit.
func (l pageLimit) weight(p *piece) int64 { return min(p.pageBytes, l.bytes/2) }

// readers returns how many readers fit if the pages of each take the given memory. Two always fit.
func (l pageLimit) readers(pageBytes int64) int {
	return int(max(2, l.bytes/max(pageBytes, workerBytes)))
}

// admitted returns a stream that waits for the weight of each piece. The piece's reader releases it.
func (l pageLimit) admitted(pieces pieceStream) pieceStream {
	return func(ctx context.Context) iter.Seq2[*piece, error] {
		return func(yield func(*piece, error) bool) {
			for p, err := range pieces(ctx) {
				if err == nil {
					// This can't fail. Canceling ctx ends the readers of earlier pieces, and so the wait.
					_ = l.memory.Acquire(context.WithoutCancel(ctx), l.weight(p))
				}
				if !yield(p, err) {
					return
				}
			}
		}
	}
}
