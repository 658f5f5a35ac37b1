package datacolumn

import (
	"context"

	"github.com/deltaskip/deltaskip/internal/memory/budget"
	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

const (
	// sparseShare is the share of a file's rows, as its inverse, up to which reading their pages one by one pays off.
	sparseShare = 8
	// EarlyBytes limits the pages that are requested before it is known that their rows match, to save a round trip.
	EarlyBytes = 192 << 10
)

// MaxSparse returns up to how many rows are a small part of a file with the given rows.
func MaxSparse(fileRows int64) int64 { return fileRows / sparseShare }

// ShortRange reports whether the candidates of a predicate are so few that they are read like the rows of keys.
func (f *File) ShortRange(candidates int64) bool {
	return candidates <= min(MaxSparse(f.Rows), BatchRows)
}

// A Plan says which pages have some rows of a row group, how they are fetched, and what that costs.
type Plan struct {
	GroupRuns
	// Few is set if the pages are fetched one by one, and shared with other readers.
	Few bool
	// Bytes is what is read of the file, unless it is kept.
	Bytes int64
	// Needed and Skipped count pages. A column chunk that isn't located counts as one.
	Needed, Skipped int64
	// Window is how many bytes are read ahead at most, unless the pages are few.
	Window int64

	file   *File
	chunks []*leaf.Chunk
	pages  leaf.PageList // only if Few
}

// Plan plans reading some columns of the wanted rows, and returns a plan for each row group. Columns may be nil. It
// takes one round trip for all page indexes, unless they are known or needless.
//
// sparse says that the rows are a small part of the file, which a single row group doesn't show.
func (f *File) Plan(ctx context.Context, columns []*Column, wanted []GroupRuns, sparse bool) ([]*Plan, error) {
	leaves := leavesOf(columns)
	plans := make([]*Plan, len(wanted))
	var partial []*leaf.Chunk
	for i, g := range wanted {
		chunks, err := f.chunksOf(g.Number, leaves)
		if err != nil {
			return nil, err
		}
		plans[i] = &Plan{GroupRuns: g, Window: f.window(ctx), file: f, chunks: chunks}
		if sparse || g.Runs.Count() < f.GroupRows(g.Number) {
			partial = append(partial, chunks...)
		}
	}
	if err := f.LocateAll(ctx, partial); err != nil {
		return nil, err
	}
	for _, p := range plans {
		p.choosePages(sparse)
	}
	return plans, nil
}

// LoadIndexes gets the page indexes that later plans for some row groups may need, in one round trip.
func (f *File) LoadIndexes(ctx context.Context, columns []*Column, groups []int) error {
	leaves := leavesOf(columns)
	var all []*leaf.Chunk
	for _, g := range groups {
		chunks, err := f.chunksOf(g, leaves)
		if err != nil {
			return err
		}
		all = append(all, chunks...)
	}
	return f.LocateAll(ctx, all)
}

// chunksOf returns the chunks of some leaves in row group g, each once.
func (f *File) chunksOf(g int, leaves []*leafColumn) ([]*leaf.Chunk, error) {
	chunks := make([]*leaf.Chunk, 0, len(leaves))
	seen := make([]bool, len(f.Leaves))
	for _, l := range leaves {
		if seen[l.node.Leaf] {
			continue
		}
		seen[l.node.Leaf] = true
		chunk, err := f.chunkOf(g, l)
		if err != nil {
			return nil, err
		}
		f.Recall(chunk)
		chunks = append(chunks, chunk)
	}
	return chunks, nil
}

// choosePages lists the pages, and decides whether they are few.
func (p *Plan) choosePages(sparse bool) {
	var all, unlisted int64
	for _, c := range p.chunks {
		needed := p.list(c)
		p.Needed += int64(needed)
		p.Skipped += int64(c.Pages() - needed)
		all += c.Bytes
		if !c.Located() {
			unlisted += c.Bytes
		}
	}
	p.Bytes = p.pages.Bytes + unlisted
	small := unlisted == 0 && len(p.Runs) == 1 && p.Bytes <= min(all/2, ahead.RequestBytes)
	fits := p.pages.Decompressed <= p.file.work.Share()
	p.Few = fits && (small || sparse && unlisted <= all/2)
	if !p.Few {
		p.pages = leaf.PageList{}
		p.Bytes = ahead.Total(p.Ranges())
	}
}

// list lists the pages of a chunk, if it is located, and returns the number of data pages that are needed.
func (p *Plan) list(c *leaf.Chunk) (needed int) {
	if len(p.Runs) == 0 {
		return 0
	}
	if !c.Located() {
		return 1
	}
	p.pages.AddDictionary(c, p.Runs[0].From)
	rows := p.file.GroupRows(p.Number)
	var listed int64 // rows
	for _, r := range p.Runs {
		from, to := max(r.From, listed), min(c.Reach(r.To), rows)
		if from < to {
			needed += p.pages.Add(c, from, to)
			listed = c.PageEnd(to)
		}
	}
	return needed
}

// Ranges returns the ranges of the file that cover the pages. Neighbors are joined.
func (p *Plan) Ranges() (ranges []ahead.Range) {
	for _, c := range p.chunks {
		var covered int64 // rows
		for _, r := range p.Runs {
			if c.Reach(r.To) <= covered {
				continue
			}
			ranges = c.Ranges(ranges, r.From, r.To)
			covered = c.PageEnd(r.To)
			if !c.Located() {
				break
			}
		}
	}
	return ahead.Merge(ranges)
}

// Streams reports whether the pages are read while they are decoded: because the file is near, or they are too many.
func (p *Plan) Streams() bool { return !p.Few && p.Bytes > p.Window/2 }

// Fetch returns when the pages are in memory, or returns nil if the plan streams. The caller has reserved
// [Plan.Memory], and releases the result. scattered is the number of single rows of the file that it fetches at the
// same time, by this plan and others.
func (p *Plan) Fetch(ctx context.Context, scattered int) (*leaf.Held, error) {
	switch {
	case p.Few:
		p.pages.AtOnce = scattered * len(p.chunks)
		return p.file.Hold(ctx, p.pages, leaf.Perhaps)
	case p.Streams():
		return nil, nil
	}
	return p.file.HoldRanges(ctx, p.Ranges())
}

// Kind returns the kind of the plan's memory. Lookups and commits read whole small files, and must not wait for scans.
func (p *Plan) Kind() budget.Kind {
	if p.Few || p.file.Small() {
		return budget.Lookup
	}
	return budget.Scan
}

// Memory estimates the bytes that fetching the pages and decoding one batch of their rows takes.
func (p *Plan) Memory() int64 { return p.PageMemory() + p.batchMemory() }

// Need is like Memory for a caller that can read less ahead: see [LimitReadAhead].
func (p *Plan) Need() budget.Need {
	return budget.Need{Kind: p.Kind(), Bytes: p.Memory() - p.aheadMemory(), Ahead: p.aheadMemory()}
}

// Widen lets a plan read ahead with all spare memory, if a second plan of its size wouldn't fit beside it anyway.
func (p *Plan) Widen() {
	spare := p.file.work.Spare()
	if p.Window > 0 && p.Streams() && 2*p.Memory() > spare {
		p.Window = min(spare, roundTripBytes)
	}
}

// PageMemory is like Memory without the batch.
func (p *Plan) PageMemory() int64 {
	bytes := p.aheadMemory()
	if p.Few {
		bytes += p.Bytes + p.pages.Decompressed
	}
	for _, c := range p.chunks {
		if !p.Few || !c.Located() {
			bytes += c.ColumnBytes()
		}
	}
	return bytes
}

func (p *Plan) aheadMemory() int64 {
	switch {
	case p.Few:
		return 0
	case p.Bytes <= p.Window:
		return p.Bytes
	}
	// Streams lead by half the window, and each also has the response that it is decoding.
	return min(p.Window/2+int64(len(p.chunks))*ahead.RequestBytes, p.Window)
}

func (p *Plan) batchMemory() int64 {
	var row, longest int64
	for _, c := range p.chunks {
		usual, most := c.RowBytes(p.file.GroupRows(p.Number))
		row += usual
		longest += most
	}
	return max(row, min(longest*min(p.Runs.Count(), BatchRows), batchBytes(len(p.chunks))))
}
