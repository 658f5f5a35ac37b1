package checkpoint

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
)

// A reader of all actions passes whole row groups in one goroutine. So it needs no page index, only each chunk in
// order. It fetches many row groups at once. If one exceeds the window, its long chunks are read as streams instead.

// streams are the long chunks of a row group that exceeds the window.
type streams struct {
	window *ahead.Window
	leads  map[*cursor]int64 // bytes to request ahead of each cursor
}

// fetch starts reading a row group of a remote file through a window of the given size. The reader releases g.held.
func (g *actionGroup) fetch(ctx context.Context, w *ahead.Window, size int64) (err error) {
	if g.file.remote == nil {
		return nil
	}
	ranges := g.ranges
	if ahead.Total(ranges) > size {
		ranges = g.planStreams(w, size)
	}
	if len(ranges) > 0 {
		g.held, err = w.Fetch(ctx, g.file.remote, ranges)
	}
	return err
}

// planStreams divides the size of the window among the columns, by their bytes. It returns the chunks that are too
// short for a stream, so that neighbors share their requests.
func (g *actionGroup) planStreams(w *ahead.Window, size int64) (short []ahead.Range) {
	const heldLeads = 2 // a stream holds up to so many times its lead
	g.streams = streams{window: w, leads: map[*cursor]int64{}}
	share := float64(size) / heldLeads / float64(ahead.Total(g.ranges))
	for _, r := range g.readers {
		for _, c := range r.neededCursors() {
			// With a lead of less than a page, each page of each column would take a round trip of its own.
			page := min(c.chunk.StoredPageBytes(), mostPageBytes)
			lead := max(int64(share*float64(c.chunk.Bytes)), page)
			if c.chunk.Bytes <= max(heldLeads*lead, wholeChunk) {
				short = append(short, c.chunkRange())
				continue
			}
			g.streams.leads[c] = lead
		}
	}
	return short
}

// open opens the columns of all readers. All streams start here, so their first requests share a round trip.
func (g *actionGroup) open(ctx context.Context, o Options) {
	held := g.file.with(beginCall(ctx), g.held)
	for _, r := range g.readers {
		for _, c := range r.cursors() {
			file := held
			if lead, isLong := g.streams.leads[c]; isLong {
				file = g.file.streamed(g.streams.window.Stream(g.file.remote, c.chunkRange(), lead))
			}
			c.open(file, c.chunk, o)
		}
	}
}

// close closes the columns, and frees what was read ahead.
func (g *actionGroup) close() {
	for _, r := range g.readers {
		r.close()
	}
	g.held.Release()
}

// advanceStreams moves stats_parsed to the current row. Otherwise it moves only for an add without a text, and its
// streams would then pass all skipped rows one after another.
func (g *actionGroup) advanceStreams() {
	if len(g.streams.leads) == 0 {
		return
	}
	for _, r := range g.readers {
		if r.mayNeedStruct() {
			r.stats.err = r.stats.catchUp()
		}
	}
}

func (c *cursor) chunkRange() ahead.Range {
	return ahead.Range{Offset: c.chunk.Offset, Bytes: c.chunk.Bytes}
}

// with returns the file for a call, and uses what was read ahead. held may be nil.
func (p *parquetFile) with(c *call, held *ahead.Buffer) *parquetFile {
	if held == nil {
		return p.during(c)
	}
	with := *p
	with.File = p.Through(held)
	return &with
}

// streamed returns the file for the one column that a stream reads.
func (p *parquetFile) streamed(s *ahead.Stream) *parquetFile {
	streamed := *p
	streamed.File = p.Through(s)
	streamed.Near = true // a column that read ahead by itself would overtake its stream
	return &streamed
}
