package checkpoint

import (
	"context"
	"iter"
	"math/bits"

	"github.com/deltaskip/deltaskip/colstats"
)

// Whether a later commit has replaced an add shows only in its path, and paths take several times as long to read as the
// bounds of a column. So a scan of a large checkpoint reads the bounds alone first. Then it reads only the rows around the adds
// that Scan.Prune keeps, with their paths.

// These are variables only for tests of small files.
var (
	siftRows int64 = 64 << 10 // smaller checkpoints aren't worth another round trip
	siftGap  int64 = 16 << 10 // adds that lie closer share a piece, because they are likely to share pages
)

// sifts reports whether a scan should read bounds before paths. A caller that counts adds needs all paths anyway.
func (c *Checkpoint) sifts(s *Scan) bool {
	rows := int64(0)
	for _, p := range c.files {
		rows += p.Rows
	}
	return s.Seen != nil && s.Prune != nil && s.Left == nil && rows >= siftRows
}

// sifted returns a supply of those parts of the pieces in which an add may survive.
func (c *Checkpoint) sifted(s *Scan, all supply, aheadBytes int64) supply {
	unseen := *s
	unseen.Seen = nil
	trials := func(ctx context.Context) iter.Seq2[piece, error] {
		return func(yield func(piece, error) bool) {
			for p, err := range all(ctx) {
				if !yield(piece{scan: &unseen, group: p.group.withoutPaths(), from: p.from, to: p.to, trialOf: &p}, err) {
					return
				}
			}
		}
	}
	return func(ctx context.Context) iter.Seq2[piece, error] {
		return func(yield func(piece, error) bool) {
			for kept, err := range process(ctx, c, aheadBytes, trials, c.sift, nil) {
				if err != nil {
					yield(piece{}, err)
					return
				}
				for _, p := range kept {
					if !yield(p, nil) {
						return
					}
				}
			}
		}
	}
}

// withoutPaths returns the plan for reading the bounds alone. It returns nil if g is nil, or if reading them twice costs too
// much.
func (g *groupPlan) withoutPaths() *groupPlan {
	if g == nil || g.readsMap() || g.footerBounds || g.stats != nil && g.numRecords == nil {
		return nil
	}
	file, group := *g.filePlan, *g
	file.seen, group.filePlan = false, &file
	if group.chooseWitness(); group.witness == g.path {
		return nil
	}
	return &group
}

// sift reads a trial, and returns the parts of its piece in which an add may survive.
func (c *Checkpoint) sift(ctx context.Context, trial piece) (kept []piece, err error) {
	p := *trial.trialOf
	if trial.group == nil {
		return []piece{p}, nil
	}
	got, err := c.readPiece(ctx, trial)
	if err != nil {
		return nil, err
	}
	defer got.release()
	defer recovered(p.group.part.name, &err)
	for i, b := range got.batches {
		for add := range marked(p.scan.Prune(b), b) {
			row := got.paths[i].at.row(add)
			if len(kept) == 0 || row-kept[len(kept)-1].to >= siftGap {
				kept = append(kept, piece{scan: p.scan, group: p.group, from: row})
			}
			kept[len(kept)-1].to = row + 1
		}
	}
	rows := p.to - p.from
	for _, k := range kept {
		rows -= k.to - k.from
	}
	p.scan.Report.RowsPruned.Add(rows)
	p.scan.Report.AddsLeft.Add(min(rows, p.group.mostAdds()))
	return kept, nil
}

// marked yields the adds of a batch that a result of Scan.Prune keeps.
func marked(keep []uint64, b *colstats.Batch) iter.Seq[int] {
	if keep == nil {
		keep = valid(nil, b.Len())
	}
	return func(yield func(int) bool) {
		for w, word := range keep {
			for ; word != 0; word &= word - 1 {
				if i := w*64 + bits.TrailingZeros64(word); i >= b.Len() || !yield(i) {
					return
				}
			}
		}
	}
}
