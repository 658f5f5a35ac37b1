package checkpoint

import (
	"context"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// This file splits a piece between two steps, once it is known how many of its adds are left.

// These are about the memory of an add's fields apart from its path: of only numbers, and of any.
const (
	numbersBytes = 32
	fieldsBytes  = 80
)

// toEndPieces is how many usual pieces a remote one may replace if the caller reads to the end.
const toEndPieces = 2

// maxWholeAdds is how many whole adds a piece should decode. Fewer would read the pages at the cuts too often.
const maxWholeAdds = 1 << 14

// maxMaterialized returns how many adds of a piece the last step should materialize. The step may take up to twice as
// many. The size of the pages is a poor guide: paths often compress to almost nothing.
func (g *groupPlan) maxMaterialized() int64 {
	if g.scan.decodesWhole() {
		return maxWholeAdds
	}
	bytes := pieceBytes
	if g.scan.request.ToEnd && g.file.remote != nil { // each piece takes a request for each of its columns
		bytes = toEndPieces * pieceBytes
	}
	return max(firstPieceRows, bytes/g.materializedBytes())
}

// materializedBytes estimates the memory of an add's path, or of its requested fields.
func (g *groupPlan) materializedBytes() int64 {
	switch {
	case !g.scan.readsPaths():
		return numbersBytes
	case g.scan.decodesAdds():
		return g.pathBytes() + fieldsBytes
	}
	return g.pathBytes()
}

// materializedAtOnce returns the prefix of rows that one piece may materialize. If possible, the prefix ends at a page
// boundary of add.path.
func (g *groupPlan) materializedAtOnce(chunks []leaf.Chunk, rows []int64) []int64 {
	most := g.maxMaterialized()
	i := slices.IndexFunc(chunks, func(c leaf.Chunk) bool { return c.Node.Leaf == g.path.Leaf })
	if i < 0 || int64(len(rows)) <= 2*most {
		return rows
	}
	return rowsBefore(rows[:2*most], chunks[i].PageEnd(rows[most]))
}

// unread returns the rows of a piece that the step has yet to read. If there are any, it also returns their chunks.
func (s rowStep) unread(ctx context.Context, p *piece) (rows []int64, chunks []leaf.Chunk, err error) {
	adds, total := p.wanted(s, everyAdd)
	if total == 0 {
		return nil, nil, nil
	}
	chunks, err = s.chunks(ctx, p)
	return p.rowsOf(nil, adds, total), chunks, err
}

// chunks returns the chunks that the step reads for a piece, with the pages that are known.
func (s rowStep) chunks(ctx context.Context, p *piece) ([]leaf.Chunk, error) {
	plan, err := s.plan(ctx, p)
	if err != nil {
		return nil, err
	}
	return p.group.id().recall(plan.chunks), nil
}

// shorten ends a local piece after the adds that the last step may read at once, and returns the rest.
func (s rowStep) shorten(ctx context.Context, p *piece) (rest *piece, err error) {
	if !p.readsGroup() {
		return nil, nil
	}
	// Listing all rows for each part of a long piece would be quadratic, and no other worker can help here.
	most := 2 * p.group.maxMaterialized()
	adds, total := p.wanted(s, most)
	if total == 0 {
		return nil, nil
	}
	chunks, err := s.chunks(ctx, p)
	if err != nil {
		return nil, err
	}
	if total > most {
		first := p.group.materializedAtOnce(chunks, p.rowsOf(nil, adds, total))
		if int64(len(first)) < total {
			rest = p.cutAt(first[len(first)-1] + 1)
		}
		total = int64(len(first))
	}
	p.pageBytes = seekerBytes(chunks, p.picks(total))
	return rest, nil
}

// cutBy returns a stream of the parts of pieces. cut shortens a piece and returns the rest, even with an error.
func cutBy(cut func(context.Context, *piece) (rest *piece, err error), pieces pieceStream) pieceStream {
	return func(ctx context.Context) iter.Seq2[*piece, error] {
		return func(yield func(*piece, error) bool) {
			for p, err := range pieces(ctx) {
				for p != nil && err == nil {
					var rest *piece
					if rest, err = cut(ctx, p); err != nil {
						p.release()
					} else if !yield(p, nil) {
						rest.release()
						return
					}
					p = rest
				}
				if err != nil {
					p.release()
					yield(nil, err)
					return
				}
			}
		}
	}
}

// cutAt ends a piece before a row, and returns the rest, or nil. Cut right after an add whose path is read: a fallback
// needs the paths of all delivered adds, and the next page may be the damaged one.
func (p *piece) cutAt(row int64) *piece {
	if row == p.to {
		return nil
	}
	rest := &piece{
		kind: p.kind, scan: p.scan, group: p.group, from: row, to: p.to, left: p.left,
		pageBytes: p.pageBytes, kept: p.kept.Clone(),
	}
	all := p.selections
	p.to, p.selections = row, nil
	for _, s := range all {
		before, after := s.split(row)
		if before != nil {
			p.selections = append(p.selections, before)
		}
		if after != nil {
			rest.selections = append(rest.selections, after)
		}
	}
	return rest
}
