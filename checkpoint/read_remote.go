package checkpoint

import (
	"context"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/ahead"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// In a remote file, each step costs a round trip, because it needs the result of the step before to know its pages. So
// the steps form a pipeline, in which each one requests the pages of many pieces at once.

// runRemote is [Checkpoint.run] for remote files.
func (c *Checkpoint) runRemote(s *Scan, pieces pieceStream) pieceStream {
	later := s.rowSteps()
	pieces = c.stage(pieces, later,
		func(ctx context.Context, f *fetcher, p *piece) (pageSet, error) { return p.planFirst(ctx, f, later) },
		func(ctx context.Context, p *piece) error { return c.readFirst(ctx, p, later) })
	for i, step := range later {
		pieces = c.stage(pieces, later[i+1:], step.planPages,
			func(ctx context.Context, p *piece) error { return c.readRows(ctx, p, step) })
	}
	return pieces
}

// A planner returns the pages that a step reads for a piece. If they are too large, it covers only a prefix of the
// piece's rows.
type planner func(context.Context, *fetcher, *piece) (pageSet, error)

// stage returns a stream of the pieces that have passed a step. It drops pieces that have no adds left.
func (c *Checkpoint) stage(
	pieces pieceStream, later []rowStep, plan planner, read func(context.Context, *piece) error,
) pieceStream {
	return func(ctx context.Context) iter.Seq2[*piece, error] {
		return func(yield func(*piece, error) bool) {
			ctx, stop := context.WithCancel(ctx)
			defer stop()
			f := c.newFetcher(ctx)
			defer f.close()
			fetch := func(ctx context.Context, p *piece) (*piece, error) { return p.fetch(ctx, f, plan) }
			work := func(ctx context.Context, p *piece) error {
				// A finished piece keeps its weight until it leaves an idle stage. More of them would only take memory.
				if p.pages.idle && p.isMaterialized() {
					return nil
				}
				defer p.pages.release()
				if err := read(ctx, p); err != nil {
					return err
				}
				return p.keepPages(ctx, later)
			}
			fetched := prefetched(cutBy(fetch, pieces), (*piece).release)
			for p, err := range stopping(c.inParallel(ctx, ordered.Map, fetched, work), stop) {
				if err != nil {
					yield(nil, err)
					return
				}
				p.pages.release()
				if len(p.selections) > 0 && !yield(p, nil) {
					return
				}
			}
		}
	}
}

// isMaterialized reports whether the last step has read all selections, as it may do in the first stage.
func (p *piece) isMaterialized() bool {
	isUnread := func(s *selection) bool { return !s.isMaterialized() }
	return len(p.selections) > 0 && !slices.ContainsFunc(p.selections, isUnread)
}

// fetch requests the pages of a piece, or of its beginning. It returns the rest even with an error.
func (p *piece) fetch(ctx context.Context, f *fetcher, plan planner) (rest *piece, err error) {
	var set pageSet
	if p.readsGroup() && p.group.file.remote != nil {
		defer p.group.file.recovered(&err)
		if set, err = plan(ctx, f, p); err != nil {
			return nil, err
		}
		rest = p.cutAt(set.to)
		p.pageBytes = pageBytesOf(set.chunks)
	}
	p.pages, err = f.fetch(ctx, set, p.kept, p.bytes())
	return rest, err
}

// planFirst is the planner of the first stage. Later steps that don't depend on the first one share its round trip.
func (p *piece) planFirst(ctx context.Context, f *fetcher, later []rowStep) (pageSet, error) {
	if p.kind == givenPiece {
		return pageSet{to: p.to}, nil
	}
	chunks := p.group.chunksOf(slices.Concat(p.group.columnReads(), p.group.nullReads()))
	for _, step := range later {
		if !step.wantsAll(p.group) {
			continue
		}
		plan, err := step.plan(ctx, p)
		if err != nil {
			return pageSet{}, err
		}
		chunks = append(chunks, plan.chunks...)
	}
	return f.planRange(ctx, p.group.id(), chunks, p.from, p.to)
}

// readFirst takes the steps that planFirst has planned. Their order stays: no add is materialized before its text is
// read.
func (c *Checkpoint) readFirst(ctx context.Context, p *piece, later []rowStep) error {
	if err := c.readColumns(ctx, p); err != nil || p.kind != rowsPiece {
		return err
	}
	for _, step := range later {
		if step.wantsAll(p.group) {
			if err := c.readRows(ctx, p, step); err != nil {
				return err
			}
		}
		if slices.ContainsFunc(p.selections, func(s *selection) bool { return s.needsText != nil }) {
			break
		}
	}
	return nil
}

// planPages is the planner of a later step.
func (s rowStep) planPages(ctx context.Context, f *fetcher, p *piece) (pageSet, error) {
	rows, chunks, err := s.unread(ctx, p)
	if err != nil || len(rows) == 0 {
		return pageSet{to: p.to}, err
	}
	const picks = false // it depends on where the piece ends, and whole pages serve both ways
	set, err := f.planRows(ctx, p.group.id(), chunks, p.group.materializedAtOnce(chunks, rows), picks)
	if set.to > rows[len(rows)-1] {
		set.to = p.to
	}
	return set, err
}

// keepPages retains the downloaded pages that a later step needs for the adds that are left.
func (p *piece) keepPages(ctx context.Context, later []rowStep) (err error) {
	if p.pages.held == nil && p.kept == nil {
		return nil
	}
	defer p.group.file.recovered(&err)
	var wanted []ahead.Range
	for _, step := range later {
		rows, chunks, err := step.unread(ctx, p)
		if err != nil {
			return err
		}
		const picks = false
		for _, ranges := range newRanges(chunks, rows, picks) {
			wanted = append(wanted, ranges...)
		}
	}
	kept := ahead.Retain(wanted, p.kept, p.pages.held.Blocks())
	kept.Wait()
	p.kept.Release()
	p.kept = kept
	return nil
}

// file returns the file of a piece, with what was read ahead for the current step.
func (p *piece) file() *parquetFile { return p.group.file.with(p.scan.call, p.pages.held) }

// bytes returns how much memory the selections of a piece take between two steps.
func (p *piece) bytes() (n int64) {
	for _, s := range p.selections {
		n += s.batch.Bytes() + 8*int64(len(s.kept)+len(s.at.marked))
		if s.paths != nil {
			n += int64(s.paths.Data().SizeInBytes())
		}
		if s.columns != nil {
			n += int64(s.columns.Len) * p.group.materializedBytes()
		}
	}
	return n
}
