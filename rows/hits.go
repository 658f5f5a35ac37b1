package rows

import (
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// emitHits emits the hits in a block.
func (s *scan) emitHits(b *block, emit func(Hit) bool) error {
	if err := leaf.Guard(func() error { return s.evaluate(b) }); err != nil {
		return err
	}
	s.outcomes = slices.Grow(s.outcomes[:0], len(s.may))[:len(s.may)]
	for read := range s.outcomes {
		s.outcomes[read].yes = s.outcomes[read].yes[:0]
	}
	wanted := b.batch.Wanted()
	first := b.batch.First()
	var reads []int // that may match one of 64 rows
	for word := range wanted {
		var candidates uint64
		reads = reads[:0]
		for read, may := range s.may {
			if may[word]&wanted[word] != 0 {
				candidates |= may[word] & wanted[word]
				reads = append(reads, read)
			}
		}
		for row := range bitset.EachIn(word, candidates) {
			read, match, err := s.firstMatch(b, wanted, row, reads)
			if err != nil {
				return fmt.Errorf("row %d: %w", first+int64(row), err)
			}
			if match != no && !emit(Hit{Row: first + int64(row), Read: read, Unsure: match == maybe}) {
				return errStopped
			}
		}
	}
	return nil
}

// firstMatch returns the first of some reads that may match one of the wanted rows of a block.
func (s *scan) firstMatch(b *block, wanted []uint64, row int, reads []int) (read int, match answer, err error) {
	for _, read = range reads {
		if !bitset.Has(s.may[read], row) {
			continue
		}
		// A read waits for its first candidate, so a caller that stops early doesn't pay for the reads of later rows.
		o := &s.outcomes[read]
		if len(o.yes) == 0 {
			if err := s.matchRead(b, wanted, read); err != nil {
				return read, no, err
			}
		}
		if bitset.Has(o.yes, row) {
			return read, yes, nil
		}
		if !bitset.Has(o.doubt, row) {
			continue
		}
		if match, err = s.decideRead(b, row, read); err != nil || match != no {
			return read, match, err
		}
	}
	return read, no, nil
}

// matchRead sets the outcome of a read for the wanted rows of a block.
func (s *scan) matchRead(b *block, wanted []uint64, read int) error {
	return leaf.Guard(func() error {
		p, err := s.read(read)
		if err != nil {
			return err
		}
		candidates := s.may[read]
		for word := range candidates {
			candidates[word] &= wanted[word]
		}
		s.match(&s.outcomes[read], p, candidates, &b.Row)
		return nil
	})
}

// decideRead decides a row that is doubtful in the outcome of a read.
func (s *scan) decideRead(b *block, row, read int) (match answer, err error) {
	err = leaf.Guard(func() error {
		p, err := s.read(read)
		if err != nil {
			return err
		}
		b.Index = row
		match, err = s.decide(p, &b.Row)
		return err
	})
	return match, err
}
