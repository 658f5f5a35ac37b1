package lanes

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/colstats"
	"github.com/deltaskip/deltaskip/internal/base/bitset"
	"github.com/deltaskip/deltaskip/internal/base/cell"
	"github.com/deltaskip/deltaskip/internal/base/sqltext"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A Node is a compiled expression. It is immutable. Equal subexpressions may share a node, and are then computed once.
type Node struct {
	id     int // of its register
	typ    schema.Type
	source predicate.Expr
	args   []*Node
	opaque bool    // some part can't be evaluated, and may differ from one evaluation to the next
	value  *bounds // of a constant, which has no run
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
		n.value = constantBetween(lo, hi)
		return n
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
		n.value = constant(e.Value)
		return n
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
			n.run = b.function(n, env, ranges).run
		}
	case *predicate.Arith, *predicate.Cast, *predicate.Like:
		n.run = b.function(n, env, ranges).run
	}
	if n.run == nil {
		return nil
	}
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

// An Evaluator has the memory for evaluations. The zero value is ready to use, and serves any node. It must not be used
// by two evaluations at the same time.
type Evaluator struct {
	columns []*colstats.Encoded // of files
	rows    *cell.Row           // instead of columns
	at      span

	step      uint64 // counts the evaluations, so that registers need no clearing
	registers []*register

	// Temporary memory of functions. A function uses it only after it has evaluated its arguments.
	call  call
	spare buffer
	loop  loop
}

// A span is up to 64 consecutive files or rows. first is a multiple of 64.
type span struct{ first, n int }

// Files evaluates a condition for those of n files from first on that are in need. first must be a multiple of 64, and
// n at most 64. The result has no other lanes.
func (ev *Evaluator) Files(root *Node, columns []*colstats.Encoded, first, n int, need uint64) Truth {
	ev.columns, ev.rows = columns, nil
	t := ev.start(root, span{first, n}, need).truth()
	sure := need &^ t.Doubt
	return Truth{Yes: t.Yes & sure, No: t.No & sure, Null: t.Null & sure, Doubt: t.Doubt & need}
}

// Flags say what else is known about the values of an expression in each lane.
type Flags struct {
	Null    uint64 // they may be NULL
	Empty   uint64 // there are no others
	NaN     uint64 // they may be NaN
	Bounded uint64 // the others are between the bounds
	Doubt   uint64 // the scalar evaluator must decide. The other flags claim nothing
}

// AppendBounds is like Files, for an expression of any type and all n files. It appends their bounds to two builders of
// that type, which must have room. It appends NULL where there are none.
func (ev *Evaluator) AppendBounds(lo, hi array.Builder, root *Node, columns []*colstats.Encoded, first, n int) Flags {
	ev.columns, ev.rows = columns, nil
	all := bitset.Low(n)
	s := ev.start(root, span{first, n}, all)
	bounded := s.bounded(all)
	store(lo, &bounds{lo: s.lo, empty: ^bounded}, 0, n)
	store(hi, &bounds{lo: s.hi, empty: ^bounded}, 0, n)
	return Flags{
		Null: s.null | s.doubt, Empty: all & s.empty &^ s.doubt, NaN: s.nan & bounded, Bounded: bounded,
		Doubt: all & s.doubt,
	}
}

// Forget drops all references to the batches that were evaluated, so that an idle evaluator keeps none alive.
func (ev *Evaluator) Forget() {
	if ev.columns == nil && ev.rows == nil {
		return
	}
	ev.columns, ev.rows = nil, nil
	ev.loop, ev.call.like = loop{}, sqltext.Like{}
	for _, r := range ev.registers {
		r.lower.forget()
		r.upper.forget()
	}
}

// start evaluates an expression for other files or rows. The result is valid until the next start.
func (ev *Evaluator) start(root *Node, at span, need uint64) *bounds {
	ev.at = at
	ev.step++
	return ev.eval(root, need)
}

// eval computes at least the lanes in need. Computing more lanes later doesn't change these.
func (ev *Evaluator) eval(n *Node, need uint64) *bounds {
	if n.value != nil {
		return n.value
	}
	for len(ev.registers) <= n.id {
		ev.registers = append(ev.registers, new(register))
	}
	r := ev.registers[n.id]
	switch {
	case r.step != ev.step:
		r.step, r.known = ev.step, 0
		r.lower.arena, r.upper.arena = r.lower.arena[:0], r.upper.arena[:0]
	case need&^r.known == 0:
		return &r.bounds
	}
	r.known |= need
	n.run(ev, r, r.known)
	return &r.bounds
}

// loosen says that nothing is known about the values in some lanes. Those in null may also be NULL.
func (r *register) loosen(some, null uint64) {
	r.loose |= some
	r.empty &^= some
	r.null = r.null&^some | null&some
	if r.lower.form == floatForm {
		r.nan |= some
	}
}
