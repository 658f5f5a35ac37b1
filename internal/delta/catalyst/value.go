package catalyst

import (
	"strings"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A value is an operand that has a column. It is the zero value unless the operand has exactly one meaning.
type value struct {
	predicate.Expr
	typ      schema.Type
	isPadded bool // it comes from a char column
	// mayBeTried says that it computes. try_add is printed like +, so an overflow may be NULL instead of an error.
	mayBeTried bool
}

var arithmetic = map[string]predicate.ArithOp{
	"+": predicate.Add, "-": predicate.Sub, "*": predicate.Mul,
	"/": predicate.Div, "%": predicate.Mod, "div": predicate.IntDiv,
}

// plainFunctions take a value and then only integers. Spark prints their arguments as SQL has them.
var plainFunctions = map[string]bool{
	"upper": true, "lower": true, "length": true, "substring": true, "substr": true, "abs": true,
	"year": true, "quarter": true, "month": true, "day": true, "dayofmonth": true, "date_add": true, "date_sub": true,
}

func (r *reader) value(n *node) value {
	op, computes := arithmetic[n.name]
	switch {
	case n.form == bare, n.form == reference && n.column == nil:
		return value{}
	case n.form == reference:
		return value{Expr: predicate.Col(n.column.Path...), typ: n.column.Type, isPadded: n.column.Field.Char > 0}
	case n.form == infix && computes:
		return r.arithmetic(op, n)
	case n.form == cast:
		return r.cast(n)
	case n.is(prefix, "-"):
		return r.call("negative", n.args)
	case n.form == call && plainFunctions[n.name]:
		return r.call(n.name, n.args)
	}
	// A condition is a value, too. But no single expression covers its meanings where NULL and FALSE can matter.
	if c := r.condition(n); c.isExact() {
		return value{Expr: c.wide, typ: schema.Type{Kind: schema.Boolean}, mayBeTried: n.computes()}
	}
	return value{}
}

// computes reports whether a node has arithmetic.
func (n *node) computes() bool {
	if _, ok := arithmetic[n.name]; ok && n.form == infix {
		return true
	}
	for _, arg := range n.args {
		if arg.computes() {
			return true
		}
	}
	return false
}

// derived returns an expression on x as a value.
func (r *reader) derived(e predicate.Expr, x value) value {
	if x.Expr == nil {
		return value{}
	}
	bound, err := predicate.BindValue(e, r.table, r.env)
	if err != nil {
		return value{}
	}
	x.Expr = e
	x.typ = bound.Type()
	return x
}

func (r *reader) cast(n *node) value {
	to, err := schema.ParseType(n.name)
	if err != nil {
		return value{}
	}
	x := r.value(n.args[0])
	return r.derived(&predicate.Cast{X: x.Expr, To: to, Try: strings.HasPrefix(n.text, "try_")}, x)
}

func (r *reader) call(name string, args []*node) value {
	x := r.value(args[0])
	operands := []predicate.Expr{x.Expr}
	for _, arg := range args[1:] {
		for text := range strings.SplitSeq(arg.text, ", ") {
			c := r.constant(text, schema.Type{Kind: schema.Integer})
			if len(c.values) != 1 {
				return value{}
			}
			operands = append(operands, c.values[0])
		}
	}
	return r.derived(function(name, operands...), x)
}

// keptScale is the number of decimal places that Spark keeps when a result has too many digits.
const keptScale = 6

func (r *reader) arithmetic(op predicate.ArithOp, n *node) value {
	p := r.pairs(n.args[0], n.args[1])
	if len(p.list) != 1 || !isNumber(p.kind) {
		return value{}
	}
	e := &predicate.Arith{Op: op, L: p.list[0].left, R: p.list[0].right}
	v := r.derived(e, value{Expr: e, mayBeTried: true})
	// The precision of a constant isn't printed. It decides where a result with more places is rounded.
	if v.typ.Kind == schema.Decimal && (op == predicate.Div || v.typ.Scale > keptScale) {
		return value{}
	}
	return v
}
