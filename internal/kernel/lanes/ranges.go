package lanes

import (
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// This file applies functions to the bounds of files. Each rule has its twin in the scalar evaluator of package
// vectorized, which explains why it holds.

// Ranges is what the caller knows about the results of a function for ranges of arguments. The zero value is for rows.
type Ranges struct {
	OfFiles bool // without it, a lane is doubtful unless each argument has one value
	Blind   bool // single values are treated like ranges, too
	Total   bool // the function never fails, and is NULL only if an argument is NULL

	// Direction is that of a function with one varying argument. Its results may violate it by Disorder.
	Direction monotone.Direction
	Disorder  int64
	// Steady reports whether the direction holds between two dates or times. If it is nil, it always does.
	Steady func(lo, hi int64) bool

	Prefix *Prefix // of LIKE or startswith with a constant pattern

	// Least and Most limit the results for all arguments. They may be nil.
	Least, Most *predicate.Value
}

// A Prefix describes the strings that match a pattern.
type Prefix struct {
	Text  string // all of them start with it
	End   string // the least string above all strings with that start; empty if there is none
	All   bool   // all strings that start with Text match
	Whole bool   // only Text itself matches
}

// A rule sets the results of a function for ranges. It sets those for points, too, and must be the first to set any.
type rule func(f *function, ev *Evaluator, r *register, in *operands)

func (f *function) prepareRanges() {
	if f.Least != nil {
		f.otherwise = constantBetween(*f.Least, *f.Most)
	}
	arith, isArith := f.source.(*predicate.Arith)
	call, isCall := f.source.(*predicate.Call)
	switch {
	case f.Prefix != nil:
		f.rule = matchRanges(f.Prefix)
	case isArith && arith.Op != predicate.Mod && isNumeric(f.args[0].typ.Kind):
		f.rule = (*function).corners
	case f.Blind:
	case isCall && call.Name == "abs":
		f.rule = (*function).abs
	case f.Direction != monotone.Unordered && len(f.varying) == 1:
		f.rule = (*function).monotonic
	}
	if len(f.varying) != 1 || f.Blind {
		return
	}
	t := f.args[f.varying[0]].typ
	if !f.nullIn {
		f.ifNull = f.resultFor(predicate.NullOf(t))
	}
	if formOf(t) == floatForm {
		f.ifNaN = f.resultFor(predicate.Value{Type: t, F: math.NaN()})
	}
}

// resultFor returns the result for a value of the only varying argument, or nil if it is unknown.
func (f *function) resultFor(v predicate.Value) *bounds {
	var l loop
	l.prepare(f)
	l.args[f.varying[0]] = v
	if f.nullIn && slices.ContainsFunc(l.args, func(v predicate.Value) bool { return v.Null }) {
		return constant(predicate.NullOf(f.typ))
	}
	lo, ok := l.eval(f, lower)
	hi, _ := l.eval(f, upper)
	switch {
	case !ok:
		return nil
	case math.IsNaN(lo.F):
		return &bounds{nan: allLanes, empty: allLanes} // only includeFor reads this, and knows what it means
	case f.spread && !lo.Null:
		return constantBetween(lo, hi)
	}
	return constant(lo)
}

func (f *function) runOnFiles(ev *Evaluator, r *register, in *operands) {
	r.doubt |= f.several(in)
	in.points &^= r.doubt
	in.ranges &^= r.doubt
	if f.rule != nil && in.ranges != 0 {
		f.rule(f, ev, r, in)
	} else {
		f.computePoints(ev, r, in.args, in.points)
		if !in.exact && f.form == floatForm { // a zero may have either sign
			r.separate()
		}
		f.unknown(r, in, in.ranges)
	}
	if _, ok := f.source.(*predicate.Arith); ok { // NaN gives NaN, and leaves the bounds of other values alone
		r.doubt |= in.nan & in.points & r.empty
		r.nan |= in.nan &^ r.empty
		return
	}
	f.includeFor(r, f.ifNaN, in.nan&(in.points|in.ranges))
	if !f.nullIn && len(f.varying) == 1 {
		x := in.args[f.varying[0]]
		f.includeFor(r, f.ifNull, x.null&^x.empty&(in.points|in.ranges))
	}
}

// several returns the lanes in which the scalar evaluator tries more combinations of values than this one can.
func (f *function) several(in *operands) (doubt uint64) {
	if f.Blind {
		return 0
	}
	_, isArith := f.source.(*predicate.Arith)
	ordered := isArith || f.rule != nil // then the sign of a zero doesn't matter
	for _, i := range f.varying {
		s := in.args[i]
		switch {
		case s.lo.form == bitForm && f.rule == nil:
			doubt |= in.ranges &^ (s.points(in.ranges) | s.empty)
		case s.lo.form == floatForm && !s.exact() && !ordered:
			doubt |= s.lo.equal(&zeros[floatForm], s.bounded(in.points))
		}
		if !f.nullIn {
			doubt |= in.points & s.empty &^ s.null // there are no rows
		}
		if len(f.varying) > 1 && !f.nullIn {
			doubt |= in.points & s.null &^ s.empty
		}
	}
	if len(f.varying) > 1 && !isArith {
		doubt |= in.points & in.nan
	}
	return doubt
}

// zeros has a vector of zeros for each form of numbers.
var zeros = [...]vector{
	intForm:     {form: intForm, ints: new([width]int64)},
	decimalForm: {form: decimalForm, ints: new([width]int64)},
	floatForm:   {form: floatForm, floats: new([width]float64)},
}

// includeFor extends the result in some lanes by that for NULL or NaN, which aren't between the bounds of an argument.
func (f *function) includeFor(r *register, result *bounds, some uint64) {
	switch some &^= r.loose | r.doubt; {
	case some == 0:
	case result == nil && !f.Total:
		r.loosen(some, allLanes)
	case result == nil:
		r.doubt |= some
	case result.nan != 0:
		r.doubt |= some & r.empty // lanes can't hold NaN alone
		r.nan |= some
	default:
		r.include(result, some)
	}
}

// unknown sets the result in some lanes to what holds for all arguments.
func (f *function) unknown(r *register, in *operands, some uint64) {
	switch {
	case some == 0:
	case f.otherwise != nil:
		r.include(f.otherwise, some)
	case f.Total:
		r.loosen(some, in.null)
	default:
		r.loosen(some, allLanes)
	}
}

// bounded returns the lanes that need a result, and in which no argument lacks its bounds.
func (in *operands) bounded() uint64 {
	some := in.points | in.ranges
	for _, s := range in.args {
		some &^= s.loose
	}
	return some
}

// monotonic evaluates a function at the bounds of its varying argument.
func (f *function) monotonic(ev *Evaluator, r *register, in *operands) {
	x, some := in.args[f.varying[0]], in.bounded()
	if f.Steady != nil {
		for i := range bitset.EachBit(some & in.ranges) {
			r.doubt |= b2u(!f.Steady(x.lo.ints[i], x.hi.ints[i])) << i
		}
		some &^= r.doubt
	}
	least, most := lower, upper
	if f.Direction == monotone.NonIncreasing {
		least, most = upper, lower
	}
	r.upper.reset(f.form)
	r.hi = &r.upper.vector
	null, doubt := f.compute(ev.prepare(in.args, least), &r.lower, lower, some)
	moreNull, moreDoubt := f.compute(ev.prepare(in.args, most), &r.upper, upper, some&^doubt)
	null |= moreNull
	r.doubt |= doubt | moreDoubt
	r.null |= null
	r.empty &^= some &^ null

	ranges := r.bounded(some & in.ranges)
	if d := f.Disorder; d > 0 {
		least, most := limits(f.typ)
		for i := range bitset.EachBit(ranges) {
			r.doubt |= b2u(r.lo.ints[i] < least+d || r.hi.ints[i] > most-d) << i
			r.lo.ints[i] -= d
			r.hi.ints[i] += d
		}
	}
	r.loosen(in.ranges&null|r.hi.less(r.lo, ranges), allLanes)
	f.unknown(r, in, in.ranges&x.loose)
}

// corners evaluates arithmetic at the corners of two ranges, among which are its extremes.
func (f *function) corners(ev *Evaluator, r *register, in *operands) {
	a, b := in.args[0], in.args[1]
	some := in.bounded()
	op := f.source.(*predicate.Arith).Op
	if op == predicate.Div || op == predicate.IntDiv {
		zero, ranges := &zeros[b.lo.form], some&in.ranges
		some &^= ranges &^ (zero.less(b.lo, ranges) | b.hi.less(zero, ranges))
	}
	r.loosen(in.ranges&^some, allLanes)

	c := ev.prepare(in.args, lower)
	compute := func(out *buffer, x, y *vector) {
		c.args[0], c.args[1] = x, y
		null, doubt := f.compute(c, out, lower, some)
		r.doubt |= null | doubt
		some &^= r.doubt
	}
	r.upper.reset(f.form)
	r.hi = &r.upper.vector
	r.empty &^= some
	switch op {
	case predicate.Add:
		compute(&r.lower, a.lo, b.lo)
		compute(&r.upper, a.hi, b.hi)
		return
	case predicate.Sub:
		compute(&r.lower, a.lo, b.hi)
		compute(&r.upper, a.hi, b.lo)
		return
	}
	corner := bounds{lo: &ev.spare.vector, hi: &ev.spare.vector}
	extend := func(x, y *vector) {
		compute(&ev.spare, x, y)
		r.include(&corner, some)
	}
	compute(&r.lower, a.lo, b.lo)
	r.upper.copy(r.lo, allLanes)
	extend(a.hi, b.hi)
	if !a.exact() && !b.exact() {
		extend(a.lo, b.hi)
		extend(a.hi, b.lo)
	}
}

// abs increases above zero, and decreases below it.
func (f *function) abs(ev *Evaluator, r *register, in *operands) {
	x, some := in.args[0], in.bounded()
	_, doubt := f.compute(ev.prepare(in.args, lower), &r.lower, lower, some)
	_, moreDoubt := f.compute(ev.prepare(in.args, upper), &ev.spare, lower, some)
	r.doubt |= doubt | moreDoubt
	r.empty &^= some
	r.include(&bounds{lo: &ev.spare.vector, hi: &ev.spare.vector}, some)
	zero := &zeros[f.form]
	r.include(&bounds{lo: zero, hi: zero}, zero.less(x.hi, x.lo.less(zero, some)))
	f.unknown(r, in, in.ranges&^some)
}

// matchRanges returns the rule for a pattern.
func matchRanges(p *Prefix) rule {
	prefix := constant(predicate.Value{Type: schema.Type{Kind: schema.String}, S: p.Text})
	end := constant(predicate.Value{Type: schema.Type{Kind: schema.String}, S: p.End})
	return func(f *function, ev *Evaluator, r *register, in *operands) {
		f.computePoints(ev, r, in.args, in.points)
		x := in.args[0]
		var t Truth
		switch bounded := x.bounded(in.ranges); {
		case p.Whole:
			t = compare(predicate.EQ, x, prefix, in.ranges)
		case p.Text == "" && p.All:
			t.Yes = allLanes
		default:
			starts := less(x, prefix, bounded).not()
			if p.End != "" {
				starts = starts.and(less(x, end, bounded))
			}
			t.Yes, t.No = starts.Yes|x.loose, starts.No|x.loose
			if !p.All {
				t.No = allLanes
			}
		}
		r.separate()
		r.lower.bits = r.lower.bits&in.points | in.ranges&^t.No
		r.upper.bits = r.upper.bits&in.points | in.ranges&t.Yes
		r.empty &^= in.ranges
	}
}
