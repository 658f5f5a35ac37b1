package predicate

import (
	"math"
	"math/big"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// This file has arithmetic with intervals that aren't constant. It is bound to calls that have the names of the
// operators, so kernels and proofs about [Arith] never see it.

var intervalOperators = map[ArithOp]*Function{
	Add: {Name: "+", NullIn: true, Zoned: true, offset: offsetCancels, Eval: addInterval(1)},
	Sub: {Name: "-", NullIn: true, Zoned: true, offset: offsetCancels, Eval: addInterval(-1)},
	Mul: {Name: "*", NullIn: true, Eval: scaleInterval(Mul)},
	Div: {Name: "/", NullIn: true, Eval: scaleInterval(Div)},
}

func intervalCall(op ArithOp, l, r Expr, t schema.Type) Expr {
	return &Call{Name: op.String(), Args: []Expr{l, r}, Fn: intervalOperators[op], Typ: t}
}

// scaled binds an interval times a number, in any order, or an interval divided by a number. It returns nil for other
// operations.
func (b *binder) scaled(e *Arith, interval, number Expr) Expr {
	if e.Op == Mul && interval.Type().Kind != schema.Interval {
		interval, number = number, interval
	}
	_, _, isInterval := intervalRange(interval.Type())
	factor, isNumber := aNumber(number.Type())
	if !isInterval || !isNumber || e.Try || e.Op != Mul && e.Op != Div {
		return nil
	}
	result := dayTimeInterval
	if ofMonths(interval.Type()) {
		result = yearMonthInterval
	}
	return intervalCall(e.Op, interval, b.cast(number, factor), result)
}

// scaleInterval returns the Eval of a product or a quotient. It rounds half up, to a month or a microsecond.
func scaleInterval(op ArithOp) evalFunc {
	return func(_ *Env, a []Value, t schema.Type) (Value, error) {
		amount, by := a[0].I, a[1]
		if op == Div && by.I == 0 && by.F == 0 && by.D.Sign() == 0 {
			return Value{}, &EvalError{Class: "INTERVAL_DIVIDED_BY_ZERO", Message: "an interval is divided by zero"}
		}
		var n *big.Int
		if k := by.Type.Kind; k == schema.Float || k == schema.Double {
			n = scaleByFloat(op, amount, by.F)
		} else {
			n = scaleExactly(op, amount, by)
		}
		if n == nil || !n.IsInt64() || ofMonths(t) && !fitsBits(n.Int64(), 32) {
			return Value{}, &EvalError{Class: javaArithmetic, Message: "the interval is out of range"}
		}
		return Value{Type: t, I: n.Int64()}, nil
	}
}

// scaleByFloat returns nil if the result is not finite.
func scaleByFloat(op ArithOp, amount int64, by float64) *big.Int {
	f := float64(amount) * by
	if op == Div {
		f = float64(amount) / by
	}
	if math.IsNaN(f) {
		return nil
	}
	n, _ := big.NewFloat(math.Round(f)).Int(nil)
	return n
}

// scaleExactly takes an integer or a decimal.
func scaleExactly(op ArithOp, amount int64, by Value) *big.Int {
	numerator, denominator := big.NewInt(by.I), pow10(int(by.Type.Scale))
	if by.Type.Kind == schema.Decimal {
		numerator = by.D.BigInt()
	}
	if op == Div {
		numerator, denominator = denominator, numerator
	}
	return divideHalfUp(new(big.Int).Mul(big.NewInt(amount), numerator), denominator)
}

// addInterval returns the Eval of a date or a timestamp plus an interval with a sign. The steps are those of
// [binder.moved].
func addInterval(sign int64) evalFunc {
	return func(env *Env, a []Value, t schema.Type) (Value, error) {
		x := a[0].I
		n, ok := civil.MulAdd(sign, a[1].I, 0)
		months := ofMonths(a[1].Type)
		switch {
		case !ok || months && !fitsBits(n, 32):
			return Value{}, errTimeRange
		case t.Kind == schema.Date && months:
			return int32OrDoubt(t, civil.AddMonths(x, n))
		case t.Kind == schema.Date:
			return int32OrDoubt(t, x+n/microsPerDay)
		}
		for _, step := range timeSteps(n, months) {
			v, err := timestampAdd(env, []Value{StringOf(step.unit), IntOf(schema.Long, step.n), {Type: t, I: x}}, t)
			if err != nil {
				return Value{}, err
			}
			x = v.I
		}
		return Value{Type: t, I: x}, nil
	}
}

// A timeStep has the first arguments of timestampadd.
type timeStep struct {
	unit string
	n    int64
}

// timeSteps returns the steps that add n months or n microseconds to a timestamp.
func timeSteps(n int64, months bool) []timeStep {
	if months {
		return []timeStep{{"MONTH", n}}
	}
	steps := []timeStep{{"DAY", n / microsPerDay}}
	if rest := n % microsPerDay; rest != 0 {
		steps = append(steps, timeStep{"MICROSECOND", rest})
	}
	return steps
}
