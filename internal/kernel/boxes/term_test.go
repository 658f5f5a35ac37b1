package boxes

import (
	"iter"
	"slices"
	"testing"
)

// This file tries all terms on all ranges of a few points. A point is a number, and also stands for a text.

var termKinds = []Term{
	{Lower: true, Upper: true}, {Lower: true}, {Upper: true},
	{Lower: true, Strict: true}, {Upper: true, Strict: true},
}

// pointTexts ascend. No text lies between a text and the same with a NUL, but some other pairs look almost like that.
var pointTexts = []string{"", "a", "a\x00", "a\x00\x00", "ab", "b", "b\x00", "c"}

func holds(t Term, x, value int) bool {
	return !(t.Lower && x < value || t.Upper && x > value || t.Strict && x == value)
}

func builderOf(asTexts bool, points ...int) *Builder {
	b := new(Builder)
	for _, point := range points {
		switch {
		case point == Null:
			b.AddNull()
		case asTexts:
			b.AddText(pointTexts[point])
		default:
			b.AddNumber(int64(point))
		}
	}
	return b
}

func pairsOfPoints() iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		for i := range len(pointTexts) * len(pointTexts) {
			if !yield(i/len(pointTexts), i%len(pointTexts)) {
				return
			}
		}
	}
}

// passingCodes returns the values for which a term holds at some point from lo to hi, or at all points from hi to lo.
func passingCodes(t Term, values []int, lo, hi int) (codes []int32) {
	for code, value := range values {
		passed := 0
		for x := min(lo, hi); x <= max(lo, hi); x++ {
			passed += int(oneIf(holds(t, x, value)))
		}
		if passed > max(0, lo-hi) {
			codes = append(codes, int32(code))
		}
	}
	return codes
}

func TestTermsPassTheValuesThatSomePointPasses(t *testing.T) {
	values := []int{1, 2, 4, 6}
	for _, kind := range termKinds {
		numbers, texts := kind, kind
		numbers.Values = builderOf(false, values...).Set()
		texts.Values = builderOf(true, values...).Set()
		for lo, hi := range pairsOfPoints() {
			want := passingCodes(kind, values, lo, hi)
			checkRows(t, texts, texts.Texts(pointTexts[lo], pointTexts[hi]), want)
			ranges := make([]Range, 1)
			left := numbers.EachNumbers(ranges, 1, 1, []int64{int64(lo)}, []int64{int64(hi)})
			checkRows(t, numbers, ranges[0], want)
			if t.Failed() || (left == 1) != (len(want) > 0) {
				t.Fatalf("%+v from %d to %d leaves the files %b, and should pass %v", kind, lo, hi, left, want)
			}
		}
	}
}

// checkRows searches the index of one term, whose column is a set.
func checkRows(t *testing.T, term Term, codes Range, want []int32) {
	t.Helper()
	x := NewIndex([]Term{term})
	ranges := []Range{codes}
	for row := range int32(term.Values.Rows()) {
		found := x.Find(ranges, func(offered int32) bool { return offered == row })
		if found != slices.Contains(want, row) {
			t.Errorf("the codes %v: row %d is found: %t", codes, row, found)
		}
	}
	if x.Any(ranges) != (len(want) > 0) || x.Positions(0, codes).Len() != len(want) {
		t.Errorf("the codes %v: Any is %t, and the positions are %v", codes, x.Any(ranges), x.Positions(0, codes))
	}
}

func TestRowsStayIfSomePointIsWithinTheirLimits(t *testing.T) {
	for _, asTexts := range []bool{false, true} {
		for _, first := range termKinds {
			for _, second := range termKinds {
				for a, b := range pairsOfPoints() {
					first.Values = builderOf(asTexts, a).Column()
					second.Values = builderOf(asTexts, b).Column()
					dropped := NewIndex([]Term{first, second}).Empty()
					for x := range pointTexts {
						if dropped && holds(first, x, a) && holds(second, x, b) {
							t.Fatalf("point %d passes %+v with %d, and %+v with %d", x, first, a, second, b)
						}
					}
				}
			}
		}
	}
}

func TestSetsOfSeveralTermsAreAllSearched(t *testing.T) {
	values := builderOf(false, 1, 2).Set()
	x := NewIndex([]Term{{Values: values, Lower: true}, {Values: values, Axis: 1, Lower: true}})
	if x.Any([]Range{{0, 1}, {1, 2}}) || !x.Any([]Range{{0, 2}, {1, 2}}) {
		t.Error("a row must be within the ranges of both terms")
	}
}

func TestRangesThatCrossHaveNoRows(t *testing.T) {
	points := builderOf(false, 1, 3, 5).Column()
	x := NewIndex([]Term{{Values: points, Lower: true}, {Values: points, Upper: true}})
	if x.Any([]Range{x.Terms[0].Numbers(5, 1), x.Terms[1].Numbers(5, 1)}) {
		t.Error("a single point covers all from 1 to 5")
	}
	if got := x.Positions(0, Range{2, 1}); got.Len() != 0 {
		t.Errorf("got the positions %v", got)
	}
}
