package predicate

import (
	"cmp"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/boxes"
)

// A statement with a table of values is TRUE if it is TRUE for some row. This file brings it to an OR of boxes, each
// with a remainder that has no parameters:
//
//	id = ? AND (b < ? OR b IS NULL)   ──►   batch(id = ? AND b < ?)  OR  batch(id = ?) AND b IS NULL
//	id = ? AND b <=> ?                ──►   batch(id = ? AND b = ?)  OR  batch(id = ?) AND b IS NULL
//	                                        of the rows with a b         of the rows without

// maxCopies limits in how many batches a comparison occurs, because an AND of ORs multiplies them.
const maxCopies = 64

// exact returns the statement with batches in place of its comparisons. It returns false if the statement has another
// form, or if the result would be too large to be bound.
func (n normalizer) exact() (Expr, bool) {
	if n.hidesParameter() {
		return nil, false
	}
	n.nodes = new(0)
	return n.someRow(Conjuncts(n.tree))
}

// wider is like exact, but has an unknown condition in place of the conjuncts that fit no batch.
func (n normalizer) wider() Expr {
	conjuncts := Conjuncts(n.tree)
	if n.hidesParameter() {
		conjuncts = slices.DeleteFunc(conjuncts, func(e Expr) bool { return !isPlain(e) })
	}
	n.nodes = new(0)
	n.widens = true
	rest := unknownFilter("the batch has too many rows to repeat the whole predicate for each")
	if e, ok := n.someRow(conjuncts); ok {
		return AllOf(e, rest)
	}
	return rest
}

// hidesParameter reports whether a ? is in the text of a node, such as a subquery.
func (s *Statement) hidesParameter() bool {
	inNodes := make([]bool, len(s.holes))
	anyNode(s.tree, func(e Expr) bool {
		if i, ok := s.holes[e]; ok {
			inNodes[i] = true
		}
		return false
	})
	return slices.Contains(inNodes, false)
}

// normalizer sorts the values of each parameter.
func (s *Statement) normalizer(t *valueTable) normalizer {
	builders := make([]boxes.Builder, len(t.types))
	for i := range builders {
		builders[i].Expected = t.rows
	}
	t.each(func(row []Value) {
		for i := range row {
			addValue(&builders[i], &row[i])
		}
	})
	n := normalizer{Statement: s, table: t, mayBeNull: t.hasNull, copies: 1}
	for i := range builders {
		if len(builders) == 1 && !(t.hasNull[0] && anyNode(s.tree, n.dependsOnNull)) { // only distinct values matter
			n.columns = append(n.columns, builders[i].Set())
		} else {
			n.columns = append(n.columns, builders[i].Column())
		}
	}
	return n
}

// anyNode reports whether f is true for a parsed expression or a part of it.
func anyNode(e Expr, f func(Expr) bool) bool {
	within := func(child Expr) bool { return anyNode(child, f) }
	if _, ok := e.(*Opaque); ok { // it may be a lambda
		return f(e) || slices.ContainsFunc(written(e), within)
	}
	return f(e) || anyChild(e, within)
}

// A normalizer replaces the parameters of a statement by columns of values. Each alternative gets its own copy of it.
type normalizer struct {
	*Statement
	table   *valueTable
	columns []*boxes.Column // by parameter
	nodes   *int            // in the boxes of all alternatives so far
	widens  bool            // it drops the conjuncts that fit no batch, instead of failing

	rows      []int32 // for which the alternative may be TRUE; nil means all
	mayBeNull []bool  // in these rows, by parameter
	copies    int     // see maxCopies
}

func (s *Statement) isParameter(e Expr) bool {
	_, ok := s.holes[e]
	return ok
}

func (s *Statement) hasParameter(e Expr) bool { return anyNode(e, s.isParameter) }

// someRow returns a filter that is TRUE if all conjuncts are TRUE for one of the rows.
func (n normalizer) someRow(conjuncts []Expr) (Expr, bool) {
	for i, e := range conjuncts {
		if !n.hasParameter(e) {
			continue
		}
		if n.dependsOnNull(e) {
			return n.splitRows(conjuncts, i)
		}
		if _, ok := e.(*Or); ok {
			return n.distribute(conjuncts, i)
		}
		if simpler := cmp.Or(unwrapped(e), n.expand(e)); simpler != nil {
			return n.someRow(replaced(conjuncts, i, simpler))
		}
	}
	return n.box(conjuncts)
}

// without is someRow if conjunct i fits no batch. No NOT is above it, so the result is only TRUE for more rows.
func (n normalizer) without(conjuncts []Expr, i int) (Expr, bool) {
	if !n.widens {
		return nil, false
	}
	return n.someRow(slices.Concat(conjuncts[:i], conjuncts[i+1:]))
}

// unwrapped returns the condition c of `c IS TRUE` and coalesce(c, false), and nil for other expressions. They are TRUE
// for the same rows as c, but differ from it below a NOT.
func unwrapped(e Expr) Expr {
	is := func(e Expr, value bool) bool {
		l, ok := e.(*Literal)
		return ok && l.Value == BoolOf(value)
	}
	switch e := e.(type) {
	case *Compare:
		if e.Op == NullSafe && e.L.Type() == booleanType && is(e.R, true) {
			return e.L
		}
	case *Call:
		if e.Name == "coalesce" && len(e.Args) == 2 && e.Args[0].Type() == booleanType && is(e.Args[1], false) {
			return e.Args[0]
		}
	}
	return nil
}

// replaced returns a copy of some conjuncts, with those of e in place of conjunct i.
func replaced(conjuncts []Expr, i int, e Expr) []Expr {
	return slices.Concat(conjuncts[:i], Conjuncts(e), conjuncts[i+1:])
}

// expand rewrites <>, IN and NOT as AND or OR. It returns nil if it has no rule for e.
func (n normalizer) expand(e Expr) Expr {
	switch e := e.(type) {
	case *Compare:
		if e.Op == NE {
			return AnyOf(Lt(e.L, e.R), Gt(e.L, e.R))
		}
	case *In:
		var equalities []Expr
		for _, member := range e.List { // members of different types would be cast to a common one
			if !n.isParameter(member) || n.table.types[n.holes[member]] != n.table.types[n.holes[e.List[0]]] {
				return nil
			}
			equalities = append(equalities, Eq(e.X, member))
		}
		return AnyOf(equalities...)
	case *Call:
		if e.Name == "between" && len(e.Args) == 3 {
			return AllOf(Ge(e.Args[0], e.Args[1]), Le(e.Args[0], e.Args[2]))
		}
	case *Not:
		return n.opposite(e.X)
	}
	return nil
}

// opposite returns NOT e with the NOT one level further down, or nil.
func (n normalizer) opposite(e Expr) Expr {
	var negations []Expr
	for _, child := range e.Children() {
		negations = append(negations, Negate(child))
	}
	switch e := e.(type) {
	case *Not:
		return e.X
	case *And:
		return AnyOf(negations...)
	case *Or:
		return AllOf(negations...)
	case *Compare:
		if op, ok := e.Op.negated(); ok {
			return &Compare{Op: op, L: e.L, R: e.R}
		}
		onlyLeft := AllOf(Negate(Null(e.L)), Null(e.R))
		onlyRight := AllOf(Null(e.L), Negate(Null(e.R)))
		return AnyOf(Lt(e.L, e.R), Gt(e.L, e.R), onlyLeft, onlyRight) // IS DISTINCT FROM
	}
	if simpler := n.expand(e); simpler != nil {
		return Negate(simpler)
	}
	return nil
}

// distribute is someRow if conjunct i is an OR. Each of its arguments may be TRUE for another row.
func (n normalizer) distribute(conjuncts []Expr, i int) (_ Expr, ok bool) {
	args := slices.Clone(conjuncts[i].Children())
	before, after := n.varying(conjuncts[:i]), n.varying(conjuncts[i+1:])
	if len(before)+len(after) > 0 {
		if n.copies*len(args) > maxCopies {
			return n.without(conjuncts, i)
		}
		n.copies *= len(args)
	}
	for j, a := range args {
		if args[j], ok = n.someRow(slices.Concat(before, Conjuncts(a), after)); !ok {
			return nil, false
		}
	}
	return n.withRemainder(conjuncts, AnyOf(args...)), true
}

// dependsOnNull reports whether e is a comparison or a test that needs to know if a parameter is NULL.
func (n normalizer) dependsOnNull(e Expr) bool {
	if x, _ := nullTest(e); x != nil {
		return n.isParameter(x)
	}
	c, ok := n.comparison(e)
	return ok && c.op == NullSafe && n.mayBeNull[n.holes[c.value]]
}

// splitRows is someRow if conjunct i depends on whether a parameter is NULL. It divides the rows by that.
func (n normalizer) splitRows(conjuncts []Expr, i int) (Expr, bool) {
	var ifNull, ifValue Expr // what the conjunct is for these rows; nil if it is FALSE
	hole, null := nullTest(conjuncts[i])
	switch {
	case hole == nil:
		c, _ := n.comparison(conjuncts[i])
		hole = c.value
		ifNull, ifValue = Null(c.x), conjuncts[i]
	case null:
		ifNull = Lit(true)
	default:
		ifValue = Lit(true)
	}
	parameter := n.holes[hole]
	nulls, values := n, n
	nulls.rows, values.rows = n.columns[parameter].SplitNulls(n.rows)
	if n.widens && len(nulls.rows) > 0 && len(values.rows) > 0 { // each column may double the number of batches
		if 2*n.copies > maxCopies {
			return n.without(conjuncts, i)
		}
		nulls.copies *= 2
		values.copies *= 2
	}
	values.mayBeNull = slices.Clone(n.mayBeNull)
	values.mayBeNull[parameter] = false

	var args []Expr
	add := func(part normalizer, conjunct Expr) bool {
		if conjunct == nil || len(part.rows) == 0 {
			return true
		}
		e, ok := part.someRow(slices.Concat(n.varying(conjuncts[:i]), []Expr{conjunct}, n.varying(conjuncts[i+1:])))
		args = append(args, e)
		return ok
	}
	if !add(values, ifValue) || !add(nulls, ifNull) {
		return nil, false
	}
	return n.withRemainder(conjuncts, AnyOf(args...)), true
}

// box is someRow if no rule applies any more. Each conjunct with a parameter must then be a comparison.
func (n normalizer) box(conjuncts []Expr) (Expr, bool) {
	var batch Batch
	for _, e := range n.varying(conjuncts) {
		c, ok := n.comparison(e)
		if !ok {
			return n.without(conjuncts, slices.Index(conjuncts, e))
		}
		i := n.holes[c.value]
		values := n.columns[i].Pick(n.rows)
		batch.add(c.x, term{op: c.op, typ: n.table.types[i], values: values, origin: &n.table.origins[i]})
	}
	if len(batch.terms) == 0 {
		return AllOf(conjuncts...), true
	}
	var filter Expr = newBatch(batch.operands, batch.terms)
	if batch.rows() <= fewRows {
		filter = batch.writtenOut()
	}
	*n.nodes += countNodes(filter)
	return n.withRemainder(conjuncts, filter), *n.nodes <= maxNodes
}

// comparison returns false unless e compares a parameter with something that has none.
func (n normalizer) comparison(e Expr) (c comparison, ok bool) {
	compare, ok := e.(*Compare)
	if !ok || compare.Op == NE {
		return c, false
	}
	c = comparison{x: compare.L, op: compare.Op, value: compare.R}
	if n.isParameter(c.x) {
		c = c.flipped()
	}
	return c, n.isParameter(c.value) && !n.hasParameter(c.x)
}

// varying returns the conjuncts that have a parameter.
func (n normalizer) varying(conjuncts []Expr) []Expr {
	return slices.DeleteFunc(slices.Clone(conjuncts), func(e Expr) bool { return !n.hasParameter(e) })
}

// withRemainder returns the AND of the conjuncts without parameters, and of a filter for the others. The filter takes
// the place of the last of these, because a conjunct may keep later ones from raising an error.
func (n normalizer) withRemainder(conjuncts []Expr, filter Expr) Expr {
	var all []Expr
	at := 0
	for _, e := range conjuncts {
		if n.hasParameter(e) {
			at = len(all)
		} else {
			all = append(all, e)
		}
	}
	return AllOf(slices.Insert(all, at, filter)...)
}
