package predicate

import (
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/sqltext"
	"github.com/deltaskip/deltaskip/schema"
)

// Spark 4.1 computes a few functions differently from 4.3, and a read may come from either. Releases in between have
// some of the changes, so each function is a form of its own.
//
// A change needs no rule if one of the releases fails. Spark then commits nothing, and a row for which our evaluation
// fails counts as a match. For example, ceil(1e19) has become an error.

// inRelease returns a bound node in the meaning that is being bound. That is e itself, except within [binder.meanings].
func (b *binder) inRelease(e Expr) Expr {
	if b.optimizer == nil {
		return e
	}
	var former Expr
	switch e := e.(type) {
	case *Like:
		former = b.formerLike(e)
	case *Call:
		former = b.formerFunction(e)
	}
	if former != nil && b.optimizer.rewrites(functionName(e)+formerSuffix) {
		return former
	}
	return e
}

// formerFunction returns a bound call as Spark 4.1 computes it. It returns nil if the results can't differ.
func (b *binder) formerFunction(call *Call) Expr {
	switch args := call.Args; functionName(call) {
	case "reverse":
		if call.Typ.Kind == schema.Binary {
			return formerCall(call, stringType, reverseAsText)
		}
	case "translate":
		if to, ok := literalAt(args, 2); !ok || strings.Contains(to.S, "\x00") {
			return formerCall(call, call.Typ, translateWithoutNUL)
		}
	case "regexp_instr":
		return formerCall(call, call.Typ, matchPosition(lengthInUTF16))
	case "substring":
		if call.Typ.Kind == schema.Binary && mayOverflow(args[1:]) {
			return formerCall(call, call.Typ, unlessHuge(call.Fn.Eval))
		}
	case "overlay":
		if mayOverflow(args[2:]) {
			return formerCall(call, call.Typ, unlessHuge(call.Fn.Eval))
		}
	case "array_join": // the generated code may lose the result if the replacement is nullable
		if len(args) > 2 && !isLiteral(args[2]) {
			return formerCall(call, call.Typ, pure(func([]Value) Value { return NullOf(stringType) }))
		}
	case "date_trunc":
		if slices.ContainsFunc(repeatedMidnights(b.env.Zone), mayBegin(args[0])) {
			return formerCall(call, call.Typ, fromFirstMidnight(call.Fn.Eval))
		}
	}
	return nil
}

// formerSuffix ends the names of the former functions. Calls with equal names and arguments count as equal, and the
// name selects the kernel.
const formerSuffix = "_in_spark_4_1"

// formerCall returns a call like e with another Eval. All other properties of the function must still hold.
func formerCall(e *Call, result schema.Type, eval evalFunc) Expr {
	fn := *e.Fn
	fn.Name += formerSuffix
	fn.Eval = bounded(eval)
	return &Call{Name: fn.Name, Args: e.Args, Fn: &fn, Typ: result}
}

// formerLike returns a bound LIKE as Spark 4.1 computes it, or nil if the results can't differ. Its regular expression
// has the two halves of an emoji as separate characters, so it matches nothing.
func (b *binder) formerLike(e *Like) Expr {
	pattern, isConstant := literalAt(e.Children(), 1)
	if isConstant && (!hasSurrogates(pattern.S) || !isLiteral(e.X) && needsNoRegexp(pattern.S, e.Escape)) {
		return nil
	}
	if b.repeat(e.X, e.Pattern) != nil {
		return opaque(e, severalMeanings, booleanType)
	}
	// The call also takes the text, so that the AND is NULL if LIKE is.
	call := &Call{Args: e.Children(), Fn: &Function{Name: "can_match", NullIn: true}}
	canMatch := pure(func(a []Value) Value { return BoolOf(!hasSurrogates(a[1].S)) })
	return AllOf(b.fold(e), b.fold(formerCall(call, booleanType, canMatch)))
}

// needsNoRegexp reports whether the optimizer turns a pattern into a test for a prefix, a suffix, both, or a substring.
func needsNoRegexp(pattern string, escape rune) bool {
	if strings.ContainsAny(pattern, "_"+string(escape)) {
		return false
	}
	texts := strings.FieldsFunc(pattern, func(r rune) bool { return r == '%' })
	return len(texts) == 1 || len(texts) == 2 && strings.Trim(pattern, "%") == pattern
}

// reverseAsText reverses the characters of a binary value. If the last one is cut off, Spark 4.1 reads beyond the end.
func reverseAsText(_ *Env, a []Value, _ schema.Type) (Value, error) {
	s := a[0].S
	if sqltext.Chars.Count(s+" ") == sqltext.Chars.Count(s) {
		return Value{}, errInvalidUTF8
	}
	return reverse([]Value{StringOf(s)}), nil
}

// translateWithoutNUL drops the characters that it should replace by NUL.
func translateWithoutNUL(_ *Env, a []Value, _ schema.Type) (Value, error) {
	to := []rune(a[2].S)
	for i, r := range to {
		if r == 0 {
			to[i] = noCharacter
		}
	}
	return translateTo(to, a)
}

func lengthInUTF16(s string) int { return len(utf16.Encode([]rune(s))) }

// hugeInteger is the least magnitude at which the sum of two positions or lengths may overflow in Spark 4.1.
const hugeInteger = math.MaxInt32 / 2

func isHuge(v Value) bool { return v.I >= hugeInteger || v.I <= -hugeInteger }

// mayOverflow reports whether one of some positions and lengths may be huge. They may be parsed or bound.
func mayOverflow(positions []Expr) bool {
	for i := range positions {
		if n, ok := integerAt(positions, i); !ok || isHuge(Value{I: n}) {
			return true
		}
	}
	return false
}

// unlessHuge leaves the result unknown if a position or a length is huge.
func unlessHuge(eval evalFunc) evalFunc {
	return func(env *Env, a []Value, t schema.Type) (Value, error) {
		if slices.ContainsFunc(a, isHuge) {
			return Value{}, &UnsupportedError{Reason: "a position that may overflow in Spark 4.1"}
		}
		return eval(env, a, t)
	}
}

// fromFirstMidnight begins a week or a longer unit at the first midnight, if its first day has two.
func fromFirstMidnight(truncate evalFunc) evalFunc {
	return func(env *Env, a []Value, t schema.Type) (Value, error) {
		v, err := truncate(env, a, t)
		if err == nil && civil.UnitNamed(a[0].S) >= civil.ToWeek {
			v.I = civil.Instant(civil.Local(v.I, env.zone()), env.zone())
		}
		return v, err
	}
}

// mayBegin returns a test whether a day may begin a unit of a week or longer. name is the argument of date_trunc.
func mayBegin(name Expr) func(day int64) bool {
	v, isConstant := literalAt([]Expr{name}, 0)
	unit := civil.UnitNamed(v.S)
	return func(day int64) bool {
		return !isConstant || unit >= civil.ToWeek && civil.TruncateDate(day, unit) == day
	}
}

// repeatedMidnights returns the days whose midnight the clocks of a zone show twice, as those of Havana do each year.
// The zone may be nil.
func repeatedMidnights(zone *time.Location) (days []int64) {
	const firstYear, lastYear = 1800, 2100 // no zone shifts earlier, and later years repeat these
	first := max(civil.Days(firstYear, 1, 1)*secondsPerDay, civil.KnownSince(zone))
	last := civil.Days(lastYear, 1, 1) * secondsPerDay
	if first > last {
		return nil
	}
	for _, s := range shiftsBetween(first, last, zone) {
		goesBack := s.at+civil.Offset(s.at, zone) == s.from
		day := civil.FloorDiv(s.to-1, secondsPerDay)
		if goesBack && day*secondsPerDay >= s.from {
			days = append(days, day)
		}
	}
	return days
}
