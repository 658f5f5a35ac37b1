package conflict

import (
	"fmt"
	"testing"

	"github.com/deltaskip/deltaskip/predicate"
)

// A collector checks the text of a read. If a text with another meaning passed, it would miss conflicts.
func TestExpressionsThatDifferAnywhereAreNotTheSame(t *testing.T) {
	var texts []string
	for _, form := range []string{"%s", "NOT (%s)", "%s AND c = 1", "c = 1 AND %s", "%s OR c = 1", "c = 1 OR %s"} {
		for _, term := range []string{
			"a = 1", "b = 1", "a = 2", "a < 1", "a = b",
			"a IN (1, 2)", "b IN (1, 2)", "a IN (1, 3)", "a IN (1, 2, 3)",
			"a IS NULL", "b IS NULL", "a + 1 = 1", "a - 1 = 1",
		} {
			texts = append(texts, fmt.Sprintf(form, term))
		}
	}
	parseAll := func() (list []predicate.Expr) {
		for _, text := range texts {
			e, err := predicate.Parse(text, predicate.ParseOptions{})
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, e)
		}
		return list
	}
	copies := parseAll()
	for i, a := range parseAll() {
		for j, b := range copies {
			if got := sameExpr(a, b); got != (i == j) {
				t.Fatalf("%s and %s: got %t", texts[i], texts[j], got)
			}
		}
	}
}
