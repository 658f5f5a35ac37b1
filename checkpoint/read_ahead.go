package checkpoint

import (
	"context"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
	"github.com/deltaskip/deltaskip/logstore"
)

// mostPageBytes is the default of Options.MaxPageBytes.
const mostPageBytes = 64 << 20

// These are variables only for tests of small files.
var (
	wholeChunk int64 = 256 << 10 // column chunks of up to this size are read whole
	// pieceBytes counts the leaves that every batch reads, compressed. A piece is larger if its first rows are.
	pieceBytes int64 = 7 << 19
	heldBytes  int64 = 9 << 20 // of one task
)

// aheadBytes returns Options.AheadBytes, or its default.
func (c *Checkpoint) aheadBytes() int64 {
	if c.o.AheadBytes > 0 {
		return c.o.AheadBytes
	}
	for _, p := range c.files {
		if _, early := p.r.(logstore.EarlyReader); !early {
			return 32 << 20
		}
	}
	return int64(min(max(c.o.Workers, 2), 4)) * (8 << 20)
}

// prefetched runs source up to [ahead.Requests] items ahead of its consumer. drop is as in [ordered.Map].
func prefetched[T any](
	source func(context.Context) iter.Seq2[T, error], drop func(T),
) func(context.Context) iter.Seq2[T, error] {
	return func(ctx context.Context) iter.Seq2[T, error] {
		return ordered.Map(ctx, ahead.Requests, source,
			func(_ context.Context, item T) (T, error) { return item, nil }, drop)
	}
}

// withFooter returns the end of a remote file, extended to the whole footer. So the footers of many files arrive
// together, although few are parsed at once. Failures don't matter here: whatever is missing is read when it is needed.
func withFooter(ctx context.Context, f logstore.File, end []byte) []byte {
	n := leaf.FooterBytes(end)
	if n <= int64(len(end)) || n > min(f.Size(), greatestTail) {
		return end
	}
	whole := make([]byte, n)
	if got, _ := ahead.NewPartial(f).ReadAtContext(ctx, whole, f.Size()-n); got < len(whole) {
		return end
	}
	return whole
}

// maxIndexBytes limits the page indexes that are read at once and kept. Those of a larger file are read one by one.
const maxIndexBytes = 8 << 20

// loadIndexes reads the page indexes of remote files in one round trip. They tell which pages a scan needs. Failures
// don't matter here: whatever is missing is read when it is needed.
func loadIndexes(ctx context.Context, files []*parquetFile) {
	var g errgroup.Group
	g.SetLimit(ahead.Requests)
	for _, p := range files {
		if p.remote == nil {
			continue
		}
		if r := p.IndexRange(); r.Bytes <= maxIndexBytes {
			g.Go(func() error { return p.remote.Load(ctx, r) })
		}
	}
	_ = g.Wait()
}

// anyRemote reports whether any of the files is remote.
func anyRemote(files []*parquetFile) bool {
	return slices.ContainsFunc(files, func(p *parquetFile) bool { return p.remote != nil })
}
