package checkpoint

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/parquet/leaf"
)

// A strip reads a flat leaf of a row group as arrays, starting at the first requested row.
type strip struct {
	g    *groupPlan
	node *leaf.Node
	col  *leaf.Column
	arr  arrow.Array // the array that was read last, or nil
	row  int64       // row of arr's first element
}

func (s *strip) close() {
	s.col.Close()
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
	if s.arr != nil && row >= s.row+int64(s.arr.Len()) {
		s.drop()
	}
	if s.arr == nil {
		if err := s.col.Skip(row - s.col.Done()); err != nil {
			return 0, s.fail(err)
		}
		arr, _, err := s.col.ReadArray(n)
		if err != nil {
			return 0, s.fail(err)
		}
		s.arr, s.row = arr, row
		if arr.Len() == 0 {
			return 0, s.fail(corrupt("it ends before row %d", row))
		}
	}
	return min(n, s.arr.Len()-int(row-s.row)), nil
}

// peek returns n available rows, starting at row. The caller releases them.
func (s *strip) peek(row int64, n int) arrow.Array {
	from := row - s.row
	if from == 0 && n == s.arr.Len() {
		s.arr.Retain()
		return s.arr
	}
	return array.NewSlice(s.arr, from, from+int64(n))
}

func (s *strip) fail(err error) error { return s.g.file.fail(s.g.group, s.node, err) }
