package lanes

import (
	"math"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/javamath"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A function evaluates arithmetic, a cast, LIKE or a call. It computes the lanes in which each argument is one value.
// For the others, ranges.go has the rules.
type function struct {
	*Node
	Ranges
	env     *predicate.Env
	form    form
	varying []int // the arguments that aren't literals
	nullIn  bool  // the result is NULL if an argument is NULL
	tries   bool  // the result is NULL instead of an error
	inexact bool  // Spark's result may be a slightly different double
	// spread means that single values may give a range, because the time zone is unknown.
	spread  bool
	kernels [2]kernel // by side; nil if the loop does all
	// direct is the Eval of a call, unless that may depend on the clock or on an uncertain UTC offset.
	direct func(*predicate.Env, []predicate.Value, schema.Type) (predicate.Value, error)

	rule rule // for ranges; nil if nothing is known
	// ifNull and ifNaN are the results for these values of the only varying argument. They are nil if unknown.
	ifNull, ifNaN *bounds
	otherwise     *bounds // the range of all results, or nil
}

// A side is one of the two bounds of a result.
type side int

const (
	lower side = iota
	upper
)

func newFunction(n *Node, env *predicate.Env, ranges Ranges) *function {
	f := &function{Node: n, Ranges: ranges, env: env, form: formOf(n.typ), nullIn: true}
	for i, a := range n.args {
		if _, ok := a.source.(*predicate.Literal); !ok {
			f.varying = append(f.varying, i)
		}
	}
	zoned := false
	switch e := n.source.(type) {
	case *predicate.Call:
		f.nullIn, f.inexact, zoned = e.Fn.NullIn, e.Fn.Inexact, e.Fn.Zoned
		if len(e.Args) > 0 && (!zoned || civil.KnownSince(env.Zone) == math.MinInt64) {
			f.direct = e.Fn.Eval
		}
	case *predicate.Arith:
		f.tries = e.Try
	case *predicate.Cast:
		f.tries = e.Try
		from := n.args[0].typ.Kind
		zoned = isTime(n.typ.Kind) && (from == schema.Timestamp || n.typ.Kind == schema.Timestamp)
	}
	f.spread = zoned && ranges.OfFiles && (env.Zone == nil || env.Zone == civil.UnknownZone)
	f.kernels[lower] = f.kernel(lower)
	f.kernels[upper] = f.kernels[lower]
	if f.spread {
		f.kernels[upper] = f.kernel(upper)
	}
	if ranges.OfFiles {
		f.prepareRanges()
	}
	return f
}

// operands are the arguments of a function in one evaluation, and what holds for all of them.
type operands struct {
	args   []*bounds
	exact  bool   // all are exact
	null   uint64 // one may be NULL
	nan    uint64 // one may be NaN
	points uint64 // each has equal bounds, or none
	ranges uint64 // the other lanes that need a result
}

func (f *function) run(ev *Evaluator, r *register, need uint64) {
	in := &r.operands
	*in = operands{args: in.args[:0], exact: true}
	for _, a := range f.args {
		in.args = append(in.args, ev.eval(a, need))
	}
	r.clear(f.form)
	var empty uint64
	for _, s := range in.args {
		in.exact = in.exact && s.exact()
		in.null |= s.null
		in.nan |= s.nan
		r.doubt |= s.doubt
		empty |= s.empty
	}
	need &^= r.doubt
	if f.nullIn {
		r.null = in.null
		need &^= empty
	}
	if !f.Blind {
		in.points = need
	}
	for _, s := range in.args {
		in.points = s.points(in.points) | in.points&s.empty
	}
	in.ranges = need &^ in.points
	if f.OfFiles {
		f.runOnFiles(ev, r, in)
	} else {
		r.doubt |= in.ranges
		f.computePoints(ev, r, in.args, in.points)
	}
	if f.inexact {
		r.blur(in.points)
	}
}

// computePoints sets the result in some lanes, in which each argument has one value. It must be the first to set any.
func (f *function) computePoints(ev *Evaluator, r *register, args []*bounds, some uint64) {
	c := ev.prepare(args, lower)
	null, doubt := f.compute(c, &r.lower, lower, some)
	if f.spread {
		r.upper.reset(f.form)
		r.hi = &r.upper.vector
		_, more := f.compute(c, &r.upper, upper, some&^(null|doubt))
		doubt |= more
	}
	r.null |= null
	r.empty &^= some &^ null
	r.doubt |= doubt
}

// prepare returns the call with one bound of each argument.
func (ev *Evaluator) prepare(args []*bounds, of side) *call {
	c := &ev.call
	c.loop, c.args, c.nulls = &ev.loop, c.args[:0], c.nulls[:0]
	for _, s := range args {
		c.args = append(c.args, s.bound(of))
		c.nulls = append(c.nulls, s.empty)
	}
	return c
}

func (s *bounds) bound(of side) *vector {
	if of == lower {
		return s.lo
	}
	return s.hi
}

// compute computes one bound of the results in some lanes. The kernel takes the common values, and the loop the rest.
// It returns the NULL lanes and the doubtful lanes.
func (f *function) compute(c *call, out *buffer, of side, some uint64) (null, doubt uint64) {
	if some == 0 {
		return 0, 0
	}
	out.reset(f.form)
	if c.textBytes > maxTextBytes && f.form == textForm {
		return 0, some
	}
	c.out, c.need, c.null, c.overflow = out, some, 0, 0
	declined := some
	if k := f.kernels[of]; k != nil {
		before := len(out.arena)
		declined = f.runKernel(k, c) & some
		c.textBytes += max(len(out.arena)-before, 0)
	}
	null = c.null & some &^ declined
	if declined != 0 {
		c.need, c.null = declined, 0
		doubt = c.loop.run(f, c, of)
		null |= c.null
	}
	return null, doubt
}

// blur extends the results in some lanes by the maximum error of a function that is [predicate.Function.Inexact].
func (r *register) blur(some uint64) {
	r.separate()
	lo, hi := r.lower.floats, r.upper.floats
	for i := range bitset.EachBit(r.bounded(some)) {
		lo[i] -= javamath.Slack(lo[i])
		hi[i] += javamath.Slack(hi[i])
		r.doubt |= b2u(math.IsInf(lo[i], 0) || math.IsInf(hi[i], 0)) << i
	}
}

func isTime(k schema.Kind) bool     { return k >= schema.Date && k <= schema.TimestampNTZ }
func isIntegral(k schema.Kind) bool { return k >= schema.Byte && k <= schema.Long }
func isNumeric(k schema.Kind) bool  { return k >= schema.Byte && k <= schema.Decimal }
