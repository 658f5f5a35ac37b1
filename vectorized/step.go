package vectorized

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/deltaskip/deltaskip/internal/value/monotone"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// A step represents a boolean expression over one column as a step function. It divides the values of the column into
// segments with one answer each. For an int column, `c BETWEEN 3 AND 5` is:
//
//	        3           6
//	────────┼───────────┼────────
//	 FALSE  │   TRUE    │  FALSE      NULL → NULL
//
// The expression may use NOT, IN, LIKE 'p%', casts, year(c) or CASE. In any case, it may be TRUE for a file with bounds
// [lo, hi] if and only if a TRUE segment intersects [lo, hi]. Segments include their lower end and exclude their upper
// end. So the only question about a bound is whether it is less than a cut.
//
// For a float column, the last segment has only NaN.
type step struct {
	column int
	cuts   []predicate.Value // in ascending order, greater than the smallest value of the type
	// answers has one for each of the len(cuts)+1 segments; adjacent answers differ, but the answer for NaN may equal
	// the previous one.
	answers []tri
	null    tri // the answer for NULL
}

// maxStepWork limits the work of computing one step: the number of cuts times the number of nodes.
const maxStepWork = 1 << 21

// makeStep cuts the values of the column where the answer of n may change, and evaluates n for each segment. The choice
// of cuts is a heuristic: the step is correct with any cuts, and settled with good ones. It returns nil if the work
// exceeds maxStepWork.
func (c *compiler) makeStep(n *node) *step {
	s := &step{column: n.columns[0]}
	d := domainOf(c.columns[s.column].Type)
	if !d.unordered {
		c.cut(s, d, n)
		if len(s.cuts)*n.size > maxStepWork {
			return nil
		}
	}
	known := &c.ev.columns[s.column]
	*known = valueSet{null: true, empty: true}
	s.null = c.ev.tri(n)
	r := step{column: s.column, null: s.null, cuts: make([]predicate.Value, 0, len(s.cuts))}
	for i := range len(s.cuts) + 1 {
		*known = s.segment(d, i)
		r.extend(s.cuts, i, c.ev.tri(n))
	}
	return &r
}

// listStep returns the step that makeStep would, if n is a column IN (constants) and the column has an order and no
// NaN. Otherwise it returns nil. It evaluates no segment, which makes it several times as fast for long lists.
func (c *compiler) listStep(n *node) *step {
	if _, in := n.expr.(*predicate.In); !in || len(n.args) > 1 || len(n.list) == 0 || n.listNull {
		return nil
	}
	d, ok := plainDomain(n.args[0])
	if !ok {
		return nil
	}
	return stepOfList(n.columns[0], d, n.list)
}

// comparisonStep is like listStep for a comparison of a column with a constant.
func (c *compiler) comparisonStep(n *node) *step {
	e, ok := n.expr.(*predicate.Compare)
	if !ok || !n.args[1].constant() {
		return nil
	}
	d, ok := plainDomain(n.args[0])
	var allowed valueRange
	if !ok || !allowed.restrict(d, e.Op, n.args[1].point.lo) {
		return nil
	}
	return allowed.step(n.columns[0])
}

// plainDomain returns the domain of a node that is a column with an order and without NaN.
func plainDomain(n *node) (d domain, ok bool) {
	if _, column := n.expr.(*predicate.Column); !column {
		return d, false
	}
	d = domainOf(n.typ())
	return d, !d.unordered && !isFloat(d.t)
}

// stepOfList returns the step that is TRUE for the values of a list, which ascend. It returns nil if the list has the
// smallest or the greatest value of the domain.
func stepOfList(column int, d domain, list []predicate.Value) *step {
	if list[0].Compare(d.least) <= 0 {
		return nil
	}
	cuts := make([]predicate.Value, 0, 2*len(list))
	for _, v := range list {
		if last := len(cuts) - 1; last >= 0 && sameOrder(cuts[last], v) { // v follows the previous constant directly
			cuts = cuts[:last]
		} else {
			cuts = append(cuts, v)
		}
		next, ok := d.after(v)
		if !ok {
			return nil
		}
		cuts = append(cuts, next)
	}
	answers := append(slices.Repeat([]tri{canFalse, canTrue}, len(cuts)/2), canFalse)
	return &step{column: column, cuts: cuts, answers: answers, null: canNull}
}

// A valueRange has the values of a column from lo up to hi, without hi. The zero valueRange has all values.
type valueRange struct {
	lo, hi       predicate.Value
	hasLo, hasHi bool
}

// restrict keeps the values x for which `x op v` is TRUE. It returns false if these aren't a range, or if v is at an
// end of the domain, where a step has no cut. The domain must have an order and no NaN.
func (r *valueRange) restrict(d domain, op predicate.CompareOp, v predicate.Value) bool {
	next, ok := d.after(v)
	if !ok || v.Compare(d.least) <= 0 {
		return false
	}
	switch op {
	case predicate.EQ:
		r.from(v)
		r.below(next)
	case predicate.GE:
		r.from(v)
	case predicate.GT:
		r.from(next)
	case predicate.LT:
		r.below(v)
	case predicate.LE:
		r.below(next)
	default:
		return false
	}
	return true
}

func (r *valueRange) from(v predicate.Value) {
	if !r.hasLo || v.Compare(r.lo) > 0 {
		r.lo, r.hasLo = v, true
	}
}

func (r *valueRange) below(v predicate.Value) {
	if !r.hasHi || v.Compare(r.hi) < 0 {
		r.hi, r.hasHi = v, true
	}
}

// outsideInsideOutside are the answers of a range with two ends. Steps share them.
var outsideInsideOutside = []tri{canFalse, canTrue, canFalse}

// step returns the step that is TRUE for the values of the range. It returns nil if these are all values, or none.
func (r *valueRange) step(column int) *step {
	if !r.hasLo && !r.hasHi || r.hasLo && r.hasHi && r.lo.Compare(r.hi) >= 0 {
		return nil
	}
	both := &struct { // in one allocation
		step
		ends [2]predicate.Value
	}{ends: [2]predicate.Value{r.lo, r.hi}}
	s := &both.step
	*s = step{column: column, cuts: both.ends[:], answers: outsideInsideOutside, null: canNull}
	if !r.hasHi {
		s.cuts, s.answers = s.cuts[:1], s.answers[:2]
	}
	if !r.hasLo {
		s.cuts, s.answers = s.cuts[1:], s.answers[1:]
	}
	return s
}

// extend appends the segment that starts at cuts[i-1]. If the answer equals the previous one, it extends the previous
// segment.
func (s *step) extend(cuts []predicate.Value, i int, answer tri) {
	switch {
	case i == 0:
	case answer != s.answers[len(s.answers)-1], math.IsNaN(cuts[i-1].F):
		s.cuts = append(s.cuts, cuts[i-1])
	default:
		return
	}
	s.answers = append(s.answers, answer)
}

// merge combines two steps over the same column. f computes each answer from the answers of a and b.
func (c *compiler) merge(a, b *step, f func(a, b tri) tri) *step {
	r := &step{column: a.column, null: f(a.null, b.null), answers: []tri{f(a.answers[0], b.answers[0])}}
	r.cuts = make([]predicate.Value, 0, max(len(a.cuts), len(b.cuts)))
	for x, y := 0, 0; x < len(a.cuts) || y < len(b.cuts); { // x and y are the current segments
		order := -1
		switch {
		case x == len(a.cuts):
			order = 1
		case y < len(b.cuts):
			order = a.cuts[x].Compare(b.cuts[y])
		}
		if order <= 0 {
			x++
		}
		if order >= 0 {
			y++
		}
		answer := f(a.answers[x], b.answers[y])
		if order <= 0 {
			r.extend(a.cuts, x, answer)
		} else {
			r.extend(b.cuts, y, answer)
		}
	}
	return c.intern(r)
}

// intern returns the existing step that equals s. If there is none, it returns s.
func (c *compiler) intern(s *step) *step {
	key := binary.AppendUvarint(c.key[:0], uint64(s.column))
	key = binary.AppendUvarint(append(key, byte(s.null)), uint64(len(s.answers)))
	for _, a := range s.answers {
		key = append(key, byte(a))
	}
	c.key = appendValues(key, s.cuts)
	known, ok := c.steps[string(c.key)]
	if !ok {
		known = s
		c.steps[string(c.key)] = s
	}
	return known
}

func sameOrder(a, b predicate.Value) bool { return a.Compare(b) == 0 }

// segment returns the values of segment i.
func (s *step) segment(d domain, i int) valueSet {
	if d.unordered {
		return valueSet{nan: isFloat(d.t)}
	}
	r := valueSet{lo: d.least, hasLo: true}
	if i > 0 {
		r.lo = s.cuts[i-1]
	}
	switch last := i == len(s.cuts); {
	case !d.text() && last:
		r.hi, r.hasHi = d.most, true
	case !d.text():
		r.hi, r.hasHi = d.value(d.ordinal(s.cuts[i]).prev()), true
	case !last && s.cuts[i].S == r.lo.S+"\x00": // the segment has a single string
		r.hi, r.hasHi = r.lo, true
	case !last:
		r.hi, r.hasHi = s.cuts[i], true
		r.open = true
	}
	r.exact = r.isPoint() && !(isFloat(d.t) && r.lo.F == 0)
	return r
}

// settled reports whether each segment has a single result. Evaluating a single file can't prove more then.
func (s *step) settled() bool {
	for _, a := range s.answers {
		if !a.single() {
			return false
		}
	}
	return s.null.single()
}

// cut collects the values at which the answer of n may change.
func (c *compiler) cut(s *step, d domain, n *node) {
	k := cutter{compiler: c, domain: d, column: s.column}
	k.visit(n, map[*node]bool{})
	if isFloat(d.t) {
		k.add(d.most)
	}
	slices.SortFunc(k.cuts, predicate.Value.Compare)
	s.cuts = slices.CompactFunc(k.cuts, sameOrder)
}

type cutter struct {
	*compiler
	domain domain
	column int
	cuts   []predicate.Value
}

func (k *cutter) add(v predicate.Value) {
	if v.Compare(k.domain.least) <= 0 {
		return
	}
	if v.F == 0 {
		v.F = 0 // both zeros count as the same value
	}
	if len(k.cuts) == cap(k.cuts) { // append would copy a long list of keys five times
		k.cuts = slices.Grow(k.cuts, len(k.cuts))
	}
	k.cuts = append(k.cuts, v)
}

// addAround adds cuts directly below and above v.
func (k *cutter) addAround(v predicate.Value) {
	k.add(v)
	if next, ok := k.domain.after(v); ok {
		k.add(next)
	}
}

// visit adds the cuts of n and its operands. A repeated operand is one node, and has the same cuts each time.
func (k *cutter) visit(n *node, seen map[*node]bool) {
	if seen[n] {
		return
	}
	seen[n] = true
	for _, a := range n.args {
		k.visit(a, seen)
	}
	switch n.expr.(type) {
	case *predicate.Column:
		if k.domain.t.Kind == schema.Boolean {
			k.add(k.domain.most)
		}
	case *predicate.Compare:
		for i, side := range n.args {
			k.invertAll(side, n.args[1-i])
		}
	case *predicate.In:
		for _, v := range n.list {
			k.invert(n.args[0], v)
		}
		for _, member := range n.args[1:] {
			k.invertAll(n.args[0], member)
		}
	}
	if n.like != nil {
		if _, ok := n.args[0].expr.(*predicate.Column); ok {
			if n.like.whole {
				k.addAround(n.like.starts.lo)
			} else {
				k.add(n.like.starts.lo)
				if n.like.starts.hasHi {
					k.add(n.like.starts.hi)
				}
			}
		}
	}
}

// invertAll adds cuts where the value of n passes a constant. If the exact value of the constant is unknown, it uses
// the bounds.
func (k *cutter) invertAll(n, constant *node) {
	switch {
	case constant.constant():
		k.invert(n, constant.point.lo)
	case len(constant.columns) == 0 && !constant.opaque:
		if s := k.ev.valueSet(constant); !s.empty && s.hasLo && s.hasHi {
			k.invert(n, s.lo)
			k.invert(n, s.hi)
		}
	}
}

// invert adds cuts where the value of n passes v. These are the first column value for which n is at least v, and the
// first one for which n is greater than v.
func (k *cutter) invert(n *node, v predicate.Value) {
	switch n.expr.(type) {
	case *predicate.Column:
		k.addAround(v)
		return
	case *predicate.Case:
		for _, w := range n.whens {
			k.invert(w.then, v)
		}
		return
	}
	if trend := n.trend(); trend != 0 && !k.domain.text() && !n.zonedWithin() {
		k.search(n, v, trend)
	}
}

// trend returns how n changes when its only column increases: 1 if it never decreases, -1 if it never increases, and 0
// if that is unknown. At the ends of the domain, n may fail or overflow.
func (n *node) trend() int {
	if _, ok := n.expr.(*predicate.Column); ok {
		return 1
	}
	if len(n.holes) != 1 {
		return 0
	}
	h := n.holes[0].arg
	sense := 0
	switch e := n.expr.(type) {
	case *predicate.Arith:
		switch other := n.args[1-h]; {
		case e.Op == predicate.Add, e.Op == predicate.Sub && h == 0:
			sense = 1
		case e.Op == predicate.Sub:
			sense = -1
		case e.Op == predicate.Mul, e.Op != predicate.Mod && h == 0:
			sense = sign(other.point.lo)
		}
	default:
		switch n.direction {
		case monotone.NonDecreasing:
			sense = 1
		case monotone.NonIncreasing:
			sense = -1
		}
	}
	return sense * n.args[h].trend()
}

// search finds the cuts of n by bisection. n must have a trend.
func (k *cutter) search(n *node, v predicate.Value, trend int) {
	d := k.domain
	value := func(o ordinal) (predicate.Value, bool) { // the value of n for a value of the column
		x := pointSet(d.value(o))
		x.exact = !(isFloat(d.t) && x.lo.F == 0)
		k.ev.columns[k.column] = x
		s := k.ev.valueSet(n)
		return s.lo, !s.null && !s.empty && !s.nan && s.isPoint()
	}
	middle, atMiddle, ok := k.pivot(n, v, value)
	if !ok {
		return
	}
	fails := func(o ordinal) bool {
		x, ok := value(o)
		c := x.Compare(atMiddle) * trend
		return !ok || o.less(middle) && c > 0 || middle.less(o) && c < 0
	}
	lo, hi := d.ordinal(d.least), d.ordinal(d.most)
	if isFloat(d.t) {
		hi = hi.prev() // NaN has its own segment
	}
	if fails(lo) {
		lo = firstOrdinal(lo, middle, lo, func(o ordinal) bool { return !fails(o) })
		k.add(d.value(lo))
	}
	if fails(hi) {
		end := firstOrdinal(middle, hi, hi, fails)
		k.add(d.value(end))
		hi = end.prev()
	}
	order := func(o ordinal) int { // negative until n reaches v, and positive once it has passed v
		x, _ := value(o)
		return x.Compare(v) * trend
	}
	first, last := order(lo), order(hi)
	guess := middle // n often passes v right after it reaches v, so the second search starts at the first cut
	for _, least := range [2]int{0, 1} {
		if first < least && last >= least {
			guess = firstOrdinal(lo, hi, guess, func(o ordinal) bool { return order(o) >= least })
			k.add(d.value(guess))
		}
	}
}

// firstOrdinal returns the smallest ordinal in (lo, hi] for which yes is true. yes must be false for lo and true for
// hi, and change only once. Bisecting 64 bits takes 64 evaluations, so it first tries ordinals around a guess: id + 1
// overflows next to the greatest id, and passes 5 next to id = 5.
func firstOrdinal(lo, hi, guess ordinal, yes func(ordinal) bool) ordinal {
	try := func(o ordinal) {
		switch {
		case !lo.less(o) || !o.less(hi): // the answer for o is known
		case yes(o):
			hi = o
		default:
			lo = o
		}
	}
	try(guess)
	for _, distance := range [...]uint64{1, 4, 1 << 8, 1 << 20} {
		try(guess.minus(distance))
		try(guess.plus(distance))
	}
	for lo.next().less(hi) {
		try(lo.middle(hi))
	}
	return hi
}

// pivot finds a column value for which n can be evaluated, preferably one near v. It also returns the value of n there.
func (k *cutter) pivot(
	n *node, v predicate.Value, value func(ordinal) (predicate.Value, bool),
) (ordinal, predicate.Value, bool) {
	d := k.domain
	tries := make([]predicate.Value, 0, 5)
	if near, err := predicate.CastValue(v, d.t, n.env); err == nil && !near.Null {
		tries = append(tries, near)
	}
	tries = append(tries, predicate.Value{Type: d.t}, predicate.Value{Type: d.t, I: 1}, d.least, d.most)
	for _, t := range tries {
		o := d.ordinal(t)
		if x, ok := value(o); ok {
			return o, x, true
		}
	}
	return ordinal{}, predicate.Value{}, false
}

// An ask is a question about a step: may its answer be bit?
type ask struct {
	step *step
	bit  tri
}

// edges returns the column values at which "the answer may be bit" changes, and whether it is true below the first one.
// It ignores the segment of NaN. The caller must not change the values.
func (q ask) edges() (start bool, edges []predicate.Value) {
	answers := q.step.answers[:q.step.numbers()]
	start = answers[0]&q.bit != 0
	isEdge := func(cut int) bool { return (answers[cut]&q.bit == 0) != (answers[cut+1]&q.bit == 0) }
	cuts, shared := q.step.cuts[:len(answers)-1], 0
	for shared < len(cuts) && isEdge(shared) { // in a long list of keys, all cuts are edges, or none
		shared++
	}
	edges = slices.Clip(cuts[:shared])
	for i := shared; i < len(cuts); i++ {
		if isEdge(i) {
			edges = append(edges, cuts[i])
		}
	}
	return start, edges
}

// numbers returns the number of segments, without the segment of NaN.
func (s *step) numbers() int {
	n := len(s.answers)
	if len(s.cuts) > 0 && isFloat(s.cuts[n-2].Type) {
		n--
	}
	return n
}

// nan reports whether NaN may give the answer. It is valid only for float columns.
func (q ask) nan() bool { return q.step.answers[len(q.step.answers)-1]&q.bit != 0 }

// anywhere reports whether some value may give the answer.
func (q ask) anywhere() bool {
	return slices.ContainsFunc(q.step.answers, func(a tri) bool { return a&q.bit != 0 })
}

// of evaluates the question for one file. It is the scalar equivalent of the kernels.
func (q ask) of(known *valueSet) bool {
	s := q.step
	if known.null && s.null&q.bit != 0 {
		return true
	}
	if known.empty {
		return false
	}
	if known.nan && q.nan() {
		return true
	}
	first, last := 0, len(s.answers)-1
	if known.hasLo {
		first = segmentOf(s.cuts, known.lo)
	}
	if known.hasHi {
		last = segmentOf(s.cuts, known.hi)
	}
	return slices.ContainsFunc(s.answers[first:last+1], func(a tri) bool { return a&q.bit != 0 })
}

func segmentOf(cuts []predicate.Value, v predicate.Value) int {
	return passed(len(cuts), func(i int) bool { return v.Compare(cuts[i]) < 0 })
}
