package predicate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestCheckTexts(t *testing.T) {
	table := testTable(t)
	const misspelled = "put the name of a column in back quotes"
	for _, tt := range []struct {
		sql  string
		args []any
		want string
	}{
		{sql: `i > 0 AND "z" <> 'new'`, want: `"z" is a text, so the test in "z" <> 'new' has the same result`},
		{sql: `'new' <> 's'`, want: "for the column, write s"},
		{sql: `'st.x' > 0`, want: "for the column, write st.x"},
		{sql: `"s" <> s2`, want: "ambiguous double quotes"},
		{sql: `'1' = '1'`, want: misspelled},
		{sql: `"z" IS DISTINCT FROM NULL`, want: misspelled},
		{sql: `length("z") > 0`, want: misspelled},
		{sql: `"z" NOT IN (s, 'a')`, want: misspelled},
		{sql: `"z" COLLATE UTF8_LCASE <> 'a'`, want: misspelled},
		{sql: `(i, "z") NOT IN ((1, 'a'), (2, 'b'))`, want: misspelled},
		{sql: `nullif("z", 'a')`, want: misspelled},
		{sql: `decode("z", 'a', i, 0)`, want: misspelled},
		{sql: `exists(arr, x -> x > 0 AND "z" <> 'a')`, want: misspelled},
		{sql: `nvl2("z", i, 0) > 0`, want: misspelled},
		{sql: `'2024_z' IS NOT NULL`, want: misspelled},
		{sql: `"z" <> ?`, args: []any{"new"}, want: misspelled},
		{sql: `"z" NOT IN (?)`, args: []any{slices.Repeat([]string{"a"}, 10_000)}, want: misspelled},

		{sql: `1 = 1 AND NULL IS NULL`},
		{sql: `s = "new" OR 'a' IN (s, s2) OR 'a' BETWEEN s AND s2`},
		{sql: `(i, s) IN ((1, 'a'), (2, "z"))`},
		{sql: `s = upper('a' || 'b')`},
		{sql: `if(i > 0, 'a', 'b') = 'a'`},
		{sql: `exists(arr, x -> x = '1')`},
		{sql: `DATE '2026-01-01' < '2026-02-01' AND TIMESTAMP 'now' > TIMESTAMP '2026-01-01 00:00:00'`},
		{sql: `date_trunc('day', to_date('2026-01-31')) < CAST('2026-02-01' AS DATE)`},
		{sql: `date_format(current_date(), 'E') = 'Mon'`},
		{sql: `concat('a', 'b')`},
		{sql: `? = 'all' OR 'all' = ? OR ? = "s3" OR ? = ?`, args: []any{"a", "b", "c", "s", "s"}},
		{sql: `'admin' IN (?)`, args: []any{[]string{}}},
		{sql: `'admin' IN (?)`, args: []any{slices.Repeat([]string{"a"}, 10_000)}},
	} {
		e, err := ParseWith(tt.sql, tt.args, table)
		if err != nil {
			t.Fatal(err)
		}
		err = CheckTexts(e, table)
		if (err != nil) != (tt.want != "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.sql, err, tt.want)
		}
	}
}

func TestRuleMeanings(t *testing.T) {
	table := testTable(t)
	for sql, want := range map[string]string{
		`s <> "new"`:                     `[s <> 'new']`,
		`"S" IS NOT NULL OR i > 0`:       `[(NOT (s IS NULL)) OR (i > 0)]`,
		`upper("s")`:                     `[upper(s)]`,
		`"i" > l`:                        `[i > l]`,
		`s <> "arr"`:                     `[s <> 'arr']`,
		`date_trunc("dt", ts)`:           `[date_trunc('dt', ts)]`,
		`"s"`:                            `[s 's']`,
		`s <> "s2"`:                      `[s <> s2 s <> 's2']`,
		`"s" || '-' || s2`:               `[concat(concat(s, '-'), s2) concat(concat('s', '-'), s2)]`,
		`if(i > 0, "s", "other") <> 'x'`: `[if(i > 0, s, 'other') <> 'x' if(i > 0, 's', 'other') <> 'x']`,
	} {
		e, err := Parse(sql, ParseOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(RuleMeanings(e, table)); got != want {
			t.Errorf("%s: %s, want %s", sql, got, want)
		}
	}
}
