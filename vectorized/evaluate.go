package vectorized

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/deltaskip/deltaskip/internal/value/civil"
	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A node is an expression prepared for evaluation over value sets. Nodes are immutable. Equal expressions share a node,
// so nodes can be compared by pointer.
type node struct {
	id      int // distinguishes the nodes of a compiler
	expr    predicate.Expr
	env     *predicate.Env
	args    []*node
	columns []int // indexes of the demands that the expression depends on, ascending
	ranged  []int // those columns whose bounds are needed, and not only whether they are NULL
	size    int   // number of nodes in the expression; a list of constants counts as one
	opaque  bool  // some part can't be evaluated

	column int       // of a Column: index of its demand
	point  *valueSet // of a Literal, or of an Opaque whose range is known
	whens  []when    // of a Case; args has conditions and results alternately

	// formula is the expression with each argument replaced by a column of its own, except for literals. holes are
	// these columns. It evaluates this node alone, for given values of its arguments.
	formula predicate.Expr
	holes   []hole

	// list has the constants of an In, in ascending order if the type is ordered; args has X and the other members.
	list     []predicate.Value
	listNull bool // the constants include NULL

	like *likePattern // of a Like or startswith with a constant pattern

	direction monotone.Direction // of a Cast or Call with one varying argument
	zoned     bool               // direction holds only while the UTC offset of the time zone is constant
	disorder  int64              // how much results may deviate from direction, see [predicate.Function.Disorder]
	nullIn    bool               // the result is NULL if an argument is NULL
	inexact   bool               // Spark's result may be a slightly different double
	total     bool               // never fails, and is NULL only if an argument is NULL

	lanes *laneExpr // see lanesOf; never changes once it is set

	// Only the compiler uses these. It may change them while a program runs.
	triedStep   bool
	step        *step // see stepOf
	comparisons int   // how many plan nodes compare the expression with constants
}

type when struct {
	cond, then *node
	notNull    bool // then is the expression that cond tests for NULL, so it is not NULL here
}

type hole struct {
	arg int // index in node.args
	col *schema.Column
}

func (n *node) typ() schema.Type { return n.expr.Type() }

// An evaluator evaluates nodes, given what is known about the columns in one file. It is the scalar equivalent of the
// kernels.
type evaluator struct {
	columns []valueSet // by demand
	row     holeRow
	failed  bool // evaluating exact values caused an ANSI error
}

// holeRow has the values of a node's holes.
type holeRow struct {
	holes  []hole
	values [maxHoles]predicate.Value
}

// maxHoles and maxTries are the limits for evaluating single values, see evaluator.try. They limit the number of
// varying arguments, and the number of combinations of their values.
const (
	maxHoles = 6
	maxTries = 64
)

func (r *holeRow) Value(c *schema.Column) predicate.Value {
	for i := range r.holes {
		if r.holes[i].col == c {
			return r.values[i]
		}
	}
	return predicate.NullOf(c.Type)
}

// tri evaluates a boolean node.
func (ev *evaluator) tri(n *node) tri {
	switch e := n.expr.(type) {
	case *predicate.And:
		r := ev.tri(n.args[0])
		for _, a := range n.args[1:] {
			r = r.and(ev.tri(a))
		}
		return r
	case *predicate.Or:
		r := ev.tri(n.args[0])
		for _, a := range n.args[1:] {
			r = r.or(ev.tri(a))
		}
		return r
	case *predicate.Not:
		return ev.tri(n.args[0]).not()
	case *predicate.IsNull:
		s := ev.valueSet(n.args[0])
		return triIf(s.null, canTrue) | triIf(!s.empty, canFalse)
	case *predicate.Compare:
		return ev.compare(n, e.Op)
	case *predicate.In:
		return ev.in(n)
	case *predicate.Batch:
		return ev.batch(n, e)
	}
	s := ev.valueSet(n)
	return s.tri()
}

// valueSet evaluates a node of any type.
func (ev *evaluator) valueSet(n *node) valueSet {
	switch n.expr.(type) {
	case *predicate.Column:
		return ev.columns[n.column]
	case *predicate.Literal:
		return *n.point
	case *predicate.And, *predicate.Or, *predicate.Not, *predicate.IsNull, *predicate.Compare, *predicate.In,
		*predicate.Batch:
		return ev.tri(n).valueSet()
	case *predicate.Case:
		return ev.choose(n)
	case *predicate.Opaque:
		if !n.opaque {
			return *n.point
		}
		for _, c := range n.columns { // if one of these columns is NULL, the expression is NULL
			if ev.columns[c].empty {
				return valueSet{null: ev.columns[c].null, empty: true}
			}
		}
		return anything(n.typ())
	}
	args := make([]valueSet, 0, 4)
	for _, a := range n.args {
		args = append(args, ev.valueSet(a))
	}
	if n.nullIn && slices.ContainsFunc(args, func(a valueSet) bool { return a.empty }) {
		return valueSet{empty: true, null: slices.ContainsFunc(args, func(a valueSet) bool { return a.null })}
	}
	if s, ok := ev.try(n, args); ok {
		if n.inexact {
			s.blur()
		}
		return s
	}
	if n.like != nil {
		return n.like.match(&args[0]).valueSet()
	}
	switch e := n.expr.(type) {
	case *predicate.Call:
		if e.Name == "abs" {
			return ev.abs(n, &args[0])
		}
	case *predicate.Arith:
		return ev.corners(n, e, args)
	}
	if n.direction != monotone.Unordered && len(n.holes) == 1 {
		return ev.monotonic(n, &args[n.holes[0].arg])
	}
	return n.unknown(args)
}

// unknown returns what is known about the result of a node if no rule applies.
func (n *node) unknown(args []valueSet) valueSet {
	s := anything(n.typ())
	if n.total {
		s.null = slices.ContainsFunc(args, func(a valueSet) bool { return a.null })
	}
	if n.printsNumber() {
		s.lo, s.hasLo = leastNumberText, true
		s.hi, s.hasHi = mostNumberText, true
	}
	return s
}

// The text of a number, a date or a time begins with a sign or a digit, or is Infinity or NaN.
var leastNumberText, mostNumberText = predicate.StringOf("+"), predicate.StringOf("NaN")

// printsNumber reports whether n casts a number, a date or a time to a string.
func (n *node) printsNumber() bool {
	cast, ok := n.expr.(*predicate.Cast)
	if !ok || cast.To.Kind != schema.String || !n.total {
		return false
	}
	from := cast.X.Type()
	return isNumeric(from) || isTime(from)
}

// try evaluates each combination of argument values. It returns false if there are too many.
func (ev *evaluator) try(n *node, args []valueSet) (valueSet, bool) {
	if n.formula == nil {
		return valueSet{}, false
	}
	var values [maxHoles][4]predicate.Value
	var counts, at [maxHoles]int
	tries := 1
	for i, h := range n.holes {
		count, few := args[h.arg].members(&values[i], h.col.Type)
		if !few || tries*count > maxTries {
			return valueSet{}, false
		}
		counts[i] = count
		tries *= count
	}
	result := valueSet{empty: true}
	for range tries {
		for i := range n.holes {
			ev.row.values[i] = values[i][at[i]]
		}
		p, ok := ev.apply(n, n.env)
		// The result is unknown, such as the text of 3.4e38; the rules for ranges still decide whether it may be NULL.
		if !ok {
			return n.unknown(args), true
		}
		result.union(&p)
		for i := range n.holes { // go to the next combination
			at[i]++
			if at[i] < counts[i] {
				break
			}
			at[i] = 0
		}
	}
	return result, true
}

// apply evaluates n for the arguments in ev.row.values. It returns false if Spark fails, or if the result is unknown.
func (ev *evaluator) apply(n *node, env *predicate.Env) (valueSet, bool) {
	ev.row.holes = n.holes
	lo, hi, err := n.evalFormula(env, &ev.row)
	if err != nil {
		ev.fail(err)
		return valueSet{}, false
	}
	return rangeSet(lo, hi), true
}

// fail records an error if it is an ANSI error.
func (ev *evaluator) fail(err error) {
	_, failed := errors.AsType[*predicate.EvalError](err)
	ev.failed = ev.failed || failed
}

func (n *node) evalFormula(env *predicate.Env, row predicate.Row) (lo, hi predicate.Value, err error) {
	if n.inexact {
		lo, err = predicate.Approximate(n.formula.(*predicate.Call), env, row)
		return lo, lo, err
	}
	return predicate.Between(n.formula, env, row)
}

// rangeSet returns the value set of a single value that is between lo and hi.
func rangeSet(lo, hi predicate.Value) valueSet {
	s := pointSet(lo)
	if !lo.Null && lo.Compare(hi) != 0 {
		s.hi, s.exact = hi, false
	}
	return s
}

// monotonic evaluates a monotonic function at the bounds of its varying argument. If it succeeds at both bounds, it
// succeeds for all values between them, because the values that a monotonic function rejects are at the ends of its
// domain.
func (ev *evaluator) monotonic(n *node, arg *valueSet) valueSet {
	// NaN is the greatest value, also after a non-increasing function.
	if !arg.hasLo || !arg.hasHi || n.direction == monotone.NonIncreasing && math.IsNaN(arg.hi.F) {
		return n.unknown([]valueSet{*arg})
	}
	env := n.env
	if !steady(n, arg) { // use an unknown zone: bounds that hold for every zone hold for this one
		any := *n.env
		any.Zone, env = nil, &any
	}
	ends := [3]predicate.Value{arg.lo, arg.hi, {Type: arg.lo.Type, F: math.NaN()}}
	if n.direction == monotone.NonIncreasing {
		ends[0], ends[1] = ends[1], ends[0]
	}
	result := valueSet{null: arg.null && n.nullIn}
	for i, end := range ends[:2] {
		ev.row.values[0] = end
		v, ok := ev.apply(n, env)
		if !ok || v.empty || math.IsNaN(v.lo.F) && !math.IsNaN(end.F) {
			return anything(n.typ())
		}
		if i == 0 {
			result.lo, result.hasLo = v.lo, true
		} else {
			result.hi, result.hasHi = v.hi, true
		}
	}
	if d := n.disorder; d > 0 {
		result.lo.I, result.hi.I = max(result.lo.I, math.MinInt64+d)-d, min(result.hi.I, math.MaxInt64-d)+d
	}
	order := result.lo.Compare(result.hi)
	if order > 0 { // Spark's arithmetic has overflowed
		return anything(n.typ())
	}
	result.exact = !isFloat(n.typ()) && order == 0
	apart := [2]struct { // arguments that are not between the bounds
		any bool
		v   predicate.Value
	}{{arg.nan, ends[2]}, {arg.null && !n.nullIn, predicate.NullOf(arg.lo.Type)}}
	for _, a := range apart {
		if !a.any {
			continue
		}
		ev.row.values[0] = a.v
		p, ok := ev.apply(n, env)
		if !ok {
			return anything(n.typ())
		}
		result.union(&p)
	}
	return result
}

// corners returns bounds for arithmetic on ranges. The result of +, -, *, / and DIV is monotonic in each argument if
// the other one is fixed, as long as the range of the divisor does not include zero. So the extremes are at the
// corners.
func (ev *evaluator) corners(n *node, e *predicate.Arith, args []valueSet) valueSet {
	a, b := &args[0], &args[1]
	divides := e.Op == predicate.Div || e.Op == predicate.IntDiv
	switch {
	case e.Op == predicate.Mod, !isNumeric(a.lo.Type), !isNumeric(b.lo.Type),
		!a.hasLo || !a.hasHi || !b.hasLo || !b.hasHi,
		// With infinities, numbers between the corners can give NaN, such as 0 * Inf.
		isFloat(n.typ()) && (infinite(a) || infinite(b)),
		divides && sign(b.lo)*sign(b.hi) <= 0:
		return anything(n.typ())
	}
	result := valueSet{empty: true}
	for _, x := range a.ends() {
		for _, y := range b.ends() {
			v, err := predicate.ArithValue(e.Op, x, y, e.Typ) // the operands are numbers, so there is no need for apply
			if err != nil && !e.Try {
				ev.fail(err)
			}
			if err != nil || v.Null {
				return anything(n.typ())
			}
			p := pointSet(v)
			result.union(&p)
		}
	}
	result.null = a.null || b.null
	result.nan = a.nan || b.nan // NaN gives NaN, and leaves the bounds of the other values alone
	result.exact = result.exact && !isFloat(n.typ())
	return result
}

// ends returns the bounds of a value set, or the only value of a point.
func (s *valueSet) ends() []predicate.Value {
	if s.exact {
		return []predicate.Value{s.lo}
	}
	return []predicate.Value{s.lo, s.hi}
}

// abs is increasing above zero and decreasing below zero.
func (ev *evaluator) abs(n *node, arg *valueSet) valueSet {
	if !arg.hasLo || !arg.hasHi || !isNumeric(arg.lo.Type) {
		return anything(n.typ())
	}
	ev.row.values[0] = arg.lo
	first, ok := ev.apply(n, n.env)
	ev.row.values[0] = arg.hi
	last, ok2 := ev.apply(n, n.env)
	if !ok || !ok2 {
		return anything(n.typ())
	}
	lo, hi := first.lo, last.lo
	if lo.Compare(hi) > 0 {
		lo, hi = hi, lo
	}
	if zero := (predicate.Value{Type: arg.lo.Type}); arg.lo.Compare(zero) < 0 && arg.hi.Compare(zero) > 0 {
		lo = predicate.Value{Type: lo.Type}
	}
	return valueSet{null: arg.null, nan: arg.nan, lo: lo, hi: hi, hasLo: true, hasHi: true}
}

// choose evaluates a Case. It returns the union of the branches that some row may take.
func (ev *evaluator) choose(n *node) valueSet {
	result := valueSet{empty: true}
	for _, w := range n.whens {
		c := tri(canTrue)
		if w.cond != nil { // a branch without a condition is the ELSE
			c = ev.tri(w.cond)
		}
		if c&canTrue != 0 {
			s := ev.valueSet(w.then)
			if w.notNull {
				s.null = false
			}
			result.union(&s)
		}
		if c&(canFalse|canNull) == 0 {
			break
		}
	}
	return result
}

func (ev *evaluator) compare(n *node, op predicate.CompareOp) tri {
	a := ev.valueSet(n.args[0])
	if n.args[0] == n.args[1] && !n.opaque { // an expression is compared with itself
		return selfCompare(op, &a)
	}
	b := ev.valueSet(n.args[1])
	t := n.args[0].typ()
	if !domainOf(t).unordered {
		return compare(op, t, &a, &b)
	}
	if s, ok := ev.try(n, []valueSet{a, b}); ok {
		return s.tri()
	}
	if op == predicate.NullSafe {
		return triIf(!a.empty && !b.empty || a.null && b.null, canTrue) | canFalse
	}
	return triIf(!a.empty && !b.empty, canTrue|canFalse) | triIf(a.null || b.null, canNull)
}

func selfCompare(op predicate.CompareOp, a *valueSet) tri {
	switch op {
	case predicate.NullSafe:
		return triIf(a.null || !a.empty, canTrue)
	case predicate.EQ, predicate.LE, predicate.GE:
		return triIf(!a.empty, canTrue) | triIf(a.null, canNull)
	}
	return triIf(!a.empty, canFalse) | triIf(a.null, canNull)
}

// in evaluates IN: the OR of the comparisons with the constants of the list and with its other members.
func (ev *evaluator) in(n *node) tri {
	x := ev.valueSet(n.args[0])
	t := n.args[0].typ()
	ordered := !domainOf(t).unordered
	equal := func(member *valueSet) tri {
		if ordered {
			return compare(predicate.EQ, t, &x, member)
		}
		return triIf(!x.empty && !member.empty, canTrue|canFalse) | triIf(x.null || member.null, canNull)
	}
	var r tri
	switch {
	case len(n.list) > 0 && ordered:
		r = n.inConstants(&x)
	case len(n.list) > 0:
		r = equal(&valueSet{null: n.listNull})
	case n.listNull:
		r = equal(&valueSet{null: true, empty: true})
	}
	for i, a := range n.args[1:] {
		member := ev.valueSet(a)
		eq := equal(&member)
		if i == 0 && len(n.list) == 0 && !n.listNull {
			r = eq
		} else {
			r = r.or(eq)
		}
	}
	return r
}

// inConstants compares a range with the sorted constants of a list.
func (n *node) inConstants(x *valueSet) tri {
	r := triIf(x.null, canNull)
	if x.empty {
		return r
	}
	hit, miss := withinList(n.list, x)
	if x.nan {
		if math.IsNaN(n.list[len(n.list)-1].F) {
			hit = true
		} else {
			miss = true
		}
	}
	if miss && n.listNull { // a value that is not among the constants may equal the NULL, so the result is NULL
		return r | triIf(hit, canTrue) | canNull
	}
	return r | triIf(hit, canTrue) | triIf(miss, canFalse)
}

// withinList reports whether a value of x may be in the sorted list, and whether a value may not be in it.
func withinList(list []predicate.Value, x *valueSet) (hit, miss bool) {
	i := 0
	if x.hasLo {
		i, _ = slices.BinarySearchFunc(list, x.lo, predicate.Value.Compare)
	}
	if i < len(list) {
		v := pointSet(list[i])
		hit = mayReach(x, &v)
	}
	return hit, !hit || !x.isPoint()
}

func isNumeric(t schema.Type) bool { return t.Kind >= schema.Byte && t.Kind <= schema.Decimal }

func isTime(t schema.Type) bool { return t.Kind >= schema.Date && t.Kind <= schema.TimestampNTZ }

func sign(v predicate.Value) int {
	switch {
	case v.Type.Kind == schema.Decimal:
		return v.D.Sign()
	case isFloat(v.Type):
		switch {
		case v.F > 0:
			return 1
		case v.F < 0:
			return -1
		}
		return 0
	case v.I > 0:
		return 1
	case v.I < 0:
		return -1
	}
	return 0
}

func infinite(s *valueSet) bool {
	return math.IsInf(s.lo.F, 0) || math.IsInf(s.hi.F, 0) || math.IsNaN(s.hi.F)
}

// steady reports whether a monotonic node keeps the order of the values in a value set. Functions of local time may
// not, if the UTC offset changes within the value set, or if it is known only for some of the times.
func steady(n *node, arg *valueSet) bool {
	if n.env == nil || n.env.Zone == nil || constantOffset(n.env.Zone) {
		return true
	}
	second := arg.lo.I / 1e6
	switch arg.lo.Type.Kind {
	case schema.Date:
		return civil.Known(n.env.Zone, arg.lo.I*secondsPerDay)
	case schema.Timestamp, schema.TimestampNTZ:
		return civil.Known(n.env.Zone, second) && !(n.zoned && offsetChanges(n.env.Zone, arg))
	}
	return true
}

const secondsPerDay = 24 * 60 * 60

// offsetChanges reports whether local time may go back within a set of instants. For a set of wall clock times, it
// reports whether local time may jump in either direction.
func offsetChanges(zone *time.Location, s *valueSet) bool {
	const most = 1000 // maximum number of transitions to check
	from, to := s.lo.I/1e6-secondsPerDay, s.hi.I/1e6+secondsPerDay
	for range most {
		at := time.Unix(from, 0).In(zone)
		_, end := at.ZoneBounds()
		if end.IsZero() || end.Unix() > to {
			return false
		}
		_, before := at.Zone()
		if _, after := end.Zone(); after < before || s.lo.Type.Kind != schema.Timestamp {
			return true
		}
		from = end.Unix()
	}
	return true
}

// constantOffset reports whether the UTC offset of a zone never changes. An unknown zone may change its offset.
func constantOffset(zone *time.Location) bool { return civil.Fixed(zone) }
