package predicate

import (
	"fmt"
	"strings"
	"testing"
)

// Spark 4.1 gives these answers for a Delta table whose char(3) column has the value 'a'.
func TestCastEndsThePaddingOfComparisons(t *testing.T) {
	table := testTable(t)
	for sql, want := range map[string]bool{
		"c = 'a'":                               true,
		"c IN ('a', 'b')":                       true,
		"c = CAST('a' AS STRING)":               true,
		"CAST(c AS STRING) = 'a  '":             true,
		"CAST(c AS STRING) <> 'a'":              true,
		"CAST(c AS STRING) = 'a'":               false,
		"CAST(c AS STRING) = 'a    '":           false,
		"CAST(c AS STRING) IN ('a', 'b')":       false,
		"CAST(c AS STRING) BETWEEN 'a' AND 'a'": false,
		"CAST(c AS CHAR(3)) = 'a'":              false,
		"TRY_CAST(c AS STRING) = 'a'":           false,
		"string(c) = 'a'":                       false,
	} {
		p := mustBind(t, sql, table)
		got, err := p.Eval(mapRow{p.Columns()[0]: StringOf("a")})
		if err != nil || got != BoolOf(want) {
			t.Errorf("%s is %s, want %t: %v", sql, got.SQL(), want, err)
		}
	}
}

// A char column equals a constant of any length that differs only in trailing spaces. A string column isn't padded.
func TestAllLengthsBesideACharColumn(t *testing.T) {
	table := testTable(t)
	c := mentioned(bindText(t, "c", table, Env{}))[0]
	s := mentioned(bindText(t, "s", table, Env{}))[0]
	for _, stored := range []string{"", "a", "a  ", "abc"} {
		for _, text := range []string{"", "a", "a  ", "a    ", "abc", "abcd"} {
			trimmed := strings.TrimRight(stored, " ") == strings.TrimRight(text, " ")
			exact := fmt.Sprintf("%-3s", stored) == text
			for form, want := range map[string]bool{
				"c = ?": trimmed, "? = c": trimmed, "c IN (?, 'z')": trimmed, "c IN (?, string(NULL))": trimmed,
				"c = s": exact, "s = c": exact, "c IN (?, s)": exact,
			} {
				sql := strings.ReplaceAll(form, "?", "'"+text+"'")
				got, err := mustBind(t, sql, table).Eval(mapRow{c: StringOf(stored), s: StringOf(text)})
				if err != nil || isTrue(got) != want {
					t.Errorf("%s is %s for c = %q and s = %q: %v", sql, got.SQL(), stored, text, err)
				}
			}
		}
	}
}
