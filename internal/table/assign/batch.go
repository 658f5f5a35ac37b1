package assign

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"github.com/deltaskip/deltaskip/internal/data/datacolumn"
	"github.com/deltaskip/deltaskip/internal/value/cell"
)

// A Selection is some rows of a batch in the stored form, as [Rows]. It gathers each column when that is first used. It
// is not safe for concurrent use.
type Selection struct {
	Batch arrow.RecordBatch
	Rows  []int // positions in Batch, which may repeat; nil means all rows
	Mem   memory.Allocator

	gathered map[string]arrow.Array // everything below a NULL is NULL in these
}

// Len implements [Rows].
func (s *Selection) Len() int {
	if s.Rows == nil {
		return int(s.Batch.NumRows())
	}
	return len(s.Rows)
}

// Row returns the position in the batch of row i.
func (s *Selection) Row(i int) int {
	if s.Rows == nil {
		return i
	}
	return s.Rows[i]
}

// Release releases the gathered columns.
func (s *Selection) Release() {
	for _, a := range s.gathered {
		a.Release()
	}
	s.gathered = nil
}

// Values implements [Rows].
func (s *Selection) Values(path []string) (arrow.Array, error) {
	a, err := s.column(path[0])
	if err != nil {
		return nil, err
	}
	a = cell.Below(a, path[1:])
	if a == nil { // files have no columns of type void
		return array.MakeArrayOfNull(s.Mem, arrow.FixedWidthTypes.Boolean, s.Len()), nil
	}
	a.Retain()
	return a, nil
}

// column returns an outermost column, or nil if the rows lack it.
func (s *Selection) column(name string) (a arrow.Array, err error) {
	if a, ok := s.gathered[name]; ok {
		return a, nil
	}
	indexes := s.Batch.Schema().FieldIndices(name)
	if len(indexes) == 0 {
		return nil, nil
	}
	all := s.Batch.Column(indexes[0])
	if s.Rows == nil {
		a, err = datacolumn.Plain(all, s.Mem)
	} else {
		a, err = datacolumn.Take(all, s.Rows, s.Mem)
	}
	if err != nil {
		return nil, datacolumn.ColumnError(name, err)
	}
	if s.gathered == nil {
		s.gathered = map[string]arrow.Array{}
	}
	s.gathered[name] = a
	return a, nil
}
