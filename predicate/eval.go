package predicate

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"unicode/utf8"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javamath"
	"github.com/deltaskip/deltaskip/schema"
)

// Eval evaluates the predicate on a row: TRUE, FALSE or NULL. See [Eval].
func (p *Predicate) Eval(row Row) (Value, error) { return Eval(p.Root, &p.Env, row) }

// Eval evaluates a bound expression on a row by Spark's ANSI rules. It is slow and simple on purpose. row may be nil if
// e has no columns.
//
// An [*EvalError] is an ANSI runtime error that Spark would raise, too. An [*UnsupportedError] means that Spark's
// result is unknown, as for every [Opaque] expression.
//
// AND and OR evaluate their arguments from left to right and stop when the result is certain. Errors in the remaining
// arguments don't matter. Spark may use another order, and then raise an error where this function returns a result.
func Eval(e Expr, env *Env, row Row) (Value, error) {
	switch e := e.(type) {
	case *Literal:
		return e.Value, nil
	case *Column:
		if row == nil || e.Col == nil {
			return Value{}, &UnsupportedError{Reason: "there is no row to take " + e.String() + " from"}
		}
		return row.Value(e.Col), nil
	case *Opaque:
		return Value{}, &UnsupportedError{Reason: e.Reason}
	case *And:
		return evalJunction(e.Args, env, row, 0)
	case *Or:
		if e.keys != nil {
			return e.keys.batch.eval(env, row)
		}
		return evalJunction(e.Args, env, row, 1)
	case *Batch:
		return e.eval(env, row)
	case *Not:
		v, err := Eval(e.X, env, row)
		if err != nil || v.Null {
			return v, err
		}
		return BoolOf(v.I == 0), nil
	case *IsNull:
		v, _, err := evalNear(e.X, env, row)
		return BoolOf(v.Null), err
	case *Compare:
		return evalCompare(e, env, row)
	case *In:
		return evalIn(e, env, row)
	case *Like:
		return evalLike(e, env, row)
	case *Arith:
		return evalArith(e, env, row)
	case *Cast:
		return certain(Between(e, env, row))
	case *Case:
		for _, w := range e.Whens {
			v, err := Eval(w.If, env, row)
			if err != nil {
				return Value{}, err
			}
			if !v.Null && v.I != 0 {
				return Eval(w.Then, env, row)
			}
		}
		if e.Else == nil {
			return NullOf(e.Typ), nil
		}
		return Eval(e.Else, env, row)
	case *Call:
		return evalCall(e, env, row)
	}
	return Value{}, &UnsupportedError{Reason: fmt.Sprintf("nodes of type %T are not evaluated", e)}
}

// evalJunction evaluates AND or OR. decides is the value that decides the result: 0 for AND, 1 for OR.
func evalJunction(args []Expr, env *Env, row Row, decides int64) (Value, error) {
	out := BoolOf(decides == 0)
	for _, a := range args {
		v, err := Eval(a, env, row)
		switch {
		case err != nil:
			return Value{}, err
		case v.Null:
			out = NullOf(booleanType)
		case v.I == decides:
			return v, nil
		}
	}
	return out, nil
}

// evalPair evaluates both operands. It skips the right one if the left one is NULL.
func evalPair(l, r Expr, env *Env, row Row) (a, b Value, err error) {
	if a, err = Eval(l, env, row); err != nil || a.Null {
		return a, b, err
	}
	b, err = Eval(r, env, row)
	return a, b, err
}

func evalCompare(e *Compare, env *Env, row Row) (Value, error) {
	// A NULL operand makes the result NULL, even if the other operand can't be evaluated.
	a, slackA, errA := evalNear(e.L, env, row)
	if errA == nil && a.Null && e.Op != NullSafe {
		return NullOf(booleanType), nil
	}
	b, slackB, errB := evalNear(e.R, env, row)
	if e.Op != NullSafe && errB == nil && b.Null && isUnsupported(errA) {
		return NullOf(booleanType), nil
	}
	if isUnsupported(errA) || isUnsupported(errB) {
		return compareBetween(e, env, row)
	}
	if err := cmp.Or(errA, errB); err != nil {
		return Value{}, err
	}
	if a.Null || b.Null {
		if e.Op == NullSafe {
			return BoolOf(a.Null && b.Null), nil
		}
		return NullOf(booleanType), nil
	}
	if a.Type.Kind.Container() {
		c, err := order(a, b)
		return BoolOf(e.Op.holds(c)), err
	}
	if !Comparable(a.Type) || a.Type.Kind != b.Type.Kind || a.Type.Nested != b.Type.Nested {
		return Value{}, &UnsupportedError{Reason: fmt.Sprintf("values of type %s are not compared", e.L.Type())}
	}
	if slack := slackA + slackB; slack > 0 && !(math.Abs(a.F-b.F) > slack) {
		return Value{}, errInexact
	}
	return BoolOf(e.Op.holds(a.Compare(b))), nil
}

func isUnsupported(err error) bool {
	_, ok := errors.AsType[*UnsupportedError](err)
	return ok
}

var errInexact = &UnsupportedError{Reason: "engines differ in the last digits of cbrt, expm1 and log1p"}

// evalNear evaluates an operand that may be a call of an Inexact function. Spark's value differs from v by at most
// slack.
func evalNear(e Expr, env *Env, row Row) (v Value, slack float64, err error) {
	call, ok := e.(*Call)
	if !ok || call.Fn == nil || !call.Fn.Inexact {
		v, err = Eval(e, env, row)
		return v, 0, err
	}
	v, err = Approximate(call, env, row)
	if err == nil && !v.Null && !math.IsNaN(v.F) {
		slack = javamath.Slack(v.F)
	}
	return v, slack, err
}

// holds reports whether the operator is TRUE for two operands, given the result of comparing them.
func (op CompareOp) holds(order int) bool {
	switch op {
	case EQ, NullSafe:
		return order == 0
	case NE:
		return order != 0
	case LT:
		return order < 0
	case LE:
		return order <= 0
	case GT:
		return order > 0
	}
	return order >= 0
}

// evalIn evaluates IN and stops at the first match, like Spark. Without a match, the result is NULL if the list has a
// NULL.
func evalIn(e *In, env *Env, row Row) (Value, error) {
	x, err := Eval(e.X, env, row)
	if err != nil || x.Null {
		return NullOf(booleanType), err
	}
	if e.sorted != nil {
		return e.search(x), nil
	}
	null := false
	for _, m := range e.List {
		v, err := Eval(m, env, row)
		if err != nil {
			return Value{}, err
		}
		if c, err := order(x, v); c == 0 || err != nil {
			return BoolOf(true), err
		}
		null = null || v.Null
	}
	if null {
		return NullOf(booleanType), nil
	}
	return BoolOf(false), nil
}

func evalLike(e *Like, env *Env, row Row) (Value, error) {
	x, pattern, err := evalPair(e.X, e.Pattern, env, row)
	if err != nil || x.Null || pattern.Null {
		return NullOf(booleanType), err
	}
	if x.Type.Collation != "" || pattern.Type.Collation != "" {
		return Value{}, &UnsupportedError{Reason: "LIKE under a collation is not evaluated"}
	}
	text, p := x.S, pattern.S
	if !utf8.ValidString(text) || !utf8.ValidString(p) {
		return Value{}, errInvalidUTF8
	}
	if e.Fold {
		if text, err = lower(text); err != nil {
			return Value{}, err
		}
		if p, err = lower(p); err != nil {
			return Value{}, err
		}
	}
	like, err := parseLike(p, e.Escape)
	if err != nil {
		return Value{}, err
	}
	return BoolOf(like.Match(text)), nil
}

// evalCall returns an UnsupportedError for inexact results. Comparisons use evalNear instead, because an inexact result
// is often enough for them.
func evalCall(e *Call, env *Env, row Row) (Value, error) {
	v, err := Approximate(e, env, row)
	if err == nil && e.Fn.Inexact && !v.Null && !math.IsNaN(v.F) {
		return Value{}, errInexact
	}
	return v, err
}

// Approximate evaluates a bound call like [Eval], but also supports functions that are [Function.Inexact]. For these,
// Spark's result is within [javamath.Slack].
func Approximate(e *Call, env *Env, row Row) (Value, error) {
	args, null, err := evalArgs(e, env, row)
	if err != nil || null {
		return NullOf(e.Typ), err
	}
	return certain(e.Fn.between(env, args, e.Typ))
}

// evalArgs evaluates the arguments of a call. null is true if a NULL argument makes the result NULL.
func evalArgs(e *Call, env *Env, row Row) (args []Value, null bool, err error) {
	if e.Fn == nil || e.Fn.Eval == nil {
		return nil, false, &UnsupportedError{Reason: "the function " + e.Name + " is not evaluated"}
	}
	args = make([]Value, len(e.Args))
	var doubt error
	for i := range e.Args {
		if e.Fn.lastFirst {
			i = len(e.Args) - 1 - i
		}
		v, err := Eval(e.Args[i], env, row)
		switch {
		case isUnsupported(err):
			doubt = err
		case err != nil:
			return nil, false, err
		case v.Null && e.Fn.NullIn:
			return nil, true, nil
		}
		args[i] = v
	}
	return args, false, doubt
}

func divideByZero() error {
	return &EvalError{Class: "DIVIDE_BY_ZERO", Message: "division by zero"}
}

func arithOverflow(t schema.Type) error {
	class := "ARITHMETIC_OVERFLOW"
	if t.Kind == schema.Byte || t.Kind == schema.Short {
		class = "BINARY_ARITHMETIC_OVERFLOW"
	}
	return &EvalError{Class: class, Message: t.String() + " overflow"}
}

func evalArith(e *Arith, env *Env, row Row) (Value, error) {
	var a, b Value
	var err error
	if e.Op < Div {
		a, b, err = evalPair(e.L, e.R, env, row)
	} else {
		b, a, err = evalPair(e.R, e.L, env, row) // Spark evaluates the divisor first
	}
	if err != nil {
		return Value{}, err
	}
	if a.Null || b.Null {
		return NullOf(e.Typ), nil
	}
	var v Value
	if datetime(a.Type.Kind) {
		v, err = certain(minusBetween(a, b, e.Typ, env))
	} else {
		v, err = ArithValue(e.Op, a, b, e.Typ)
	}
	if _, failed := errors.AsType[*EvalError](err); failed && e.Try {
		return NullOf(e.Typ), nil
	}
	return v, err
}

// ArithValue computes a op b. Neither operand may be NULL. Their types must be as after binding an [Arith]: equal, or
// decimals of any precision. An error is an [*EvalError] or an [*UnsupportedError].
func ArithValue(op ArithOp, a, b Value, result schema.Type) (Value, error) {
	switch k := a.Type.Kind; {
	case k == schema.Interval && a.Type == b.Type && op <= Sub:
		sign := int64(1)
		if op == Sub {
			sign = -1
		}
		n, ok := civil.MulAdd(sign, b.I, a.I)
		if !ok || ofMonths(result) && !fitsBits(n, 32) {
			return Value{}, &EvalError{Class: "INTERVAL_ARITHMETIC_OVERFLOW", Message: "interval overflow"}
		}
		return Value{Type: result, I: n}, nil
	case k == schema.Decimal && b.Type.Kind == schema.Decimal:
		return arithDecimal(op, a, b, result)
	case k == schema.Float || k == schema.Double:
		return arithFloat(op, a.F, b.F, result)
	case integral(k):
		return arithIntegral(op, a.I, b.I, result)
	}
	return Value{}, &UnsupportedError{Reason: fmt.Sprintf("%s %s %s is not evaluated", a.Type, op, b.Type)}
}

// minusBetween is like minusDatetime, but supports time zones with unknown offsets. The result is between lo and hi.
func minusBetween(a, b Value, result schema.Type, env *Env) (lo, hi Value, err error) {
	lo, err = minusDatetime(a, b, result, env)
	if err != nil || a.Type.Kind != schema.Timestamp || knows(env.session(), a.I) && knows(env.session(), b.I) {
		return lo, lo, err
	}
	lo, hi = spread(lo, 2*reachMicros)
	return lo, hi, nil
}

// minusDatetime returns the interval between two dates or two timestamps. Timestamps are compared by wall clock time.
func minusDatetime(a, b Value, result schema.Type, env *Env) (Value, error) {
	x, y := a.I, b.I
	unit := int64(1)
	switch a.Type.Kind {
	case schema.Date:
		unit = microsPerDay
	case schema.Timestamp:
		x, y = civil.Local(x, env.zone()), civil.Local(y, env.zone())
	}
	n, ok := civil.MulAdd(-1, y, x)
	if ok {
		n, ok = civil.MulAdd(n, unit, 0)
	}
	if !ok {
		return Value{}, &EvalError{
			Class: "DATETIME_OVERFLOW", Message: fmt.Sprintf("%s minus %s is out of range", a.SQL(), b.SQL()),
		}
	}
	return Value{Type: result, I: n}, nil
}

func arithIntegral(op ArithOp, a, b int64, result schema.Type) (Value, error) {
	var n int64
	ok := true
	switch op {
	case Add:
		n, ok = civil.MulAdd(1, a, b)
	case Sub:
		n = a - b
		ok = (n < a) == (b > 0)
	case Mul:
		n, ok = civil.MulAdd(a, b, 0)
	case IntDiv:
		if b == 0 {
			return Value{}, divideByZero()
		}
		n, ok = a/b, !(a == math.MinInt64 && b == -1)
	case Mod:
		if b == 0 {
			return Value{}, &EvalError{Class: "REMAINDER_BY_ZERO", Message: "remainder by zero"}
		}
		if b != -1 {
			n = a % b
		}
	}
	if !ok || !fitsBits(n, integralBits(result.Kind)) {
		return Value{}, arithOverflow(result)
	}
	return Value{Type: result, I: n}, nil
}

func arithFloat(op ArithOp, a, b float64, result schema.Type) (Value, error) {
	var f float64
	switch op {
	case Add:
		f = a + b
	case Sub:
		f = a - b
	case Mul:
		f = a * b
	case Div:
		if b == 0 {
			return Value{}, divideByZero()
		}
		f = a / b
	case Mod:
		if b == 0 {
			return Value{}, &EvalError{Class: "REMAINDER_BY_ZERO", Message: "remainder by zero"}
		}
		f = math.Mod(a, b)
	default:
		return Value{}, &UnsupportedError{Reason: "DIV of floats is not evaluated"}
	}
	if result.Kind == schema.Float {
		f = float64(float32(f)) // rounding the double result gives the correct float result
	}
	return Value{Type: result, F: f}, nil
}

func arithDecimal(op ArithOp, a, b Value, result schema.Type) (Value, error) {
	x, y := a.D.BigInt(), b.D.BigInt()
	scale := int(max(a.Type.Scale, b.Type.Scale))
	switch op {
	case Add, Sub:
		x, y = rescale(x, int(a.Type.Scale), scale), rescale(y, int(b.Type.Scale), scale)
		if op == Sub {
			y.Neg(y)
		}
		x.Add(x, y)
	case Mul:
		x.Mul(x, y)
		scale = int(a.Type.Scale) + int(b.Type.Scale)
	case Div:
		if y.Sign() == 0 {
			return Value{}, divideByZero()
		}
		scale = int(result.Scale)
		x.Mul(x, pow10(scale+int(b.Type.Scale)))
		x = divideHalfUp(x, y.Mul(y, pow10(int(a.Type.Scale))))
	case Mod, IntDiv:
		if y.Sign() == 0 {
			if op == Mod {
				return Value{}, &EvalError{Class: "REMAINDER_BY_ZERO", Message: "remainder by zero"}
			}
			return Value{}, divideByZero()
		}
		x, y = rescale(x, int(a.Type.Scale), scale), rescale(y, int(b.Type.Scale), scale)
		quotient, rest := new(big.Int).QuoRem(x, y, new(big.Int))
		switch {
		case op == IntDiv && !quotient.IsInt64():
			return Value{}, &UnsupportedError{Reason: "a quotient beyond longs, which wraps around"}
		case op == IntDiv:
			return Value{Type: result, I: quotient.Int64()}, nil
		case exceedsWorkingDigits(quotient):
			return Value{}, &UnsupportedError{Reason: "a remainder whose quotient has too many digits for Spark"}
		}
		x = rest
	}
	v, ok := fitDecimal(x, scale, result)
	if !ok {
		return Value{}, decimalOverflow(fmt.Sprintf("the result of %s %s %s", a.SQL(), op, b.SQL()), result)
	}
	return v, nil
}
