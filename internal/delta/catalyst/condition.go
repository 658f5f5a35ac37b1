package catalyst

import (
	"slices"
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A reader translates trees to SQL.
type reader struct {
	*Reading
	table *schema.Table
	env   predicate.Env
}

// A cover stands for a condition with all its meanings.
type cover struct {
	wide   predicate.Expr // TRUE wherever some meaning is
	narrow predicate.Expr // FALSE wherever some meaning is
}

// exactly covers a condition with one meaning.
func exactly(e predicate.Expr) cover { return cover{wide: e, narrow: e} }

func (c cover) isExact() bool { return c.wide == c.narrow }

// always and never stand only for unknown conditions. A printed constant is another node.
var always, never = predicate.Lit(true), predicate.Lit(false)

// anything covers a condition that may have any result.
var anything = cover{wide: always, narrow: never}

// anyOf covers a list of meanings. An empty list stands for unknown ones.
func anyOf(meanings []predicate.Expr) cover {
	if len(meanings) == 0 {
		return anything
	}
	return cover{wide: predicate.AnyOf(meanings...), narrow: predicate.AllOf(meanings...)}
}

// condition covers a condition, and notes its parts that have several meanings.
func (r *reader) condition(n *node) cover {
	switch {
	case n.is(prefix, "NOT"):
		x := r.condition(n.args[0])
		if x.isExact() {
			return exactly(predicate.Negate(x.wide))
		}
		return cover{wide: negated(x.narrow), narrow: negated(x.wide)}
	case n.is(infix, "AND"):
		return r.junction(n, conjunction)
	case n.is(infix, "OR"):
		return r.junction(n, disjunction)
	}
	doubts := len(r.Doubts)
	c := r.test(n)
	if c != anything && !r.isValid(c.wide) {
		c = anything
	}
	if !c.isExact() {
		r.Doubts = append(r.Doubts[:doubts], n.text) // in place of its own parts
	}
	return c
}

func negated(e predicate.Expr) predicate.Expr {
	switch e {
	case always:
		return never
	case never:
		return always
	}
	return predicate.Negate(e)
}

func conjunction(list []predicate.Expr) predicate.Expr { return joined(list, predicate.AllOf, always) }
func disjunction(list []predicate.Expr) predicate.Expr { return joined(list, predicate.AnyOf, never) }

// joined is like join, but leaves no constant for an unknown condition among other operands.
func joined(list []predicate.Expr, join func(...predicate.Expr) predicate.Expr, neutral predicate.Expr) predicate.Expr {
	list = slices.DeleteFunc(list, func(e predicate.Expr) bool { return e == neutral })
	switch {
	case len(list) == 0:
		return neutral
	case slices.Contains(list, negated(neutral)):
		return negated(neutral)
	}
	return join(list...)
}

func (r *reader) junction(n *node, join func([]predicate.Expr) predicate.Expr) cover {
	var wide, narrow []predicate.Expr
	for _, operand := range n.operands(nil, n.name) {
		c := r.condition(operand)
		wide = append(wide, c.wide)
		narrow = append(narrow, c.narrow)
	}
	if slices.Equal(wide, narrow) {
		return exactly(join(wide))
	}
	return cover{wide: join(wide), narrow: join(narrow)}
}

// isValid reports whether a condition binds, and depends on no unknown zone.
func (r *reader) isValid(e predicate.Expr) bool {
	bound, err := predicate.Bind(e, r.table, r.env)
	if err == nil && r.env.Zone == nil && bound.NeedsZone() {
		r.NeedsZone = true
		return false
	}
	return err == nil
}

var comparisons = map[string]predicate.CompareOp{
	"=": predicate.EQ, "<=>": predicate.NullSafe,
	"<": predicate.LT, "<=": predicate.LE,
	">": predicate.GT, ">=": predicate.GE,
}

// test covers a condition that is no NOT, AND or OR.
func (r *reader) test(n *node) cover {
	op, compares := comparisons[n.name]
	switch {
	case n.form == bare:
		return anyOf(r.constant(n.text, schema.Type{Kind: schema.Boolean}).values)
	case n.form == reference && n.column != nil && n.column.Type.Kind == schema.Boolean:
		return exactly(predicate.Col(n.column.Path...))
	case n.form == infix && compares:
		return r.comparison(op, n)
	case n.is(infix, "IN"):
		return r.list(n, ",")
	case n.is(infix, "INSET"):
		return r.list(n, ", ")
	case n.is(infix, "LIKE") && !strings.Contains(n.args[1].text, " ESCAPE '"):
		return r.match(n, func(x, pattern predicate.Expr) predicate.Expr {
			return &predicate.Like{X: x, Pattern: pattern, Escape: '\\'}
		})
	case n.is(call, "startswith"), n.is(call, "endswith"), n.is(call, "contains"), n.is(call, "rlike"):
		return r.match(n, func(x, y predicate.Expr) predicate.Expr { return function(n.name, x, y) })
	case n.is(call, "isnull"):
		return r.nullTest(n, predicate.Null)
	case n.is(call, "isnotnull"):
		return r.nullTest(n, func(x predicate.Expr) predicate.Expr { return predicate.Negate(predicate.Null(x)) })
	}
	return anything
}

func function(name string, args ...predicate.Expr) predicate.Expr {
	return &predicate.Call{Name: name, Args: args}
}

func (r *reader) nullTest(n *node, build func(predicate.Expr) predicate.Expr) cover {
	x := r.value(n.args[0])
	if x.Expr == nil || len(n.args) != 1 || x.mayBeTried {
		return anything
	}
	return exactly(build(x.Expr))
}

// A pair is one meaning of two operands.
type pair struct{ left, right predicate.Expr }

// pairs has the meanings of the two operands of a test.
type pairs struct {
	list       []pair
	kind       schema.Kind
	between    predicate.Expr // if the constant is a range, this tests that the other operand is within it
	mayBeTried bool
}

// pairs reads two operands. Spark has given them the same type, so a bare one has the type of the other.
func (r *reader) pairs(left, right *node) (p pairs) {
	if left.form == bare {
		p = r.pairs(right, left)
		for i, flipped := range p.list {
			p.list[i] = pair{flipped.right, flipped.left}
		}
		return p
	}
	x := r.value(left)
	if x.Expr == nil {
		return p
	}
	p = pairs{kind: x.typ.Kind, mayBeTried: x.mayBeTried}
	if right.form == bare {
		c := r.constant(right.text, x.typ)
		for _, v := range c.values {
			p.list = append(p.list, pair{x.Expr, v})
		}
		if c.isRange {
			p.between = c.around(x.Expr)
		}
		return p
	}
	y := r.value(right)
	if y.Expr == nil || y.typ.Kind != p.kind {
		return pairs{}
	}
	p.mayBeTried = p.mayBeTried || y.mayBeTried
	p.list = []pair{{x.Expr, y.Expr}}
	if p.kind == schema.String { // either side may be a string that looks like a column
		p.list = append(p.list, pair{x.Expr, predicate.Lit(right.text)}, pair{predicate.Lit(left.text), y.Expr})
	}
	return p
}

// around returns the test that x is within a range.
func (c constant) around(x predicate.Expr) predicate.Expr {
	return predicate.AllOf(predicate.Ge(x, c.values[0]), predicate.Le(x, c.values[1]))
}

func (r *reader) comparison(op predicate.CompareOp, n *node) cover {
	p := r.pairs(n.args[0], n.args[1])
	if op == predicate.NullSafe && p.mayBeTried {
		return anything
	}
	var meanings []predicate.Expr
	for _, operands := range p.list {
		meanings = append(meanings, &predicate.Compare{Op: op, L: operands.left, R: operands.right})
	}
	if p.between != nil && (op == predicate.EQ || op == predicate.NullSafe) { // an order needs only the ends
		meanings = append(meanings, p.between)
	}
	return anyOf(meanings)
}

// match covers a test of two strings.
func (r *reader) match(n *node, build func(x, y predicate.Expr) predicate.Expr) cover {
	if len(n.args) != 2 {
		return anything
	}
	p := r.pairs(n.args[0], n.args[1])
	if p.kind != schema.String {
		return anything
	}
	var meanings []predicate.Expr
	for _, operands := range p.list {
		meanings = append(meanings, build(operands.left, operands.right))
	}
	return anyOf(meanings)
}
