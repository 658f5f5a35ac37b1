package checkpoint

import (
	"cmp"
	"errors"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A batch of a large checkpoint starts with its partition values, or with its smallest column. If Scan.Prune then
// excludes nearly all adds, the next column is read only for the others, and so on (late materialization). Nothing is
// known about that column in an excluded add, which the earlier columns exclude all the same.

// lateShare is the share of a batch's adds, as a divisor, up to which reading single rows is faster than reading all.
const lateShare = 32

// errTooLate means that a batch can't have late columns after all: an add needs its text, or their values are too large
// for the length of the batch.
var errTooLate = errors.New("a batch needs all columns at once")

// lateDemands returns the demands that are read late, in that order. There are none if some add needs its text, which
// has all columns, or if a stream would wait for its reader. With Seen, the piece's trial has read late.
func (p *piece) lateDemands() (late []int) {
	g := p.group
	if p.scan.inVain == nil || p.eager || p.scan.Seen != nil || p.streams != nil || g.expectsTexts() {
		return nil
	}
	sizes := make([]int64, len(g.demands))
	for i := range g.demands {
		d := &g.demands[i]
		if d.column.Partition || d.nulls == nil {
			continue
		}
		if slices.ContainsFunc(late, func(j int) bool { return g.demands[j].nulls == d.nulls }) {
			return nil // a leaf can't be read twice
		}
		late = append(late, i)
		for _, n := range g.demandReads(d) {
			chunk := g.chunk(n)
			sizes[i] += chunk.UnpackedBytes()
		}
	}
	slices.SortStableFunc(late, func(i, j int) int { return cmp.Compare(sizes[i], sizes[j]) })
	if len(late) > 0 && !p.scan.partitioned() {
		return late[1:]
	}
	return late
}

// expectsTexts reports whether the footer suggests that some add needs the text of its statistics.
func (g *groupPlan) expectsTexts() bool {
	if g.numRecords == nil || g.numRecords.ArrowType().ID() != arrow.INT64 || g.footerBounds {
		return true
	}
	return g.stats != nil && g.nulls(g.stats) < g.nulls(g.numRecords)
}

// addLate returns a batch with the late demands. It takes over the caller's reference.
func (b *batchReader) addLate(batch *colstats.Batch) (*colstats.Batch, error) {
	defer func() { batch.Release() }()
	var adds []int // the survivors so far; nil means all, and empty means none
	for _, demand := range b.late {
		if adds == nil || len(adds) > 0 {
			adds = b.scan.fewSurvivors(batch, demand)
		}
		column, err := b.readLate(demand, adds)
		if err != nil {
			return nil, err
		}
		refined := batch.Refined(column, adds)
		column.Release()
		batch.Release()
		batch = refined
	}
	batch.Retain()
	return batch, nil
}

// fewSurvivors returns the adds for which a demand has to be read, or nil for all. While asking Prune doesn't pay, it
// asks less and less often.
func (s *Scan) fewSurvivors(batch *colstats.Batch, demand int) []int {
	isPowerOfTwo := bits.OnesCount32(s.inVain[demand].Add(1)) == 1
	if !isPowerOfTwo {
		return nil
	}
	adds := []int{}
	for add := range s.survivors(batch) {
		if len(adds) == batch.Len()/lateShare {
			return nil
		}
		adds = append(adds, add)
	}
	s.inVain[demand].Store(0)
	return adds
}

// readLate returns a batch of one demand in some adds, or in all if adds is nil.
func (b *batchReader) readLate(demand int, adds []int) (_ *colstats.Batch, err error) {
	layout := &colstats.Layout{Table: b.scan.Layout.Table, Demands: b.scan.Layout.Demands[demand : demand+1]}
	raw := &colstats.Raw{Demands: make([]colstats.RawDemand, 1), Recycler: b.scan.memory}
	if adds != nil && len(adds) == 0 {
		return colstats.NewBatch(layout, raw, b.scan.Stats)
	}
	d := &b.g.demands[demand]
	for _, n := range b.g.demandReads(d) {
		a, err := b.readAdds(n, adds)
		if err != nil {
			return nil, err
		}
		b.arrays[n] = a
	}
	raw.Len = cmp.Or(len(adds), b.kept)
	raw.Demands[0] = b.leaves(d)
	raw.NumRecords = b.count(b.g.numRecords)
	if adds != nil && raw.NumRecords.Len() > 1 {
		if raw.NumRecords, err = pick(raw.NumRecords, adds, b.scan.memory); err != nil {
			return nil, err
		}
		defer raw.NumRecords.Release()
	}
	return colstats.NewBatch(layout, raw, b.scan.Stats)
}

// readAdds reads a leaf of some adds, or of all if adds is nil.
func (b *batchReader) readAdds(n *leaf.Node, adds []int) (arrow.Array, error) {
	s := b.strip(n)
	if adds == nil {
		return b.readKept(s)
	}
	rows := make([]int64, len(adds))
	for i, add := range adds {
		rows[i] = b.at.row(add)
	}
	a, err := s.col.ReadRows(rows)
	if err != nil {
		return nil, s.fail(err)
	}
	if a.Len() < len(rows) {
		a.Release()
		return nil, errTooLate
	}
	return a, nil
}

// readKept reads a leaf of all adds.
func (b *batchReader) readKept(s *strip) (arrow.Array, error) {
	rows, err := s.fill(b.row, b.rows)
	if err != nil {
		return nil, err
	}
	if rows < b.rows {
		return nil, errTooLate
	}
	return s.take(b.row, b.rows, b.keep)
}
