package checkpoint

import (
	"context"
	"iter"
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
)

// Two leaves cost much more than the others: paths, which show whether a later commit has replaced an add, and
// statistics as text. So a scan of a large checkpoint first reads a trial of each piece without them. Then it reads
// them only around the adds that Scan.Prune keeps.
//
// If only the texts can exclude adds, a trial gains nothing. Such a piece may be a whole row group, and its batches
// hold their paths. So its reader drops each batch without a survivor at once.

// These are variables only for tests of small files.
var (
	siftRows int64 = 64 << 10 // smaller checkpoints aren't worth another round trip
	siftGap  int64 = 16 << 10 // adds that lie closer share a piece, because they are likely to share pages
)

// sifts reports whether a scan should read trials. Near files need none for their texts, which are read on demand.
func (c *Checkpoint) sifts(s *Scan) bool {
	return s.Prune != nil && len(s.Layout.Demands) > 0 && c.isLarge() &&
		(s.sparesPaths() || isFar(c.files) && s.partitioned())
}

func (c *Checkpoint) isLarge() bool {
	rows := int64(0)
	for _, p := range c.files {
		rows += p.Rows
	}
	return rows >= siftRows
}

// sifted returns a supply of those parts of the pieces in which an add may survive.
func (c *Checkpoint) sifted(s *Scan, all supply, aheadBytes int64) supply {
	unseen := *s
	unseen.Seen, unseen.Paths = nil, false
	trials := func(ctx context.Context) iter.Seq2[piece, error] {
		return func(yield func(piece, error) bool) {
			for p, err := range all(ctx) {
				if !yield(piece{scan: &unseen, group: p.trial(), from: p.from, to: p.to, trialOf: &p}, err) {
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

// sparesPaths reports whether the scan needs the paths of some adds, but not of all. A caller that counts adds needs
// all.
func (s *Scan) sparesPaths() bool { return s.Seen != nil && s.Left == nil }

// trial returns the plan for reading a piece without its expensive leaves, or nil if that gains nothing.
func (p *piece) trial() *groupPlan {
	g := p.group
	if g == nil || p.left || !g.divisible() || g.footerBounds {
		return nil
	}
	if g.readsTexts() && !p.scan.partitioned() || !g.readsTexts() && !p.scan.sparesPaths() {
		return nil
	}
	g = g.withoutTexts()
	g.seen = false
	g.chooseWitness()
	if g.witness == g.path {
		return nil
	}
	return g
}

// withoutTexts returns a copy of the plan. If the statistics are only text, it has none.
func (g *groupPlan) withoutTexts() *groupPlan {
	file, group := *g.filePlan, *g
	group.filePlan = &file
	if g.readsTexts() {
		file.stats, file.demands = nil, slices.Clone(g.demands)
		for i, d := range file.demands { // a struct without numRecords must not take the text's place
			file.demands[i] = demandPlan{column: d.column, parsed: d.parsed}
		}
	}
	return &group
}

// sift reads a trial, and returns what has to be read of its piece.
func (c *Checkpoint) sift(ctx context.Context, trial piece) (kept []piece, err error) {
	p := *trial.trialOf
	if trial.group == nil {
		p.untried = p.group != nil && !p.left && p.scan.sparesPaths()
		return []piece{p}, nil
	}
	got, err := c.readPiece(ctx, trial)
	if err != nil {
		return nil, err
	}
	defer got.release()
	defer recovered(p.group.file.name, &err)
	for i, b := range got.batches {
		for add := range p.scan.survivors(b) {
			row := got.paths[i].at.row(add)
			if len(kept) == 0 || row-kept[len(kept)-1].to >= siftGap && p.group.seekable() {
				kept = append(kept, piece{scan: p.scan, group: p.group, from: row})
			}
			kept[len(kept)-1].to = row + 1
		}
	}
	if !p.scan.sparesPaths() { // all adds are yielded, as those of a near file would be
		if len(kept) == 0 {
			p.group = p.group.withoutTexts()
		}
		return []piece{p}, nil
	}
	rows := p.to - p.from
	for _, k := range kept {
		rows -= k.to - k.from
	}
	p.scan.Report.RowsPruned.Add(rows)
	p.scan.Report.AddsLeft.Add(min(rows, p.group.mostAdds()))
	return kept, nil
}

// hasSurvivor reports whether Prune keeps an add of a batch.
func (s *Scan) hasSurvivor(b *colstats.Batch) bool {
	for range s.survivors(b) {
		return true
	}
	return false
}

// survivors calls Prune, and yields the adds of a batch that it keeps.
func (s *Scan) survivors(b *colstats.Batch) iter.Seq[int] {
	var keep []uint64
	if s.Prune != nil {
		keep = s.Prune(b)
	}
	if keep == nil {
		keep = valid(nil, b.Len())
	}
	return func(yield func(int) bool) {
		for add := range colstats.EachSet(keep) {
			if add >= b.Len() || !yield(add) {
				return
			}
		}
	}
}
