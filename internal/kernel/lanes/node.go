package lanes

import (
	"slices"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Node is a compiled expression. It is immutable. Equal subexpressions may share a node, and are then computed once.
type Node struct {
	id       int // of its register
	typ      schema.Type
	source   predicate.Expr
	args     []*Node
	opaque   bool // some part can't be evaluated, and may differ from one evaluation to the next
	constant bool // its register stays valid for other lanes
	// run computes the lanes in need. It evaluates the arguments, too.
	run func(ev *Evaluator, r *register, need uint64)
}

// A Builder compiles the nodes of one expression, arguments first. The zero value is ready to use.
//
// Its methods return nil for an expression that lanes can't hold, such as a comparison of arrays, and for every
// expression above that.
type Builder struct{ nodes int }

func (b *Builder) node(e predicate.Expr, args []*Node) *Node {
	b.nodes++
	opaque := slices.ContainsFunc(args, func(a *Node) bool { return a.opaque })
	return &Node{id: b.nodes - 1, typ: e.Type(), source: e, args: args, opaque: opaque}
}

// Column compiles a column. slot is its position among the columns that are evaluated.
func (b *Builder) Column(e *predicate.Column, slot int) *Node {
	n := b.node(e, nil)
	f := formOf(n.typ)
	n.run = func(ev *Evaluator, r *register, need uint64) {
		r.clear(f)
		r.known = allLanes // loading all lanes costs no more
		if ev.rows != nil {
			r.loadRows(ev.rows.Of(e.Col), ev.at)
		} else {
			r.loadFiles(ev.columns[slot], ev.at)
		}
	}
	return n
}

// Opaque compiles an expression that can't be evaluated. It is NULL if one of the strict columns is.
func (b *Builder) Opaque(e *predicate.Opaque, strict []*Node) *Node {
	n := b.node(e, strict)
	if lo, hi, ok := e.Range(); ok {
		return n.withConstant(&lo, &hi)
	}
	n.opaque = true
	f := formOf(n.typ)
	n.run = func(ev *Evaluator, r *register, need uint64) {
		r.clear(f)
		open := need
		for _, column := range strict {
			s := ev.eval(column, need)
			r.null |= open & s.empty & s.null
			open &^= s.empty
		}
		r.loosen(open, allLanes)
	}
	return n
}

// Add compiles any other expression. args are the nodes of its children, without the constants in the list of an IN.
func (b *Builder) Add(e predicate.Expr, env *predicate.Env, args []*Node, ranges Ranges) *Node {
	if slices.Contains(args, nil) {
		return nil
	}
	switch e.(type) {
	case *predicate.Call, *predicate.Cast:
		args = b.tighten(args)
	}
	n := b.node(e, args)
	if _, ok := e.(*predicate.IsNull); ok { // its argument may have any type
		n.run = n.isNull
		return n
	}
	formless := func(a *Node) bool { return formOf(a.typ) == noForm }
	if formless(n) || slices.ContainsFunc(args, formless) {
		return nil
	}
	switch e := e.(type) {
	case *predicate.Literal:
		return n.withConstant(&e.Value, &e.Value)
	case *predicate.Not:
		n.run = n.not
	case *predicate.And:
		n.run = n.and
	case *predicate.Or:
		n.run = n.or
	case *predicate.Case:
		n.run = newChoice(n).run
	case *predicate.Compare:
		n.run = b.comparison(n, e.Op)
	case *predicate.In:
		n.run = membership(n, e)
	case *predicate.Call:
		if e.Fn != nil && e.Fn.Eval != nil {
			n.run = newFunction(n, env, ranges).run
		}
	case *predicate.Arith, *predicate.Cast, *predicate.Like:
		n.run = newFunction(n, env, ranges).run
	}
	if n.run == nil {
		return nil
	}
	return n
}

// tighten returns the arguments of a function, in which booleans have bounds even where nothing is known about them.
func (b *Builder) tighten(args []*Node) []*Node {
	args = slices.Clone(args)
	for i, a := range args {
		if a.typ.Kind == schema.Boolean && !a.constant {
			args[i] = b.node(a.source, []*Node{a})
			args[i].run = func(ev *Evaluator, r *register, need uint64) { r.setTruth(ev.eval(a, need).truth(), need) }
		}
	}
	return args
}

// withConstant makes n a constant. Its lanes are in a register, because a program may have a million constants.
func (n *Node) withConstant(lo, hi *predicate.Value) *Node {
	n.constant = true
	n.run = func(_ *Evaluator, r *register, _ uint64) { r.setConstant(lo, hi) }
	return n
}

// literal returns the value of a node that is a constant other than NULL.
func (n *Node) literal() (predicate.Value, bool) {
	l, ok := n.source.(*predicate.Literal)
	if !ok {
		return predicate.Value{}, false
	}
	return l.Value, !l.Value.Null
}
