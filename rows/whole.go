package rows

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/data/filter"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// These functions prove that a whole file matches. The matcher must have one read, and a program with verdicts.

// MatchesHulls reports whether partition values and hulls prove that all rows of a file match. Without hulls, the
// answer holds whatever the file contains.
func (m *Matcher) MatchesHulls(partitionValues map[string]*string, hulls datacolumn.Hulls) (all bool, err error) {
	s := m.newScan(&File{PartitionValues: partitionValues})
	defer s.putBuffers()
	leaves := func(column int) colstats.RawDemand {
		hull := hulls[m.columns[column].String()]
		lower, upper := hull.Bounds(s.o.Allocator)
		return colstats.RawDemand{Min: lower, Max: upper, NullCount: s.counts([]datacolumn.Nulls{hull.Nulls()})}
	}
	err = leaf.Guard(func() error {
		unproven, err := s.mayNotMatch(1, leaves, datacolumn.Hulls{})
		all = err == nil && unproven.Count() == 0
		return err
	})
	return all, err
}

// MatchesByFooter reports whether the file's own statistics prove that the read is TRUE for all wanted rows.
func (m *Matcher) MatchesByFooter(ctx context.Context, f *File) (all bool, err error) {
	s := m.newScan(f)
	defer s.putBuffers()
	err = leaf.Guard(func() error {
		if err := s.open(); err != nil {
			return err
		}
		groups, err := s.selectRows(ctx, unproven(datacolumn.Hulls{}))
		all = err == nil && len(groups) == 0
		return err
	})
	return all, err
}

// unproven returns the filter that keeps the zones of [scan.mayNotMatch].
func unproven(seen datacolumn.Hulls) zoneFilter {
	return func(s *scan, z zones) (datacolumn.RowSet, error) { return s.mayNotMatch(z.n, s.leavesOf(z), seen) }
}

// MatchesAll reports whether the read is TRUE for all live rows, and how many physical rows the file has. It decodes
// only the rows that the file's own statistics leave open. A row that can't be evaluated doesn't match, so an error
// means that the file couldn't be read.
//
// If all rows match, seen then covers them all, because each was either decoded, or is in a zone that matches.
func (m *Matcher) MatchesAll(
	ctx context.Context, f *File, seen datacolumn.Hulls,
) (all bool, fileRows int64, err error) {
	var outcome filter.Outcome
	visit := func(_ *datacolumn.Batch, rows *filter.Rows) error {
		all := bitset.Range(0, rows.Len)
		err := leaf.Guard(func() error {
			facts, err := rows.Facts(m.program.Layout())
			if err != nil {
				return err
			}
			defer facts.Release()
			seen.Add(facts, all)
			return m.only.Apply(&outcome, rows, all)
		})
		if err != nil || bitset.Count(outcome.Yes) < rows.Len {
			return errStopped
		}
		return nil
	}
	fileRows, err = m.scan(ctx, f, unproven(seen), func(s *scan, d *datacolumn.Decoder) batchVisitor {
		return s.visitRows(d, visit)
	})
	if errors.Is(err, errStopped) {
		return false, fileRows, nil
	}
	return err == nil, fileRows, err
}

// mayNotMatch returns those of n zones that may have a row for which the read isn't TRUE. It adds the others to seen.
func (s *scan) mayNotMatch(n int, leaves leafReader, seen datacolumn.Hulls) (datacolumn.RowSet, error) {
	unproven := ones(n)
	if n > colstats.MaxBatchLen {
		return unproven, nil
	}
	batch, err := s.batchOf(n, leaves)
	if err != nil {
		return nil, err
	}
	defer batch.Release()
	verdicts, err := s.program.Eval(batch, s.scratch)
	if err != nil {
		return nil, err
	}
	for word, all := range verdicts.All {
		unproven[word] &^= all
	}
	seen.Add(batch, verdicts.All)
	return unproven, nil
}
