package vectorized

import (
	"cmp"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/predicate"
	"github.com/deltaskip/deltaskip/schema"
)

func TestShortcutsEqualTheGeneralStep(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, constants := range map[string][]string{
		"byte":         {"-128", "-127", "-1", "0", "1", "2", "4", "126", "127", "NULL"},
		"long":         {"-9223372036854775808", "-3", "-2", "0", "1", "9223372036854775806", "9223372036854775807"},
		"decimal(3,1)": {"-99.9", "-0.1", "0.0", "0.1", "0.3", "99.8", "99.9"},
		"date":         {"DATE '1969-12-31'", "DATE '1970-01-01'", "DATE '1970-01-03'", "DATE '9999-12-31'"},
		"string":       {"''", `'\u0000'`, "'a'", `'a\u0000'`, `'a\u0000\u0000'`, "'ab'", "'b'"},
	} {
		table, err := schema.Parse(`{"type":"struct","fields":[{"name":"c","type":"`+name+`"}]}`, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		compared := 0
		for i := range 200 {
			var list []string
			for range 2 + random.IntN(5) {
				list = append(list, constants[random.IntN(len(constants))])
			}
			sql := "c IN (" + strings.Join(list, ", ") + ")"
			if operators := []string{"=", "<>", "<", "<=", ">", ">=", "<=>"}; i%2 == 0 {
				sql = "c " + operators[random.IntN(len(operators))] + " " + list[0]
			}
			e, err := predicate.Parse(sql, predicate.ParseOptions{})
			if err != nil {
				t.Fatal(err)
			}
			bound, err := predicate.Bind(e, table, predicate.Env{})
			if err != nil {
				t.Fatal(err)
			}
			c := newCompiler()
			n := c.node(bound.Root, &bound.Env)
			if got := cmp.Or(c.listStep(n), c.comparisonStep(n)); got != nil {
				if compared++; !reflect.DeepEqual(got, c.makeStep(n)) {
					t.Errorf("%s: %v, want %v", e, got, c.makeStep(n))
				}
			}
		}
		if compared < 50 {
			t.Errorf("%s: only %d steps were compared", name, compared)
		}
	}
}

// A cut outside its domain would wrap around in a narrow kernel. So a search stays in its range, whatever the guess.
func TestFirstOrdinalStaysInItsRange(t *testing.T) {
	const last = 6
	lo, hi := ordinalOfInt(0), ordinalOfInt(last)
	for want := int64(1); want <= last; want++ {
		for guess := range int64(last + 1) {
			got := firstOrdinal(lo, hi, ordinalOfInt(guess), func(o ordinal) bool {
				if o.less(lo) || hi.less(o) {
					t.Fatalf("the search for %d from %d has left its range", want, guess)
				}
				return !o.less(ordinalOfInt(want))
			})
			if got != ordinalOfInt(want) {
				t.Fatalf("the search for %d from %d finds %v", want, guess, got)
			}
		}
	}
}
