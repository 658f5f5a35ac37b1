package checkpoint

import (
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/leaf"
)

// statsTexts reads the leaf add.stats of a row group. In a checkpoint without structs nearly all bytes are in this leaf, so
// it is read page by page, and the texts aren't copied.
type statsTexts struct {
	cursor
	row int64 // current row
}

// offerTexts lets raw read the texts of the kept rows' statistics.
func (b *batchReader) offerTexts(raw *colstats.Raw) {
	if b.stats == nil {
		b.stats = &statsTexts{cursor: cursor{node: b.g.stats}}
		b.stats.open(b.part, b.g.chunk(b.g.stats), b.c.o)
	}
	s, kept := b.stats, b.lateRows()
	raw.StatsBuffered = func(i int) bool { return kept.row(i)-s.row < int64(s.e.Len-s.i) }
	raw.StatsText = func(i int) ([]byte, error) {
		row := kept.row(i)
		if err := s.skip(row - s.row); err != nil {
			return nil, err
		}
		s.row = row
		if there, err := s.there(); err != nil || !there {
			return nil, err
		}
		return s.bytes(), nil
	}
}

// omitTexts leaves out the texts of adds that Scan.Prune excludes by their partition values alone. Most of the time goes into
// these texts, and the adds don't survive with them either.
func (b *batchReader) omitTexts(raw *colstats.Raw) error {
	partitioned := slices.ContainsFunc(b.g.demands, func(d demandPlan) bool { return d.column.Partition })
	if b.scan.Prune == nil || !partitioned {
		return nil
	}
	known := *raw
	known.StatsText = nil
	batch, err := colstats.NewBatch(b.scan.Layout, &known, b.scan.Stats)
	if err != nil {
		return err
	}
	defer batch.Release()
	keep := b.scan.Prune(batch)
	if keep == nil {
		return nil
	}
	texts := raw.StatsText
	raw.StatsText = func(row int) ([]byte, error) {
		if !colstats.IsSet(keep, row) {
			return nil, nil
		}
		return texts(row)
	}
	return nil
}

// markTextless marks the kept rows without a text of statistics. If such a row has no struct either, it has no statistics at
// all. This reads little of each page, while finding the text of a single row takes the whole page.
func (b *batchReader) markTextless(rows []uint64) error {
	n := b.g.stats
	if b.g.nulls(n) == 0 {
		return nil
	}
	if b.levels == nil {
		b.levels = b.part.Levels(b.g.chunk(n))
	}
	if err := b.levels.Skip(b.row - b.levels.Done()); err != nil {
		return b.g.part.fail(b.g.group, n, err)
	}
	var e leaf.Entries
	at := 0 // index among the kept rows
	for row := 0; row < b.rows; row += e.Len {
		if err := b.levels.Lend(&e, b.rows-row); err != nil {
			return b.g.part.fail(b.g.group, n, err)
		}
		for i := range e.Len {
			if !colstats.IsSet(b.keep, row+i) {
				continue
			}
			if len(e.Def) > 0 && e.Def[i] < n.Def {
				rows[at/64] |= 1 << (at % 64)
			}
			at++
		}
	}
	return nil
}
