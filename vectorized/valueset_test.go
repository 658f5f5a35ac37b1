package vectorized

import (
	"slices"
	"testing"

	"github.com/deltaskip/deltaskip/predicate"
)

// The sets of files have both bounds or none. These tests add the sets that only steps make: those with one bound, and
// those that exclude their upper bound. Invariant 1.

var textsAroundBounds = []string{"", "a", "aa", "b", "ba", "c", "ca"}

// allSetsOfTexts returns the sets with bounds among a, b and c. A bound that doesn't count keeps its value.
func allSetsOfTexts() (sets []valueSet) {
	bounds := []predicate.Value{predicate.StringOf("a"), predicate.StringOf("b"), predicate.StringOf("c")}
	for i, lo := range bounds {
		sets = append(sets, pointSet(lo))
		for _, hi := range bounds[i:] {
			for _, hasLo := range []bool{false, true} {
				sets = append(sets,
					valueSet{lo: lo, hi: hi, hasLo: hasLo},
					valueSet{lo: lo, hi: hi, hasLo: hasLo, hasHi: true},
					valueSet{lo: lo, hi: hi, hasLo: hasLo, hasHi: true, open: true})
			}
		}
	}
	return sets
}

func textsIn(s valueSet) (values []predicate.Value) {
	for _, text := range textsAroundBounds {
		if v := predicate.StringOf(text); s.contains(v) {
			values = append(values, v)
		}
	}
	return values
}

func TestUnionHasTheValuesOfBothSets(t *testing.T) {
	for _, a := range allSetsOfTexts() {
		for _, b := range allSetsOfTexts() {
			both := a
			both.union(&b)
			for _, v := range slices.Concat(textsIn(a), textsIn(b)) {
				if !both.contains(v) {
					t.Fatalf("the union of %+v and %+v lacks %v", a, b, v)
				}
			}
		}
	}
}

func TestExpressionsOfHalfOpenSets(t *testing.T) {
	w := newWorld(t, sampleOf("string"), sampleOf("string"))
	terms := append(compared("a %s b"), "a IN ('a', 'c')", "a LIKE 'a%'", "a LIKE 'b%'", "left(a, 1)", "reverse(a)")
	for _, e := range w.accepted(terms...) {
		bound := w.bind(e, w.session)
		n := w.compiler.node(bound, &w.session)
		for _, a := range allSetsOfTexts() {
			for _, b := range allSetsOfTexts() {
				ev := evaluator{columns: []valueSet{a, b}}
				set := ev.valueSet(n)
				for _, row := range rowsIn(a, b) {
					if v := w.resultsOf(bound, row)[0]; !set.contains(v) {
						t.Fatalf("%s of %+v and %+v lacks %v", e, a, b, v)
					}
				}
			}
		}
	}
}

func rowsIn(a, b valueSet) (rows []worldRow) {
	seconds := textsIn(b)
	for _, first := range textsIn(a) {
		for _, second := range seconds {
			rows = append(rows, worldRow{first, second})
		}
	}
	return rows
}
