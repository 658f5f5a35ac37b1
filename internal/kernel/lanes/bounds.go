package lanes

import (
	"github.com/deltaskip/deltaskip/predicate"
)

// bounds describe the possible values of an expression in each lane. Each value is NULL (if null), NaN (if nan), or
// between lo and hi (unless empty). The values may be fewer, but never more.
type bounds struct {
	lo, hi *vector
	null   uint64 // values may be NULL
	empty  uint64 // there are no other values. If null isn't set either, the file has no rows
	nan    uint64 // values may be NaN; never set for an empty lane
	loose  uint64 // lo and hi are unknown; never set for an empty lane
	doubt  uint64 // the scalar evaluator must decide, and the other fields have no meaning
}

// exact reports whether lo is the value itself, including the sign of a zero, in all lanes that have bounds.
func (s *bounds) exact() bool { return s.lo == s.hi }

// bounded returns those of some lanes in which lo and hi are valid.
func (s *bounds) bounded(some uint64) uint64 { return some &^ (s.empty | s.loose | s.doubt) }

// points returns those of some lanes whose bounds are equal.
func (s *bounds) points(some uint64) uint64 {
	some = s.bounded(some)
	if s.exact() {
		return some
	}
	return s.lo.equal(s.hi, some)
}

// single returns those of some lanes that have exactly one value, which may be NULL.
func (s *bounds) single(some uint64) uint64 {
	return s.points(some&^(s.null|s.nan)) | some&s.null&s.empty&^s.doubt
}

// A Truth has the results that a condition may have in each lane.
type Truth struct {
	Yes, No, Null uint64
	Doubt         uint64 // the scalar evaluator must decide, and the other fields have no meaning
}

func (s *bounds) truth() Truth {
	return Truth{
		Yes: (s.hi.bits | s.loose) &^ s.empty, No: (^s.lo.bits | s.loose) &^ s.empty, Null: s.null, Doubt: s.doubt,
	}
}

// not, and and or are the connectives of three-valued logic, applied to sets of possible results. The arguments are
// assumed to be independent.
func (a Truth) not() Truth { return Truth{Yes: a.No, No: a.Yes, Null: a.Null, Doubt: a.Doubt} }

func (a Truth) and(b Truth) Truth {
	null := a.Null&(b.Yes|b.Null) | b.Null&a.Yes
	return Truth{Yes: a.Yes & b.Yes, No: a.No | b.No, Null: null, Doubt: a.Doubt | b.Doubt}
}

func (a Truth) or(b Truth) Truth { return a.not().and(b.not()).not() }

// constant returns the bounds of a value.
func constant(v predicate.Value) *bounds {
	r := new(register)
	r.setConstant(&v, &v)
	return &r.bounds
}

// constantBetween returns the bounds of a value of which only a range is known.
func constantBetween(lo, hi predicate.Value) *bounds {
	r := new(register)
	r.setConstant(&lo, &hi)
	return &r.bounds
}

// A register has the result of a node, and the memory for it.
type register struct {
	bounds
	lower, upper buffer
	operands     operands // of a function
	node         *Node    // whose result it has
	step         uint64   // the Evaluator.step for which the result is valid
	known        uint64   // the lanes for which it is valid
}

func (r *register) forget() {
	r.node = nil
	r.lower.forget()
	r.upper.forget()
}

// clear makes the result exact, and empty in all lanes.
func (r *register) clear(f form) {
	r.lower.reset(f)
	r.bounds = bounds{lo: &r.lower.vector, hi: &r.lower.vector, empty: allLanes}
}

// setConstant puts a range into all lanes. It is one value if both pointers are equal.
func (r *register) setConstant(lo, hi *predicate.Value) {
	r.clear(formOf(lo.Type))
	if lo.Null {
		r.null = allLanes
		return
	}
	r.empty = 0
	r.doubt = r.lower.fill(lo)
	if lo != hi {
		r.separate()
		r.doubt |= r.upper.fill(hi)
	}
}

// separate gives the upper bounds memory of their own, so that they can differ from the lower ones.
func (r *register) separate() {
	if !r.exact() {
		return
	}
	r.upper.reset(r.lower.form)
	r.upper.ascii = true
	r.upper.copy(r.lo, allLanes)
	r.hi = &r.upper.vector
}

// include extends the result in some lanes by all values of s.
func (r *register) include(s *bounds, some uint64) {
	r.doubt |= s.doubt & some
	r.null |= s.null & some
	some &^= s.empty | r.doubt
	if some == 0 {
		return
	}
	first := s.bounded(some) & r.empty
	again := r.bounded(s.bounded(some))
	if again != 0 || !s.exact() {
		r.separate()
	}
	r.lower.copy(s.lo, first|s.lo.less(r.lo, again))
	if !r.exact() {
		r.upper.copy(s.hi, first|r.hi.less(s.hi, again))
	}
	r.empty &^= some
	r.nan |= s.nan & some
	r.loose |= s.loose & some
}

// loosen says that nothing is known about the values in some lanes. Those in null may also be NULL.
func (r *register) loosen(some, null uint64) {
	r.loose |= some
	r.empty &^= some
	r.null = r.null&^some | null&some
	if r.lower.form == floatForm {
		r.nan |= some
	}
}

// setTruth sets the result of a condition for the lanes in need.
func (r *register) setTruth(t Truth, need uint64) {
	r.clear(bitForm)
	r.null, r.empty, r.doubt = t.Null, ^(t.Yes | t.No), t.Doubt
	r.lower.bits = ^t.No
	if t.Yes&t.No&need&^t.Doubt != 0 {
		r.separate()
		r.upper.bits = t.Yes
	}
}
