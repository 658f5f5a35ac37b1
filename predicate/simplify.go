package predicate

import (
	"math"
	"math/big"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/schema"
)

// These functions replace a comparison of x with a constant that has the same result for all values of x. The result is
// NULL if x is NULL, otherwise FALSE or TRUE.
func neverUnlessNull(x Expr) Expr { return &And{Args: []Expr{&IsNull{X: x}, nullBoolean()}} }
func alwaysUnlessNull(x Expr) Expr {
	return &Or{Args: []Expr{&Not{X: &IsNull{X: x}}, nullBoolean()}}
}

func nullBoolean() Expr { return &Literal{Value: NullOf(booleanType)} }

func isNullLiteral(e Expr) bool {
	literal, ok := e.(*Literal)
	return ok && literal.Value.Null
}

// flipped returns the operator for exchanged operands.
func (op CompareOp) flipped() CompareOp {
	switch op {
	case LT:
		return GT
	case LE:
		return GE
	case GT:
		return LT
	case GE:
		return LE
	}
	return op
}

// simplifyCompare rewrites a comparison so that statistics can prove the most: the constant is on the right, and the
// column has no cast. Both operands must have the same type. The result has the same value for every row.
func (b *binder) simplifyCompare(op CompareOp, l, r Expr) Expr {
	if _, ok := r.(*Literal); !ok || isNullLiteral(l) {
		if _, ok := l.(*Literal); ok {
			l, r = r, l
			op = op.flipped()
		}
	}
	switch {
	case isNullLiteral(r) && op == NullSafe:
		return &IsNull{X: l}
	case isNullLiteral(r):
		return nullBoolean()
	}
	if literal, ok := r.(*Literal); ok {
		if cast, ok := l.(*Cast); ok && !cast.Try && b.failed[cast] == nil {
			if e := b.unwrap(op, cast.X, literal.Value); e != nil {
				return e
			}
		}
		return &Compare{Op: op, L: l, R: r}
	}
	if deterministic(l) && deterministic(r) && l.String() == r.String() {
		switch op {
		case NullSafe:
			return Lit(true)
		case EQ, LE, GE:
			return alwaysUnlessNull(l)
		}
		return neverUnlessNull(l)
	}
	return &Compare{Op: op, L: l, R: r}
}

// unwrap rewrites CAST(x AS type of v) op v to a comparison of x itself. It returns nil unless the cast preserves all
// values and their order.
func (b *binder) unwrap(op CompareOp, x Expr, v Value) Expr {
	floor, at, ok := b.floor(v, x.Type())
	if !ok {
		return nil
	}
	return compareWithFloor(op, x, floor, at)
}

// compareWithFloor compares x with a value of a wider type, given its floor in the type of x.
func compareWithFloor(op CompareOp, x Expr, floor Value, at position) Expr {
	literal := &Literal{Value: floor}
	switch {
	case at == same || op == LE && at == between || op == GT && at == between:
		return &Compare{Op: op, L: x, R: literal}
	case at == between && op == LT:
		return &Compare{Op: LE, L: x, R: literal}
	case at == between && op == GE:
		return &Compare{Op: GT, L: x, R: literal}
	}
	switch op {
	case NullSafe:
		return Lit(false)
	case EQ:
		return neverUnlessNull(x)
	case NE:
		return alwaysUnlessNull(x)
	case LT, LE:
		if at == above {
			return alwaysUnlessNull(x)
		}
		return neverUnlessNull(x)
	}
	if at == above {
		return neverUnlessNull(x)
	}
	return alwaysUnlessNull(x)
}

// A position is the place of a value relative to the values of a narrower type.
type position uint8

const (
	same    position = iota // equal to one of them
	between                 // greater than the floor and less than the next value
	below                   // less than all of them
	above                   // greater than all of them
)

// floor returns the largest value of type t that is not greater than v. It returns false unless casting t to the type
// of v preserves values and order.
func (b *binder) floor(v Value, t schema.Type) (Value, position, bool) {
	to := v.Type
	switch {
	case integral(t.Kind) && (integral(to.Kind) && to.Kind > t.Kind || to.Kind == schema.Decimal ||
		to.Kind == schema.Double && t.Kind != schema.Long):
		n, exact, place := floorOf(v, 0)
		if place == between && n.IsInt64() && fitsBits(n.Int64(), integralBits(t.Kind)) {
			return Value{Type: t, I: n.Int64()}, placed(exact), true
		}
		if to.Kind == schema.Decimal && to.Precision-to.Scale < decimalOfKind(t.Kind).Precision {
			return Value{}, 0, false // the cast may overflow
		}
		return Value{}, beyond(n, place), true
	case t.Kind == schema.Decimal && to.Kind == schema.Decimal && to.Scale >= t.Scale &&
		to.Precision-to.Scale >= t.Precision-t.Scale:
		n, exact, place := floorOf(v, int(t.Scale))
		if n.CmpAbs(pow10(int(t.Precision))) < 0 {
			return Value{Type: t, D: decimal128.FromBigInt(n)}, placed(exact), true
		}
		return Value{}, beyond(n, place), true
	case t.Kind == schema.Float && to.Kind == schema.Double:
		f := float32(v.F)
		if float64(f) > v.F {
			f = math.Nextafter32(f, float32(math.Inf(-1)))
		}
		return Value{Type: t, F: float64(f)}, placed(float64(f) == v.F || v.F != v.F), true
	case t.Kind == schema.Date && (to.Kind == schema.Timestamp || to.Kind == schema.TimestampNTZ):
		day, err := CastValue(v, t, b.env)
		if err != nil || !fitsBits(day.I-1, 32) || !fitsBits(day.I+1, 32) {
			return Value{}, 0, false
		}
		// If the time zone skips midnight, days may start less or more than a day apart. So check the neighboring days.
		var micros [3]int64
		for i := range micros {
			midnight, err := CastValue(IntOf(schema.Date, day.I+int64(i)-1), to, b.env)
			if err != nil {
				return Value{}, 0, false
			}
			micros[i] = midnight.I
		}
		if micros[0] >= micros[1] || micros[1] > v.I || v.I >= micros[2] {
			return Value{}, 0, false
		}
		return day, placed(micros[1] == v.I), true
	}
	return Value{}, 0, false
}

func placed(exact bool) position {
	if exact {
		return same
	}
	return between
}

// beyond returns the position of a number that is outside the range of a type.
func beyond(n *big.Int, place position) position {
	if place != between {
		return place
	}
	if n.Sign() < 0 {
		return below
	}
	return above
}

// floorOf returns a numeric value times 10^scale, rounded down, and whether that is exact. For NaN and infinities, only
// place is valid: above or below.
func floorOf(v Value, scale int) (n *big.Int, exact bool, place position) {
	switch {
	case integral(v.Type.Kind):
		return rescale(big.NewInt(v.I), 0, scale), true, between
	case v.Type.Kind == schema.Decimal:
		n = v.D.BigInt()
		if diff := int(v.Type.Scale) - scale; diff > 0 {
			// Euclidean division rounds down if the divisor is positive.
			_, rest := n.DivMod(n, pow10(diff), new(big.Int))
			return n, rest.Sign() == 0, between
		}
		return rescale(n, int(v.Type.Scale), scale), true, between
	}
	switch {
	case v.F != v.F || math.IsInf(v.F, 1):
		return new(big.Int), false, above
	case math.IsInf(v.F, -1):
		return new(big.Int), false, below
	}
	floor := math.Floor(v.F)
	n, _ = big.NewFloat(floor).Int(nil)
	return n, floor == v.F, between
}

// simplifyIn removes duplicates and casts from x IN (constants). The result has the same value for every row.
func (b *binder) simplifyIn(x Expr, list []Expr) Expr {
	if isNullLiteral(x) {
		return nullBoolean()
	}
	if slices.ContainsFunc(list, func(e Expr) bool { _, ok := e.(*Literal); return !ok }) || !Comparable(x.Type()) {
		return &In{X: x, List: list}
	}
	inner := x
	if cast, ok := x.(*Cast); ok && !cast.Try && b.failed[cast] == nil {
		if _, _, ok := b.floor(firstValue(list), cast.X.Type()); ok {
			inner = cast.X
		}
	}
	if inner == x && len(list) > shortList && plainAndAscending(list) {
		return inConstants(x, list)
	}
	null := false
	var kept []Expr
	seen := map[string]bool{}
	for _, e := range list {
		v := e.(*Literal).Value
		if v.Null {
			null = true
			continue
		}
		if inner != x {
			floor, at, ok := b.floor(v, inner.Type())
			switch {
			case !ok:
				return inConstants(x, list)
			case at != same:
				continue
			}
			v = floor
		}
		if key := v.SQL(); !seen[key] {
			seen[key] = true
			kept = append(kept, &Literal{Value: v})
		}
	}
	switch {
	case len(kept) == 0 && null:
		return nullBoolean()
	case len(kept) == 0:
		return neverUnlessNull(inner)
	case null:
		kept = append(kept, &Literal{Value: NullOf(inner.Type())})
	case len(kept) == 1:
		return &Compare{Op: EQ, L: inner, R: kept[0]}
	}
	return inConstants(inner, kept)
}

// plainAndAscending reports whether a list of literals has nothing to simplify, as the keys of an upsert do.
func plainAndAscending(list []Expr) bool {
	for i, e := range list {
		l := e.(*Literal)
		if l.Value.Null || l.text != "" || i > 0 && list[i-1].(*Literal).Value.Compare(l.Value) >= 0 {
			return false
		}
	}
	return true
}

func firstValue(list []Expr) Value {
	for _, e := range list {
		if v := e.(*Literal).Value; !v.Null {
			return v
		}
	}
	return Value{}
}

// simplifyCase drops branches that are never taken.
func simplifyCase(e *Case) Expr {
	out := &Case{Else: e.Else, Typ: e.Typ}
	for _, w := range e.Whens {
		literal, ok := w.If.(*Literal)
		switch {
		case !ok:
			out.Whens = append(out.Whens, w)
			continue
		case literal.Value.Null || literal.Value.I == 0:
			continue
		}
		out.Else = w.Then
		break
	}
	switch {
	case len(out.Whens) > 0:
		return out
	case out.Else != nil:
		return out.Else
	}
	return &Literal{Value: NullOf(e.Typ)}
}
