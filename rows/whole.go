package rows

import (
	"context"
	"errors"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/engine/datacolumn"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// These functions prove that a whole file matches. The matcher must have one read, and a program with verdicts.

// matchesPartition reports whether partition values prove that all rows of a file match, whatever the file contains.
func (m *Matcher) matchesPartition(values map[string]*string) (all bool, err error) {
	s := m.newScan(&File{PartitionValues: values})
	defer s.putBuffers()
	file := zones{n: 1}
	for _, c := range m.columns {
		s.columns = append(s.columns, columnSource{Column: c})
		file.columns = append(file.columns, datacolumn.Statistics{Nulls: []datacolumn.Nulls{datacolumn.SomeNull}})
	}
	err = leaf.Guard(func() error {
		unproven, err := s.mayNotMatch(file)
		all = err == nil && unproven.Count() == 0
		return err
	})
	return all, err
}

// matchesAll reports whether the read is TRUE for all live rows, and how many physical rows the file has. It decodes
// only the rows that the file's own statistics leave open. A row that can't be evaluated doesn't match, so an error
// means that the file couldn't be read.
func (m *Matcher) matchesAll(ctx context.Context, f *File) (all bool, fileRows int64, err error) {
	fileRows, err = m.scan(ctx, f, (*scan).mayNotMatch, func(s *scan, b *block) error {
		others := b.batch.Wanted()
		err := leaf.Guard(func() error { return s.removeMatches(b, others) })
		if err != nil || others.Count() > 0 {
			return errStopped
		}
		return nil
	})
	if errors.Is(err, errStopped) {
		return false, fileRows, nil
	}
	return err == nil, fileRows, err
}

// mayNotMatch returns the zones that may have a row for which the read isn't TRUE.
func (s *scan) mayNotMatch(z zones) (datacolumn.RowSet, error) {
	unproven := ones(z.n)
	if z.n > colstats.MaxBatchLen {
		return unproven, nil
	}
	verdicts, err := s.verdictsOf(z)
	for word, all := range verdicts.All {
		unproven[word] &^= all
	}
	return unproven, err
}
