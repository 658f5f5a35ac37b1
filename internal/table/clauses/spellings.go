package clauses

import (
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file rewrites conditions before they are bound, so that each kind of equality has one spelling.

// asNullSafe returns a <=> b for a conjunct that spells it another way. Any other conjunct stays as it is.
//
// a = b OR (a IS NULL AND b IS NULL) is NULL where a <=> b is FALSE, which makes no difference in a conjunct.
func asNullSafe(e predicate.Expr) predicate.Expr {
	if call, ok := e.(*predicate.Call); ok && call.Name == "equal_null" && len(call.Args) == 2 {
		return predicate.EqNullSafe(call.Args[0], call.Args[1])
	}
	either, ok := e.(*predicate.Or)
	if !ok || len(either.Args) != 2 {
		return e
	}
	for i, arg := range either.Args {
		equal, ok := arg.(*predicate.Compare)
		if ok && equal.Op == predicate.EQ && testsForNull(either.Args[1-i], equal.L, equal.R) {
			return predicate.EqNullSafe(equal.L, equal.R)
		}
	}
	return e
}

// testsForNull reports whether a condition is a IS NULL AND b IS NULL, in any order.
func testsForNull(condition, a, b predicate.Expr) bool {
	left, right := predicate.Null(a), predicate.Null(b)
	text := condition.String()
	return text == predicate.AllOf(left, right).String() || text == predicate.AllOf(right, left).String()
}

// withFieldEqualities adds what equalities of structs imply, because only their fields can be hashed. Spark compares
// structs by position, and takes two NULLs in a field for equal. So (a, b) = (c, d) implies a <=> c AND b <=> d.
func (c *compiler) withFieldEqualities(conjuncts []predicate.Expr) []predicate.Expr {
	for i := 0; i < len(conjuncts); i++ {
		equal, ok := conjuncts[i].(*predicate.Compare)
		if !ok || equal.Op != predicate.EQ && equal.Op != predicate.NullSafe {
			continue
		}
		left, right := c.fieldsOf(equal.L), c.fieldsOf(equal.R)
		for at := range min(len(left), len(right)) {
			conjuncts = append(conjuncts, predicate.EqNullSafe(left[at], right[at]))
		}
	}
	return conjuncts
}

// fieldsOf returns the fields of a tuple or of a struct column, and nil for any other expression.
func (c *compiler) fieldsOf(e predicate.Expr) (fields []predicate.Expr) {
	switch e := e.(type) {
	case *predicate.Call:
		if e.Name == "struct" {
			return e.Args
		}
	case *predicate.Column:
		if column, err := c.joined.Lookup(e.Name...); err == nil && column.Type.Kind == schema.Struct {
			for _, f := range column.Type.Nested.Fields {
				fields = append(fields, predicate.Col(append(slices.Clip(column.Path), f.Name)...))
			}
		}
	}
	return fields
}

// withoutPadding lets the comparisons of a char(n) column with a string of the source ignore trailing spaces, as those
// with a literal do. The column is padded when it is read, so a shorter key would otherwise never match.
func (c *compiler) withoutPadding(e predicate.Expr) predicate.Expr {
	children := slices.Clone(e.Children())
	for i, child := range children {
		children[i] = c.withoutPadding(child)
	}
	if compare, ok := e.(*predicate.Compare); ok {
		if c.isPadded(compare.L) && c.isSourceText(compare.R) || c.isPadded(compare.R) && c.isSourceText(compare.L) {
			for i, side := range children {
				children[i] = &predicate.Call{Name: "rtrim", Args: []predicate.Expr{side}}
			}
		}
	}
	if slices.Equal(children, e.Children()) {
		return e
	}
	return predicate.WithChildren(e, children)
}

func (c *compiler) isPadded(e predicate.Expr) bool {
	name, ok := e.(*predicate.Column)
	if !ok {
		return false
	}
	column, err := c.target.Lookup(name.Name...)
	return err == nil && column.Field.Char > 0
}

func (c *compiler) isSourceText(e predicate.Expr) bool {
	bound, err := predicate.BindValue(e, c.joined, c.env)
	return err == nil && bound.Type().Kind == schema.String && c.sidesOf(bound).source
}
