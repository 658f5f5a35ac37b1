package rows

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
	"github.com/deltaskip/deltaskip/predicate"
)

// EachHit calls found for each hit, until it returns an error. It returns the number of physical rows in the file.
func (m *Matcher) EachHit(ctx context.Context, f *File, found func(Hit) error) (fileRows int64, err error) {
	var stopped error
	emit := func(h Hit) error {
		if stopped = found(h); stopped != nil {
			return errStopped
		}
		return nil
	}
	fileRows, err = m.scan(ctx, f, (*scan).mayMatch, func(s *scan, d *datacolumn.Decoder) batchVisitor {
		if m.numReads() == 1 && !m.anyNil {
			return s.hitsOfOne(d, emit)
		}
		return s.visitRows(d, func(b *datacolumn.Batch, rows *filter.Rows) error { return s.emitHits(b, rows, emit) })
	})
	if err != nil && stopped == nil {
		return 0, err
	}
	return fileRows, stopped
}

// hitsOfOne lets the conditions of the only read choose the rows of a decoder.
func (s *scan) hitsOfOne(d *datacolumn.Decoder, emit func(Hit) error) batchVisitor {
	unsure := int64(-1) // the sieve passes on no later row before this one
	d.Sieve = s.newSieve(func(row int64, cause error) error {
		unsure = row
		return failureOf(row, cause)
	})
	return func(b *datacolumn.Batch) error {
		for i := range b.Len {
			if err := emit(Hit{Row: b.Position(i), Unsure: b.Position(i) == unsure}); err != nil {
				return err
			}
		}
		return nil
	}
}

// failureOf returns the error of an undecided row, or nil if this engine only can't evaluate the predicate for it.
func failureOf(row int64, cause error) error {
	if _, unknown := errors.AsType[*predicate.UnsupportedError](cause); unknown {
		return nil
	}
	return fmt.Errorf("row %d: %w", row, cause)
}

// emitHits emits the hits of any number of reads in a batch.
func (s *scan) emitHits(b *datacolumn.Batch, rows *filter.Rows, emit func(Hit) error) error {
	if err := leaf.Guard(func() error { return s.findCandidates(rows) }); err != nil {
		return err
	}
	s.outcomes = slices.Grow(s.outcomes[:0], len(s.may))[:len(s.may)]
	for read := range s.outcomes {
		s.outcomes[read].Yes = s.outcomes[read].Yes[:0]
	}
	var reads []int // that may match one of 64 rows
	for word := range (rows.Len + 63) / 64 {
		var candidates uint64
		reads = reads[:0]
		for read, may := range s.may {
			if may[word] != 0 {
				candidates |= may[word]
				reads = append(reads, read)
			}
		}
		for i := range bitset.EachIn(word, candidates) {
			hit, found, err := s.firstMatch(rows, i, b.Position(i), reads)
			if err == nil && found {
				err = emit(hit)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// findCandidates sets s.may. Most batches have no candidate, which one search for all reads finds out.
func (s *scan) findCandidates(rows *filter.Rows) error {
	s.may = s.may[:0]
	facts, err := rows.Facts(s.program.Layout())
	if err != nil {
		return err
	}
	defer facts.Release()
	all, err := s.program.Eval(facts, s.scratch)
	if err != nil || !bitset.Any(all.May) {
		return err
	}
	s.may = slices.Grow(s.may, s.numReads())[:s.numReads()]
	return s.program.EvalEach(s.may, facts, s.scratch)
}

// firstMatch returns the first of some reads that may match row i of a batch, which has a position in the file.
func (s *scan) firstMatch(rows *filter.Rows, i int, position int64, reads []int) (_ Hit, found bool, _ error) {
	for _, read := range reads {
		if !bitset.Has(s.may[read], i) {
			continue
		}
		// A read waits for its first candidate, so a caller that stops early doesn't pay for the reads of later rows.
		o := &s.outcomes[read]
		if len(o.Yes) == 0 {
			err := s.withFilter(read, func(f *filter.Filter) error { return f.Apply(o, rows, s.may[read]) })
			if err != nil {
				return Hit{}, false, fmt.Errorf("row %d: %w", position, err)
			}
		}
		switch {
		case bitset.Has(o.Yes, i):
			return Hit{Row: position, Read: read}, true, nil
		case bitset.Has(o.Undecided, i):
			cause := s.withFilter(read, func(f *filter.Filter) error { return f.Explain(rows, i) })
			return Hit{Row: position, Read: read, Unsure: true}, true, failureOf(position, cause)
		}
	}
	return Hit{}, false, nil
}

// withFilter calls use with the filter of a read, which is made when it is first needed. A transaction may have 100,000
// reads, of which few have candidates.
func (m *Matcher) withFilter(read int, use func(*filter.Filter) error) error {
	return leaf.Guard(func() error {
		f, ok := m.filters.Load(read)
		if !ok {
			p, err := m.read(read)
			if err != nil {
				return err
			}
			f, _ = m.filters.LoadOrStore(read, filter.New(p, nil))
		}
		return use(f.(*filter.Filter))
	})
}
