package predicate

import (
	"slices"

	"github.com/deltaskip/deltaskip/schema"
)

// Spark evaluates some arguments of a few functions only for the rows that need them. If such an argument can raise
// an error, the call becomes a CASE, whose branches are lazy in each of our evaluators.

// lazy returns a bound call, or the node that replaces it.
func (b *binder) lazy(call *Call) (Expr, error) {
	if call.Fn.lazy == nil {
		return call, nil
	}
	out := call.Fn.lazy(call)
	c, ok := out.(*Case)
	if !ok {
		return out, nil
	}
	for i, w := range c.Whens {
		if err := b.repeat(w.If); err != nil {
			return nil, err
		}
		c.Whens[i].If = b.fold(w.If)
	}
	c.Typ = call.Typ
	c.Else = b.fold(c.Else)
	return simplifyCase(c), nil
}

// lazyNanvl evaluates the second argument only if the first one is NaN.
func lazyNanvl(call *Call) Expr {
	x, other := call.Args[0], call.Args[1]
	if !MayRaise(other) {
		return call
	}
	return &Case{Whens: []When{{If: boundCall("isnan", x, booleanType), Then: other}}, Else: x}
}

// lazyElt evaluates only the chosen argument. For any other index, a call on NULLs returns NULL or fails.
func lazyElt(call *Call) Expr {
	index, choices := call.Args[0], call.Args[1:]
	raisesForRows := func(e Expr) bool { return MayRaise(e) && len(mentioned(e)) > 0 }
	if !slices.ContainsFunc(choices, raisesForRows) { // Spark folds all constants, even those that no row needs
		return call
	}
	c := &Case{}
	rest := []Expr{index}
	for i, choice := range choices {
		chosen := &Compare{Op: EQ, L: index, R: &Literal{Value: integer(i + 1)}}
		c.Whens = append(c.Whens, When{If: chosen, Then: choice})
		rest = append(rest, &Literal{Value: NullOf(call.Typ)})
	}
	c.Else = WithChildren(call, rest)
	return c
}

// lazyLocate evaluates the start, then the substring, and then the string. It stops at the first NULL.
func lazyLocate(call *Call) Expr {
	sub, s := call.Args[0], call.Args[1]
	c := &Case{Else: call}
	if len(call.Args) > 2 && !neverNull(call.Args[2]) && (MayRaise(sub) || MayRaise(s)) {
		c.Whens = append(c.Whens, When{If: &IsNull{X: call.Args[2]}, Then: &Literal{Value: integer(0)}})
	}
	if !neverNull(sub) && MayRaise(s) {
		c.Whens = append(c.Whens, When{If: &IsNull{X: sub}, Then: &Literal{Value: NullOf(call.Typ)}})
	}
	if c.Whens == nil {
		return call
	}
	return c
}

// lazyFormat drops a format that may be NULL or fail, unless there is a text to parse.
func lazyFormat(call *Call) Expr {
	if len(call.Args) < 2 || call.Args[0].Type().Kind == schema.String {
		return call
	}
	if _, isConstant := literalAt(call.Args, 1); isConstant {
		return call
	}
	return WithChildren(call, []Expr{call.Args[0], Lit(defaultFormat)})
}
