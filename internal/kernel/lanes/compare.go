package lanes

import (
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// comparison compiles a comparison of the two arguments of n. It returns nil if lanes can't compare them.
func (b *Builder) comparison(n *Node, op predicate.CompareOp) func(*Evaluator, *register, uint64) {
	x, y := n.args[0], n.args[1]
	if x.typ.Kind != y.typ.Kind || x.typ.Nested != y.typ.Nested {
		return nil
	}
	if x == y && !n.opaque {
		return func(ev *Evaluator, r *register, need uint64) {
			r.setTruth(compareWithItself(op, ev.eval(x, need)), need)
		}
	}
	intervals := x.typ.Kind == schema.Interval
	if x.typ.Scale != y.typ.Scale || intervals && n.opaque {
		return nil
	}
	return func(ev *Evaluator, r *register, need uint64) {
		left, right := ev.eval(x, need), ev.eval(y, need)
		t := compare(op, left, right, need)
		if intervals { // the scalar evaluator compares single values, and doesn't use their ranges
			known := left.single(need) & right.single(need)
			if op != predicate.NullSafe {
				known |= left.loose | right.loose
			}
			t.Doubt |= ^known
		}
		r.setTruth(t, need)
	}
}

func compareWithItself(op predicate.CompareOp, s *bounds) Truth {
	t := Truth{Yes: ^s.empty, Null: s.null, Doubt: s.doubt}
	switch op {
	case predicate.NullSafe:
		return Truth{Yes: t.Yes | t.Null, Doubt: t.Doubt}
	case predicate.EQ, predicate.LE, predicate.GE:
		return t
	}
	return t.not()
}

// compare evaluates a op b for all values in the bounds. NaN is the greatest value, and equals itself.
func compare(op predicate.CompareOp, a, b *bounds, need uint64) (t Truth) {
	bounded := a.bounded(b.bounded(need))
	switch op {
	case predicate.LT:
		t = less(a, b, bounded)
	case predicate.GT:
		t = less(b, a, bounded)
	case predicate.LE:
		t = less(b, a, bounded).not()
	case predicate.GE:
		t = less(a, b, bounded).not()
	case predicate.NE:
		t = equal(a, b, bounded).not()
	default:
		t = equal(a, b, bounded)
	}
	loose, empty := a.loose|b.loose, a.empty|b.empty
	t.Yes = (t.Yes | loose) &^ empty
	t.No = (t.No | loose) &^ empty
	t.Doubt = a.doubt | b.doubt
	if op == predicate.NullSafe {
		t.Yes |= a.null & b.null
		t.No |= a.null&^b.empty | b.null&^a.empty
	} else {
		t.Null = a.null | b.null
	}
	return t
}

// less evaluates a < b in lanes in which both have bounds.
func less(a, b *bounds, bounded uint64) Truth {
	sometimes := a.lo.less(b.hi, bounded)
	always := sometimes
	if !a.exact() || !b.exact() {
		always = a.hi.less(b.lo, sometimes)
	}
	return Truth{Yes: sometimes | b.nan, No: ^always | a.nan}
}

// equal is like less.
func equal(a, b *bounds, bounded uint64) Truth {
	var sometimes, always uint64
	if a.exact() && b.exact() {
		sometimes = a.lo.equal(b.lo, bounded)
		always = sometimes
	} else {
		sometimes = bounded &^ a.hi.less(b.lo, bounded)
		sometimes &^= b.hi.less(a.lo, sometimes)
		always = a.points(b.points(sometimes))
	}
	return Truth{Yes: sometimes | a.nan&b.nan, No: ^always | a.nan | b.nan}
}
