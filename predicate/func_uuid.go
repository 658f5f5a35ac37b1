package predicate

import "uuid"

// uuid() is evaluated only in values: see [BindValue]. In a condition it is opaque, because statistics prove nothing
// about it, and another evaluation would select other rows.

// A drawn map has the function of each call of uuid() that a binder has met. So calls that the text has once can be
// recognized in the bound tree, even if they were bound or copied several times.
type drawn map[*Call]*Function

// bind binds a call of uuid() without a seed.
func (d drawn) bind(e *Call) Expr {
	if d[e] == nil {
		d[e] = &Function{Name: e.Name, Random: true, present: true, Eval: pure(func([]Value) Value {
			return StringOf(uuid.NewV4().String())
		})}
	}
	return &Call{Name: e.Name, Fn: d[e], Typ: stringType}
}

// once returns a bound expression, or an opaque one if it would evaluate one call several times for a row. That happens
// in forms that repeat an operand, such as nullif, and each copy would get another value.
func (d drawn) once(e Expr) Expr {
	seen := map[*Function]bool{}
	isCopy := func(e Expr) bool {
		if !isRandomCall(e) {
			return false
		}
		fn := e.(*Call).Fn
		was := seen[fn]
		seen[fn] = true
		return was
	}
	if len(d) > 0 && anyNode(e, isCopy) {
		return opaque(e, "uuid() is inside an operand that is used twice, as in nullif, coalesce or BETWEEN", e.Type())
	}
	return e
}

// IsRandom reports whether a result of [BindValue] calls a function that is [Function.Random]. Such an expression is no
// constant, even if it has no columns.
func IsRandom(e Expr) bool { return anyNode(e, isRandomCall) }

func isRandomCall(e Expr) bool {
	call, ok := e.(*Call)
	return ok && call.Fn != nil && call.Fn.Random
}
