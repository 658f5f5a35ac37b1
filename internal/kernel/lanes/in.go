package lanes

import (
	"cmp"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"github.com/deltaskip/deltaskip/internal/kernel/bitset"
	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

// membership compiles IN: the OR of the comparisons with the constants of the list, and with its other members. It
// returns nil if lanes can't compare them.
func membership(n *Node, e *predicate.In) func(*Evaluator, *register, uint64) {
	t := n.args[0].typ
	unlike := func(member predicate.Expr) bool {
		u := member.Type()
		return u.Kind != t.Kind || u.Scale != t.Scale || formOf(u) == noForm
	}
	if t.Kind == schema.Interval || slices.ContainsFunc(e.List, unlike) {
		return nil
	}
	constants := newList(e.List)
	return func(ev *Evaluator, r *register, need uint64) {
		x := ev.eval(n.args[0], need)
		all := Truth{No: allLanes}
		if constants != nil {
			all = constants.test(x, need)
		}
		for _, member := range n.args[1:] { // in all lanes, because Eval may reach a member before a constant
			all = all.or(compare(predicate.EQ, x, ev.eval(member, need), need))
		}
		r.setTruth(all, need)
	}
}

// A list has the constants of an IN in ascending order.
type list struct {
	null, nan bool // these are not in the slices
	any       bool // there is a constant other than NULL

	ints     []int64 // also booleans, and those decimals that fit
	decimals []decimal128.Num
	floats   []float64
	texts    []string
	few      []*vector // the texts again, if comparing with each is faster than a search
}

// newList returns nil if no member is a constant.
func newList(members []predicate.Expr) *list {
	l := new(list)
	for _, member := range members {
		if literal, ok := member.(*predicate.Literal); ok {
			l.add(&literal.Value)
		}
	}
	if !l.null && !l.any {
		return nil
	}
	slices.Sort(l.ints)
	slices.SortFunc(l.decimals, decimal128.Num.Cmp)
	slices.Sort(l.floats)
	slices.Sort(l.texts)
	const fewTexts = 8
	if len(l.texts) <= fewTexts {
		for _, text := range l.texts {
			l.few = append(l.few, constant(predicate.StringOf(text)).lo)
		}
	}
	return l
}

func (l *list) add(v *predicate.Value) {
	l.any = l.any || !v.Null
	switch f := formOf(v.Type); {
	case v.Null:
		l.null = true
	case f == floatForm && math.IsNaN(v.F):
		l.nan = true
	case f == floatForm:
		l.floats = append(l.floats, v.F)
	case f == textForm:
		l.texts = append(l.texts, v.S)
	case f == decimalForm:
		l.decimals = append(l.decimals, v.D)
		if low := int64(v.D.LowBits()); v.D.HighBits() == low>>63 {
			l.ints = append(l.ints, low)
		}
	default:
		l.ints = append(l.ints, v.I)
	}
}

// test evaluates x IN (l).
func (l *list) test(x *bounds, need uint64) Truth {
	if !l.any {
		return Truth{Null: allLanes, Doubt: x.doubt}
	}
	hit := l.within(x.lo, x.hi, x.bounded(need))
	miss := ^x.points(hit)
	hit |= x.loose
	if l.nan {
		hit |= x.nan
	} else {
		miss |= x.nan
	}
	t := Truth{Yes: hit, No: miss &^ x.empty, Null: x.null, Doubt: x.doubt}
	if l.null { // a value that is not among the constants may equal the NULL, so the result is NULL
		t.No, t.Null = 0, t.Null|t.No
	}
	return t
}

// within returns those of some lanes in which a constant is between lo and hi.
func (l *list) within(lo, hi *vector, some uint64) (found uint64) {
	switch {
	case lo.form == bitForm:
		for _, v := range l.ints {
			found |= uint64(v-1)&^lo.bits | uint64(-v)&hi.bits
		}
	case lo.form == floatForm:
		found = searchAll(l.floats, lo.floats, hi.floats)
	case l.few != nil && lo == hi:
		for _, text := range l.few {
			found |= lo.equal(text, some&^found)
		}
	case lo.form == textForm:
		for i := range bitset.EachBit(some) {
			found |= b2u(searchText(l.texts, lo.texts[i], hi.texts[i])) << i
		}
	case lo.highs == nil && hi.highs == nil:
		found = searchAll(l.ints, lo.ints, hi.ints)
	default:
		for i := range bitset.EachBit(some) {
			at, _ := slices.BinarySearchFunc(l.decimals, lo.decimal(i), decimal128.Num.Cmp)
			found |= b2u(at < len(l.decimals) && !hi.decimal(i).Less(l.decimals[at])) << i
		}
	}
	return found & some
}

// searchAll takes one step of the binary search in all lanes, and then the next. So no step waits for the one before
// it, and there is no branch to mispredict.
func searchAll[T cmp.Ordered](sorted []T, lo, hi *[width]T) (found uint64) {
	if len(sorted) == 0 {
		return 0
	}
	var at [width]int32 // the first constant from lo on is one of the n from here on, or there is none
	for n := len(sorted); n > 1; n -= n / 2 {
		half := int32(n / 2)
		probes := sorted[half-1:]
		for i := range at {
			at[i] += half & -int32(b2u(probes[at[i]] < lo[i]))
		}
	}
	for i := range at {
		v := sorted[at[i]]
		found |= b2u(lo[i] <= v) & b2u(v <= hi[i]) << i
	}
	return found
}

func searchText(sorted []string, lo, hi string) bool {
	at, found := slices.BinarySearch(sorted, lo)
	return found || at < len(sorted) && sorted[at] <= hi
}
