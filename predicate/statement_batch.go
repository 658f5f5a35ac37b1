package predicate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"github.com/deltaskip/deltaskip/internal/base/boxes"
)

// WithBatch returns a filter that is TRUE if the statement is TRUE for some row of the batches. Column i has the values
// of the i-th ?, which are compared as Spark compares two columns. The values are copied. Without rows, the filter is
// FALSE. See also [BothCoercions].
//
// If each ? is one side of =, <=>, <, <=, >, >= or BETWEEN, and these are joined by AND and OR, the result has a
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

// overColumns returns the statement with batches in place of its comparisons, or false if it has another form.
func (s *Statement) overColumns(t *valueTable) (Expr, bool) {
	builders := make([]boxes.Builder, len(t.types))
	for i := range builders {
		builders[i].Expected = t.rows
	}
	t.each(func(row []Value) {
		for i := range row {
			addValue(&builders[i], &row[i])
		}
	})
	o := overColumns{Statement: s, table: t, used: make([]bool, len(builders))}
	for i := range builders {
		if len(builders) == 1 { // no other column depends on the order of the rows
			o.columns = append(o.columns, builders[i].Set())
		} else {
			o.columns = append(o.columns, builders[i].Column())
		}
	}
	e, ok := o.someRow(s.tree)
	// A ? that is in no node is in the text of one, such as a subquery.
	return e, ok && !slices.Contains(o.used, false)
}

// overColumns replaces the parameters of a statement by columns of values.
type overColumns struct {
	*Statement
	table   *valueTable
	columns []*boxes.Column // by parameter
	used    []bool          // likewise
}

// hasParameter reports whether a part of the statement has a placeholder.
func (o *overColumns) hasParameter(e Expr) bool {
	_, isParameter := o.holes[e]
	return isParameter || slices.ContainsFunc(written(e), o.hasParameter)
}

// someRow returns a filter that is TRUE if e is TRUE for some row.
func (o *overColumns) someRow(e Expr) (_ Expr, ok bool) {
	var fixed, varying []Expr
	for _, conjunct := range Conjuncts(e) {
		if o.hasParameter(conjunct) {
			varying = append(varying, conjunct)
		} else {
			fixed = append(fixed, conjunct)
		}
	}
	if len(varying) == 0 {
		return e, true
	}
	if or, isOr := varying[0].(*Or); isOr && len(varying) == 1 { // each argument may be TRUE for another row
		args := make([]Expr, len(or.Args))
		for i, a := range or.Args {
			if args[i], ok = o.someRow(a); !ok {
				return nil, false
			}
		}
		return AllOf(append(fixed, AnyOf(args...))...), true
	}
	var batch Batch
	for _, conjunct := range varying {
		comparisons := appendComparisons(nil, conjunct)
		if len(comparisons) == 0 {
			return nil, false
		}
		for _, c := range comparisons {
			if !o.hasParameter(c.x) && !o.hasParameter(c.value) { // one half of a BETWEEN
				fixed = append(fixed, &Compare{Op: c.op, L: c.x, R: c.value})
			} else if !o.addTerm(&batch, c) {
				return nil, false
			}
		}
	}
	if batch.rows() <= fewRows {
		return AllOf(append(fixed, batch.writtenOut())...), true
	}
	return AllOf(append(fixed, newBatch(batch.operands, batch.terms))...), true
}

// addTerm adds a comparison to a batch. It returns false unless one side is a parameter, and the other has none.
func (o *overColumns) addTerm(batch *Batch, c comparison) bool {
	if _, ok := o.holes[c.x]; ok {
		c = comparison{x: c.value, op: c.op.flipped(), value: c.x}
	}
	i, ok := o.holes[c.value]
	if !ok || o.hasParameter(c.x) || c.op == NullSafe && o.table.hasNull[i] {
		return false
	}
	o.used[i] = true
	batch.add(c.x, term{op: c.op, typ: o.table.types[i], values: o.columns[i], origin: &o.table.origins[i]})
	return true
}

// A comparison is `x op value`, where op is not NE.
type comparison struct {
	x     Expr
	op    CompareOp
	value Expr
}

// appendComparisons appends the comparisons whose AND is e. It appends nothing if e has another form.
func appendComparisons(dst []comparison, e Expr) []comparison {
	switch e := e.(type) {
	case *Compare:
		if e.Op != NE {
			return append(dst, comparison{e.L, e.Op, e.R})
		}
	case *In:
		if len(e.List) == 1 {
			return append(dst, comparison{e.X, EQ, e.List[0]})
		}
	case *Call:
		if e.Name == "between" && len(e.Args) == 3 {
			return append(dst, comparison{e.Args[0], GE, e.Args[1]}, comparison{e.Args[0], LE, e.Args[2]})
		}
	}
	return dst
}
