package checkpoint

import (
	"context"
	"iter"
	"math"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/base/ordered"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A supply yields pieces in checkpoint order.
type supply = func(context.Context) iter.Seq2[piece, error]

// process reads pieces in parallel, and yields the results in order. It reads distant files ahead. drop is as in
// [ordered.Map].
func process[T any](
	ctx context.Context, c *Checkpoint, aheadBytes int64, pieces supply,
	read func(context.Context, piece) (T, error), drop func(T),
) iter.Seq2[T, error] {
	limit := newPageLimit(c.o.Workers)
	work := func(ctx context.Context, p piece) (T, error) {
		defer limit.memory.Release(limit.weight(p))
		return read(ctx, p)
	}
	if !isFar(c.files) {
		return ordered.FirstAlone(ctx, c.o.Workers, limit.admitted(pieces), work, drop)
	}
	return func(yield func(T, error) bool) {
		w := ahead.NewWindow(ctx, aheadBytes)
		defer w.Close()
		ordered.Map(ctx, c.o.Workers, limit.admitted(fetched(w, pieces)), work, drop)(yield)
	}
}

// workerBytes is the memory for the pages of one worker: the usual megabyte, before and after decompression.
const workerBytes = 2 << 20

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
func (l pageLimit) weight(p piece) int64 {
	if p.group == nil {
		return 0
	}
	return min(p.group.pageBytes, l.bytes/2)
}

// readers returns how many readers fit if the pages of each take the given memory. Two always fit.
func (l pageLimit) readers(pageBytes int64) int {
	return int(max(2, l.bytes/max(pageBytes, workerBytes)))
}

// admitted returns a supply that waits for the weight of each piece. The piece's reader releases it.
func (l pageLimit) admitted(pieces supply) supply {
	return func(ctx context.Context) iter.Seq2[piece, error] {
		return func(yield func(piece, error) bool) {
			for p, err := range pieces(ctx) {
				// This can't fail. Canceling ctx ends the readers of earlier pieces, and so the wait.
				_ = l.memory.Acquire(context.WithoutCancel(ctx), l.weight(p))
				if !yield(p, err) {
					return
				}
			}
		}
	}
}

// fetched returns a supply that reads ahead what the pieces need.
func fetched(w *ahead.Window, pieces supply) supply {
	return inAdvance(func(ctx context.Context) iter.Seq2[piece, error] {
		return func(yield func(piece, error) bool) {
			for p, err := range pieces(ctx) {
				if err == nil && p.group != nil && p.adds <= 0 {
					p.planned, err = p.group.file.fetch(ctx, w, p.group.ranges(p.from, p.to), p.group.pageBytes)
				}
				if !yield(p, err) || err != nil {
					return
				}
			}
		}
	})
}
