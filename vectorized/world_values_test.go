package vectorized

import (
	"math"
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/testing/allcases"
	"github.com/deltaskip/deltaskip/predicate"
)

// The value set of an expression for a file has the result of each row that the file may have. Invariant 1.

func TestValueSetsOfIntegers(t *testing.T)  { inFamilies(t, checkValueSets, integers, booleans) }
func TestValueSetsOfFractions(t *testing.T) { inFamilies(t, checkValueSets, decimals, floats) }
func TestValueSetsOfTexts(t *testing.T)     { inFamilies(t, checkValueSets, texts) }
func TestValueSetsOfTimes(t *testing.T) {
	inFamilies(t, alsoWithoutZone(checkValueSets), times, farTimes)
}
func TestValueSetsOfPairs(t *testing.T)      { inFamilies(t, checkValueSets, numberPairs, otherPairs) }
func TestValueSetsOfFloatPairs(t *testing.T) { inFamilies(t, checkValueSets, floatPairs) }

func TestValueSetsOfOtherFunctions(t *testing.T) {
	inFamilies(t, checkValueSets, otherNumbers, otherTexts, otherTimes)
}

// The verdicts for conditions on an expression hold for each row that a file may have. Invariant 1.

func TestVerdictsOfIntegers(t *testing.T)   { inFamilies(t, checkConditions, integers, booleans) }
func TestVerdictsOfDecimals(t *testing.T)   { inFamilies(t, checkConditions, decimals) }
func TestVerdictsOfFloats(t *testing.T)     { inFamilies(t, checkConditions, floats) }
func TestVerdictsOfTexts(t *testing.T)      { inFamilies(t, checkConditions, texts) }
func TestVerdictsOfTimes(t *testing.T)      { inFamilies(t, alsoWithoutZone(checkConditions), times) }
func TestVerdictsOfPairs(t *testing.T)      { inFamilies(t, checkConditions, numberPairs, otherPairs) }
func TestVerdictsOfFloatPairs(t *testing.T) { inFamilies(t, checkConditions, floatPairs) }

func TestVerdictsOfOtherFunctions(t *testing.T) {
	inFamilies(t, checkConditions, otherNumbers, otherTexts, otherTimes)
}

// A termCheck checks the expressions of one term.
type termCheck func(w *world, expressions []predicate.Expr)

// inFamilies checks each term on each sample, in data columns and in partition columns.
func inFamilies(t *testing.T, check termCheck, families ...family) {
	for _, f := range families {
		for _, s := range f.samples {
			for _, r := range []role{inPartition, inData} {
				inWorld(t, slices.Repeat([]sample{s.as(r)}, f.columns), func(w *world) {
					for _, term := range f.terms {
						check(w, w.accepted(term))
					}
				})
			}
		}
	}
}

// alsoWithoutZone repeats a check with programs that don't know the time zone of the session.
func alsoWithoutZone(check termCheck) termCheck {
	return func(w *world, expressions []predicate.Expr) {
		check(w, expressions)
		w.declared.Zone = nil
		check(w, expressions)
		w.declared.Zone = w.session.Zone
	}
}

// resultsOf returns results that Spark may have for a bound expression and a row. It returns nil if none is known.
func (w *world) resultsOf(e predicate.Expr, row worldRow) []predicate.Value {
	if v, err := predicate.Eval(e, &w.session, row); err == nil {
		return []predicate.Value{v}
	}
	call, ok := e.(*predicate.Call)
	if !ok || !call.Fn.Inexact {
		lo, hi, err := predicate.Between(e, &w.session, row)
		if err != nil {
			return nil
		}
		return []predicate.Value{lo, hi}
	}
	v, err := predicate.Approximate(call, &w.session, row)
	w.must(err)
	less, more := v, v
	less.F = math.Nextafter(v.F, math.Inf(-1))
	more.F = math.Nextafter(v.F, math.Inf(1))
	return []predicate.Value{less, v, more}
}

// raises reports whether the outermost operation of a bound expression raises an error for a row.
func (w *world) raises(e predicate.Expr, row worldRow) bool {
	fails := func(e predicate.Expr) bool {
		_, err := predicate.Eval(e, &w.session, row)
		return isRaised(err)
	}
	return fails(e) && !slices.ContainsFunc(e.Children(), fails)
}

func checkValueSets(w *world, expressions []predicate.Expr) {
	for _, e := range expressions {
		w.checkValueSet(e)
	}
}

func (w *world) checkValueSet(e predicate.Expr) {
	bound := w.bind(e, w.session)
	results := make([][]predicate.Value, len(w.rows))
	var raising uint64
	for i, row := range w.rows {
		results[i] = w.resultsOf(bound, row)
		if results[i] == nil && w.raises(bound, row) {
			raising |= 1 << i
		}
	}
	c := w.compiler
	n := c.node(w.bind(e, w.declared), new(w.declared))
	for i, f := range w.files {
		for number, column := range c.columns {
			c.ev.columns[number] = valueSetOf(w.columns[w.position(column)].byFile, i)
		}
		set := c.ev.valueSet(n)
		w.cases++
		if set != anything(n.typ()) {
			w.proofs++
			if f.rows&raising != 0 {
				w.Fatalf("%s: %+v hides the error in %s", e, set, w.describe(f, f.rows&raising))
			}
		}
		for row := range bitset.EachBit(f.rows) {
			for _, v := range results[row] {
				if !set.contains(v) {
					w.Fatalf("%s: %+v lacks %v for %s", e, set, v, w.describe(f, 1<<row))
				}
			}
		}
	}
}

func (s *valueSet) contains(v predicate.Value) bool {
	switch {
	case v.Null:
		return s.null
	case s.empty:
		return false
	case math.IsNaN(v.F):
		return s.nan || s.hasLo && math.IsNaN(s.lo.F)
	case s.exact:
		return v.Compare(s.lo) == 0 && math.Signbit(v.F) == math.Signbit(s.lo.F)
	case s.hasLo && v.Compare(s.lo) < 0:
		return false
	case s.hasHi && s.open:
		return v.Compare(s.hi) < 0
	}
	return !s.hasHi || v.Compare(s.hi) <= 0
}

// checkConditions tests each expression for NULL, and compares it with each of its results. The share has a few
// of these conditions for each term, because the tests of value sets and of comparisons imply the others.
func checkConditions(w *world, expressions []predicate.Expr) {
	var conditions []predicate.Expr
	for _, e := range expressions {
		for _, v := range w.distinctResults(e) {
			result := &predicate.Literal{Value: v}
			conditions = append(conditions, predicate.Eq(e, result), predicate.Lt(e, result), predicate.Gt(e, result))
		}
		conditions = append(conditions, predicate.Null(e))
	}
	few := 4 / len(w.columns)
	for _, condition := range allcases.Sample(1+len(conditions)/few, conditions) {
		w.check(condition)
	}
}

// distinctResults returns the results of an expression for all rows in ascending order, without NULL.
func (w *world) distinctResults(e predicate.Expr) (results []predicate.Value) {
	bound := w.bind(e, w.session)
	for _, row := range w.rows {
		results = append(results, w.resultsOf(bound, row)...)
	}
	results = slices.DeleteFunc(results, func(v predicate.Value) bool { return v.Null })
	slices.SortFunc(results, predicate.Value.Compare)
	return slices.CompactFunc(results, sameOrder)
}
