package lanes

import (
	"fmt"
	"sync"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/cell"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// An Expression computes what [predicate.Eval] does, for many rows at once. It is immutable and safe for concurrent
// use.
//
// Its methods take the rows as arrays in the stored form, which must include all columns of the expression. They change
// the Index of the rows.
type Expression struct {
	source  predicate.Expr
	env     *predicate.Env
	root    *Node // nil if lanes can't hold the results
	columns []*schema.Column
}

// Compile prepares a bound expression. It can't fail: what has no kernel is evaluated row by row.
func Compile(e predicate.Expr, env *predicate.Env) *Expression {
	c := rowCompiler{env: env, nodes: map[any]*Node{}}
	root := c.certain(e)
	if predicate.IsRandom(e) { // a doubtful row would be evaluated twice, with other values
		root = nil
	}
	return &Expression{source: e, env: env, root: root, columns: c.columns}
}

var evaluators = sync.Pool{New: func() any { return new(Evaluator) }}

// evaluatorOf returns an evaluator for some rows. The caller releases it.
func evaluatorOf(rows *cell.Row) *Evaluator {
	ev := evaluators.Get().(*Evaluator)
	ev.rows = rows
	return ev
}

func (ev *Evaluator) release() {
	ev.Forget()
	evaluators.Put(ev)
}

// Match evaluates a condition for the rows in the bitmap wanted. It overwrites yes with the matching rows, and doubt
// with the doubtful rows. The caller must decide a doubtful row by [predicate.Eval]. A row is always doubtful if Eval
// fails for it. The three bitmaps have the same length.
func (x *Expression) Match(yes, doubt, wanted []uint64, rows *cell.Row) {
	ev := evaluatorOf(rows)
	defer ev.release()
	n := width * len(wanted)
	if len(x.columns) > 0 {
		n = rows.Of(x.columns[0]).Len()
	}
	for w, need := range wanted {
		t := Truth{Doubt: need}
		if need != 0 && x.root != nil {
			t = ev.start(x.root, span{width * w, min(width, n-width*w)}, need).truth()
		}
		yes[w], doubt[w] = need&t.Yes&^t.Doubt, need&t.Doubt
	}
}

// Append appends the values for the first n rows to a builder of their stored form. It returns how many it has
// appended. An error is about the next row, and is that of [predicate.Eval].
func (x *Expression) Append(dst array.Builder, rows *cell.Row, n int) (done int, err error) {
	return x.AppendOr(dst, rows, n, func() (predicate.Value, error) { return predicate.Eval(x.source, x.env, rows) })
}

// AppendOr is like Append, but calls decide instead of [predicate.Eval] for each doubtful row, with the Index of the
// rows set to it. A row that reaches a [predicate.Opaque] is doubtful.
func (x *Expression) AppendOr(
	dst array.Builder, rows *cell.Row, n int, decide func() (predicate.Value, error),
) (done int, err error) {
	ev := evaluatorOf(rows)
	defer ev.release()
	dst.Reserve(n)
	for first := 0; first < n; first += width {
		at := span{first, min(width, n-first)}
		s := &bounds{doubt: allLanes}
		if x.root != nil {
			s = ev.start(x.root, at, bitset.Low(at.n))
		}
		for i := store(dst, s, 0, at.n); i < at.n; i = store(dst, s, i+1, at.n) {
			rows.Index = first + i
			v, err := decide()
			if err != nil {
				return first + i, err
			}
			if !cell.Append(dst, v) {
				return first + i, fmt.Errorf("values of type %s can't be built", v.Type)
			}
		}
	}
	return n, nil
}

// A rowCompiler compiles an expression for rows. Each lane of its nodes has the result of [predicate.Eval], or is
// doubtful.
type rowCompiler struct {
	Builder
	env     *predicate.Env
	nodes   map[any]*Node // by column, or by the pointer of another expression
	columns []*schema.Column
}

// certain compiles an expression whose result must be known exactly.
func (c *rowCompiler) certain(e predicate.Expr) *Node {
	if isInexact(e) {
		return c.byRow(e)
	}
	return c.compile(e)
}

func isInexact(e predicate.Expr) bool {
	call, ok := e.(*predicate.Call)
	return ok && call.Fn != nil && call.Fn.Inexact
}

// compile returns nil if lanes can't hold the results.
func (c *rowCompiler) compile(e predicate.Expr) *Node {
	if formOf(e.Type()) == noForm {
		return nil
	}
	key := any(e)
	if column, ok := e.(*predicate.Column); ok {
		key = column.Col
	}
	n := c.nodes[key]
	if n == nil {
		n = c.onColumns(e)
	}
	if n == nil {
		n = c.byRow(e)
	}
	c.nodes[key] = n
	return n
}

// onColumns returns nil if an expression needs whole rows.
func (c *rowCompiler) onColumns(e predicate.Expr) *Node {
	compile := c.certain
	switch e := e.(type) {
	case *predicate.Column:
		c.columns = append(c.columns, e.Col)
		return c.Column(e, len(c.columns)-1)
	case *predicate.Opaque, *predicate.Batch:
		return nil
	case *predicate.Or:
		if e.Keys() != nil { // Eval searches them
			return nil
		}
	case *predicate.Compare, *predicate.IsNull: // an inexact result is often enough for these
		compile = c.compile
	}
	var args []*Node
	inexact := false
	for _, child := range Arguments(e) {
		args = append(args, compile(child))
		inexact = inexact || isInexact(child)
	}
	n := c.Add(e, c.env, args, Ranges{})
	if _, ok := e.(*predicate.Compare); ok && inexact && n != nil {
		return c.decided(n)
	}
	return n
}

// Arguments returns the children of an expression that become nodes. These are all children except the constants in
// the list of an IN.
func Arguments(e predicate.Expr) []predicate.Expr {
	in, ok := e.(*predicate.In)
	if !ok {
		return e.Children()
	}
	args := []predicate.Expr{in.X}
	for _, member := range in.List {
		if _, ok := member.(*predicate.Literal); !ok {
			args = append(args, member)
		}
	}
	return args
}

// decided returns a node that is doubtful where a comparison of inexact results may have either result.
func (c *rowCompiler) decided(comparison *Node) *Node {
	n := c.node(comparison.source, nil)
	n.run = func(ev *Evaluator, r *register, need uint64) {
		t := ev.eval(comparison, need).truth()
		t.Doubt |= t.Yes & t.No
		if comparison.args[0] == comparison.args[1] { // Eval doesn't know that both sides have the same error
			t.Doubt |= t.Yes | t.No
		}
		r.setTruth(t, need)
	}
	return n
}

// byRow returns a node that calls [predicate.Eval] for each row, such as for a function of an array.
func (c *rowCompiler) byRow(e predicate.Expr) *Node {
	n := c.node(e, nil)
	f, env := formOf(n.typ), c.env
	n.run = func(ev *Evaluator, r *register, need uint64) {
		r.clear(f)
		if ev.call.textBytes > maxTextBytes {
			r.doubt = need
			return
		}
		r.doubt = eachLane(need, func(i int) bool {
			ev.rows.Index = ev.at.first + i
			v, err := predicate.Eval(e, env, ev.rows)
			ev.call.textBytes += len(v.S)
			if v.Null {
				r.null |= 1 << i
			}
			return err == nil && (v.Null || len(v.S) <= maxText && r.lower.set(i, &v))
		})
		r.empty = r.null
	}
	return n
}
