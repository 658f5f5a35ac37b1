package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
)

// This file plans AND and OR, whose arguments may prove more together than each by itself.

// conjunction plans an AND. If yes and no are swapped, it plans an OR.
func (c *compiler) conjunction(n *node, bit, yes, no tri, given *premise) int32 {
	terms := c.terms(n)
	each := func(given *premise, bits ...tri) (ids []int32) {
		for _, t := range terms {
			var alternatives []int32
			for _, b := range bits {
				alternatives = append(alternatives, c.planTerm(t, b, given))
			}
			ids = append(ids, c.any(alternatives...))
		}
		return ids
	}
	switch bit {
	case yes:
		return c.agreement(terms, yes, given)
	case no:
		return c.any(each(given, no)...)
	}
	// The result is NULL if and only if some term is NULL and all others are NULL or yes.
	return c.all(c.all(each(given, yes, canNull)...), c.any(each(given, canNull)...))
}

// A term is an argument of an AND or OR. Arguments over the same column that have settled steps are combined to one
// term.
type term struct {
	nodes []*node
	step  *step // nil for a single node without a settled step
}

func (c *compiler) planTerm(t term, bit tri, given *premise) int32 {
	if t.step != nil {
		return c.askStep(t.step, bit, given)
	}
	return c.plan(t.nodes[0], bit, given)
}

// agreement plans whether all terms may be yes for the same row. It evaluates each term only for the rows that the
// other terms allow. For example, if x < 5, then `y = 1 OR x > 10` is y = 1. If x = 5, then `x + y = 7` is 5 + y = 7.
// If x < 5 and x = y, then y < 5.
//
// Binding has already done a part of this, see sharpen.go in package predicate. It stays separate because it follows
// Spark's optimizer, which determines the conjuncts that Delta sees and the queries that fail. This function works with
// everything that is a step function, such as year(x) or a LIKE, and below NOT.
func (c *compiler) agreement(terms []term, yes tri, given *premise) int32 {
	if contradictory(terms) { // a AND NOT a is FALSE or NULL
		return never
	}
	var ids []int32
	for _, t := range terms {
		if t.step != nil {
			ids = append(ids, c.askStep(t.step, yes, given))
		}
	}
	if len(ids) == len(terms) { // no term is left that could use a premise
		return c.all(ids...)
	}
	for _, t := range terms {
		if t.step != nil {
			given = given.with(c, t.step, yes)
		}
	}
	for _, t := range terms {
		if t.step != nil {
			continue
		}
		n := t.nodes[0]
		ids = append(ids, c.plan(n, yes, given))
		for _, column := range n.columns {
			if v, ok := given.point(c, column); ok {
				n = c.substitute(n, column, c.node(&predicate.Literal{Value: v}, n.env))
			}
		}
		if n != t.nodes[0] {
			ids = append(ids, c.plan(n, yes, given))
		}
		ids = append(ids, c.transfer(n, terms, yes)...)
	}
	return c.all(ids...)
}

// maxTransfer is the maximum number of terms for which transfer is used.
const maxTransfer = 64

// transfer uses an equality `a = x`, where x is a column or a cast of one. It plans the conditions that other terms put
// on a as conditions on x.
func (c *compiler) transfer(n *node, terms []term, yes tri) (ids []int32) {
	e, ok := n.expr.(*predicate.Compare)
	if !ok || e.Op != predicate.EQ || yes != canTrue || len(terms) > maxTransfer {
		return nil
	}
	for i, side := range n.args {
		other := n.args[1-i]
		if _, ok := side.expr.(*predicate.Column); !ok || !columnOrCast(other) || domainOf(side.typ()).unordered {
			continue
		}
		for _, t := range terms {
			for _, about := range t.nodes {
				// Equal floats may be zeros with different signs, and functions can distinguish these.
				if len(about.columns) == 1 && about.columns[0] == side.column &&
					(!isFloat(side.typ()) || comparesOnly(about)) {
					ids = append(ids, c.plan(c.substitute(about, side.column, other), yes, nil))
				}
			}
		}
	}
	return ids
}

func columnOrCast(n *node) bool {
	if _, ok := n.expr.(*predicate.Cast); ok {
		n = n.args[0]
	}
	_, ok := n.expr.(*predicate.Column)
	return ok
}

// comparesOnly reports whether an expression has the same result for all equal values of a column.
func comparesOnly(n *node) bool {
	switch n.expr.(type) {
	case *predicate.Cast, *predicate.Call, *predicate.Arith, *predicate.Case, *predicate.Like, *predicate.Opaque:
		return false
	}
	return !slices.ContainsFunc(n.args, func(a *node) bool { return !comparesOnly(a) })
}

// substitute returns n with a column replaced by a literal, another column, or a cast of one.
func (c *compiler) substitute(n *node, column int, by *node) *node {
	if _, ok := n.expr.(*predicate.Column); ok && n.column == column {
		return by
	}
	if _, batch := n.expr.(*predicate.Batch); batch || !slices.Contains(n.columns, column) || n.opaque {
		return n
	}
	args := make([]*node, len(n.args))
	for i, a := range n.args {
		args[i] = c.substitute(a, column, by)
	}
	switch n.expr.(type) {
	case *predicate.And, *predicate.Or:
		return c.join(n.expr, args)
	}
	// If n doesn't depend on the time zone, it may have the environment of another read. A cast has that of its own.
	env := n.env
	if _, ok := by.expr.(*predicate.Cast); ok {
		env = by.env
	}
	r := c.node(withArguments(n.expr, expressionsOf(args)), env)
	if len(r.columns) == 0 && !r.opaque {
		if v, err := predicate.Eval(r.expr, r.env, nil); err == nil {
			return c.node(&predicate.Literal{Value: v}, r.env)
		}
	}
	return r
}

func contradictory(terms []term) bool {
	asserted := make(map[*node]bool, len(terms))
	for _, t := range terms {
		asserted[t.nodes[0]] = true
	}
	return slices.ContainsFunc(terms, func(t term) bool {
		_, negated := t.nodes[0].expr.(*predicate.Not)
		return negated && !t.nodes[0].opaque && asserted[t.nodes[0].args[0]]
	})
}

// terms returns the arguments of nested ANDs (or ORs) as a single list. It combines settled steps over the same column:
// `x > 5 AND x < 3` is one step that is never TRUE.
func (c *compiler) terms(n *node) []term {
	combine := tri.or
	if _, and := n.expr.(*predicate.And); and {
		combine = tri.and
	}
	var terms []term
	byColumn := map[int]int{} // indexes in terms
	for _, a := range n.flatten(nil) {
		var s *step
		if len(a.columns) == 1 {
			s = c.stepOf(a)
		}
		if s == nil || !s.settled() {
			terms = append(terms, term{nodes: []*node{a}})
			continue
		}
		i, ok := byColumn[s.column]
		if !ok {
			i = len(terms)
			byColumn[s.column] = i
			terms = append(terms, term{})
		}
		terms[i].nodes = append(terms[i].nodes, a)
	}
	for i, t := range terms { // in order, so that the plan doesn't depend on the order of a map
		if s := t.nodes[0].step; s != nil && s.settled() {
			steps := make([]*step, len(t.nodes))
			for j, a := range t.nodes {
				steps[j] = c.stepOf(a)
			}
			terms[i].step = c.mergePairs(steps, combine)
		}
	}
	return terms
}

// flatten appends the arguments of n. Nested nodes of the same kind are replaced by their arguments.
func (n *node) flatten(dst []*node) []*node {
	_, and := n.expr.(*predicate.And)
	for _, a := range n.args {
		nested := false
		switch a.expr.(type) {
		case *predicate.And:
			nested = and
		case *predicate.Or:
			nested = !and
		}
		if nested {
			dst = a.flatten(dst)
		} else {
			dst = append(dst, a)
		}
	}
	return dst
}
