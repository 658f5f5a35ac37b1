package clauses

import (
	"slices"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// onParts are the conjuncts of ON, by the step that tests them. They are not bound.
type onParts struct {
	ofSource, ofTarget []predicate.Expr // filter one side first
	ofBoth             []predicate.Expr // the equalities, and the rest that is tested on pairs
	equalities         []comparison

	sourceFilter Condition
}

// A comparison has an expression of the target on its left side, and one of the source on its right side.
type comparison struct {
	op             predicate.CompareOp
	written        predicate.Expr // the left side
	target, source predicate.Expr // bound, and cast to one type
}

// sides says which tables an expression uses.
type sides struct{ target, source bool }

var (
	onlyTarget = sides{target: true}
	onlySource = sides{source: true}
)

func (c *compiler) sidesOf(bound predicate.Expr) sides {
	columns := predicate.ColumnsOf(bound)
	return sides{
		target: slices.ContainsFunc(columns, func(column *schema.Column) bool { return !c.isOfSource(column) }),
		source: slices.ContainsFunc(columns, c.isOfSource),
	}
}

// splitOn sorts the conjuncts of ON, and compiles all but the equalities.
func (c *compiler) splitOn() (on onParts, err error) {
	var rest []predicate.Expr
	conjuncts := predicate.Conjuncts(c.statement.On)
	for i, e := range conjuncts {
		conjuncts[i] = asNullSafe(e)
	}
	for _, e := range c.withFieldEqualities(conjuncts) {
		e = c.withoutPadding(e)
		bound, err := c.checkCondition(e)
		if err != nil {
			return on, err
		}
		if bound.Type().Kind == schema.Void { // it may end up as a filter by itself
			e = &predicate.Cast{X: e, To: schema.Type{Kind: schema.Boolean}}
		}
		c.noteInOn(predicate.ColumnsOf(bound))
		switch uses := c.sidesOf(bound); {
		case !uses.target:
			on.ofSource = append(on.ofSource, e)
		case !uses.source:
			on.ofTarget = append(on.ofTarget, e)
		default:
			on.ofBoth = append(on.ofBoth, e)
			if equal, ok := c.comparison(e); ok && (equal.op == predicate.EQ || equal.op == predicate.NullSafe) {
				on.equalities = append(on.equalities, equal)
			} else {
				rest = append(rest, e)
			}
		}
	}
	text := c.statement.OnText
	if on.sourceFilter, err = c.condition(text, on.ofSource...); err != nil {
		return on, err
	}
	if c.targetFilter, err = c.condition(text, on.ofTarget...); err != nil {
		return on, err
	}
	c.pairFilter, err = c.condition(text, rest...)
	return on, err
}

// noteInOn notes the columns of the source among some that ON reads.
func (c *compiler) noteInOn(columns []*schema.Column) {
	c.noteUsed(columns)
	for _, column := range columns {
		if c.isOfSource(column) && !slices.Contains(c.onColumns, column) {
			c.onColumns = append(c.onColumns, column)
		}
	}
}

// mirrored has the operators that mean the same if their sides are swapped.
var mirrored = map[predicate.CompareOp]predicate.CompareOp{
	predicate.EQ: predicate.EQ, predicate.NullSafe: predicate.NullSafe,
	predicate.LT: predicate.GT, predicate.LE: predicate.GE, predicate.GT: predicate.LT, predicate.GE: predicate.LE,
}

// comparison reports whether an expression compares the target with the source, by values that can be hashed and
// sorted.
func (c *compiler) comparison(e predicate.Expr) (_ comparison, ok bool) {
	written, ok := e.(*predicate.Compare)
	if !ok {
		return comparison{}, false
	}
	if _, narrows := mirrored[written.Op]; !narrows {
		return comparison{}, false
	}
	if left, err := predicate.BindValue(written.L, c.joined, c.env); err == nil && c.sidesOf(left) == onlySource {
		written = &predicate.Compare{Op: mirrored[written.Op], L: written.R, R: written.L}
	}
	bound, _ := predicate.BindValue(written, c.joined, c.env)
	compare, ok := bound.(*predicate.Compare)
	if !ok || compare.Op != written.Op || c.sidesOf(compare.L) != onlyTarget || c.sidesOf(compare.R) != onlySource {
		return comparison{}, false
	}
	_, hasArrays := colstats.ArrowType(compare.L.Type())
	ok = hasArrays && predicate.Comparable(compare.L.Type())
	return comparison{op: compare.Op, written: written.L, target: compare.L, source: compare.R}, ok
}

// plainColumn returns the outermost column of the target that a comparison takes as it is, or nil. It looks through a
// cast that changes no value, so an int column is still a key if the source has bigints.
func (c *compiler) plainColumn(compare comparison) *schema.Column {
	e := compare.target
	if cast, ok := e.(*predicate.Cast); ok && isLossless(cast.X.Type(), cast.To) {
		e = cast.X
	}
	column, ok := e.(*predicate.Column)
	if !ok || len(column.Col.Path) > 1 {
		return nil
	}
	own, _ := c.target.Lookup(column.Col.Path...) // the joined table has the target's columns
	return own
}

// isLossless reports whether one numeric type has all values of another.
func isLossless(from, to schema.Type) bool {
	digits := map[schema.Kind]int{schema.Byte: 3, schema.Short: 5, schema.Integer: 10, schema.Long: 19}
	whole, isInteger := digits[from.Kind]
	switch {
	case isInteger && to.Kind != schema.Decimal:
		return digits[to.Kind] >= whole
	case isInteger:
		return int(to.Precision-to.Scale) >= whole
	case from.Kind == schema.Decimal && to.Kind == schema.Decimal:
		return to.Scale >= from.Scale && to.Precision-to.Scale >= from.Precision-from.Scale
	}
	return from.Kind == schema.Float && to.Kind == schema.Double
}
