package predicate

import (
	"cmp"
	"errors"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
)

// WithBatch returns a filter that is TRUE if the statement is TRUE for some row of the batches. Column i has the values
// of the i-th ?, which are compared as Spark compares two columns. The values are copied. Without rows, the filter is
// FALSE. See also [BothCoercions].
//
// If each ? is one side of a comparison, of BETWEEN or of IN, and these are joined by AND, OR and NOT, the result has a
// [Batch] in their place. Any other statement is repeated for each row, which takes as long as parsing and binding it.
// If that is too large to be bound, the conjuncts that fit no Batch become one [Opaque]. Such a filter still excludes
// files and rows, but can't tell that a row matches.
func (s *Statement) WithBatch(batches ...arrow.RecordBatch) (Expr, error) {
	if len(s.offsets) == 0 {
		return nil, errors.New("the statement has no ? for the values of a batch")
	}
	tables, err := valueTables(batches, len(s.offsets))
	if err != nil {
		return nil, err
	}
	var alternatives []Expr
	for _, t := range tables {
		if t.rows == 0 {
			continue
		}
		e, err := s.withTable(t)
		if err != nil {
			return nil, err
		}
		alternatives = append(alternatives, e)
	}
	return AnyOf(alternatives...), nil
}

// maxSafeNodes is the size up to which an expression stays within maxNodes, although binding writes out its functions,
// and [BothCoercions] repeats it.
const maxSafeNodes = maxNodes / 64

// withTable is WithBatch for values that have one type in each column.
func (s *Statement) withTable(t *valueTable) (_ Expr, err error) {
	n := s.normalizer(t)
	exact, ok := n.exact()
	if !ok && t.rows > maxNodes/countNodes(s.tree) {
		return n.wider(), nil
	}
	if !ok {
		if exact, err = s.forEachRow(t); err != nil {
			return nil, err
		}
	}
	if countNodes(exact) <= maxSafeNodes {
		return exact, nil
	}
	wider := n.wider()
	conjuncts := Conjuncts(exact)
	for i, e := range conjuncts {
		if or, ok := e.(*Or); ok {
			conjuncts[i] = &Or{Args: or.Args, wider: wider}
		}
	}
	return AllOf(conjuncts...), nil
}

func countNodes(e Expr) (n int) {
	anyNode(e, func(Expr) bool {
		n++
		return false
	})
	return n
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
