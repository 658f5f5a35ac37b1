package checkpoint

import "github.com/deltaskip/deltaskip/colstats"

// statsTexts reads the leaf add.stats of a row group. In a checkpoint without structs nearly all bytes are in this
// leaf, so it is read page by page, and the texts aren't copied.
type statsTexts struct {
	cursor
	row int64 // current row
}

// offerTexts lets raw read the texts of the kept rows' statistics.
func (b *batchReader) offerTexts(raw *colstats.Raw) {
	if b.stats == nil {
		b.stats = &statsTexts{cursor: cursor{node: b.g.stats}}
		b.stats.open(b.file, b.g.chunk(b.g.stats), b.c.o)
	}
	s, kept := b.stats, b.at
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

// newBatch makes a batch, without the texts of adds that Scan.Prune excludes by their partition values alone. Most of
// the time goes into these texts, and the adds don't survive with them either.
func (b *batchReader) newBatch(raw *colstats.Raw) (*colstats.Batch, error) {
	s := b.scan
	if raw.StatsText == nil || raw.NumRecords != nil || s.Prune == nil || !s.partitioned() {
		return colstats.NewBatch(s.Layout, raw, s.Stats)
	}
	known := *raw
	known.StatsText = nil
	batch, err := colstats.NewBatch(s.Layout, &known, s.Stats)
	if err != nil {
		return nil, err
	}
	defer batch.Release()
	setBits(raw.HasStruct, raw.Len)
	none := true
	for add := range s.survivors(batch) {
		raw.HasStruct[add/64] &^= 1 << (add % 64)
		none = false
	}
	if none {
		batch.Retain()
		return batch, nil
	}
	return colstats.NewBatch(s.Layout, raw, s.Stats)
}

// markTextless marks the kept rows without a text of statistics. If such a row has no struct either, it has no
// statistics at all. Only the levels of the pages are decoded.
func (b *batchReader) markTextless(rows []uint64) error {
	n := b.g.stats
	if b.g.nulls(n) == 0 {
		return nil
	}
	hasText, err := b.present(n)
	if err != nil {
		return err
	}
	at := 0 // index among the kept rows
	for row := range colstats.EachSet(b.keep) {
		if !colstats.IsSet(hasText, row) {
			rows[at/64] |= 1 << (at % 64)
		}
		at++
	}
	return nil
}
