package predicate

import (
	"slices"
	"strings"
	"testing"

	"github.com/deltaskip/deltaskip/schema"
)

// uniformRow is a row with one value in all columns.
type uniformRow Value

func (v uniformRow) Value(*schema.Column) Value { return Value(v) }

func TestVeryLongListHasTheValuesOfAShortOne(t *testing.T) {
	table, err := schema.Parse(`{"type":"struct","fields":[{"name":"id","type":"long"}]}`, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, members := range [][]Expr{{Lit(3), Lit(1)}, {Lit(1), Lit(nil)}} {
		short, err := BindValue(OneOf(Col("id"), members...), table, Env{})
		if err != nil {
			t.Fatal(err)
		}
		in := OneOf(Col("id"), slices.Repeat(members, maxListedValues)...)
		var long Expr
		if n := testing.AllocsPerRun(1, func() { long, err = BindValue(in, table, Env{}) }); err != nil || n > 100 {
			t.Fatalf("%.0f allocations, %v", n, err)
		}
		if !strings.Contains(long.String(), "id IN (1L") {
			t.Errorf("the text is %.100s", long)
		}
		for _, v := range []Value{IntOf(schema.Long, 1), IntOf(schema.Long, 2), NullOf(longType)} {
			want, _ := Eval(short, &Env{}, uniformRow(v))
			if got, err := Eval(long, &Env{}, uniformRow(v)); err != nil || got != want {
				t.Errorf("%s for %v: %v, %v, want %v", short, v, got, err, want)
			}
		}
	}
}
