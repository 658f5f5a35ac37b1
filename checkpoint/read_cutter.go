package checkpoint

import "github.com/deltaskip/deltaskip/colstats"

// A cutter divides checkpoint files into pieces, and leaves out what Scan.Prune excludes.
type cutter struct {
	s     *Scan
	left  *Scan // reads the excluded adds for s.Left; nil until needed
	size  int64 // rows of the next piece
	share int64 // see [Checkpoint.workerShare]
	yield func(*piece, error) bool

	defersPaths bool // see groupPlan.defersPaths

	leftFile  *filePlan  // plan of the current file for the scan left; nil until needed
	leftGroup *groupPlan // row group of leftFile that was planned last
}

// cutFile yields the pieces of a file: those in which an add may survive, and those for Scan.Left. It reads the
// footer's column chunks for one row group first, and then for more and more of them at once, so that the first answer
// need not wait for the last row group.
func (k *cutter) cutFile(p *parquetFile) (more bool, err error) {
	defer p.recovered(&err)
	f, err := p.plan(k.s)
	if f == nil || err != nil {
		return err == nil, err
	}
	k.leftFile, k.leftGroup = nil, nil
	for from, n := 0, 1; from < p.RowGroups(); {
		groups, err := f.groups(from, min(from+n, p.RowGroups()))
		if err != nil {
			return false, err
		}
		from += n
		if len(groups) == 0 { // any number of tombstones may precede the first add
			continue
		}
		n = min(n*pieceGrows, colstats.MaxBatchLen)
		keep, err := p.prune(k.s, groups)
		if err != nil {
			return false, err
		}
		for i, g := range groups {
			groups[i] = nil // its paths are freed with its batches
			k.s.Report.RowGroups.Add(1)
			k.s.Report.stored.Add(g.mostAdds())
			if keep == nil || colstats.IsSet(keep, i) {
				more, err = k.cutGroup(g)
			} else {
				k.s.Report.Pruned.Add(1)
				more, err = k.skip(g, 0, g.rows, byFooters)
			}
			if err != nil || !more {
				return false, err
			}
		}
	}
	return true, nil
}

// cutGroup yields the pieces of a row group that isn't pruned as a whole.
func (k *cutter) cutGroup(g *groupPlan) (more bool, err error) {
	k.defersPaths = k.defersPaths || g.mayNeedTexts() && !g.readsTexts()
	g.defersPaths = k.defersPaths
	if err := g.locate(); err != nil {
		return false, err
	}
	regions, keep, err := g.file.prunePages(k.s, g)
	if err != nil || regions == nil {
		return err == nil && k.cut(k.s, g, 0, g.rows), err
	}
	for at := 0; at < len(regions); {
		from, kept := regions[at].from, colstats.IsSet(keep, at)
		for at < len(regions) && colstats.IsSet(keep, at) == kept {
			at++
		}
		to := regions[at-1].to
		if kept {
			more = k.cut(k.s, g, from, to)
		} else {
			k.s.Report.RowsPruned.Add(to - from)
			more, err = k.skip(g, from, to, byPages)
		}
		if err != nil || !more {
			return false, err
		}
	}
	return true, nil
}

// skip leaves out some rows of a row group. If Scan.Left is set, it yields pieces for them.
func (k *cutter) skip(g *groupPlan, from, to int64, by step) (more bool, err error) {
	adds := min(g.mostAdds(), to-from)
	k.s.Report.AddsLeft.Add(adds)
	k.s.Report.excluded[by].Add(g.estimatedAdds(to - from))
	if k.s.Left == nil {
		return true, nil
	}
	if k.leftFile == nil {
		if k.leftFile, err = g.file.plan(k.leftScan()); err != nil {
			return false, err
		}
	}
	if k.leftGroup == nil || k.leftGroup.group != g.group {
		if k.leftGroup, err = k.leftFile.group(g.group); err != nil {
			return false, g.file.fail(g.group, nil, err)
		}
		k.leftGroup.defersPaths = k.defersPaths
		if err = k.leftGroup.locate(); err != nil {
			return false, err
		}
	}
	known := g.adds >= 0 && to-from == g.rows || g.adds == g.rows
	if known && k.s.Seen == nil && len(k.left.Layout.Demands) == 0 {
		p := &piece{kind: countedPiece, scan: k.left, group: k.leftGroup, from: from, to: to, left: true, adds: adds}
		return k.yield(p, nil), nil
	}
	return k.cut(k.left, k.leftGroup, from, to), nil
}

// leftScan returns the scan that reads the leaves for Scan.Left.
func (k *cutter) leftScan() *Scan {
	if k.left == nil {
		k.left = &Scan{
			Layout: k.s.Left.Layout, Stats: k.s.Stats, Seen: k.s.Seen, Report: k.s.Report,
			c: k.s.c, call: k.s.call, memory: k.s.memory,
		}
		if k.left.Layout == nil {
			k.left.Layout = &colstats.Layout{Table: k.s.Layout.Table}
		}
	}
	return k.left
}

// cut yields the pieces of some rows of a group.
func (k *cutter) cut(s *Scan, g *groupPlan, from, to int64) bool {
	left := s != k.s
	whole := !g.divisible(k.share)
	for from < to {
		end := min(g.pieceEnd(from, k.size), to)
		if whole {
			end = to
		}
		p := &piece{kind: rowsPiece, scan: s, group: g, from: from, to: end, left: left, pageBytes: g.pageBytes}
		if !k.yield(p, nil) {
			return false
		}
		// A piece ends with a page, so it may be much longer than planned. Each piece decodes the dictionaries again.
		k.size = min(max(k.size, end-from)*pieceGrows, maxPieceRows, k.share)
		from = end
	}
	return true
}
