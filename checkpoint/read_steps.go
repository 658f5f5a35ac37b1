package checkpoint

import (
	"context"
	"errors"
	"iter"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/internal/log/storedadds"
	"github.com/deltaskip/deltaskip/internal/memory/freelist"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/internal/run/ordered"
)

// This file takes pieces through the steps of a scan. The first step reads columns for all adds of a piece. The later
// ones read single rows, for the adds that are left.

// A pieceStream yields pieces in checkpoint order. The receiver takes each piece over.
type pieceStream = func(context.Context) iter.Seq2[*piece, error]

// A rowStep reads some leaves in some rows.
type rowStep struct {
	mode fetchMode
	// wanted returns the adds of a selection that the step has yet to read. It returns none once read has succeeded.
	wanted func(*piece, *selection) []int
	// wantsAll reports whether the step requests all adds of a row group, without waiting for the steps before it.
	wantsAll func(*groupPlan) bool
	// read is called for each selection in turn, even if no add is wanted. It must not change the list of adds.
	read func(p *piece, s *selection, adds []int, r *seeker) error
}

// plan returns where the leaves are that the step reads for a piece.
func (s rowStep) plan(ctx context.Context, p *piece) (*fetchPlan, error) {
	return p.group.id().plan(ctx, s.mode)
}

// rowSteps returns the steps after the first one.
func (s *Scan) rowSteps() []rowStep {
	texts := rowStep{
		mode: fetchMode{leaves: textLeaves}, wanted: (*piece).addsToParse, read: (*piece).parseTexts,
		wantsAll: func(g *groupPlan) bool { return g.readsTexts() && !g.scan.prunesPartitions() },
	}
	if !s.materializes() {
		return []rowStep{texts}
	}
	files := rowStep{
		mode: s.lastMode(), wanted: (*piece).addsToMaterialize, read: (*piece).materialize,
		wantsAll: func(g *groupPlan) bool {
			return g.scan.materializesAll() && !g.scan.decodesWhole() && !g.defersPaths
		},
	}
	return []rowStep{texts, files}
}

// lastMode returns the leaves that the last step reads.
func (s *Scan) lastMode() fetchMode {
	if s.decodesWhole() {
		return fetchMode{leaves: addLeaves}
	}
	mode := fetchMode{leaves: fieldLeaves, fields: s.request.Fields, identities: s.Seen != nil}
	if s.Paths || !s.decodesAdds() {
		mode.fields |= storedadds.Path
	}
	return mode
}

// run reads pieces in parallel, and yields them in order. The caller releases them.
func (c *Checkpoint) run(ctx context.Context, s *Scan, pieces pieceStream) iter.Seq2[*piece, error] {
	if anyRemote(c.files) {
		return c.runRemote(s, pieces)(ctx)
	}
	var mapped mapper = ordered.FirstAlone
	if s.Stats.Lines && s.Prune == nil { // the caller loads all adds, as an index does, and won't stop at the first
		mapped = ordered.Map
	}
	cores := make(chan struct{}, c.o.Workers) // for both stages together
	stage := func(pieces pieceStream, read func(context.Context, *piece) error) pieceStream {
		return func(ctx context.Context) iter.Seq2[*piece, error] {
			return c.inParallel(ctx, mapped, pieces, func(ctx context.Context, p *piece) error {
				cores <- struct{}{}
				defer func() { <-cores }()
				return read(ctx, p)
			})
		}
	}
	steps := s.rowSteps()
	// One worker reads all statistics of a local piece, so that its arrays stay in the processor's cache.
	pieces = stage(pieces, func(ctx context.Context, p *piece) error {
		if err := c.readColumns(ctx, p); err != nil {
			return err
		}
		return c.readRows(ctx, p, steps[0])
	})
	for _, step := range steps[1:] {
		read := func(ctx context.Context, p *piece) error { return c.readRows(ctx, p, step) }
		pieces = stage(cutBy(step.shorten, pieces), read)
	}
	return pieces(ctx)
}

// A mapper is [ordered.Map] or [ordered.FirstAlone].
type mapper = func(
	context.Context, int, pieceStream, func(context.Context, *piece) (*piece, error), func(*piece),
) iter.Seq2[*piece, error]

// inParallel calls read for each piece, with as many workers as the size of the pages allows.
func (c *Checkpoint) inParallel(
	ctx context.Context, mapped mapper, pieces pieceStream, read func(context.Context, *piece) error,
) iter.Seq2[*piece, error] {
	limit := newPageLimit(c.o.Workers)
	work := func(ctx context.Context, p *piece) (*piece, error) {
		defer limit.memory.Release(limit.weight(p))
		if err := read(ctx, p); err != nil {
			p.release()
			return nil, err
		}
		return p, nil
	}
	return mapped(ctx, c.o.Workers, limit.admitted(pieces), work, (*piece).release)
}

// wanted returns the adds of each selection that a step has yet to read, and their number. Once it has more than enough
// adds, it leaves out the later selections.
func (p *piece) wanted(step rowStep, enough int64) (adds [][]int, total int64) {
	for i := 0; i < len(p.selections) && total <= enough; i++ {
		adds = append(adds, step.wanted(p, p.selections[i]))
		total += int64(len(adds[i]))
	}
	return adds, total
}

// rowLists has buffers for the rows that a step reads.
var rowLists freelist.Pool[[]int64]

// rowsOf appends the rows of a result of [piece.wanted].
func (p *piece) rowsOf(dst []int64, adds [][]int, total int64) []int64 {
	dst = slices.Grow(dst, int(total))
	for i := range adds {
		dst = p.selections[i].at.rows(dst, adds[i])
	}
	return dst
}

// everyAdd makes [piece.wanted] leave nothing out.
const everyAdd = math.MaxInt64

// readRows takes a piece through one of the later steps.
func (c *Checkpoint) readRows(ctx context.Context, p *piece, step rowStep) error {
	if !p.readsGroup() {
		return nil
	}
	mode := step.mode
	err := c.tryRows(ctx, p, step, mode)
	if mayBeWrongIndex(err) {
		mode.withoutIndex = true
		err = c.tryRows(ctx, p, step, mode)
	}
	p.endStep()
	return err
}

// mayBeWrongIndex reports whether a read may succeed without the page index. A wrong one may also point into the middle
// of a page.
func mayBeWrongIndex(err error) bool {
	return errors.Is(err, leaf.ErrIndex) || errors.Is(err, leaf.ErrCorrupt)
}

func (c *Checkpoint) tryRows(ctx context.Context, p *piece, step rowStep, mode fetchMode) (err error) {
	defer p.group.file.recovered(&err)
	wanted, total := p.wanted(step, everyAdd)
	var r *seeker
	if total > 0 {
		buffer := rowLists.Get()
		defer rowLists.PutWeak(buffer)
		rows := p.rowsOf((*buffer)[:0], wanted, total)
		*buffer = rows
		plan, err := p.group.id().plan(ctx, mode)
		if err != nil {
			return err
		}
		chunks := plan.chunks
		// If the pages were requested by their index, each further header would cost a round trip.
		if !mode.withoutIndex || p.group.file.remote == nil || !hasPageIndex(chunks) {
			if chunks, err = p.group.id().locate(p.file().File, chunks, rows[len(rows)-1]+1); err != nil {
				return err
			}
		}
		r = newSeeker(plan)
		defer r.close()
		o := c.o
		o.Allocator = &leaf.Allocators{Allocator: c.o.Allocator, Reused: p.scan.memory}
		if err := r.open(p.file(), chunks, rows, p.picks(total), o); err != nil {
			return err
		}
	}
	for i, s := range p.selections {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := step.read(p, s, wanted[i], r); err != nil {
			return p.group.file.fail(p.group.group, nil, err)
		}
	}
	return nil
}

// picks reports whether some rows are so few that their values are copied out of the pages one by one.
func (p *piece) picks(rows int64) bool { return rows <= (p.to-p.from)/pickedShare }

// endStep reports what a step has excluded, and removes the selections that are empty.
func (p *piece) endStep() {
	p.scan.Report.add(p.counts)
	p.counts = counts{}
	p.selections = slices.DeleteFunc(p.selections, func(s *selection) bool {
		isEmpty := s.batch.Len() == 0
		if isEmpty {
			s.release()
		}
		return isEmpty
	})
}
