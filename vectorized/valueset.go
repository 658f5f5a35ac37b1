package vectorized

import (
	"math"

	"github.com/deltaskip/deltaskip/internal/value/javamath"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A tri tells which results a boolean expression may have for the rows of a file. A set bit means that the result is
// possible. The zero value means that there are no rows.
type tri uint8

const (
	canTrue tri = 1 << iota
	canFalse
	canNull
	unknown = canTrue | canFalse | canNull
)

func triIf(cond bool, bit tri) tri {
	if cond {
		return bit
	}
	return 0
}

// not, and, or are the connectives of three-valued logic, applied to sets of possible results. The arguments are
// assumed to be independent.
func (a tri) not() tri {
	return a&canNull | triIf(a&canTrue != 0, canFalse) | triIf(a&canFalse != 0, canTrue)
}

func (a tri) and(b tri) tri {
	return a&b&canTrue | (a|b)&canFalse |
		triIf(a&canNull != 0 && b&(canTrue|canNull) != 0 || b&canNull != 0 && a&(canTrue|canNull) != 0, canNull)
}

func (a tri) or(b tri) tri { return a.not().and(b.not()).not() }

// single reports whether every row has the same result.
func (a tri) single() bool { return a == canTrue || a == canFalse || a == canNull }

// A valueSet describes the possible values of an expression for the rows of a file. Each value is NULL (if null), NaN
// (if nan), or in the range lo … hi (unless empty). The values may be fewer, but never more. The zero valueSet allows
// all values except NULL and NaN.
//
// The range lo … hi includes NaN only if it includes nothing else. The reason is that NaN is the greatest number in
// comparisons, but not necessarily in the results of monotonic functions.
type valueSet struct {
	null  bool // values may be NULL
	empty bool // all values are NULL, and the other fields have no meaning
	nan   bool // values may be NaN, in addition to lo … hi
	exact bool // lo and hi are equal, and are the exact value of all other rows, including the sign of a zero
	hasLo bool
	hasHi bool
	open  bool // hi itself is excluded; for strings, which have no predecessors
	lo    predicate.Value
	hi    predicate.Value
}

// anything returns the value set of an expression about which nothing is known. Evaluating the expression may even
// fail.
func anything(t schema.Type) valueSet { return valueSet{null: true, nan: isFloat(t)} }

// pointSet returns the value set of a constant.
func pointSet(v predicate.Value) valueSet {
	if v.Null {
		return valueSet{null: true, empty: true}
	}
	return valueSet{lo: v, hi: v, hasLo: true, hasHi: true, exact: true}
}

// isPoint reports whether all values other than NULL and NaN are equal.
func (s *valueSet) isPoint() bool {
	return s.hasLo && s.hasHi && !s.open && (s.exact || s.lo.Compare(s.hi) == 0)
}

// union extends s to include all values of u.
func (s *valueSet) union(u *valueSet) {
	s.null = s.null || u.null
	switch {
	case u.empty:
		return
	case s.empty:
		null := s.null
		*s = *u
		s.null = null
		return
	}
	s.nan = s.nan || u.nan
	switch sNaN, uNaN := s.onlyNaN(), u.onlyNaN(); {
	case sNaN && uNaN:
		return
	case uNaN:
		s.nan = true
		return
	case sNaN:
		null := s.null
		*s = *u
		s.null, s.nan = null, true
		return
	}
	s.exact = s.exact && u.exact && sameValue(s.lo, u.lo)
	s.hasLo = s.hasLo && u.hasLo
	if s.hasLo && u.lo.Compare(s.lo) < 0 {
		s.lo = u.lo
	}
	s.hasHi = s.hasHi && u.hasHi
	if s.hasHi {
		switch c := u.hi.Compare(s.hi); {
		case c > 0:
			s.hi, s.open = u.hi, u.open
		case c == 0:
			s.open = s.open && u.open
		}
	}
}

// blur extends a set of doubles by the maximum error of a function that is [predicate.Function.Inexact].
func (s *valueSet) blur() {
	if s.empty {
		return
	}
	s.exact = false
	if s.hasLo {
		s.lo.F = min(s.lo.F, math.MaxFloat64)
		s.lo.F -= javamath.Slack(s.lo.F)
	}
	if s.hasHi {
		s.hi.F = max(s.hi.F, -math.MaxFloat64)
		s.hi.F += javamath.Slack(s.hi.F)
	}
}

func (s *valueSet) onlyNaN() bool { return s.hasLo && math.IsNaN(s.lo.F) }

// sameValue reports whether two values of the same type are identical, including the sign of a zero.
func sameValue(a, b predicate.Value) bool {
	return a.Compare(b) == 0 && math.Signbit(a.F) == math.Signbit(b.F)
}

// members returns the values of s. It returns false if there are too many to evaluate each. Possible values are NULL, a
// single point, both signs of a zero, and NaN.
func (s *valueSet) members(dst *[4]predicate.Value, t schema.Type) (n int, few bool) {
	add := func(v predicate.Value) {
		dst[n] = v
		n++
	}
	if s.null {
		add(predicate.NullOf(t))
	}
	if s.empty {
		return n, true
	}
	switch {
	case t.Kind == schema.Boolean:
		lo, hi := s.truth()
		if lo {
			add(predicate.BoolOf(false))
		}
		if hi {
			add(predicate.BoolOf(true))
		}
		return n, true
	case !s.hasLo || !s.hasHi || s.open:
		return 0, false
	case s.exact:
		add(s.lo)
	case s.lo.Compare(s.hi) != 0:
		return 0, false
	default:
		add(s.lo)
		if isFloat(t) && s.lo.F == 0 { // the bounds are zero, but the sign is unknown
			v := s.lo
			v.F = -v.F
			add(v)
		}
	}
	if s.nan {
		add(predicate.Value{Type: t, F: math.NaN()})
	}
	return n, true
}

// truth reports whether a boolean value set includes FALSE, and whether it includes TRUE.
func (s *valueSet) truth() (hasFalse, hasTrue bool) {
	if s.empty {
		return false, false
	}
	return !s.hasLo || s.lo.I == 0, !s.hasHi || s.hi.I != 0
}

// tri converts a boolean value set to a tri.
func (s *valueSet) tri() tri {
	f, t := s.truth()
	return triIf(t, canTrue) | triIf(f, canFalse) | triIf(s.null, canNull)
}

// valueSet converts a tri to a boolean value set.
func (a tri) valueSet() valueSet {
	s := valueSet{
		null:  a&canNull != 0,
		empty: a&(canTrue|canFalse) == 0,
		lo:    predicate.BoolOf(a&canFalse == 0), hasLo: true,
		hi: predicate.BoolOf(a&canTrue != 0), hasHi: true,
	}
	s.exact = s.lo.I == s.hi.I
	return s
}

// compare evaluates a op b for all values in the value sets. Both value sets must have type t, which must be ordered.
func compare(op predicate.CompareOp, t schema.Type, a, b *valueSet) tri {
	var r tri
	if !a.empty && !b.empty {
		r = compareRanges(op, a, b)
		if a.nan || b.nan {
			nan := pointSet(predicate.Value{Type: t, F: math.NaN()})
			if a.nan {
				r |= compareRanges(op, &nan, b)
			}
			if b.nan {
				r |= compareRanges(op, a, &nan)
			}
			if a.nan && b.nan {
				r |= compareRanges(op, &nan, &nan)
			}
		}
	}
	if op == predicate.NullSafe {
		return r | triIf(a.null && b.null, canTrue) | triIf(a.null && !b.empty || b.null && !a.empty, canFalse)
	}
	return r | triIf(a.null || b.null, canNull)
}

// compareRanges evaluates a op b for the values in the ranges lo … hi of both value sets.
func compareRanges(op predicate.CompareOp, a, b *valueSet) tri {
	switch op {
	case predicate.LT:
		return triIf(mayBeLess(a, b), canTrue) | triIf(mayReach(a, b), canFalse)
	case predicate.GE:
		return triIf(mayReach(a, b), canTrue) | triIf(mayBeLess(a, b), canFalse)
	case predicate.GT:
		return triIf(mayBeLess(b, a), canTrue) | triIf(mayReach(b, a), canFalse)
	case predicate.LE:
		return triIf(mayReach(b, a), canTrue) | triIf(mayBeLess(b, a), canFalse)
	}
	meet := mayReach(a, b) && mayReach(b, a)
	differ := !(meet && a.isPoint() && b.isPoint())
	if op == predicate.NE {
		return triIf(differ, canTrue) | triIf(meet, canFalse)
	}
	return triIf(meet, canTrue) | triIf(differ, canFalse)
}

// mayBeLess reports whether some value of a may be less than some value of b.
func mayBeLess(a, b *valueSet) bool {
	return !a.hasLo || !b.hasHi || a.lo.Compare(b.hi) < 0
}

// mayReach reports whether some value of a may be greater than or equal to some value of b.
func mayReach(a, b *valueSet) bool {
	if !a.hasHi || !b.hasLo {
		return true
	}
	c := a.hi.Compare(b.lo)
	return c > 0 || c == 0 && !a.open
}
