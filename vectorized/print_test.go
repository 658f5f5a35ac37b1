package vectorized

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/predicate"
)

// numbered returns the texts of a format for the numbers from 1 to n.
func numbered(format string, n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprintf(format, i+1))
	}
	return texts
}

func TestPlans(t *testing.T) {
	for _, tt := range []struct {
		reads []string
		want  string
	}{
		{[]string{"true"}, "every file"},
		{[]string{"l > 5 AND l < 3"}, "no file"},
		{[]string{"l BETWEEN 5 AND 9 OR l IS NULL"}, "l >= 5 AND l < 10 OR l IS NULL  [intervals]"},
		{[]string{"l IS NOT NULL"}, "l has a value  [intervals]"},
		{[]string{"l <> 3"}, "l < 3 OR l >= 4  [intervals]"},
		{[]string{"d >= 1.5"}, "d >= 1.5 OR isnan(d)  [intervals]"},
		{[]string{"s > 'a' AND s <= 'c' OR s = 'x'"}, "s > 'a' AND s <= 'c' OR s = 'x'  [intervals]"},
		{[]string{"year(dt) = 2020"}, "dt >= 2020-01-01 AND dt < 2021-01-01  [intervals]"},
		{[]string{"l IN (1, 3, 5, 7, 9, 11, 13)"}, "l = 1 OR l = 3 OR l = 5 OR 4 more  [sieve]"},
		{[]string{"l < l2"}, "l < l2  [columns]"},
		{[]string{"p % 2 = 1"}, "all of\n  p has a value  [intervals, codes]\n  (p % 2) = 1  [columns, codes, cache]"},
		{
			numbered("p = %d AND l = %[1]d", 100),
			"all of\n  (p) matches a row of values  [search, codes]\n" +
				"  (p, l) matches a row of values  [search, codes, join]",
		},
		{
			[]string{"p = 1 AND l < 50", "i + i2 > 7"},
			"any of\n  all of\n    l < 50  [intervals]\n    p = 1  [intervals, codes]\n  (i + i2) > 7  [columns]",
		},
	} {
		if got := mustCompile(t, Options{}, tt.reads...).String(); got != tt.want {
			t.Errorf("%s has the plan\n%s\nwant\n%s", tt.reads[0], got, tt.want)
		}
	}
}

func TestTemplatesPrintTheirOwnValues(t *testing.T) {
	p := NewTemplates(testTable).Compile(predicate.Eq(predicate.Col("l"), predicate.Lit(7)), Options{})
	if got, want := p.String(), "l = 7  [intervals]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLongPlansAreAbbreviated(t *testing.T) {
	reads := numbered("l = %d AND i <> %[1]d AND s = '"+strings.Repeat("é", 1000)+"'", 1000)
	plan := mustCompile(t, Options{}, reads...).String()
	if !strings.HasPrefix(plan, "any of  [boxes]\n") || !strings.HasSuffix(plan, " more") ||
		!strings.Contains(plan, "é…  [") || len(plan) > printedNodes*printedRunes {
		t.Errorf("the plan has %d bytes:\n%.3000s", len(plan), plan)
	}
}

func TestEveryPlanPrints(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		read := drawPredicate(t, testTable, drawColumns(t, nil), predicate.Env{})
		p, err := Compile([]*predicate.Predicate{read}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, plan := range []string{p.String(), p.PartitionOnly().String()} {
			for line := range strings.SplitSeq(plan, "\n") {
				if line = strings.TrimSpace(line); line == "" || line[0] == '[' {
					t.Fatalf("a node has no text:\n%s", plan)
				}
			}
		}
	})
}
