package vectorized

import (
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A wrapper is an expression whose result follows from that of one condition, such as `c IS TRUE` or
// `coalesce(c, false)`. Its plan asks the condition, so it has the same kernels and boxes.
type wrapper struct {
	condition               *node
	ifTrue, ifFalse, ifNull tri
}

// wrapperOf returns false if a boolean node is no wrapper.
func wrapperOf(n *node) (wrapper, bool) {
	if len(n.args) == 0 || n.args[0].typ().Kind != schema.Boolean {
		return wrapper{}, false
	}
	x := n.args[0]
	switch e := n.expr.(type) {
	case *predicate.IsNull:
		return wrapper{condition: x, ifTrue: canFalse, ifFalse: canFalse, ifNull: canTrue}, true
	case *predicate.Compare:
		value := literalTri(e.R)
		w := wrapper{condition: x, ifTrue: value, ifFalse: value.not(), ifNull: canNull}
		if e.Op == predicate.NullSafe {
			w.ifNull = canFalse
		}
		return w, value&(canTrue|canFalse) != 0 && (e.Op == predicate.EQ || e.Op == predicate.NullSafe)
	case *predicate.Case:
		otherwise := literalTri(e.Else)
		if len(e.Whens) != 1 || otherwise == 0 {
			break
		}
		then := n.args[1]
		if x.testsNotNull(then) { // as coalesce is bound
			return wrapper{condition: then, ifTrue: canTrue, ifFalse: canFalse, ifNull: otherwise}, true
		}
		value := literalTri(then.expr)
		return wrapper{condition: x, ifTrue: value, ifFalse: otherwise, ifNull: otherwise}, value != 0
	}
	return wrapper{}, false
}

// literalTri returns the value of a boolean literal, NULL for a missing ELSE, and 0 for other expressions.
func literalTri(e predicate.Expr) tri {
	l, ok := e.(*predicate.Literal)
	switch {
	case e == nil, ok && l.Value.Null:
		return canNull
	case !ok:
		return 0
	case l.Value.I != 0:
		return canTrue
	}
	return canFalse
}

// testsNotNull reports whether n is `x IS NOT NULL`.
func (n *node) testsNotNull(x *node) bool {
	if _, ok := n.expr.(*predicate.Not); !ok {
		return false
	}
	test := n.args[0]
	_, ok := test.expr.(*predicate.IsNull)
	return ok && test.args[0] == x
}

// planWrapper plans whether a wrapper may be bit.
func (c *compiler) planWrapper(w wrapper, bit tri, given *premise) int32 {
	var ids []int32
	if w.ifTrue == bit {
		ids = append(ids, c.plan(w.condition, canTrue, given))
	}
	if w.ifFalse == bit {
		ids = append(ids, c.plan(w.condition, canFalse, given))
	}
	if w.ifNull == bit {
		ids = append(ids, c.plan(w.condition, canNull, given))
	}
	return c.any(ids...)
}
