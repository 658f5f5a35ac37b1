package checkpoint

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/retry"
)

// A prefetch shares the network with commits. So it has few bytes in flight, which bounds the queue that another
// request may find. And it pauses for as long as it has worked, which leaves half of any line to others.
const (
	prefetchBytes    = 1 << 20 // of a request
	prefetchRequests = 8
	longestPause     = time.Second // a longer round has met a stall, and callers may wait for the prefetch to end
)

// A fileRange is a part of a remote file.
type fileRange struct {
	file *parquetFile
	ahead.Range
}

// Prefetch reads the pages of whole adds and of some layouts, so that the store's disk cache has them. It does nothing
// if they exceed room bytes, and stops once goOn returns false. It only affects speed, so it also stops at any error.
func (c *Checkpoint) Prefetch(ctx context.Context, layouts []*colstats.Layout, room int64, goOn func() bool) {
	if room <= 0 {
		return
	}
	var missing []fileRange
	for _, p := range c.files {
		ranges, err := c.selectable(p, layouts)
		room -= ahead.Total(ranges)
		if err != nil || room < 0 || ctx.Err() != nil {
			return
		}
		missing = p.appendUncached(missing, ranges)
	}
	for round := range slices.Chunk(missing, prefetchRequests) {
		began := time.Now()
		if !goOn() || readAndDrop(ctx, round) != nil {
			return
		}
		if retry.Machine.Sleep(ctx, min(time.Since(began), longestPause)) != nil {
			return
		}
	}
}

// selectable returns the ranges of a file that selections may request.
func (c *Checkpoint) selectable(p *parquetFile, layouts []*colstats.Layout) (_ []ahead.Range, err error) {
	defer p.recovered(&err)
	if p.remote == nil {
		return nil, nil
	}
	ranges := []ahead.Range{p.IndexRange()}
	bounds := p.boundLeaves(layouts)
	for group := range p.RowGroups() {
		g := rowGroup{c: c, file: p, group: group}
		if g.mostAdds() == 0 {
			continue
		}
		r, err := newRowReader(p, group, planKey{rowGroup: g}.chooseColumns().root)
		if err != nil {
			return nil, err
		}
		chunks, err := p.Chunks(group, bounds...)
		if err != nil {
			return nil, err
		}
		for _, cursor := range r.cursors() {
			chunks = append(chunks, cursor.chunk)
		}
		for _, chunk := range chunks {
			ranges = append(ranges, ahead.Range{Offset: chunk.Offset, Bytes: chunk.Bytes})
		}
	}
	return ahead.Merge(ranges), nil
}

// boundLeaves returns the leaves of stats_parsed that some layouts may need.
func (p *parquetFile) boundLeaves(layouts []*colstats.Layout) (leaves []*leaf.Node) {
	parsed := p.Root.Find("add", "stats_parsed")
	for _, layout := range layouts {
		for _, demand := range layout.Demands {
			for _, kind := range []string{"minValues", "maxValues", "nullCount"} {
				if n := parsed.Find(kind).Find(demand.Column.Physical...); n.FlatLeaf() {
					leaves = append(leaves, n)
				}
			}
		}
	}
	return leaves
}

// appendUncached cuts ranges of the file into requests, and appends those that the cache lacks. To find out, it reads
// only the first and the last byte of each.
func (p *parquetFile) appendUncached(missing []fileRange, ranges []ahead.Range) []fileRange {
	isCached := func(offset int64) bool { return ahead.ReadNear(p.r, make([]byte, 1), offset) }
	for _, whole := range ranges {
		end := min(whole.Offset+whole.Bytes, p.r.Size())
		for at := whole.Offset; at < end; at += prefetchBytes {
			r := ahead.Range{Offset: at, Bytes: min(prefetchBytes, end-at)}
			if !isCached(r.Offset) || !isCached(r.Offset+r.Bytes-1) {
				missing = append(missing, fileRange{p, r})
			}
		}
	}
	return missing
}

// readAndDrop requests some ranges at once.
func readAndDrop(ctx context.Context, ranges []fileRange) error {
	requests, ctx := errgroup.WithContext(ctx)
	for _, r := range ranges {
		requests.Go(func() error {
			buffer := freelist.GetBytes(r.Bytes)
			defer freelist.PutBytes(buffer)
			_, err := r.file.remote.ReadAtContext(ctx, *buffer, r.Offset)
			return err
		})
	}
	return requests.Wait()
}
