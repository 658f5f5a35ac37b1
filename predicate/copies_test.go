package predicate

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/deltaskip/deltaskip/internal/testing/allcases"
)

// repeatingForms make an integer of the integer @, and use it more than once.
var repeatingForms = []string{
	"CASE @ WHEN 1 THEN i WHEN 2 THEN 3 END",
	"int(string(@) LIKE ANY ('1%', '2%'))",
	"int(string(@) NOT ILIKE ALL ('1%', '2%'))",
	"int(@ BETWEEN 1 AND i)",
	"map(1, i, 2, 3)[@]",
	"int((@, i) < (1, 2))",
	"int((1, 2) >= (i, @))",
	"int((@, i) IN ((1, 2), (3, 4)))",
	"coalesce(@, i)",
	"nullif(@, 1)",
	"nullif(1, @)",
	"int(exists(array(@), x -> x > rand()))",
	"zeroifnull(@)",
	"decode(@, 1, i, 2, 3, 4)",
}

func nestedIn(form, core string, levels int) string {
	for range levels {
		core = strings.Replace(form, "@", core, 1)
	}
	return core
}

func parseAndBind(t *testing.T, sql string) (Expr, error) {
	e, err := Parse(sql, ParseOptions{})
	if err != nil {
		return nil, err
	}
	return BindValue(e, testTable(t), Env{Zone: time.UTC})
}

func wantTooLarge(t *testing.T, sql string) {
	t.Helper()
	if _, err := parseAndBind(t, sql); ErrorClass(err) != "EXPRESSION_TOO_LARGE" {
		t.Errorf("%.200s: got %.200v, want EXPRESSION_TOO_LARGE", sql, err)
	}
}

// A long constant makes each copy expensive, so these cases reach the limit with few nodes.
func TestEachRepeatedOperandCounts(t *testing.T) {
	core := "length(s || '" + strings.Repeat("x", 20_000) + "')"
	for _, form := range allcases.Sample(4, repeatingForms) {
		if _, err := parseAndBind(t, nestedIn(form, core, 3)); err != nil {
			t.Errorf("%s: %.200v", form, err)
		}
		wantTooLarge(t, nestedIn(form, core, 13))
	}
}

func TestRandomNestsOfRepeatedOperandsAreRefused(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range allcases.Share(2, 8) {
		sql := "i"
		for range 25 + rng.IntN(20) {
			sql = nestedIn(repeatingForms[rng.IntN(len(repeatingForms))], sql, 1)
		}
		wantTooLarge(t, sql)
	}
}

func TestOtherGrowthIsRefused(t *testing.T) {
	wideRow := "(i" + strings.Repeat(", i + 1", 2000) + ")"
	wantTooLarge(t, wideRow+" < "+strings.ReplaceAll(wideRow, "i", "7"))
	wantTooLarge(t, nestedIn("transform(@, x -> (x, x))", "arr", 40))
	wantTooLarge(t, nestedIn("coalesce(@, s)", "s || repeat('x', 500000)", 10))
}

func TestLongFlatFormsCountNoCopies(t *testing.T) {
	var rows, branches strings.Builder
	for n := range 1000 {
		fmt.Fprintf(&rows, ", (%d, 'a')", n)
		fmt.Fprintf(&branches, " WHEN %d THEN l BETWEEN 1 AND %d", n, n)
	}
	for _, sql := range []string{
		"(i + 1, lower(s)) IN ((0, '')" + rows.String() + ")",
		"CASE abs(i)" + branches.String() + " END",
	} {
		e, err := Parse(sql, ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		b := &binder{table: testTable(t), env: &Env{}}
		if _, err := b.bind(e); err != nil || b.copies.nodes != 0 {
			t.Errorf("%.50s: %d copied nodes, error %v", sql, b.copies.nodes, err)
		}
	}
}

func TestALongListOfRowsMayHaveALargeLeftSide(t *testing.T) {
	left := "(i" + strings.Repeat(" + abs(i)", 40) + ", s)"
	if _, err := parseAndBind(t, left+" IN ((0, '')"+strings.Repeat(", (1, 'a')", 10_000)+")"); err != nil {
		t.Error(err)
	}
}
