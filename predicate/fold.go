package predicate

import (
	"errors"
	"math"
	"slices"
)

// constant reports whether an expression is constant and can be evaluated. Its children must already be folded, so a
// child that is not a literal is either not constant or has failed.
func (b *binder) constant(e Expr) bool {
	if e.Type().Kind.Container() { // literals have no contents, so that equal fields mean equal literals
		return isLiteral(e)
	}
	switch e := e.(type) {
	case *Literal:
		return true
	case *Column, *Opaque:
		return false
	case *Call:
		// COLLATE is not folded, because the result would lose its explicit collation, which takes precedence over the
		// collation of a column.
		if e.Fn == nil || e.Fn.Eval == nil || e.Fn.Random || e.Fn.Inexact || e.Fn == collateFunction {
			return false
		}
	}
	return !anyChild(e, func(c Expr) bool { return !isLiteral(c) && b.failed[c] == nil })
}

// fold evaluates a bound expression whose operands are constant. One operand may also be a CASE with constant results.
func (b *binder) fold(e Expr) Expr {
	switch {
	case isLiteral(e):
		return e
	case nullIn(e) && anyChild(e, isNullLiteral):
		return &Literal{Value: NullOf(e.Type())} // without evaluating the other operands, which may fail
	case !b.constant(e):
		return b.pushIntoCase(b.optimized(e))
	}
	lo, hi, err := Between(e, b.env, nil)
	if err == nil {
		return constantBetween(e, lo, hi)
	}
	var failed *EvalError
	var unsupported *UnsupportedError
	switch {
	case errors.As(err, &unsupported):
		return opaque(e, unsupported.Reason, e.Type())
	case errors.As(err, &failed):
		if b.failed == nil {
			b.failed = map[Expr]*EvalError{}
		}
		b.failed[e] = failed
	}
	return e
}

// constantBetween replaces a constant expression whose value is between lo and hi. It returns a literal if both are
// equal.
func constantBetween(e Expr, lo, hi Value) Expr {
	lo.Type, hi.Type = e.Type(), e.Type()
	if v, err := certain(lo, hi, nil); err == nil {
		return &Literal{Value: v}
	}
	out := opaque(e, "it depends on the session's time zone or clock, which are not known exactly", e.Type())
	out.lo, out.hi = new(lo), new(hi)
	out.present = true
	return out
}

// nullIn reports whether an expression is NULL if one of its children is NULL.
func nullIn(e Expr) bool {
	switch e := e.(type) {
	case *Arith, *Cast, *Like, *Not:
		return true
	case *Compare:
		return e.Op != NullSafe
	case *Call:
		return e.Fn != nil && e.Fn.NullIn
	}
	return false
}

// neverNull reports whether the form of an expression ensures that it is not NULL for any row.
func neverNull(e Expr) bool {
	switch e := e.(type) {
	case *Opaque:
		return e.present
	case *Call:
		return e.Fn != nil && e.Fn.present
	case *Literal:
		return !e.Value.Null
	case *IsNull:
		return true
	case *Compare:
		return e.Op == NullSafe
	case *And, *Or, *Not:
		return !slices.ContainsFunc(e.Children(), func(c Expr) bool { return !neverNull(c) })
	}
	return false
}

// raised returns the error of a constant in a folded expression, unless a CASE guards the constant.
func (b *binder) raised(e Expr) error {
	if failed := b.failed[e]; failed != nil {
		return &BindError{Class: failed.Class, Message: failed.Message}
	}
	if _, ok := e.(*Case); ok || len(b.failed) == 0 {
		return nil
	}
	for _, c := range e.Children() {
		if err := b.raised(c); err != nil {
			return err
		}
	}
	return nil
}

// pushIntoCase evaluates an expression in each branch of its CASE operand, if the results of the CASE are constant. So
// CASE WHEN c THEN 'a' ELSE 'b' END = 'c' is known to never be TRUE. It returns e unchanged if this is not possible.
func (b *binder) pushIntoCase(e Expr) Expr {
	isCase := func(child Expr) bool { _, ok := child.(*Case); return ok }
	if _, opaque := e.(*Opaque); opaque || !anyChild(e, isCase) {
		return e
	}
	children := e.Children()
	at := -1
	for i, c := range children {
		switch c.(type) {
		case *Literal:
		case *Case:
			if at >= 0 {
				return e
			}
			at = i
		default:
			return e
		}
	}
	inner := children[at].(*Case)
	arm := func(value Expr) (*Literal, bool) {
		if value == nil {
			value = &Literal{Value: NullOf(inner.Typ)}
		}
		if _, ok := value.(*Literal); !ok {
			return nil, false
		}
		replaced := slices.Clone(children)
		replaced[at] = value
		whole := WithChildren(e, replaced)
		if !b.constant(whole) {
			return nil, false
		}
		v, err := Eval(whole, b.env, nil)
		if err != nil {
			return nil, false // the error affects only rows that take this branch
		}
		v.Type = e.Type()
		return &Literal{Value: v}, true
	}
	other, ok := arm(inner.Else)
	if !ok {
		return e
	}
	out := &Case{Whens: make([]When, len(inner.Whens)), Else: other, Typ: e.Type()}
	same := true
	for i, w := range inner.Whens {
		value, ok := arm(w.Then)
		if !ok {
			return e
		}
		out.Whens[i] = When{If: w.If, Then: value}
		// 0.0 equals -0.0, but a cast to a string tells them apart.
		same = same && value.Value == other.Value && math.Signbit(value.Value.F) == math.Signbit(other.Value.F)
	}
	if same {
		return other
	}
	return out
}
