package vectorized

import (
	"slices"

	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// prepare sets the fields of a node that the rules of the evaluator need. The arguments of the node must already be
// set.
func (n *node) prepare() {
	switch e := n.expr.(type) {
	case *predicate.Compare:
		if domainOf(n.args[0].typ()).unordered { // other types are compared by their ranges
			n.dig()
		}
	case *predicate.In:
		n.prepareIn(e)
	case *predicate.Case:
		n.prepareCase(e)
	case *predicate.Like:
		n.nullIn = true
		n.dig()
		if pattern := n.args[1]; pattern.constant() && !e.Fold && binaryOrder(n.args[0]) {
			n.like = parseLike(pattern.point.lo.S, e.Escape)
			n.total = n.like != nil
		}
	case *predicate.Arith:
		n.nullIn = true
		n.dig()
	case *predicate.Cast:
		n.nullIn = true
		n.dig()
		n.direction, n.zoned = castDirection(e.X.Type(), e.To)
		n.total = castTotal(e.X.Type(), e.To)
	case *predicate.Call:
		n.prepareCall(e)
	}
}

// forStatistics returns e in the form in which it becomes a node.
func forStatistics(e predicate.Expr) predicate.Expr {
	switch e := e.(type) {
	case *predicate.Call:
		if o := e.AsOpaque(); o != nil { // value sets can't hold arrays, maps or structs
			return o
		}
	case *predicate.Or:
		if e.Keys() != nil {
			return e.Keys().Batch()
		}
	case *predicate.In:
		if _, ok := e.X.(*predicate.Column); ok && slices.ContainsFunc(e.List, isRange) {
			return equalities(e)
		}
	}
	return e
}

// isRange reports whether e is a constant of which only a range is known, such as a time in an unknown zone.
func isRange(e predicate.Expr) (ok bool) {
	if o, opaque := e.(*predicate.Opaque); opaque {
		_, _, ok = o.Range()
	}
	return ok
}

// equalities returns an IN as an OR, with an equality for each range in its list. A list can't be searched for ranges,
// but the steps of the equalities merge into one.
func equalities(in *predicate.In) predicate.Expr {
	var args, rest []predicate.Expr
	for _, member := range in.List {
		if isRange(member) {
			args = append(args, predicate.Eq(in.X, member))
		} else {
			rest = append(rest, member)
		}
	}
	if len(rest) > 0 {
		args = append(args, predicate.OneOf(in.X, rest...))
	}
	return predicate.AnyOf(args...)
}

// withArguments returns e with other arguments, in the order of [lanes.Arguments].
func withArguments(e predicate.Expr, args []predicate.Expr) predicate.Expr {
	if in, ok := e.(*predicate.In); ok {
		args = slices.Clone(args)
		for _, member := range in.List {
			if _, ok := member.(*predicate.Literal); ok {
				args = append(args, member)
			}
		}
	}
	return predicate.WithChildren(e, args)
}

// dig sets n.formula and n.holes. The formula is n with each argument replaced by a column of its own, except for
// literals.
func (n *node) dig() {
	if n.opaque {
		return
	}
	exprs := make([]predicate.Expr, len(n.args))
	var holes []hole
	for i, a := range n.args {
		exprs[i] = a.expr
		if _, ok := a.expr.(*predicate.Literal); !ok {
			h := hole{arg: i, col: &schema.Column{Type: a.typ(), Nullable: true}}
			holes = append(holes, h)
			exprs[i] = &predicate.Column{Col: h.col}
		}
	}
	if len(holes) <= maxHoles {
		n.holes, n.formula = holes, withArguments(n.expr, exprs)
	}
}

func (n *node) prepareIn(e *predicate.In) {
	n.dig()
	n.list = make([]predicate.Value, 0, len(e.List))
	for _, member := range e.List {
		l, ok := member.(*predicate.Literal)
		switch {
		case !ok:
		case l.Value.Null:
			n.listNull = true
		default:
			n.list = append(n.list, l.Value)
		}
	}
	if !domainOf(n.args[0].typ()).unordered {
		slices.SortFunc(n.list, predicate.Value.Compare)
		n.list = slices.CompactFunc(n.list, sameOrder)
	}
}

func (n *node) prepareCase(e *predicate.Case) {
	for i := range e.Whens {
		w := when{cond: n.args[2*i], then: n.args[2*i+1]}
		if _, ok := w.cond.expr.(*predicate.Not); ok && !w.then.opaque {
			_, isNull := w.cond.args[0].expr.(*predicate.IsNull)
			w.notNull = isNull && w.cond.args[0].args[0] == w.then // as in coalesce
		}
		n.whens = append(n.whens, w)
	}
	if e.Else != nil {
		n.whens = append(n.whens, when{then: n.args[2*len(e.Whens)]})
	} else {
		null := &predicate.Literal{Value: predicate.NullOf(e.Typ)}
		n.whens = append(n.whens, when{then: &node{expr: null, point: new(pointSet(null.Value)), size: 1}})
	}
}

func (n *node) prepareCall(e *predicate.Call) {
	if e.Fn == nil || e.Fn.Eval == nil {
		n.opaque = true
		return
	}
	n.nullIn, n.inexact = e.Fn.NullIn, e.Fn.Inexact
	n.dig()
	if e.Fn.Monotonic != nil && len(n.holes) == 1 {
		n.direction, n.zoned = e.Fn.Monotonic(e.Args), e.Fn.Zoned
		if e.Fn.Disorder != nil {
			n.disorder = e.Fn.Disorder(e.Args, !constantOffset(n.env.Zone))
		}
	}
	if e.Name == "startswith" && n.args[1].constant() && binaryOrder(n.args[0]) {
		n.like = prefixPattern(n.args[1].point.lo.S)
		n.total = true
	}
}

// constant reports whether a node is a literal other than NULL.
func (n *node) constant() bool {
	_, ok := n.expr.(*predicate.Literal)
	return ok && !n.point.empty
}

func binaryOrder(n *node) bool { t := n.typ(); return t.Kind == schema.String && t.Collation == "" }

// castDirection returns how the result of a successful cast changes when its argument increases, and whether that
// depends on the time zone. Casts that are not listed here don't preserve any order. Examples are casts from strings to
// other types, and from numbers to string or boolean.
func castDirection(from, to schema.Type) (d monotone.Direction, zoned bool) {
	number, instant := isNumeric(to), to.Kind == schema.Timestamp
	switch from.Kind {
	case schema.Boolean:
		if number || to.Kind == schema.String || to.Kind == schema.Boolean {
			d = monotone.NonDecreasing
		}
	case schema.Byte, schema.Short, schema.Integer, schema.Long, schema.Float, schema.Double, schema.Decimal:
		if number || instant {
			d = monotone.NonDecreasing
		}
	case schema.Date:
		if to.Kind == schema.Date || to.Kind == schema.TimestampNTZ || instant {
			d = monotone.NonDecreasing
		}
	case schema.Timestamp:
		switch {
		case number || instant:
			d = monotone.NonDecreasing
		case to.Kind == schema.Date || to.Kind == schema.TimestampNTZ:
			d, zoned = monotone.NonDecreasing, true
		}
	case schema.TimestampNTZ:
		switch {
		case to.Kind == schema.Date || to.Kind == schema.TimestampNTZ:
			d = monotone.NonDecreasing
		case instant:
			d, zoned = monotone.NonDecreasing, true
		}
	case schema.String:
		if to.Kind == schema.String && from.Collation == "" && to.Collation == "" {
			d = monotone.NonDecreasing
		}
	}
	return d, zoned
}

// castTotal reports whether a cast succeeds for every value.
func castTotal(from, to schema.Type) bool {
	switch {
	case to.Kind == schema.String:
		return from.Kind >= schema.Boolean && from.Kind <= schema.TimestampNTZ
	case isIntegral(from) && isIntegral(to):
		return from.Kind <= to.Kind
	case isFloat(to) && (isIntegral(from) || from.Kind == to.Kind), isFloat(from) && to.Kind == schema.Double:
		return true
	}
	return false
}

// zonedWithin reports whether changes of the UTC offset affect any part of the node.
func (n *node) zonedWithin() bool {
	return n.zoned && !constantOffset(n.env.Zone) || slices.ContainsFunc(n.args, (*node).zonedWithin)
}
