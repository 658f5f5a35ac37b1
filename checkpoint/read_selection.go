package checkpoint

import (
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/log/storedadds"
)

// A selection is what is left of some consecutive rows of a row group. Each step of a scan adds facts to it, or narrows
// it. After the last step, it becomes one batch.
type selection struct {
	batch *colstats.Batch // the facts so far, without paths
	at    places          // of the batch's adds

	// These are bitmaps over the batch's adds.
	kept      []uint64 // no step has excluded them
	needsText []uint64 // their statistics have yet to be read from text; nil if there are none

	// The last step sets one of these for the kept adds.
	paths   arrow.Array
	columns *storedadds.Columns
}

func (s *selection) release() {
	s.batch.Release()
	if s.paths != nil {
		s.paths.Release()
	}
}

// refine adds the facts of a batch about some adds, or about all if adds is nil. It releases that batch.
func (s *selection) refine(facts *colstats.Batch, adds []int) {
	defer facts.Release()
	refined := s.batch.Refined(facts, adds)
	s.batch.Release()
	s.batch = refined
}

// take returns a selection of some adds. It doesn't have the results of the last step.
func (s *selection) take(adds []int) *selection {
	t := &selection{batch: s.batch.Take(adds), at: s.at.only(adds), kept: takeBits(s.kept, adds)}
	if needsText := takeBits(s.needsText, adds); bitset.Any(needsText) {
		t.needsText = needsText
	}
	return t
}

// keepOnly drops all other adds.
func (s *selection) keepOnly(adds []int) {
	if len(adds) == s.batch.Len() {
		return
	}
	taken := s.take(adds)
	s.release()
	*s = *taken
}

// split divides the adds at a row of the group. It takes s over. A result is nil if it would be empty.
func (s *selection) split(row int64) (before, after *selection) {
	if row <= s.at.from {
		return nil, s
	}
	first, rest, n := s.at.split(row)
	switch {
	case n == 0:
		return nil, s
	case n >= s.batch.Len():
		return s, nil
	}
	defer s.release()
	return s.slice(0, n, first), s.slice(n, s.batch.Len(), rest)
}

// slice is like take, for consecutive adds whose places are known.
func (s *selection) slice(from, to int, at places) *selection {
	adds := firstNumbers(to)[from:]
	t := &selection{batch: s.batch.Take(adds), at: at, kept: bitset.Slice(s.kept, from, to)}
	if needsText := bitset.Slice(s.needsText, from, to); bitset.Any(needsText) {
		t.needsText = needsText
	}
	return t
}

// narrow asks Scan.Prune which adds are left after a step. Every call judges all adds of the batch, so that an error
// of the predicate, for which Prune keeps them, reaches the caller of Batches.
func (p *piece) narrow(s *selection, after step) {
	batch := p.batchOf(s, p.newPathPages()) // Prune may ask for paths
	defer batch.Release()
	kept := bitset.Range(0, batch.Len())
	if may := p.scan.Prune(batch); may != nil {
		for w := range kept {
			kept[w] &= bitset.Word(may, w)
		}
	}
	if after == byColumns { // keep the adds that need their texts: their structs may claim too much
		for w, needsText := range s.needsText {
			kept[w] |= needsText & s.kept[w]
		}
	}
	p.counts.excluded[after] += int64(bitset.Count(s.kept) - bitset.Count(kept))
	s.kept = kept
}

// settle ends a step that has read statistics. A scan that materializes finds the survivors now. Any other leaves that
// to the caller of Batches, which evaluates the adds anyway.
func (p *piece) settle(s *selection, after step) {
	if p.scan.Prune == nil || !p.scan.materializes() {
		return
	}
	p.narrow(s, after)
	if p.scan.dropsExcluded() {
		adds := listBits(s.kept)
		p.counts.dropped += int64(s.batch.Len() - len(adds))
		s.keepOnly(adds)
	}
}

// places are the rows of a row group in which the adds of a batch are.
type places struct {
	from   int64    // the row at which the batch begins
	marked []uint64 // the rows with its adds, relative to from; nil if every row holds one
}

// rows appends the rows of some adds, which ascend.
func (p places) rows(dst []int64, adds []int) []int64 {
	dst = slices.Grow(dst, len(adds))
	if p.marked == nil {
		added := dst[len(dst):][:len(adds)]
		for i, add := range adds {
			added[i] = p.from + int64(add)
		}
		return dst[:len(dst)+len(adds)]
	}
	if len(adds) == bitset.Count(p.marked) {
		for w, word := range p.marked {
			for ; word != 0; word &= word - 1 {
				dst = append(dst, p.from+int64(64*w+bits.TrailingZeros64(word)))
			}
		}
		return dst
	}
	w, word := -1, uint64(0)
	next := 0 // the add that the lowest bit of word marks
	for _, add := range adds {
		for next+bits.OnesCount64(word) <= add {
			next += bits.OnesCount64(word)
			w++
			word = p.marked[w]
		}
		for ; next < add; next++ {
			word &= word - 1
		}
		dst = append(dst, p.from+int64(64*w+bits.TrailingZeros64(word)))
	}
	return dst
}

// only returns the places of some adds.
func (p places) only(adds []int) places {
	rows := p.rows(nil, adds)
	if len(rows) == 0 {
		return places{from: p.from}
	}
	only := places{from: rows[0], marked: bitset.New(int(rows[len(rows)-1]-rows[0]) + 1)}
	for _, row := range rows {
		bitset.Set(only.marked, int(row-only.from))
	}
	return only
}

// split divides the places at a later row, and counts the adds before it. That is too many if the batch ends earlier.
func (p places) split(row int64) (before, after places, adds int) {
	rows := int(row - p.from)
	if p.marked == nil {
		return p, places{from: row}, rows
	}
	end := 64 * len(p.marked)
	rows = min(rows, end)
	before = places{from: p.from, marked: bitset.Slice(p.marked, 0, rows)}
	after = places{from: row, marked: bitset.Slice(p.marked, rows, end)}
	return before, after, bitset.Count(before.marked)
}
