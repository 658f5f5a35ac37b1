package checkpoint

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A fetcher requests the pages of remote files for one task after another, ahead of the workers. Within a row group,
// the rows of the tasks ascend. The fetcher keeps what later rows may need, so it requests no page twice.
type fetcher struct {
	window *ahead.Window
	limit  int64

	// waiting limits the memory that tasks have apart from their own requests. A larger task waits alone.
	waiting *semaphore.Weighted
	counted ahead.Blocks // of the last task; only for comparisons
	inUse   bool         // some task has needed pages

	group  rowGroup
	later  map[int][]ahead.Range // by leaf, what later rows of the group may need
	blocks ahead.Blocks          // the parts of later that have been requested
}

// newFetcher returns a fetcher that the caller closes.
func (c *Checkpoint) newFetcher(ctx context.Context) *fetcher {
	limit := c.aheadBytes()
	return &fetcher{window: ahead.NewWindow(ctx, limit), limit: limit, waiting: semaphore.NewWeighted(limit)}
}

func (f *fetcher) close() {
	f.window.Close()
	f.blocks.Release()
}

// A pageSet says which pages a task needs. The zero value needs none.
type pageSet struct {
	chunks []leaf.Chunk
	ranges []ahead.Range
	to     int64 // the row after the task's last one
}

// planRange returns the pages of the rows [from, to), or of a prefix if they are too large for one task.
func (f *fetcher) planRange(ctx context.Context, g rowGroup, chunks []leaf.Chunk, from, to int64) (pageSet, error) {
	chunks, to, err := f.findPages(ctx, g, chunks, from, to)
	if err != nil {
		return pageSet{}, err
	}
	rangesUpTo := func(to int64) (ranges []ahead.Range) {
		for i := range chunks {
			ranges = chunks[i].Ranges(ranges, from, to)
		}
		return ranges
	}
	// The caller goes by the average row, which is far too small if the row group also has many tombstones.
	limit := 2*(ahead.Total(rangesUpTo(from+1))+pieceBytes) + unknownBytes(chunks)
	for to-from > firstPieceRows && ahead.Total(rangesUpTo(to)) > limit {
		to = from + (to-from)/2
	}
	return pageSet{chunks: chunks, ranges: rangesUpTo(to), to: to}, nil
}

// planRows returns the pages of the given rows, or of a prefix if they are too large for one task. picks is as for
// [seeker.open].
func (f *fetcher) planRows(
	ctx context.Context, g rowGroup, chunks []leaf.Chunk, rows []int64, picks bool,
) (pageSet, error) {
	chunks, to, err := f.findPages(ctx, g, chunks, rows[0], rows[len(rows)-1]+1)
	if err != nil {
		return pageSet{}, err
	}
	parts := 1
	if picks && g.file.remote == nil { // few rows would make too few tasks, and a local task costs no request
		parts = g.c.o.Workers
	}
	n, ranges := cutRows(chunks, rowsBefore(rows, to), picks, parts)
	return pageSet{chunks: chunks, ranges: ranges, to: rows[n-1] + 1}, nil
}

// leastStride is the least part of a chunk whose headers are read at once. A smaller request takes no less time.
const leastStride = 32 << 10

// findPages locates the pages of the rows [from, to). It returns the chunks with their known pages, and the end
// of the rows that may be requested now.
//
// If the unknown pages fit the window, they are requested as a whole. Otherwise findPages downloads all chunks side by
// side, and reads their headers. It stays a stride ahead of the first row, and its requests go further.
func (f *fetcher) findPages(
	ctx context.Context, g rowGroup, chunks []leaf.Chunk, from, to int64,
) (_ []leaf.Chunk, end int64, err error) {
	if g.file.remote == nil {
		chunks, err = g.locate(g.file.File, chunks, to)
		return chunks, to, err
	}
	if g != f.group {
		f.blocks.Release()
		f.blocks = nil
		f.group = g
		f.later = map[int][]ahead.Range{}
	}
	chunks = g.recall(chunks)
	for unknown := unknownBytes(chunks); unknown > f.limit; unknown = unknownBytes(chunks) {
		end = to
		var ranges []ahead.Range
		until := make([]int64, len(chunks))
		for i, c := range chunks {
			if !lacksPages(c, to) {
				continue
			}
			row, rest := c.Unlocated()
			end = min(end, row)
			share := float64(rest.Bytes) / float64(unknown)
			stride := max(leastStride, int64(share*float64(f.limit/2)))
			if goal := c.OffsetAfter(from) + stride; goal > rest.Offset {
				until[i] = goal
				// A goal moves by a stride and some pages. The next one should lie within what is requested now.
				lead := 2*stride + min(c.PageBytes(), f.limit/int64(len(chunks)))
				rest.Bytes = min(rest.Bytes, goal+lead-rest.Offset)
				ranges = append(ranges, rest)
			}
		}
		if len(ranges) == 0 {
			return chunks, end, nil
		}
		if err := f.readHeaders(ctx, pageSet{chunks: chunks, ranges: ranges, to: to}, until, from); err != nil {
			return nil, 0, err
		}
	}
	return chunks, to, nil
}

// readHeaders downloads the ranges of set, and locates the pages of chunk i up to the offset until[i]. It retains the
// pages of row from and of later rows.
func (f *fetcher) readHeaders(ctx context.Context, set pageSet, until []int64, from int64) error {
	file := f.group.file
	held, err := f.window.Fetch(ctx, file.remote, set.ranges, f.blocks)
	if err != nil {
		return err
	}
	defer held.Release()
	for i := range set.chunks {
		if until[i] == 0 {
			continue
		}
		if err := f.group.readHeaders(file.Through(held), &set.chunks[i], until[i], set.to); err != nil {
			return err
		}
	}
	f.keep(held, set.chunks, from)
	return nil
}

// keep retains the blocks that the rows of some chunks may need, from a row on. It drops those of earlier rows.
func (f *fetcher) keep(held *ahead.Buffer, chunks []leaf.Chunk, from int64) {
	rows := f.group.file.GroupRows(f.group.group)
	for _, c := range chunks {
		f.later[c.Node.Leaf] = c.Ranges(nil, from, rows)
	}
	later := slices.Concat(slices.Collect(maps.Values(f.later))...)
	kept := ahead.Retain(later, f.blocks, held.Blocks())
	f.blocks.Release()
	f.blocks = kept
}

// A download has the pages of a task. The zero value is for local files.
type download struct {
	held    *ahead.Buffer
	waiting *semaphore.Weighted
	weight  int64
	idle    bool // no task so far has needed pages
}

// release frees the pages, and makes room for later tasks.
func (d *download) release() {
	d.held.Release()
	if d.waiting != nil {
		d.waiting.Release(d.weight)
	}
	*d = download{}
}

// idleTasks is how many tasks may wait until one needs pages. More would only take memory.
const idleTasks = 4

// fetch requests the pages in set, which must be empty or the last one planned. The task already holds the blocks in
// own, and bytes is its other memory. The caller releases the result, even after an error.
func (f *fetcher) fetch(ctx context.Context, set pageSet, own ahead.Blocks, bytes int64) (d download, err error) {
	// A huge map without a page index, or what a wrong index calls a page, is left to its reader: invariant 4.
	ranges := slices.DeleteFunc(set.ranges, func(r ahead.Range) bool { return r.Bytes-2*mostPageBytes > f.limit })
	shared := ahead.Retain(ranges, f.blocks)
	defer shared.Release()
	weight := bytes + slices.Concat(own, shared).BytesWithout(f.counted)
	f.inUse = f.inUse || len(ranges) > 0
	if !f.inUse {
		weight = max(weight, f.limit/idleTasks)
	}
	weight = min(weight, f.limit)
	if err := f.waiting.Acquire(ctx, weight); err != nil {
		return d, err
	}
	d = download{waiting: f.waiting, weight: weight, idle: !f.inUse}
	if len(ranges) > 0 {
		if d.held, err = f.window.Fetch(ctx, f.group.file.remote, ranges, own, shared); err != nil {
			return d, err
		}
		f.keep(d.held, set.chunks, set.to-1)
	}
	f.counted = slices.Concat(own, d.held.Blocks())
	return d, nil
}
