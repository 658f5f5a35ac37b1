package predicate

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/deltaskip/deltaskip/schema"
)

func TestWithoutAlias(t *testing.T) {
	for _, tt := range []struct{ alias, sql, want string }{
		{"t", "T.i > 1 AND t . st.x = 2 /* t.i */ AND s = 't.s'", "i > 1 AND st.x = 2 /* t.i */ AND s = 't.s'"},
		{"t", "NOT`t`.`bo`AND t.c = 'a'", "NOT bo AND c = 'a'"},
		{"t", "exists(t.arr, i -> I = t.i) OR i = 1", "exists(arr, i_ -> I_ = i) OR i = 1"},
		{"t", "exists(t.arr, t -> t.i = 1)", "exists(arr, t -> t.i = 1)"},
		{"t", "exists(arr, dec -> CAST(dec AS dec) = t.dec)", "exists(arr, dec_ -> CAST(dec_ AS dec) = dec)"},
		{"t", "aggregate(arr, 0, (i, i_) -> i + i_ + t.i) = 1", "aggregate(arr, 0, (i__, i_) -> i__ + i_ + i) = 1"},
		{"t", "transform(t.arr, i -> struct(i))[0].i = i", "transform(arr, i -> struct(i))[0].i = i"},
		{"st", "st.i = st.x AND st.st.x = 1", "i = st.x AND st.x = 1"},
	} {
		if got, err := WithoutAlias(tt.sql, tt.alias, testTable(t)); err != nil || got != tt.want {
			t.Errorf("%s: got %s, %v; want %s", tt.sql, got, err, tt.want)
		}
	}
}

// An aliasedText is an expression in two spellings. The plain one has no alias, and no name in it hides another.
type aliasedText struct{ aliased, plain string }

// drawAliased returns a condition with a lambda, whose parameter may be named like a column or like the alias.
func drawAliased(t *rapid.T, alias string) aliasedText {
	parameter := rapid.SampledFrom([]string{"x", "i", "I", "i_", "p", "arr", alias}).Draw(t, "parameter")
	operands := []aliasedText{{parameter, "element"}, {"1", "1"}}
	for _, column := range []string{"@i", "@p", "size(@arr)", "length(@c)"} { // @ is the place of the alias
		plain := strings.Replace(column, "@", "", 1)
		if parameter != alias {
			operands = append(operands, aliasedText{strings.Replace(column, "@", alias+".", 1), plain})
		}
		if !strings.Contains(column, "@"+strings.ToLower(parameter)) {
			operands = append(operands, aliasedText{plain, plain})
		}
	}
	body := rapid.SampledFrom([]string{
		"%[1]s = %[2]s", "%[1]s <=> %[2]s", "%[1]s < %[2]s", "%[1]s > 0 AND %[2]s < 2", "%[1]s = 1 OR %[2]s = 2",
		"%[1]s IN (1, 2) AND %[2]s IN (0, 1)", "%[1]s BETWEEN 1 AND %[2]s", "nullif(%[1]s, %[2]s) IS NULL",
	}).Draw(t, "body")
	call := rapid.SampledFrom([]string{
		"exists(%s, %s -> %s)", "forall(%s, %s -> %s)", "size(filter(%s, %s -> %s)) = 1",
		"array_contains(transform(%s, %s -> %s), true)",
	}).Draw(t, "call")
	left := rapid.SampledFrom(operands).Draw(t, "left")
	right := rapid.SampledFrom(operands).Draw(t, "right")
	return aliasedText{
		aliased: fmt.Sprintf(call, alias+".arr", parameter, fmt.Sprintf(body, left.aliased, right.aliased)),
		plain:   fmt.Sprintf(call, "arr", "element", fmt.Sprintf(body, left.plain, right.plain)),
	}
}

func drawAliasRow(t *rapid.T, table *schema.Table) valuesByName {
	number := rapid.Map(rapid.Int64Range(-1, 2), func(i int64) Value {
		if i < 0 {
			return NullOf(schema.Type{Kind: schema.Integer})
		}
		return IntOf(schema.Integer, i)
	})
	arr, _ := table.Lookup("arr")
	return valuesByName{
		"i":   number.Draw(t, "i"),
		"p":   number.Draw(t, "p"),
		"c":   StringOf("a"),
		"arr": listOf(arr.Type, rapid.SliceOfN(number, 0, 3).Draw(t, "arr")),
	}
}

func TestNoParameterCapturesAColumn(t *testing.T) {
	table := testTable(t)
	rapid.Check(t, func(r *rapid.T) {
		alias := rapid.SampledFrom([]string{"t", "st", "l"}).Draw(r, "alias")
		text := drawAliased(r, alias)
		rewritten, err := WithoutAlias(text.aliased, alias, table)
		if err != nil {
			r.Fatal(err)
		}
		bound := bindText(t, text.aliased, table, Env{Alias: alias})
		forms := []Expr{bound, bindText(t, rewritten, table, Env{})}
		if !strings.Contains(bound.String(), padName) { // this call has no syntax
			forms = append(forms, bindText(t, bound.String(), table, Env{}))
		}
		plain := bindText(t, text.plain, table, Env{})
		for range 20 {
			row := drawAliasRow(r, table)
			want, err := Eval(plain, nil, row)
			if err != nil {
				r.Fatal(err)
			}
			for _, e := range forms {
				if got, err := Eval(e, nil, row); err != nil || isTrue(got) != isTrue(want) {
					r.Fatalf("%s as %s: got %v, %v; want %v", text.aliased, e, got, err, want)
				}
			}
		}
	})
}
