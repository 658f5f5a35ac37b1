package predicate

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/schema"
)

// An expression that depends on the session time zone has a single value only if the UTC offset is known. It may be
// unknown because [Env.Zone] is not set, or because time zone databases disagree about old times. Similarly, only
// [Env.Since] and [Env.Now] may be known for an expression that depends on the clock. The value of such an expression
// lies between two values; see [Between]. If the bounds are unknown, too, the expression is not evaluated.

var errUnknownZone = &UnsupportedError{
	Reason: "it depends on the session's time zone, which is not known for that time",
}

// knows reports whether the UTC offset of a zone is certain at a given time. The time is in microseconds, either in UTC
// or on the wall clock of the zone.
func knows(zone *time.Location, micros int64) bool {
	return civil.Known(zone, civil.FloorDiv(micros, microsPerSecond))
}

const reachMicros = civil.Reach * microsPerSecond

// Between evaluates a bound expression like [Eval], but the value may be inexact: it is between lo and hi. They differ
// if the value depends on an unknown time zone or clock. The operands must have exact values.
func Between(e Expr, env *Env, row Row) (lo, hi Value, err error) {
	switch e := e.(type) {
	case *Opaque:
		if e.lo != nil {
			return *e.lo, *e.hi, nil
		}
	case *Cast:
		v, err := Eval(e.X, env, row)
		if err != nil {
			return lo, hi, err
		}
		lo, hi, err = castBetween(v, e.To, env)
		if _, failed := errors.AsType[*EvalError](err); failed && e.Try {
			if e.To.Kind.Container() {
				return lo, hi, &UnsupportedError{Reason: "TRY_CAST of an array, a map or a struct with an invalid part"}
			}
			return NullOf(e.To), NullOf(e.To), nil
		}
		return lo, hi, err
	case *Call:
		args, null, err := evalArgs(e, env, row)
		if err != nil || null {
			return NullOf(e.Typ), NullOf(e.Typ), err
		}
		return e.Fn.between(env, args, e.Typ)
	case *Arith:
		if e.Op == Sub && e.L.Type().Kind == schema.Timestamp {
			a, b, err := evalPair(e.L, e.R, env, row)
			if err != nil || a.Null || b.Null {
				return NullOf(e.Typ), NullOf(e.Typ), err
			}
			return minusBetween(a, b, e.Typ, env)
		}
	}
	lo, err = Eval(e, env, row)
	return lo, lo, err
}

// compareBetween compares two operands if the exact value of at least one is unknown.
func compareBetween(e *Compare, env *Env, row Row) (Value, error) {
	var lo, hi [2]Value
	for i, side := range []Expr{e.L, e.R} {
		var err error
		if lo[i], hi[i], err = Between(side, env, row); err != nil {
			return Value{}, err
		}
		if lo[i].Null || !Comparable(lo[i].Type) {
			return Value{}, errUnknownZone
		}
	}
	switch {
	case lo[0].Type.Kind != lo[1].Type.Kind:
	case hi[0].Compare(lo[1]) < 0:
		return BoolOf(e.Op.holds(-1)), nil
	case lo[0].Compare(hi[1]) > 0:
		return BoolOf(e.Op.holds(1)), nil
	}
	return Value{}, errUnknownZone
}

// Range returns the smallest and the largest possible value of an opaque expression. It returns false if they are
// unknown. If they are known, the expression has the same value for every row and is not NULL.
func (e *Opaque) Range() (lo, hi Value, ok bool) {
	if e.lo == nil {
		return lo, hi, false
	}
	return *e.lo, *e.hi, true
}

// certain returns the value if lo and hi are equal. Otherwise it returns an error.
func certain(lo, hi Value, err error) (Value, error) {
	if err == nil && lo != hi && !(lo.Null && hi.Null) && !(math.IsNaN(lo.F) && math.IsNaN(hi.F)) {
		return Value{}, errUnknownZone
	}
	return lo, err
}

// spread returns the values that are by microseconds less and greater than v. They saturate.
func spread(v Value, by int64) (lo, hi Value) {
	lo, hi = v, v
	lo.I, hi.I = civil.SaturatingAdd(v.I, -by), civil.SaturatingAdd(v.I, by)
	return lo, hi
}

// session returns the time zone as set by the caller, which may be nil.
func (env *Env) session() *time.Location {
	if env == nil {
		return nil
	}
	return env.Zone
}

// inZone returns a copy of env with another time zone.
func (env *Env) inZone(zone *time.Location) *Env {
	other := Env{Zone: zone}
	if env != nil {
		other = *env
		other.Zone = zone
	}
	return &other
}

// instants returns the first and the last instant at which the wall clock in zone may have shown local.
func instants(local int64, zone *time.Location) (lo, hi int64) {
	if knows(zone, local) {
		lo = civil.Instant(local, zone)
		return lo, lo
	}
	return civil.SaturatingAdd(local, -reachMicros), civil.SaturatingAdd(local, reachMicros)
}

// locals returns the earliest and the latest time that the wall clock in zone may have shown at an instant.
func locals(micros int64, zone *time.Location) (lo, hi int64) {
	if knows(zone, micros) {
		lo = civil.Local(micros, zone)
		return lo, lo
	}
	return civil.SaturatingAdd(micros, -reachMicros), civil.SaturatingAdd(micros, reachMicros)
}

// An offsetEffect is how the result of a [Function.Zoned] function changes when the UTC offset of the session time zone
// increases.
type offsetEffect uint8

const (
	offsetScrambles offsetEffect = iota // unknown
	offsetShifts                        // it only increases or only decreases
	offsetCancels                       // it combines two wall clock times, whose UTC offsets may differ
)

// readsZone reports whether the result depends on the session time zone, given the types of the arguments.
func (f *Function) readsZone(args []Value, result schema.Type) bool {
	switch f.Name {
	case "convert_timezone":
		return len(args) < 3
	case "make_timestamp", "try_make_timestamp":
		return len(args) < 7
	case "unix_timestamp", "from_unixtime", "current_date", "localtimestamp":
		return true
	}
	return f.Zoned && (result.Kind == schema.Timestamp ||
		slices.ContainsFunc(args, func(a Value) bool { return a.Type.Kind == schema.Timestamp }))
}

// inNamedZones returns an Eval that refuses the times for which databases disagree about a zone that an argument names.
func (f *Function) inNamedZones(eval evalFunc) evalFunc {
	return func(env *Env, args []Value, result schema.Type) (Value, error) {
		v, err := eval(env, args, result)
		for i := 0; i < len(args) && err == nil; i++ {
			if args[i].Null || args[i].Type.Kind != schema.String {
				continue
			}
			zone, ok, _ := parseZone(args[i].S) // eval has reported the error
			if ok && civil.Disputed(zone) && f.hasOldTimes(v, args, zone) {
				return Value{}, errUnknownZone
			}
		}
		return v, err
	}
}

// hasOldTimes reports whether a result or an argument is a time at which databases disagree about a zone.
func (f *Function) hasOldTimes(result Value, args []Value, zone *time.Location) bool {
	old := func(v Value) bool { return f.ofOldTimes(v, zone) }
	return old(result) || slices.ContainsFunc(args, old)
}

// ofOldTimes reports whether a value is a time at which databases disagree about a zone. Values of type long are times,
// in seconds, only in the functions for Unix time.
func (f *Function) ofOldTimes(v Value, zone *time.Location) bool {
	switch k := v.Type.Kind; {
	case v.Null:
		return false
	case k == schema.Timestamp || k == schema.TimestampNTZ:
		return !knows(zone, v.I)
	case k == schema.Date:
		return !civil.Known(zone, v.I*secondsPerDay)
	}
	inSeconds := v.Type.Kind == schema.Long && (f.Name == "unix_timestamp" || f.Name == "from_unixtime")
	return inSeconds && !civil.Known(zone, v.I)
}

// between evaluates a function whose arguments have exact values. The result is between lo and hi.
func (f *Function) between(env *Env, args []Value, result schema.Type) (lo, hi Value, err error) {
	if !f.Zoned && !f.clock {
		lo, err = f.Eval(env, args, result)
		return lo, lo, err
	}
	if f.clock && len(args) == 0 && env != nil && !env.Since.IsZero() && env.Since.Before(env.Now) {
		first, last := *env, *env
		first.Now = env.Since
		first.Since, last.Since = time.Time{}, time.Time{}
		if lo, _, err = f.between(&first, args, result); err == nil {
			_, hi, err = f.between(&last, args, result)
		}
		return lo, hi, err
	}
	zone := env.session()
	reads := f.readsZone(args, result)
	if !reads || zone != nil && zone != civil.UnknownZone {
		lo, err = f.Eval(env, args, result)
		if err != nil || !reads || !f.hasOldTimes(lo, args, zone) {
			return lo, lo, err
		}
	}
	if f.offset == offsetScrambles {
		return Value{}, Value{}, errUnknownZone
	}
	return f.anyOffset(env, args, result)
}

// anyOffset evaluates a function for all possible time zones.
func (f *Function) anyOffset(env *Env, args []Value, result schema.Type) (lo, hi Value, err error) {
	if lo, err = f.Eval(env.inZone(civil.FarWest), args, result); err != nil {
		return lo, hi, err
	}
	if hi, err = f.Eval(env.inZone(civil.FarEast), args, result); err != nil {
		return lo, hi, err
	}
	if lo.Null || hi.Null {
		if lo.Null && hi.Null {
			return lo, hi, nil
		}
		return Value{}, Value{}, errUnknownZone
	}
	if lo.Compare(hi) > 0 {
		lo, hi = hi, lo
	}
	if f.offset == offsetCancels {
		lo, _ = spread(lo, 2*reachMicros)
		_, hi = spread(hi, 2*reachMicros)
	}
	return lo, hi, nil
}

// NeedsZone reports whether the result of the predicate depends on the session time zone for some row.
func (p *Predicate) NeedsZone() bool {
	asked := p.Root
	if p.filter != nil {
		asked = p.filter.expr
	}
	env := p.Env
	env.Zone = nil
	if env.Now.IsZero() { // without a clock, nothing would be known about current_date()
		env.Now = time.Now()
	}
	anywhere, err := Bind(asked, p.Table, env)
	return err != nil || readsZone(anywhere.Root)
}

// readsZone reports whether any part of an expression depends on the session time zone. The expression must be bound
// without a zone.
func readsZone(e Expr) bool {
	switch e := e.(type) {
	case *Opaque:
		return e.lo != nil || e.Reason == errUnknownZone.Reason
	case *Cast:
		if castReadsZone(e.X.Type(), e.To) {
			return true
		}
	case *Call:
		args := make([]Value, len(e.Args))
		for i, a := range e.Args {
			args[i].Type = a.Type()
		}
		if e.Fn != nil && e.Fn.Zoned && e.Fn.readsZone(args, e.Typ) {
			return true
		}
	case *Arith:
		if e.Op == Sub && e.L.Type().Kind == schema.Timestamp {
			return true
		}
	}
	return slices.ContainsFunc(e.Children(), readsZone)
}

// castReadsZone reports whether a cast converts between instants and local times, at any depth.
func castReadsZone(from, to schema.Type) bool {
	if !from.Kind.Container() {
		local := func(k schema.Kind) bool { return k == schema.Date || k == schema.TimestampNTZ || k == schema.String }
		return from.Kind == schema.Timestamp && local(to.Kind) || to.Kind == schema.Timestamp && local(from.Kind)
	}
	targets := partTypes(to)
	for i, part := range partTypes(from) {
		target := to // as a whole, it becomes a string
		if i < len(targets) {
			target = targets[i]
		}
		if castReadsZone(part, target) {
			return true
		}
	}
	return false
}

// partTypes returns the types of the fields of a struct, or of the keys and elements of a map or an array.
func partTypes(t schema.Type) (parts []schema.Type) {
	switch t.Kind {
	case schema.Array, schema.Map:
		return []schema.Type{t.Nested.Key, t.Nested.Elem}
	case schema.Struct:
		for _, f := range t.Nested.Fields {
			parts = append(parts, f.Type)
		}
	}
	return parts
}
