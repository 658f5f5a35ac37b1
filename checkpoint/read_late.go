package checkpoint

import (
	"cmp"
	"errors"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A batch starts with its partition values, or with its smallest column. If Scan.Prune then
// excludes nearly all adds, the next column is read only for the others, and so on (late materialization). An excluded
// add has no facts about that column, but the earlier columns still exclude it.

// lateShare is a threshold: for up to 1/lateShare of a batch's adds, reading single rows is faster than reading all.
const lateShare = 32

// errLateTooLarge means that the values of a late column are too large for the length of the batch.
var errLateTooLarge = errors.New("a batch needs all columns at once")

// lateDemands returns the demands that are read late, in that order. There are none in a row group that is too small
// to pay for asking Prune, unless partition values may exclude adds before their texts are parsed.
func (p *piece) lateDemands() (late []int) {
	g := p.group
	hasCounts := g.numRecords != nil && g.numRecords.ArrowType().ID() == arrow.INT64
	pays := g.rows > firstPieceRows || p.scan.partitioned() && g.mayNeedTexts()
	if p.scan.Prune == nil || !pays || !hasCounts {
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

// addLate adds the late demands to a selection.
func (b *batchReader) addLate(s *selection) error {
	var adds []int // those that are left; nil means all, and empty means none
	for i, demand := range b.late {
		after := byColumns
		if i == 0 && b.scan.partitioned() {
			after = byPartitions
		}
		if adds == nil || len(adds) > 0 {
			adds = b.fewLeft(s, demand, after)
		}
		column, err := b.readLate(demand, s.at, adds)
		if err != nil {
			return err
		}
		s.refine(column, adds)
	}
	return nil
}

// fewLeft returns the adds for which a demand has to be read, or nil for all. While Prune excludes too few adds, the
// calls of Prune back off exponentially. If some adds need their texts, it always prunes by partition values, because
// nothing else can avoid parsing those texts.
func (b *batchReader) fewLeft(s *selection, demand int, after step) []int {
	lateMisses := &b.scan.lateMisses[demand]
	isPowerOfTwo := bits.OnesCount32(lateMisses.Add(1)) == 1
	if isPowerOfTwo || after == byPartitions && s.needsText != nil {
		b.piece.narrow(s, after)
	}
	if bitset.Count(s.kept) > s.batch.Len()/lateShare {
		return nil
	}
	lateMisses.Store(0)
	return listBits(s.kept)
}

// readLate returns a batch of one demand in some adds, or in all if adds is nil.
func (b *batchReader) readLate(demand int, at places, adds []int) (_ *colstats.Batch, err error) {
	layout := &colstats.Layout{Table: b.scan.Layout.Table, Demands: b.scan.Layout.Demands[demand : demand+1]}
	raw := &colstats.Raw{Demands: make([]colstats.RawDemand, 1), Recycler: b.scan.memory}
	if adds != nil && len(adds) == 0 {
		return colstats.NewBatch(layout, raw, b.scan.Stats)
	}
	d := &b.g.demands[demand]
	for _, n := range b.g.demandReads(d) {
		a, err := b.readAdds(n, at, adds)
		if err != nil {
			return nil, err
		}
		b.arrays[n] = a
	}
	raw.Len = cmp.Or(len(adds), b.kept)
	raw.Demands[0] = b.leaves(d, raw.Len)
	raw.NumRecords = b.count(b.g.numRecords)
	if adds != nil && raw.NumRecords.Len() > 1 {
		if raw.NumRecords, err = datacolumn.Take(raw.NumRecords, adds, b.scan.memory); err != nil {
			return nil, err
		}
		defer raw.NumRecords.Release()
	}
	return colstats.NewBatch(layout, raw, b.scan.Stats)
}

// readAdds reads a leaf of some adds, or of all if adds is nil.
func (b *batchReader) readAdds(n *leaf.Node, at places, adds []int) (arrow.Array, error) {
	s := b.strip(n)
	if adds == nil {
		return b.readKept(s)
	}
	rows := at.rows(nil, adds)
	var e leaf.Entries
	defer e.Release()
	if err := s.col.Read(&e, leaf.Selection{Rows: rows}); err != nil {
		return nil, s.fail(err)
	}
	if e.Len < len(rows) {
		return nil, errLateTooLarge
	}
	return e.Array(0), nil
}

// readKept reads a leaf of all adds.
func (b *batchReader) readKept(s *strip) (arrow.Array, error) {
	rows, err := s.fill(b.row, b.rows)
	if err != nil {
		return nil, err
	}
	if rows < b.rows {
		return nil, errLateTooLarge
	}
	return s.take(b.row, b.rows, b.keep)
}
