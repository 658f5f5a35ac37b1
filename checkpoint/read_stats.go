package checkpoint

import (
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
)

// This file has the step that parses add.stats. It does so for the adds without a usable struct (stats_parsed). In a
// checkpoint without structs that means all adds, and nearly all bytes are in this leaf. So the texts aren't copied.

// mayNeedTexts reports whether, by the footer, some add of the group may have a text but no usable struct.
func (g *groupPlan) mayNeedTexts() bool {
	return g.hasTexts() && (g.footerBounds || !g.complete(g.numRecords))
}

// markNeedsText marks the adds of a batch whose statistics must be read from text. It returns nil if there are none.
func (b *batchReader) markNeedsText() []uint64 {
	g := b.g
	records := b.arrays[g.numRecords]
	switch {
	case g.readsTexts():
		return bitset.Range(0, b.kept)
	case !g.hasTexts(), !g.footerBounds && (records == nil || records.NullN() == 0):
		return nil
	}
	// Without numRecords a struct proves next to nothing, and some writers fill a struct with nulls when there are no
	// statistics.
	structs := valid(records, b.kept)
	if g.footerBounds {
		for w, vectors := range valid(b.arrays[g.storageType], b.kept) {
			structs[w] &^= vectors
		}
	}
	needsText := bitset.Range(0, b.kept)
	for w := range needsText {
		needsText[w] &^= structs[w]
	}
	if !bitset.Any(needsText) {
		return nil
	}
	return needsText
}

// addsToParse returns the adds whose texts are read.
func (*piece) addsToParse(s *selection) []int {
	wanted := slices.Clone(s.needsText)
	for w := range wanted {
		wanted[w] &= s.kept[w]
	}
	return listBits(wanted)
}

// parseTexts parses add.stats for the given adds, and puts the facts into the selection.
func (p *piece) parseTexts(s *selection, adds []int, r *seeker) error {
	if s.needsText == nil {
		return nil
	}
	texts := &statsTexts{}
	if len(adds) > 0 {
		texts.leaf = r.action.cursors[0]
		texts.rows = r.nextRows(len(adds))
	}
	parsed, err := p.scan.textFacts(len(adds), texts)
	if err != nil {
		return err
	}
	if p.group.readsTexts() {
		s.refine(parsed, adds)
	} else if err := p.replaceStructs(s, parsed, adds, texts.missing); err != nil {
		return err
	}
	s.needsText = nil
	p.settle(s, byTexts)
	return nil
}

// replaceStructs replaces the facts from the structs of the adds in s.needsText. parsed has the facts of some of these
// adds, and is released. missing lists the rows of parsed that had no text.
func (p *piece) replaceStructs(s *selection, parsed *colstats.Batch, adds, missing []int) error {
	defer parsed.Release()
	var withText, replaced []int
	for i, add := range adds {
		if len(missing) > 0 && missing[0] == i { // no text contradicts its struct
			missing = missing[1:]
			continue
		}
		withText = append(withText, i)
		replaced = append(replaced, add)
	}
	if len(replaced) > 0 {
		s.refine(parsed.Take(withText), replaced)
	}
	// An excluded add may still be yielded. Its text wasn't read, so nothing is known about it.
	unread := slices.Clone(listBits(s.needsText))
	unread = slices.DeleteFunc(unread, func(add int) bool { return colstats.IsSet(s.kept, add) })
	if len(unread) == 0 {
		return nil
	}
	unknown, err := p.scan.textFacts(len(unread), nil)
	if err == nil {
		s.refine(unknown, unread)
	}
	return err
}

// textFacts returns a batch of n adds with the data columns of the scan. Without texts, it has no facts.
func (s *Scan) textFacts(n int, texts *statsTexts) (*colstats.Batch, error) {
	layout := &colstats.Layout{Table: s.Layout.Table, Demands: slices.Clone(s.Layout.Demands)}
	layout.Demands = slices.DeleteFunc(layout.Demands, func(d colstats.Demand) bool { return d.Column.Partition })
	raw := &colstats.Raw{Len: n, Demands: make([]colstats.RawDemand, len(layout.Demands))}
	if texts != nil {
		raw.HasStruct = bitset.New(n)
		raw.StatsText = texts.text
		raw.StatsBuffered = texts.buffered
	}
	return colstats.NewBatch(layout, raw, s.Stats)
}

// statsTexts provides the texts in some rows.
type statsTexts struct {
	leaf    *cursor
	rows    []int64
	missing []int // indexes of the rows without a text, so far
}

func (t *statsTexts) text(i int) ([]byte, error) {
	level, err := t.leaf.levelAt(t.rows[i])
	if err != nil || level != t.leaf.node.Def {
		t.missing = append(t.missing, i)
		return nil, err
	}
	return t.leaf.bytes(), nil
}

func (t *statsTexts) buffered(i int) bool { return t.leaf.hasLoaded(t.rows[i]) }
