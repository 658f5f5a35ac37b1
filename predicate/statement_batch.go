package predicate

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
)

// WithBatch returns a filter that is TRUE if the statement is TRUE for some row of the batches. Column i has the values
// of the i-th ?, which are compared as Spark compares two columns. The values are copied. Without rows, the filter is
// FALSE. See also [BothCoercions].
//
// If each ? is one side of a comparison, of BETWEEN or of IN, and these are joined by AND, OR and NOT, the result has a
// [Batch] in their place. Any other statement is repeated for each row, which takes as long as parsing and binding it.
func (s *Statement) WithBatch(batches ...arrow.RecordBatch) (Expr, error) {
	if len(s.offsets) == 0 {
		return nil, errors.New("predicate: the statement has no ? for the values of a batch")
	}
	tables, err := valueTables(batches, len(s.offsets))
	if err != nil {
		return nil, fmt.Errorf("predicate: %w", err)
	}
	var alternatives []Expr
	for _, t := range tables {
		if t.rows == 0 {
			continue
		}
		e, ok := s.overColumns(t)
		if !ok {
			if e, err = s.forEachRow(t); err != nil {
				return nil, err
			}
		}
		alternatives = append(alternatives, e)
	}
	return AnyOf(alternatives...), nil
}

// A columnValue is a value of an Arrow column as an argument of [Statement.With].
type columnValue struct {
	value  Value
	origin *origin
}

// forEachRow returns the OR of the statement with the values of each row.
func (s *Statement) forEachRow(t *valueTable) (Expr, error) {
	var rows []Expr
	var failure error
	args := make([]any, len(t.types))
	t.each(func(row []Value) {
		for i, v := range row {
			v.S = strings.Clone(v.S)
			args[i] = columnValue{v, &t.origins[i]}
		}
		e, err := s.With(args, nil)
		failure = cmp.Or(failure, err)
		rows = append(rows, e)
	})
	return AnyOf(rows...), failure
}
