package checkpoint

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A strip reads a flat leaf of a row group as arrays, starting at the first requested row. The rows of other actions
// get no elements, so the values of adds needn't be moved apart and together again.
type strip struct {
	g    *groupPlan
	node *leaf.Node
	col  *leaf.Column
	mem  memory.Allocator

	levels leaf.Entries // of the rows that were read last
	row    int64        // the first of these
	arr    arrow.Array  // their values, or nil
}

func (s *strip) close() {
	s.col.Close()
	s.levels.Release()
	s.drop()
}

func (s *strip) drop() {
	if s.arr != nil {
		s.arr.Release()
		s.arr = nil
	}
}

// fill makes rows available, starting at row. It returns how many: at least one and at most n. Earlier rows are
// dropped.
func (s *strip) fill(row int64, n int) (int, error) {
	if s.arr != nil && row >= s.row+int64(s.levels.Len) {
		s.drop()
	}
	if s.arr == nil {
		if err := s.col.Skip(row - s.col.Done()); err != nil {
			return 0, s.fail(err)
		}
		arr, err := s.read(n)
		if err != nil {
			return 0, s.fail(err)
		}
		s.arr, s.row = arr, row
		if s.levels.Len == 0 {
			return 0, s.fail(corrupt("it ends before row %d", row))
		}
	}
	return min(n, s.levels.Len-int(row-s.row)), nil
}

// read reads up to n rows. Partition values keep their dictionary.
func (s *strip) read(n int) (arrow.Array, error) {
	if err := s.col.Read(&s.levels, leaf.Selection{Entries: n}); err != nil {
		return nil, err
	}
	if s.g.isPartition(s.node) {
		return s.levels.Encoded(s.g.addLevel)
	}
	return s.levels.NarrowArray(s.g.addLevel), nil
}

// present marks those of n available rows that have a value, starting at row.
func (s *strip) present(row int64, n int) []uint64 {
	return s.levels.Defined(int(row-s.row), n, s.node.Def)
}

// take returns the marked ones of n available rows, starting at row. The caller releases them.
func (s *strip) take(row int64, n int, marked []uint64) (arrow.Array, error) {
	from := int(row - s.row)
	if s.arr.Len() == s.levels.Len && bitset.Count(marked) == n {
		return array.NewSlice(s.arr, int64(from), int64(from+n)), nil
	}
	at := bitset.Count(s.levels.Defined(0, from, s.g.addLevel))
	adds := s.levels.Defined(from, n, s.g.addLevel)
	if slices.Equal(adds, marked) {
		return array.NewSlice(s.arr, int64(at), int64(at+bitset.Count(adds))), nil
	}
	var elements []int // the leaves disagree about the rows with adds
	for i := range n {
		element := -1 // null
		if colstats.IsSet(adds, i) {
			element = at
			at++
		}
		if colstats.IsSet(marked, i) {
			elements = append(elements, element)
		}
	}
	a, err := datacolumn.Take(s.arr, elements, s.mem)
	return a, s.fail(err)
}

func (s *strip) fail(err error) error { return s.g.file.fail(s.g.group, s.node, err) }
