package predicate

import (
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// Spark moves a cast between dates and timestamps to the constant of a comparison (UnwrapCastInBinaryComparison). That
// assumes that the cast keeps the order of its values. Where a time zone changes its offset, it doesn't: local times
// repeat or are skipped. The rule's numeric casts change no result.

// withoutTimeCast returns the comparison that Spark makes of e, or nil if that has the same result for every row.
func (b *binder) withoutTimeCast(e *Compare) Expr {
	op, x, constant := e.Op, e.L, e.R
	if varies(constant) {
		op, x, constant = op.flipped(), e.R, e.L
	}
	cast := timeCast(x)
	if cast == nil || varies(constant) || isNullLiteral(constant) {
		return nil
	}
	lo, hi, _ := Between(constant, b.env, nil) // never fails for a constant
	if !b.disorders(cast, lo) && !b.disorders(cast, hi) {
		return nil
	}
	if !isLiteral(constant) { // it depends on the clock
		return unknownMeaning()
	}
	return b.movedCast(op, cast.X, lo)
}

// timeCast returns e if it is a cast between dates and timestamps, and otherwise nil.
func timeCast(e Expr) *Cast {
	if cast, ok := e.(*Cast); ok && datetime(cast.To.Kind) && datetime(cast.X.Type().Kind) {
		return cast
	}
	return nil
}

// movedCast returns Spark's form of CAST(x AS type of v) op v, or nil if Spark keeps the cast.
func (b *binder) movedCast(op CompareOp, x Expr, v Value) Expr {
	moved, err := CastValue(v, x.Type(), b.env)
	if err != nil { // the offset is unknown, so the plain meaning allows for all
		return nil
	}
	if v.Type.Kind == schema.Date {
		return b.withinDay(op, x, moved, v)
	}
	back, err := CastValue(moved, v.Type, b.env)
	switch {
	case err != nil:
		return nil
	case back.I == v.I:
		return &Compare{Op: op, L: x, R: &Literal{Value: moved}}
	case x.Type().Kind == schema.Date:
		return compareWithFloor(op, x, moved, between)
	}
	return nil
}

// withinDay compares a timestamp with the start of a day, and with that of the next.
func (b *binder) withinDay(op CompareOp, x Expr, start, day Value) Expr {
	end, err := CastValue(IntOf(schema.Date, day.I+1), x.Type(), b.env)
	if err != nil {
		return nil
	}
	compare := func(op CompareOp, v Value) Expr { return b.fold(&Compare{Op: op, L: x, R: &Literal{Value: v}}) }
	switch op {
	case LT, GE:
		return compare(op, start)
	case LE:
		return compare(LT, end)
	case GT:
		return compare(GE, end)
	case NE:
		return AnyOf(compare(LT, start), compare(GE, end))
	case NullSafe:
		return AllOf(&Not{X: &IsNull{X: x}}, compare(GE, start), compare(LT, end))
	}
	return AllOf(compare(GE, start), compare(LT, end))
}

// addUnwrappedTerm is [binder.addTerm] for the meaning in which Spark moves a cast of x to the values. handled is false
// unless that meaning is being bound.
func (b *binder) addUnwrappedTerm(to *Batch, x Expr, t term) (exact, handled bool) {
	if b.optimizer == nil || !datetime(t.typ.Kind) {
		return false, false
	}
	x = b.cast(x, t.typ)
	disordersValue := func(e Expr) bool {
		cast := timeCast(e)
		for code := int32(0); cast != nil && code < int32(t.values.Len()); code++ {
			if b.disorders(cast, t.value(code)) {
				return true
			}
		}
		return false
	}
	if !anyNode(x, disordersValue) || !b.optimizer.rewrites(x.String()+" "+t.op.String()) {
		return false, false
	}
	cast := timeCast(x)
	if cast == nil || timeCast(cast.X) != nil || t.typ.Kind == schema.Date || cast.X.Type().Kind == schema.Date {
		return false, true // the values would need different operators, so the term restricts nothing
	}
	inner := cast.X
	lower, upper, err := b.castTerm(t, inner.Type())
	if err != nil || lower.values != upper.values {
		return false, true
	}
	to.add(inner, lower)
	return true, true
}

// disorders reports whether a cast, or one directly inside it, may change the order of values that are close to v.
func (b *binder) disorders(cast *Cast, v Value) bool {
	has := func(k schema.Kind) bool {
		for c := cast; c != nil; c = timeCast(c.X) {
			if c.To.Kind == k || c.X.Type().Kind == k {
				return true
			}
		}
		return false
	}
	return has(schema.Timestamp) && slices.ContainsFunc(shiftsAround(v, b.env.Zone), func(s zoneShift) bool {
		return has(schema.Date) && s.spansMidnight() || has(schema.TimestampNTZ) && s.touches(v)
	})
}

// A zoneShift is a change of a time zone's offset. All fields are in seconds since 1970.
type zoneShift struct {
	at       int64 // the instant
	from, to int64 // the local times that repeat or are skipped, without to
}

// spansMidnight reports whether the shift returns to the day before, or skips more than the start of a day.
func (s zoneShift) spansMidnight() bool {
	firstDay, lastDay := civil.FloorDiv(s.from, secondsPerDay), civil.FloorDiv(s.to-1, secondsPerDay)
	return firstDay != lastDay || s.to-s.from >= secondsPerDay
}

// touches reports whether a timestamp is one of those that the shift makes ambiguous.
func (s zoneShift) touches(v Value) bool {
	seconds := civil.FloorDiv(v.I, microsPerSecond)
	if v.Type.Kind == schema.Timestamp {
		return seconds >= s.at-(s.to-s.from) && seconds <= s.at+(s.to-s.from)
	}
	return v.Type.Kind == schema.TimestampNTZ && seconds >= s.from && seconds <= s.to
}

// shiftsAround returns the shifts of a zone within a few days of a date or a timestamp. The zone may be nil.
func shiftsAround(v Value, zone *time.Location) []zoneShift {
	const reach = 3 * secondsPerDay // the length of a date, an offset and a shift, of up to a day each
	if zone == nil || !datetime(v.Type.Kind) {
		return nil
	}
	middle := civil.FloorDiv(v.I, microsPerSecond)
	if v.Type.Kind == schema.Date {
		middle = v.I * secondsPerDay
	}
	return shiftsBetween(middle-reach, middle+reach, zone)
}

// shiftsBetween returns the shifts of a zone between two times, in seconds.
func shiftsBetween(first, last int64, zone *time.Location) (list []zoneShift) {
	for now := time.Unix(first, 0).In(zone); ; {
		_, end := now.ZoneBounds()
		if end.IsZero() || end.Unix() > last {
			return list
		}
		if !end.After(now) { // Go reports such an end on the last day of a leap year
			end = now.Add(time.Hour)
		}
		_, before := now.Zone()
		_, after := end.Zone()
		if at := end.Unix(); before != after {
			from, to := at+int64(min(before, after)), at+int64(max(before, after))
			list = append(list, zoneShift{at: at, from: from, to: to})
		}
		now = end
	}
}
