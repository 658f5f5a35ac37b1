package predicate

import (
	"math"

	"github.com/deltaskip/deltaskip/schema"
)

// arith determines the type of an arithmetic operation and casts its bound operands.
func (b *binder) arith(e *Arith, l, r Expr) (Expr, error) {
	if l.Type().Kind == schema.Invalid || r.Type().Kind == schema.Invalid {
		return opaque(&Arith{Op: e.Op, L: l, R: r, Try: e.Try}, "an operand is not known", schema.Type{}), nil
	}
	if out, err := b.datetimeArith(e, l, r); out != nil || err != nil {
		return out, err
	}
	fail := func() (Expr, error) { return nil, wrongOperands(e.Op.String(), l.Type(), r.Type()) }
	// Only operands that were written as literals get the narrow type of literalDecimal. A constant that results from
	// folding keeps all digits of its type, so dec / (1 + 2) has more digits than dec / 3.
	lt, rt := l.Type(), r.Type()
	if isLiteral(e.L) {
		lt = literalDecimal(l, r)
	}
	if isLiteral(e.R) {
		rt = literalDecimal(r, l)
	}
	if lt.Kind == schema.String && rt.Kind == schema.String {
		return fail()
	}
	common, ok := widerType(lt, rt)
	if common.Kind == schema.Void {
		common = doubleType
		if e.Op == IntDiv {
			common = longType
		}
	}
	if !ok || !numeric(common.Kind) {
		return fail()
	}
	if common.Kind == schema.Decimal {
		types := decimalOperands(lt, rt, common)
		l, r = b.cast(l, types[0]), b.cast(r, types[1])
		result := decimalResult(e.Op, types[0], types[1])
		return &Arith{Op: e.Op, L: l, R: r, Try: e.Try, Typ: result}, nil
	}
	// If an operand is a string, try_add and similar functions return NULL also if the cast of the string fails.
	for _, side := range []*Expr{&l, &r} {
		if lt.Kind == schema.String || rt.Kind == schema.String {
			*side = b.castOrTry(*side, common, e.Try && (*side).Type().Kind == schema.String)
		}
	}
	switch {
	case e.Op == Div:
		common = doubleType
	case e.Op == IntDiv && !integral(common.Kind):
		return fail()
	case e.Op == IntDiv:
		common = longType
	}
	return b.reassociated(&Arith{Op: e.Op, L: b.cast(l, common), R: b.cast(r, common), Try: e.Try, Typ: common}), nil
}

// wrongOperands returns the error for operands whose types the operator does not accept, alone or together. Spark
// chooses the error class after implicit casts: a string gets the type of the other operand, and a decimal next to a
// double becomes a double.
func wrongOperands(operator string, l, r schema.Type) error {
	class := "DATATYPE_MISMATCH.BINARY_OP_DIFF_TYPES"
	_, ok := widerType(l, r)
	decimal := l.Kind == schema.Decimal && r.Kind == schema.Double ||
		l.Kind == schema.Double && r.Kind == schema.Decimal
	if ok && (l.Equal(r) || l.Kind == schema.String || r.Kind == schema.String || decimal) {
		class = "DATATYPE_MISMATCH.BINARY_OP_WRONG_TYPE"
	}
	return bindError(class, "%s does not take a %s and a %s", operator, l, r)
}

// reassociated combines the constants in a chain of integer additions or multiplications, like Spark's optimizer
// (ReorderAssociativeOperator). So i + 1 + 2 becomes i + 3, and i + 2147483647 + 1 is an error.
func (b *binder) reassociated(e *Arith) Expr {
	if e.Try || e.Op != Add && e.Op != Mul || !integral(e.Typ.Kind) {
		return e
	}
	literal, ok := e.R.(*Literal)
	inner, okInner := e.L.(*Arith)
	if !ok {
		literal, ok = e.L.(*Literal)
		inner, okInner = e.R.(*Arith)
	}
	if !ok || !okInner || b.failed[inner] != nil || inner.Try || inner.Op != e.Op || inner.Typ != e.Typ {
		return e
	}
	x, constant := inner.L, inner.R
	if _, ok := x.(*Literal); ok {
		x, constant = constant, x
	}
	if !isLiteral(constant) {
		return e
	}
	return &Arith{Op: e.Op, L: x, R: b.fold(&Arith{Op: e.Op, L: constant, R: literal, Typ: e.Typ}), Typ: e.Typ}
}

// datetimeArith binds operations with a date, a timestamp or an interval. It returns nil if neither operand has such a
// type (AnsiTypeCoercion, BinaryArithmeticWithDatetimeResolver).
func (b *binder) datetimeArith(e *Arith, l, r Expr) (Expr, error) {
	special := func(x Expr) bool { return datetime(x.Type().Kind) || x.Type().Kind == schema.Interval }
	if !special(l) && !special(r) {
		return nil, nil
	}
	if e.Op == Add && !datetime(l.Type().Kind) {
		l, r = r, l // put the date or timestamp on the left
	}
	lt, rt := l.Type(), r.Type()
	unknown := func(t schema.Type) (Expr, error) {
		return opaque(&Arith{Op: e.Op, L: l, R: r, Try: e.Try},
			"this arithmetic with intervals is not evaluated", t), nil
	}
	switch {
	case e.Op != Add && e.Op != Sub:
		if out := b.scaled(e, l, r); out != nil {
			return out, nil
		}
		if lt.Kind == schema.Interval || rt.Kind == schema.Interval {
			return unknown(schema.Type{})
		}
		return nil, nil
	case lt.Kind == schema.Date && (rt.Kind == schema.Byte || rt.Kind == schema.Short || rt.Kind == schema.Integer):
		name := "date_add"
		if e.Op == Sub {
			name = "date_sub"
		}
		return b.callBound(name, l, r) // never fails, so Try has no effect
	case lt.Kind == schema.Date && rt.Kind == schema.Interval && !ofMonths(rt) && !rt.Equal(dayInterval):
		return b.datetimeArith(e, b.cast(l, schema.Type{Kind: schema.Timestamp}), r)
	case datetime(lt.Kind) && rt.Kind == schema.Interval:
		if interval, ok := r.(*Literal); ok && !interval.Value.Null && !e.Try {
			return b.moved(e.Op, l, interval.Value)
		}
		if _, _, ok := intervalRange(rt); ok && !e.Try {
			return intervalCall(e.Op, l, r, lt), nil
		}
		return unknown(lt)
	case e.Op == Sub && (datetime(lt.Kind) || datetime(rt.Kind)) && differs(lt.Kind) && differs(rt.Kind):
		return b.datetimeDifference(e, l, r)
	case lt.Kind == schema.Interval && rt.Kind == schema.Interval:
		common, ok := widerInterval(lt, rt)
		if !ok {
			return nil, nil
		}
		return &Arith{Op: e.Op, L: b.cast(l, common), R: b.cast(r, common), Try: e.Try, Typ: common}, nil
	case lt.Kind == schema.Date && rt == stringType:
		// Such as date + '1'; an error, although NULL is accepted as a number of days.
	case lt.Kind == schema.String || lt.Kind == schema.Void || rt.Kind == schema.String || rt.Kind == schema.Void:
		return unknown(schema.Type{})
	case e.Op == Add && datetime(lt.Kind) && lt.Kind != schema.Date && rt.Kind != schema.Date, e.Op == Sub &&
		lt.Kind == schema.Interval && !datetime(rt.Kind):
		return nil, nil // Spark treats these as arithmetic on numbers, and reports that the operands are not numbers
	}
	return nil, bindError("DATATYPE_MISMATCH.UNEXPECTED_INPUT_TYPE", "%s does not take a %s and a %s", e.Op, e.L, e.R)
}

// differs reports whether a value of kind k can be an operand in a difference of dates or timestamps.
func differs(k schema.Kind) bool { return datetime(k) || k == schema.String || k == schema.Void }

// moved binds a date or timestamp plus or minus an interval. It uses the functions that add months, days and
// microseconds. A day is a calendar day in the session time zone, even if it doesn't have 24 hours.
func (b *binder) moved(op ArithOp, x Expr, interval Value) (Expr, error) {
	if interval.I == math.MinInt64 {
		return nil, bindError("DATETIME_OVERFLOW", "%s is out of range", interval.SQL())
	}
	n := interval.I
	if op == Sub {
		n = -n
	}
	months, date := ofMonths(interval.Type), x.Type().Kind == schema.Date
	switch {
	case date && months:
		return b.callBound("add_months", x, &Literal{Value: IntOf(schema.Integer, n)})
	case date:
		return b.callBound("date_add", x, &Literal{Value: IntOf(schema.Integer, n/microsPerDay)})
	}
	for _, step := range timeSteps(n, months) {
		var err error
		x, err = b.callBound("timestampadd", Lit(step.unit), Lit(IntOf(schema.Long, step.n)), x)
		if err != nil {
			return nil, err
		}
		x = b.fold(x)
	}
	return x, nil
}

// datetimeDifference binds a - b if one operand is a date or a timestamp. It casts both operands to a common type.
func (b *binder) datetimeDifference(e *Arith, l, r Expr) (Expr, error) {
	lt, rt := l.Type(), r.Type()
	common, result := lt, dayTimeInterval
	switch {
	case lt.Kind == schema.String || lt.Kind == schema.Void:
		common = rt
	case rt.Kind == schema.String || rt.Kind == schema.Void || lt.Kind == rt.Kind:
	case lt.Kind == schema.TimestampNTZ || rt.Kind == schema.TimestampNTZ:
		common = schema.Type{Kind: schema.TimestampNTZ}
	default:
		common = schema.Type{Kind: schema.Timestamp}
	}
	if common.Kind == schema.Date {
		result = dayInterval
	}
	return &Arith{Op: Sub, L: b.cast(l, common), R: b.cast(r, common), Try: e.Try, Typ: result}, nil
}
